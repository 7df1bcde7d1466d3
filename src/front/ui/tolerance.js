// How many failures the cluster tolerates, now and after a change of its members.

import { visible } from './bytes.js';
import { h, notice } from './dom.js';
import { plural } from './format.js';
import { monitor } from './monitor.js';

/** @typedef {import('./monitor.js').Member & {failures_tolerated_if_changed?: number}} Member */

/** @param {number} voters */
const quorumOf = (voters) => Math.floor(voters / 2) + 1;

/** @param {Member['membership']} kind */
export const membersOf = (kind) => monitor.members.filter(({ membership }) => membership === kind);

/** The voters that this node does not reach. */
export const findDown = () => membersOf('voter').filter(({ role }) => role === 'unheard');

/** Undefined while the node does not answer, or is starting. */
const toleratedNow = () => (monitor.isStale ? undefined : monitor.status?.failures_tolerated);

/**
 * @typedef {object} Outlook
 * @property {string} loss the cost as a sentence, or empty if the cluster tolerates as many failures as before
 * @property {HTMLElement} element
 */

/**
 * @param {number | undefined} after
 * @param {string | false} [caution]
 * @returns {Outlook}
 */
function compare(after, caution) {
  const now = toleratedNow();
  if (now === undefined || after === undefined) {
    const loss = 'The state of the cluster is unknown, so it may tolerate fewer failures afterwards.';
    return { loss, element: notice('error', loss) };
  }
  const loss = after >= now ? ''
    : after === 0 ? 'The failure of any voter then stops the cluster.'
      : `The cluster then survives only ${plural(after, 'failure')}.`;
  const down = findDown().map(({ name }) => visible(name));
  const tone = loss ? 'error' : caution || after === 0 ? 'warning' : 'ok';
  const element = notice(tone, h('strong', {}, `Failures tolerated: ${now} now, ${after} afterwards. `),
    [loss, down.length > 0 && `Down now: ${down.join(', ')}.`, caution].filter(Boolean).join(' '));
  return { loss, element };
}

/** For a change that leaves the voters as they are. */
export function foreseeSameVoters() {
  return compare(toleratedNow());
}

/**
 * @param {Member} member that loses its vote, or gains one
 */
export function foreseeVoteChange(member) {
  const before = membersOf('voter').length;
  const after = before + (member.membership === 'voter' ? -1 : 1);
  const [most, mostAfter] = [before - quorumOf(before), after - quorumOf(after)];
  const tolerated = member.failures_tolerated_if_changed;
  const isHiddenLoss = mostAfter < most && tolerated === toleratedNow();
  return compare(tolerated, isHiddenLoss
    ? `With all voters healthy, it would be ${most} now and ${mostAfter} afterwards. Replace the node to keep that.`
    : before === 1 && 'With two voters, the cluster needs both.');
}

/** For a new node. The learners that wait get their votes with it, if the cluster can then lose a node. */
export function foreseeNewVoter() {
  const before = membersOf('voter').length;
  const added = 1 + membersOf('learner').filter(({ role }) => role !== 'unheard').length;
  const now = toleratedNow();
  const after = now === undefined ? now : now + added - (quorumOf(before + added) - quorumOf(before));
  return compare(after, after === 0 && 'The new node stays a learner until the cluster could lose a node.');
}
