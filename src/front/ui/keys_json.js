// JSON as text. Parsing and printing it would round numbers, rewrite escapes, reorder names and drop duplicates.

/** @typedef {{offset: number, line: number, column: number, reason: string}} JsonError lines and columns from 1 */

const TOKEN = /"[^"\\\n]*(?:\\.[^"\\\n]*)*"|[{[]\s*[}\]]|[{}[\],:]|[^\s{}[\],:]+/g;
const SPACE = /[ \t\r\n]*/y;
const LITERAL = /true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const STRING_BREAK = /[^ !#-[\]-\uffff]/g; // a quote, a backslash or a control character
const ESCAPE = /\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})/y;

class Scanner {
  at = 0;

  /** @param {string} text */
  constructor(text) {
    this.text = text;
    if (text.startsWith('\ufeff')) this.at++;
  }

  /** @param {RegExp} pattern sticky */
  match(pattern) {
    pattern.lastIndex = this.at;
    if (!pattern.test(this.text)) return false;
    this.at = pattern.lastIndex;
    return true;
  }

  /** @param {string} character is taken if it follows after any white space */
  take(character) {
    this.match(SPACE);
    if (this.text[this.at] !== character) return false;
    this.at++;
    return true;
  }

  /** Starts after the opening quote. Returns the reason of a failure, as the methods below do. */
  string() {
    for (;;) {
      STRING_BREAK.lastIndex = this.at;
      this.at = STRING_BREAK.exec(this.text)?.index ?? this.text.length;
      const found = this.text[this.at] ?? '\n';
      if (found === '"') break;
      if (found === '\n' || found === '\r') return 'the string has no closing quote';
      if (found !== '\\') return 'a control character in a string must be escaped';
      if (!this.match(ESCAPE)) return 'the backslash starts no valid escape';
    }
    this.at++;
    return '';
  }

  name() {
    if (!this.take('"')) return 'expected a name in double quotes';
    return this.string() || (this.take(':') ? '' : 'expected ":"');
  }

  scalar() {
    if (this.take('"')) return this.string();
    return this.match(LITERAL) ? '' : 'expected a value';
  }

  /** It has no recursion, because a value may nest a million levels deep. */
  document() {
    /** @type {string[]} */
    const closers = [];
    for (;;) {
      const nameError = closers.at(-1) === '}' && this.name();
      if (nameError) return nameError;
      const closer = (this.take('{') && '}') || (this.take('[') && ']');
      if (closer && !this.take(closer)) {
        closers.push(closer);
        continue;
      }
      const scalarError = !closer && this.scalar();
      if (scalarError) return scalarError;
      while (closers.length > 0 && this.take(closers[closers.length - 1])) closers.pop();
      if (closers.length === 0) break;
      if (!this.take(',')) return `expected "," or "${closers.at(-1)}"`;
    }
    this.match(SPACE);
    return this.at < this.text.length ? 'expected the end of the value' : '';
  }
}

/**
 * The messages of JSON.parse() differ between browsers, and some name no position.
 * @param {string} text may begin with a byte order mark
 * @returns {JsonError | null}
 */
export function findJsonError(text) {
  const scanner = new Scanner(text);
  const reason = scanner.document();
  if (!reason) return null;
  const lines = text.slice(0, scanner.at).replace(/^\ufeff/, '').split('\n');
  return { offset: scanner.at, line: lines.length, column: [...(lines.at(-1) ?? '')].length + 1, reason };
}

/**
 * True for an object, an array or a string. A bare number or word is more likely plain text.
 * @param {string | null} text
 */
export function isJsonDocument(text) {
  return text !== null && /^\s*[{["]/.test(text) && !findJsonError(text);
}

/**
 * True if the text begins as only JSON does, unlike "[section]" or "{{ template }}".
 * @param {string} text
 */
export function looksLikeJson(text) {
  return /^\s*(?:\{\s*"|\[\s*[{"])/.test(text);
}

/**
 * Yields each token as it is, with the white space of two-space indentation around it.
 * @param {string} text
 * @returns {Generator<{token: string, shown: string, end: number}>} `end` is the offset after the token
 */
export function* indentedTokens(text) {
  let depth = 0;
  const newline = () => `\n${'  '.repeat(Math.max(0, depth))}`;
  for (const { 0: token, index } of text.matchAll(TOKEN)) {
    let shown = token;
    if (token === '{' || token === '[') {
      depth++;
      shown += newline();
    } else if (token === '}' || token === ']') {
      depth--;
      shown = newline() + token;
    } else if (token === ',') shown += newline();
    else if (token === ':') shown += ' ';
    else if (/^[{[]/.test(token)) shown = token.replace(/\s/g, '');
    yield { token, shown, end: index + token.length };
  }
}

/** @param {string} text */
function finalNewline(text) {
  return text.endsWith('\n') ? '\n' : '';
}

/**
 * @param {string} text
 * @param {number} lengthMax deep nesting makes the result grow with the square of the text
 * @returns {string | null} null if it would be longer
 */
export function indentJson(text, lengthMax) {
  let result = '';
  for (const { shown } of indentedTokens(text)) {
    result += shown;
    if (result.length >= lengthMax) return null;
  }
  return result + finalNewline(text);
}

/** @param {string} text valid JSON */
export function compactJson(text) {
  const tokens = (text.match(TOKEN) ?? []).map((token) => (token.startsWith('"') ? token : token.replace(/\s/g, '')));
  return tokens.join('') + finalNewline(text);
}
