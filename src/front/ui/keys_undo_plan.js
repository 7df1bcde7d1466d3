// Previews and writes the undo of one revision. The node decides what becomes of each key. This module follows its
// pages, and asks once for each of the user's prefixes, because the node refuses a range that exceeds the rights.

import { json, send } from './api.js';
import { fromJson } from './bytes.js';
import { idOf, rootsOf } from './keys_names.js';
import { undoRequest } from './keys_requests.js';
import { covers } from './session.js';

/** @typedef {import('./bytes.js').JsonBytes} JsonBytes */
/** @typedef {import('./session.js').Rights} Rights */

/**
 * @typedef {object} Step The undo's action for one key.
 * @property {'create' | 'update' | 'delete' | 'skip'} action
 * @property {Uint8Array} key
 * @property {string | null} reason why it is skipped
 * @property {string} [detail] the same as text
 * @property {number} [ttlLeftMs]
 * @property {Uint8Array | null} owner
 */

/**
 * @typedef {Pick<Step, 'action' | 'reason' | 'detail'> & {key: JsonBytes, owner?: JsonBytes, ttl_left_ms?: number}}
 *   Change A step as the node writes it.
 */

/**
 * @typedef {object} Page
 * @property {Change[]} changes
 * @property {number} create
 * @property {number} update
 * @property {number} delete
 * @property {number} as_of
 * @property {number} replaced_bytes
 * @property {number} room_bytes
 * @property {JsonBytes} [after]
 */

/**
 * @typedef {object} Plan
 * @property {number} revision
 * @property {number} asOf the revision of the preview
 * @property {Step[]} steps
 * @property {Uint8Array[]} scopes the prefixes in which it writes
 * @property {boolean} isPaged it takes several requests
 * @property {boolean} isFinal the history has no room for the values that it replaces
 */

const NO_RIGHT = /** @type {const} */ ({ action: 'skip', reason: 'forbidden', detail: 'you may not write it' });

/** @param {Step} step */
export function isSkip({ action }) {
  return action === 'skip';
}

/**
 * @param {number} revision
 * @param {Uint8Array[]} prefixes
 * @param {{asOf?: number, isConfirmed?: boolean, signal?: AbortSignal}} options
 * @returns {AsyncGenerator<Page & {steps: Step[], storeRevision: number}>}
 */
async function* pagesOf(revision, prefixes, { asOf, isConfirmed, signal }) {
  for (const prefix of prefixes) {
    let after;
    do {
      const reply = await send(undoRequest(revision, prefix, { after, asOf, isConfirmed }), { signal });
      const page = /** @type {Page} */ (json(reply));
      const steps = page.changes.map(({ action, key, reason, detail, owner, ttl_left_ms: ttlLeftMs }) => {
        return { action, key: fromJson(key), reason, detail, ttlLeftMs, owner: owner ? fromJson(owner) : null };
      });
      yield { ...page, steps, storeRevision: Number(reply.headers.get('Consens-Revision')) };
      asOf = page.as_of;
      after = page.after === undefined ? undefined : fromJson(page.after);
    } while (after);
  }
}

/**
 * @param {Step} step
 * @param {Rights} rights
 * @returns {Step}
 */
function withinRights(step, { write }) {
  return isSkip(step) || covers(write, step.key) ? step : { ...step, ...NO_RIGHT };
}

/**
 * Reads only as far as the first key that the user could bring back.
 * @param {number} revision
 * @param {Rights} rights
 * @param {AbortSignal} signal
 * @returns {Promise<'possible' | 'forbidden' | 'impossible' | 'done'>}
 */
export async function prospectOf(revision, rights, signal) {
  const reasons = new Set();
  for await (const page of pagesOf(revision, rootsOf(rights.read), { signal })) {
    const steps = page.steps.map((step) => withinRights(step, rights));
    if (!steps.every(isSkip)) return 'possible';
    if (rights.write.length === 0 && steps.some(({ reason }) => reason === NO_RIGHT.reason)) return 'forbidden';
    for (const { reason } of steps) reasons.add(reason);
  }
  if (reasons.has(NO_RIGHT.reason)) return 'forbidden';
  return reasons.size > 0 ? 'impossible' : 'done';
}

/**
 * @param {number} revision
 * @param {Rights} rights
 * @param {(count: number) => void} onProgress
 * @param {AbortSignal} signal
 * @returns {Promise<Plan>}
 */
export async function preview(revision, rights, onProgress, signal) {
  const { read, write } = rights;
  /** @type {Step[]} */
  const steps = [];
  let [asOf, replacedBytes, roomBytes] = [0, 0, 0];
  let isPaged = false;
  for await (const page of pagesOf(revision, rootsOf(read), { signal })) {
    onProgress(steps.push(...page.steps));
    isPaged ||= page.after !== undefined;
    [asOf, replacedBytes, roomBytes] = [page.as_of, replacedBytes + page.replaced_bytes, page.room_bytes];
  }
  // The node cannot know that the request for another prefix brings an owner back.
  const created = steps.filter(({ action, key }) => action === 'create' && covers(write, key));
  const returning = new Set(created.map(({ key }) => idOf(key)));
  for (const step of steps) {
    if (step.reason === 'no_owner' && step.owner && returning.has(idOf(step.owner))) step.action = 'create';
  }
  const allowed = steps.map((step) => withinRights(step, rights));
  const scopes = rootsOf([...read, ...write].filter((prefix) => covers(read, prefix) && covers(write, prefix)))
    .filter((prefix) => allowed.some((step) => !isSkip(step) && covers([prefix], step.key)));
  isPaged ||= scopes.length > 1;
  return { revision, asOf, steps: allowed, scopes, isPaged, isFinal: replacedBytes > roomBytes };
}

/**
 * Writes the plan. It is safe to repeat, also after an error.
 * @param {Plan} plan
 * @param {(count: number) => void} onWritten is called after each page, with the number of keys that it wrote
 * @returns {Promise<Step[]>} the keys that the plan would write, but that the node has now skipped
 */
export async function carryOut({ revision, asOf, steps, scopes }, onWritten) {
  const planned = new Set(steps.filter((step) => !isSkip(step)).map(({ key }) => idOf(key)));
  let latest = asOf;
  const write = async () => {
    /** @type {Step[]} */
    const missed = [];
    for await (const page of pagesOf(revision, scopes, { asOf: latest, isConfirmed: true })) {
      missed.push(...page.steps.filter(({ key }) => planned.has(idOf(key))));
      onWritten(page.create + page.update + page.delete);
      latest = Math.max(latest, page.storeRevision);
    }
    return missed;
  };
  const missed = await write();
  // Keys follow their owner from another prefix only in a second pass, for which that owner exists.
  return scopes.length > 1 && missed.some(({ reason }) => reason === 'no_owner') ? write() : missed;
}
