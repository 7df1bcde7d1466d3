// The dialogs that set and release a brake, as `consens brake` does.

import { ActionDialog } from './action.js';
import { radioGroup } from './admin.js';
import { json, send } from './api.js';
import { visible } from './bytes.js';
import { fill, h, notice, openDialog, textField } from './dom.js';
import { parseDuration } from './format.js';

/** @typedef {import('./callers.js').Caller} Caller */
/** @typedef {import('./callers.js').Report} Report */
/** @typedef {{caller: string, label: string, user?: string, address?: string}} Target */
/** @typedef {{user: string, node: string}} Viewer `user` is empty on a cluster without a secret */

// The node's limits, from src/protocol/wire/top_json.h.
const RATE_MAX = 1_000_000;
const SECONDS_MAX = 24 * 3600;
const CALLERS_MAX = 100;

/** @param {string[]} names */
export function listOf(names) {
  return names.map(visible).sort().join(', ');
}

/**
 * @param {Caller} row
 * @returns {Target[]} the narrowest first
 */
function targetsOf({ caller, user, address }) {
  const byAddress = { caller: address, label: `Everybody at ${address}`, address };
  if (!user) return [byAddress];
  const byUser = { caller: user, label: `${user} at any address`, user };
  return address ? [{ caller, label: `${user} at ${address}`, user, address }, byUser, byAddress] : [byUser];
}

/**
 * Whether a brake would slow down this page. The node does not tell the page its address, so the candidates are the
 * callers of this node that have the viewer's name.
 * @param {Target} target
 * @param {Viewer} viewer
 * @param {Caller[]} callers
 * @returns {'applies' | 'may apply' | false}
 */
function findOwnEffect({ user, address }, viewer, callers) {
  if (user !== undefined && user !== viewer.user) return false;
  if (address === undefined) return 'applies';
  const own = callers.filter((row) => row.user === viewer.user && row.nodes.includes(viewer.node));
  // The viewer may be missing from a full list.
  if (own.length === 0 || callers.length >= CALLERS_MAX) return 'may apply';
  if (!own.some((row) => row.address === address)) return false;
  return own.length === 1 ? 'applies' : 'may apply';
}

/** @param {{caller: string, rate?: number, seconds: number}} order */
function requestOf(order) {
  return { method: 'POST', path: '/-/brake', body: JSON.stringify(order) };
}

/**
 * @param {(report: Report) => void} onReport
 * @param {() => string} outcome what was done, as a sentence without its end
 * @param {string} advice about the nodes that were not reached
 * @returns {Pick<import('./action.js').Action, 'run' | 'doubt'>}
 */
function sending(onReport, outcome, advice) {
  return {
    run: async (request) => {
      const report = /** @type {Report} */ (json(await send(request)));
      onReport(report);
      const message = `${outcome()} on ${listOf(report.nodes)}.`;
      if (report.unreached.length === 0) return message;
      const open = () => {
        const close = h('button', { type: 'button', class: 'button', onclick: () => dialog.close() }, 'Close');
        const dialog = openDialog('Not all nodes were reached', h('p', {}, message),
          notice('warning', h('strong', {}, `No answer from ${listOf(report.unreached)}. `), advice),
          h('div', { class: 'actions' }, close));
      };
      return { message, next: { label: 'Show the other nodes', open } };
    },
    doubt: 'Some nodes may have made the change.',
  };
}

/**
 * @param {Caller} row
 * @param {Viewer} viewer
 * @param {Caller[]} callers
 * @param {(report: Report) => void} onReport
 */
export function openBrake(row, viewer, callers, onReport) {
  const targets = targetsOf(row);
  let [target] = targets;
  const rate = textField('Rate', 'Per second and node. 0 refuses all.');
  const duration = textField('Duration', 'Such as 15m or 1h30m, up to 24h.');
  rate.input.value = '10';
  rate.input.inputMode = 'numeric';
  duration.input.value = '15m';
  const warning = h('div', { role: 'status' });

  /** @param {Target} next */
  function select(next) {
    target = next;
    const effect = findOwnEffect(target, viewer, callers);
    fill(warning, effect && notice('warning', h('strong', {}, `This brake ${effect} to your own requests. `),
      effect === 'may apply' && 'It does if they come from that address, also through a proxy. ',
      'It would slow down the Keys view, but you can always release it here.'));
    warning.hidden = !effect;
  }

  function request() {
    const count = rate.input.value.trim();
    const ms = parseDuration(duration.input.value);
    if (!/^\d+$/.test(count) || Number(count) > RATE_MAX) {
      throw new Error('The rate is a whole number from 0 to 1000000.');
    }
    if (ms < 1000 || ms > SECONDS_MAX * 1000) throw new Error('The duration is from 1s to 24h, such as 15m or 1h30m.');
    return requestOf({ caller: target.caller, rate: Number(count), seconds: Math.ceil(ms / 1000) });
  }

  select(target);
  new ActionDialog({
    title: 'Brake a caller',
    verb: 'Brake',
    content: [
      h('p', { class: 'muted' },
        'Requests above the rate are refused. Renewals, open watches and administration go on. Kubernetes renews its ',
        'Lease objects with ordinary writes, so a brake can stop those.'),
      radioGroup('Who', targets, ({ label }) => visible(label), select),
      warning,
      h('div', { class: 'brake-fields' }, rate.element, duration.element),
    ],
    request,
    ...sending(onReport, () => `${visible(target.caller)} is braked`,
      'The caller may not be limited there. Set the brake again when all nodes answer.'),
  });
}

/**
 * @param {string} caller
 * @param {(report: Report) => void} onReport
 */
export function openRelease(caller, onReport) {
  new ActionDialog({
    title: 'Release a brake',
    verb: 'Release',
    content: [h('p', {}, 'This ends the brake on ', h('strong', {}, visible(caller)), ' at once.')],
    request: () => requestOf({ caller, seconds: 0 }),
    ...sending(onReport, () => `The brake on ${visible(caller)} is released`,
      'The brake may last there until its time is up or the node restarts. If it shows again, release it again.'),
  });
}
