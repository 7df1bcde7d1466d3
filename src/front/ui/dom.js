// Builds elements. A string always becomes a text node, so no key, value or name can turn into markup.

/** @typedef {Node | string | null | undefined | false} Child */
/** @typedef {Record<string, string | number | boolean | null | undefined | ((event: never) => unknown)>} Attributes */

const TOAST_MS = 5000;
const OFFER_MS = 20_000;

// Strokes on a grid of 24 by 24.
const CIRCLE = 'M12 3a9 9 0 1 0 0 18a9 9 0 1 0 0-18';
const ICONS = {
  ok: `${CIRCLE}M8 12.5l3 3l5-6`,
  warning: 'M12 4l9.5 16h-19zM12 10v4M12 17v.1',
  error: `${CIRCLE}M9 9l6 6M15 9l-6 6`,
  info: `${CIRCLE}M12 11v5M12 8v.1`,
  clock: `${CIRCLE}M12 7v5l3 2`,
  check: 'M5 13l4 4l10-10',
  close: 'M6 6l12 12M18 6l-12 12',
  plus: 'M12 5v14M5 12h14',
  chevron: 'M9 6l6 6l-6 6',
  copy: 'M9 9h11v11h-11zM5 15h-1v-11h11v1',
  download: 'M12 4v11M7 11l5 5l5-5M5 20h14',
  bars: 'M4 6h16M4 12h10M4 18h5',
  edit: 'M4 20l1-4l11-11l3 3l-11 11zM14 7l3 3',
  trash: 'M4 7h16M9 7v-3h6v3M6 7l1 13h10l1-13',
  search: 'M11 4a7 7 0 1 0 0 14a7 7 0 1 0 0-14M16 16l5 5',
  arrow: 'M5 12h14M13 6l6 6l-6 6',
  pause: 'M9 5v14M15 5v14',
  play: 'M7 5l12 7l-12 7z',
  folder: 'M3 6h6l2 2h10v11h-18z',
  key: 'M8 12a4 4 0 1 0 0 8a4 4 0 1 0 0-8M11 13l9-9M16 8l3 3',
  lock: 'M5 11h14v9h-14zM8 11v-3a4 4 0 0 1 8 0v3',
  swap: 'M4 8h15M15 4l4 4l-4 4M20 16h-15M9 12l-4 4l4 4',
  system: 'M3 5h18v11h-18zM9 20h6M12 16v4',
  light: 'M12 8a4 4 0 1 0 0 8a4 4 0 1 0 0-8M12 2v2M12 20v2M2 12h2M20 12h2M5 5l1 1M18 18l1 1M5 19l1-1M18 6l1-1',
  dark: 'M20 14a8 8 0 1 1-10-10a7 7 0 0 0 10 10',
};

/** @typedef {keyof typeof ICONS} IconName */

/** @param {Child[]} children */
function present(children) {
  return children.flatMap((child) => child || []);
}

/**
 * @template {Element} T
 * @param {T} element
 * @param {Attributes} attributes
 * @param {Child[]} children
 */
function build(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') {
      element.addEventListener(name.slice('on'.length), /** @type {EventListener} */ (value));
    } else if (value !== false && value !== null && value !== undefined) {
      element.setAttribute(name, value === true ? '' : String(value));
    }
  }
  element.append(...present(children));
  return element;
}

/**
 * h('button', { class: 'button', disabled: false, onclick: save }, 'Save'). Give ARIA states as strings.
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag
 * @param {Attributes} [attributes]
 * @param {...Child} children
 * @returns {HTMLElementTagNameMap[K]}
 */
export function h(tag, attributes = {}, ...children) {
  return build(document.createElement(tag), attributes, children);
}

/**
 * @template {keyof SVGElementTagNameMap} K
 * @param {K} tag
 * @param {Attributes} [attributes]
 * @param {...Child} children
 * @returns {SVGElementTagNameMap[K]}
 */
export function svg(tag, attributes = {}, ...children) {
  return build(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);
}

/** @param {IconName} name */
export function icon(name) {
  return svg('svg', { class: 'icon', viewBox: '0 0 24 24', 'aria-hidden': 'true' }, svg('path', { d: ICONS[name] }));
}

/**
 * Gives a focus that has lost its element to the part of the page that had it.
 * @param {Element | null | undefined} near
 */
function catchFocus(near) {
  if (document.activeElement !== document.body) return;
  const region = near?.closest('dialog, section');
  const heir = region?.getClientRects().length ? region : document.querySelector('main');
  if (!(heir instanceof HTMLElement)) return;
  if (!heir.hasAttribute('tabindex')) heir.tabIndex = -1;
  heir.focus({ preventScroll: true });
}

/**
 * Replaces the children.
 * @param {Element} parent
 * @param {...Child} children
 */
export function fill(parent, ...children) {
  const hadFocus = parent.contains(document.activeElement);
  parent.replaceChildren(...present(children));
  // The caller may know a better place.
  if (hadFocus) queueMicrotask(() => catchFocus(parent));
}

/**
 * Replaces the children only if they differ, so that polling keeps the focus and the selection. Listeners are not
 * compared.
 * @param {Element} parent
 * @param {...Child} children
 */
export function update(parent, ...children) {
  const next = parent.cloneNode();
  fill(/** @type {Element} */ (next), ...children);
  if (!next.isEqualNode(parent)) fill(parent, ...next.childNodes);
}

/**
 * Like update(), but changes the existing nodes in place, so that a changing figure leaves its neighbours alone. The
 * children must have no listeners.
 * @param {Element} parent
 * @param {...Child} children
 */
export function patch(parent, ...children) {
  const wanted = present(children).map((child) => (typeof child === 'string' ? new Text(child) : child));
  const existing = [...parent.childNodes];
  if (parent.contains(document.activeElement)) queueMicrotask(() => catchFocus(parent));
  for (const surplus of existing.slice(wanted.length)) surplus.remove();
  wanted.forEach((next, index) => {
    const old = existing[index];
    if (!old) {
      parent.append(next);
    } else if (old instanceof Element && next instanceof Element && old.tagName === next.tagName) {
      for (const name of old.getAttributeNames()) if (!next.hasAttribute(name)) old.removeAttribute(name);
      for (const { name, value } of next.attributes) {
        if (old.getAttribute(name) !== value) old.setAttribute(name, value);
      }
      patch(old, ...next.childNodes);
    } else if (!old.isEqualNode(next)) {
      old.replaceWith(next);
    }
  });
}

/**
 * @param {'ok' | 'warning' | 'error' | 'info'} kind
 * @param {...Child} children
 */
export function notice(kind, ...children) {
  return h('div', { class: `notice ${kind}` }, icon(kind), h('div', {}, ...children));
}

/**
 * Stands in for content that does not exist or could not be loaded.
 * @param {IconName} name
 * @param {string} title
 * @param {...Child} children
 */
export function emptyState(name, title, ...children) {
  return h('div', { class: 'empty' }, icon(name), h('p', { class: 'empty-title' }, title), ...children);
}

/**
 * @param {string} label
 * @param {string} hint
 */
export function textField(label, hint) {
  const id = `hint-${label}`;
  const input = h('input', {
    class: 'input mono', spellcheck: 'false', autocomplete: 'off', autocapitalize: 'off', 'aria-describedby': id,
  });
  const element = h('div', { class: 'field' },
    h('label', { class: 'field' }, label, input), h('span', { class: 'hint', id }, hint));
  return { input, element };
}

/**
 * A row of buttons, of which one is pressed.
 * @template T
 * @param {string} label
 * @param {{value: T, content: Child, title?: string}[]} choices `title` names a button that has only an icon
 * @param {T} initial
 * @param {(value: T) => void} onChoice
 */
export function segmented(label, choices, initial, onChoice) {
  /** @type {HTMLButtonElement[]} */
  const buttons = choices.map(({ value, content, title }) => {
    const button = h('button', { type: 'button', title, 'aria-pressed': String(value === initial) }, content);
    button.addEventListener('click', () => {
      for (const other of buttons) other.setAttribute('aria-pressed', String(other === button));
      onChoice(value);
    });
    return button;
  });
  return h('div', { class: 'segmented', role: 'group', 'aria-label': label }, ...buttons);
}

/**
 * Opens a modal dialog. Escape or close() removes it and returns the focus.
 * @param {string} title
 * @param {...Child} children
 */
export function openDialog(title, ...children) {
  const dialog = h('dialog', { 'aria-label': title }, h('h2', {}, title), ...children);
  const region = document.activeElement?.closest('dialog, section');
  dialog.addEventListener('close', () => {
    dialog.remove();
    catchFocus(region);
  });
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/**
 * Confirms a finished action for a few seconds, also to screen readers.
 * @param {string} text
 * @param {{label: string, open: () => void}} [offer] a button, for which the toast stays longer
 */
export function toast(text, offer) {
  const message = h('div', { class: 'toast' }, icon('check'), text);
  const remove = () => {
    const hadFocus = message.contains(document.activeElement);
    message.remove();
    if (hadFocus) catchFocus(null);
  };
  const onclick = () => (remove(), offer?.open());
  if (offer) message.append(h('button', { class: 'button small', onclick }, offer.label));
  document.querySelector('.toast')?.remove();
  document.getElementById('toasts')?.append(message);
  setTimeout(remove, offer ? OFFER_MS : TOAST_MS);
}
