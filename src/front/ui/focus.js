// Keeps the keyboard's focus in its place while a view redraws.

/**
 * Calls `draw`. If that removes, hides or disables the focused element within `part`, `heir` gets the focus.
 * @param {Element} part
 * @param {HTMLElement} heir
 * @param {() => void} draw
 */
export function keepingFocus(part, heir, draw) {
  const focused = part.contains(document.activeElement) ? document.activeElement : null;
  draw();
  if (focused && (!focused.checkVisibility() || focused.matches(':disabled'))) heir.focus();
}
