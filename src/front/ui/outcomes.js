// Reports of actions whose dialogs have closed. Unlike a toast, a report stays until the user dismisses it.

import { fill, h, notice } from './dom.js';

/**
 * @typedef {object} Outcome
 * @property {string} message
 * @property {{label: string, open: () => void}} [next] a dialog that follows, such as that of a new token
 * @property {{label: string, open: () => void}} [offer] a dialog that the user may open, such as that of an undo
 */

/**
 * Adds a report to the page.
 * @returns {(kind: 'ok' | 'warning' | 'error', outcome: Outcome) => void} replaces its content
 */
export function createReport() {
  const report = h('div', { class: 'outcome' });
  document.getElementById('toasts')?.append(report);
  const dismiss = () => {
    fill(report);
    report.remove();
  };
  const button = (/** @type {string} */ label, /** @type {() => void} */ onclick) =>
    h('button', { type: 'button', class: 'button small', onclick }, label);
  return (kind, { message, next, offer }) => {
    // Dismissing an unknown outcome only hides it, so that its result still appears.
    const close = next
      ? button(next.label, () => (dismiss(), next.open()))
      : button('Dismiss', kind === 'warning' ? () => fill(report) : dismiss);
    const offered = offer && button(offer.label, () => (dismiss(), offer.open()));
    fill(report, notice(kind, h('div', { class: 'row' }, h('p', { class: 'spacer' }, message), offered, close)));
  };
}

/** Removes all reports and toasts, which may name the previous user's keys. */
export function clearReports() {
  document.getElementById('toasts')?.replaceChildren();
}
