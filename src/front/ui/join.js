// The dialog that adds a member. A node adds itself, so the dialog writes its command and follows its progress.

import { visible } from './bytes.js';
import { copyBox, quote } from './curl.js';
import { fill, h, notice, openDialog, update } from './dom.js';
import { monitor } from './monitor.js';
import { foreseeNewVoter, foreseeSameVoters } from './tolerance.js';

/** @typedef {import('./monitor.js').Member} Member */

// The node's rules, from src/config. It derives its client port by adding 20000 to the HTTP port.
const MEMBERS_MAX = 7;
const PORT_MAX = 45535;
const NAME = /^(?!\.)[\w.-]{1,63}$/;
const ADDRESS = /^(\[[\w:.]+\]|[\w.-]{1,255}):(\d+)$/;
const IPV4 = /^((25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(\.(?!$)|$)){4}$/;
// Wildcard, link-local and multicast addresses.
const UNREACHABLE = /^(0\.0\.0\.0$|\[[0:]+\]|\[(fe[89ab]|ff\w)\w:)/i;
const LOOPBACK = /^(\w+:\/\/)?(localhost|127\.[\d.]+|\[::1\]):/;

/**
 * @param {string} name
 * @param {Member[]} members
 * @returns {string} empty if the name is fine
 */
function findNameProblem(name, members) {
  if (!NAME.test(name)) return 'A name has 1 to 63 letters, digits, dots, dashes and underscores, and no dot first.';
  const isTaken = members.some((member) => member.name === name);
  return isTaken ? `${name} is a member already. A node with its name would replace it.` : '';
}

/**
 * @param {string} address
 * @param {Member[]} members
 * @returns {string} empty if the address is fine
 */
function findAddressProblem(address, members) {
  const [, host, port] = ADDRESS.exec(address) ?? [];
  if (!host) return 'Enter the HTTP address at which the members can reach it, as HOST:PORT.';
  if (Number(port) < 1 || Number(port) > PORT_MAX) {
    return `The port is from 1 to ${PORT_MAX}, because the node also listens 10000 and 20000 above it.`;
  }
  const isBadIpv6 = host.startsWith('[') && !URL.canParse(`http://${host}`);
  const isBadIpv4 = /^[\d.]+$/.test(host) && !IPV4.test(host);
  if (isBadIpv6 || isBadIpv4) return `${host} is not an IP address.`;
  if (UNREACHABLE.test(host)) return `The members cannot connect to ${host}. Use an address of the new machine.`;
  const owner = members.find(({ url }) => url?.endsWith(`//${address.replace(/^localhost:/, '127.0.0.1:')}`));
  return owner ? `${visible(owner.name)} has this address. Each node needs its own.` : '';
}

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
  const { members } = monitor;
  // The page's own address may be a proxy's.
  const url = members.find((member) => member.name === monitor.status?.node)?.url ?? 'URL';
  const hasSecret = (monitor.status?.security ?? 'open') !== 'open';
  let number = members.length + 1;
  while (findNameProblem(`n${number}`, members)) number++;
  const field = { class: 'input mono', autocomplete: 'off', spellcheck: 'false' };
  const name = h('input', { ...field, value: `n${number}` });
  const address = h('input', { ...field, placeholder: 'HOST:PORT' });
  const replica = h('input', { type: 'checkbox' });
  const command = h('div', { class: 'stack' });
  const state = h('div', { role: 'status' });
  const outlook = h('div', { role: 'status' });

  function render() {
    const [node, http] = [name.value.trim(), address.value.trim()];
    const [nameProblem, addressProblem] = [findNameProblem(node, members), findAddressProblem(http, members)];
    name.setAttribute('aria-invalid', String(nameProblem !== ''));
    address.setAttribute('aria-invalid', String(addressProblem !== '' && http !== ''));
    const joined = nameProblem ? undefined : monitor.members.find((member) => member.name === node);
    const isFull = !joined && monitor.members.length >= MEMBERS_MAX;
    const problem = isFull ? `A cluster has at most ${MEMBERS_MAX} members. Remove one first.`
      : nameProblem || addressProblem;
    update(outlook, !joined && !isFull && (replica.checked ? foreseeSameVoters() : foreseeNewVoter()).element);
    outlook.hidden = !outlook.firstChild;
    command.hidden = problem !== '';
    // Without a secret, only an insecure cluster listens beyond loopback.
    const words = [!hasSecret && !LOOPBACK.test(url) && 'CONSENS_INSECURE=1', 'consens server --node', quote(node),
      '--http', quote(http), `--join=${quote(url)}`, hasSecret && '--secret ./secret', replica.checked && '--replica'];
    if (problem) {
      update(state, http || nameProblem || isFull ? notice('error', problem) : h('p', { class: 'hint' }, problem));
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
    update(state, progress(joined));
  }

  const dialog = openDialog('Add a member',
    h('fieldset', { class: 'stack', oninput: render },
      h('div', { class: 'field-pair' },
        h('label', { class: 'field' }, 'Name', name), h('label', { class: 'field' }, 'Address', address)),
      h('label', { class: 'choice' }, replica, 'A replica, which serves requests but does not vote')),
    outlook, command, state,
    h('div', { class: 'actions' },
      h('button', { type: 'button', class: 'button', onclick: () => dialog.close() }, 'Close')));
  monitor.addEventListener('change', render);
  dialog.addEventListener('close', () => monitor.removeEventListener('change', render));
  render();
  address.focus();
}
