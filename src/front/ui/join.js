// The dialog that adds a member. A node adds itself, so the dialog writes its command and follows its progress.

import { visible } from './bytes.js';
import { copyBox, quote } from './curl.js';
import { fill, h, notice, openDialog, update } from './dom.js';
import { monitor } from './monitor.js';

/** @typedef {import('./monitor.js').Member} Member */

const ADDRESS = /^(\[[\w:.%]+\]|[\w.-]+):\d{1,5}$/;
const LOOPBACK = /^(\w+:\/\/)?(localhost|127\.[\d.]+|\[::1\]):/;

/** @param {Member | undefined} member */
function progress(member) {
  if (!member) return notice('info', 'Waiting for the node to join. It also joins if you close this dialog.');
  const name = visible(member.name);
  if (member.role === 'unheard') return notice('warning', `${name} has joined, but is unreachable. See its log.`);
  if (member.membership !== 'learner') return notice('ok', `${name} has joined as a ${member.membership}.`);
  return notice('info', `${name} has joined as a learner. It gets a vote once it has caught up, and the cluster `,
    'could then lose a node. So a second node waits for a third.');
}

export function openJoin() {
  const taken = new Set(monitor.members.map((member) => member.name));
  // The page's own address may be a proxy's.
  const url = monitor.members.find((member) => member.name === monitor.status?.node)?.url ?? 'URL';
  const hasSecret = (monitor.status?.security ?? 'open') !== 'open';
  let number = taken.size + 1;
  while (taken.has(`n${number}`)) number++;
  const field = { class: 'input mono', autocomplete: 'off', spellcheck: 'false' };
  const name = h('input', { ...field, value: `n${number}` });
  const address = h('input', { ...field, placeholder: 'HOST:PORT' });
  const replica = h('input', { type: 'checkbox' });
  const command = h('div', { class: 'stack' });
  const state = h('div', { role: 'status' });

  /** @returns {string | false} */
  function findProblem() {
    const [node, http] = [name.value.trim(), address.value.trim()];
    if (taken.has(node)) return `${visible(node)} is a member already. A node with its name would replace it.`;
    return (!node || !ADDRESS.test(http)) && 'Enter a name, and the HTTP address at which the members can reach it.';
  }

  function render() {
    const [node, http] = [name.value.trim(), address.value.trim()];
    const problem = findProblem();
    const words = ['consens server --node', quote(node), '--http', quote(http), `--join=${quote(url)}`,
      hasSecret && '--secret ./secret', replica.checked && '--replica'];
    if (problem) {
      update(command, h('p', { class: 'hint' }, problem));
      fill(state);
      return;
    }
    const line = words.filter(Boolean).join(' ');
    // A poll must not reset the button that copies.
    if (command.querySelector('code')?.textContent !== line) {
      fill(command,
        h('p', { class: 'muted' }, 'Run this on the new machine, in an empty directory',
          hasSecret && ' with a copy of the cluster’s secret',
          '. Give the node the same limits as the others, and use the same command for later starts.'),
        copyBox(line, 'The command for the new node'),
        LOOPBACK.test(url) && !LOOPBACK.test(http) &&
          notice('warning', 'The URL in this command is a loopback address, which other machines cannot reach.'));
    }
    update(state, progress(monitor.members.find((member) => member.name === node)));
  }

  const dialog = openDialog('Add a member',
    h('fieldset', { class: 'stack', oninput: render },
      h('div', { class: 'field-pair' },
        h('label', { class: 'field' }, 'Name', name), h('label', { class: 'field' }, 'Address', address)),
      h('label', { class: 'choice' }, replica, 'A replica, which serves requests but does not vote')),
    command, state,
    h('div', { class: 'actions' },
      h('button', { type: 'button', class: 'button', onclick: () => dialog.close() }, 'Close')));
  monitor.addEventListener('change', render);
  dialog.addEventListener('close', () => monitor.removeEventListener('change', render));
  render();
  address.focus();
}
