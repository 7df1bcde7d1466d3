// The list of this tab's drafts, above the keys.

import { choice } from './action.js';
import { fill, h, notice } from './dom.js';
import { plural } from './format.js';
import { confirmDiscard, drafts } from './keys_drafts.js';
import { resumeEditor } from './keys_editor.js';
import { keyName, parseKey } from './keys_names.js';

/**
 * Also opens the editor again if a new login or another view has closed it.
 * @param {import('./session.js').Context} context
 */
export function unsavedList(context) {
  const element = h('section', { class: 'keys-wide unsaved', 'aria-label': 'Unsaved edits' });
  let drawn = '';
  const resume = (/** @type {import('./keys_drafts.js').Draft} */ draft) => resumeEditor(draft, context);

  function draw() {
    const mine = drafts.visibleTo(context.rights);
    const others = drafts.all().filter((draft) => !mine.includes(draft));
    // The button that opened an editor must outlast each keystroke in it, to get the focus back.
    const contents = JSON.stringify([others.length, mine.map(({ id, key }) => [id, key])]);
    if (contents === drawn) return;
    drawn = contents;
    const rows = mine.map((draft) => h('li', { class: 'row' },
      h('span', {}, draft.isNew ? 'Unsaved new key ' : 'Unsaved edit of ', keyName(parseKey(draft.key))),
      h('div', { class: 'row' },
        choice('Continue', () => resume(drafts.find(draft.id) ?? draft)),
        choice('Discard', () => confirmDiscard([draft], 'Discard')))));
    if (others.length > 0) {
      rows.push(h('li', { class: 'row' },
        h('span', {}, `${plural(others.length, 'unsaved edit')} of keys that you may not read now`),
        choice('Discard', () => confirmDiscard(others, 'Discard'))));
    }
    element.hidden = rows.length === 0;
    fill(element, notice('info', h('ul', {}, ...rows)));
  }

  drafts.addEventListener('change', draw, { signal: context.signal });
  draw();
  const interrupted = drafts.visibleTo(context.rights).findLast(({ isOpen }) => isOpen);
  if (interrupted) queueMicrotask(() => resume(interrupted));
  return element;
}
