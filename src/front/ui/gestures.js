// One gesture does one thing. The second click of a double click and a second Enter would hit whichever control the
// first one has put under the pointer or the focus, so they never reach the page.

const REPEAT_MS = 500;

/** @type {KeyboardEvent | null} the latest Enter, unless other input has followed it */
let lastEnter = null;

/** @param {Event} event */
function swallow(event) {
  event.preventDefault();
  event.stopImmediatePropagation();
}

/** @param {KeyboardEvent} event */
function onKey(event) {
  const before = lastEnter;
  lastEnter = event.key === 'Enter' ? event : null;
  if (!lastEnter || !before) return;
  // A line break causes an input event, so it never counts as `before`.
  if (event.repeat || event.timeStamp - before.timeStamp < REPEAT_MS) swallow(event);
}

/**
 * A double click still selects a word, but its second click gives no button the focus.
 * @param {MouseEvent} event
 */
function onPress(event) {
  if (event.detail > 1 && event.target instanceof Element && event.target.closest('button, a')) swallow(event);
}

export function ignoreRepeatedGestures() {
  const first = { capture: true };
  addEventListener('click', (event) => event.detail > 1 && swallow(event), first);
  addEventListener('mousedown', onPress, first);
  addEventListener('keydown', onKey, first);
  for (const type of ['pointerdown', 'input']) addEventListener(type, () => (lastEnter = null), first);
}
