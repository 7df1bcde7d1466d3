// The cluster view: health, warnings and nodes, above the plots and the users' shares.

import { openBackup } from './admin.js';
import { explain } from './api.js';
import { visible } from './bytes.js';
import { fill, h, icon, notice, patch } from './dom.js';
import { formatBytes, formatCount, formatDuration, plural, formatTime } from './format.js';
import { openJoin } from './join.js';
import { findCandidates, hasRemovedOwnNode, openHandOver, openMemberChange } from './members.js';
import { monitor } from './monitor.js';
import { createActivity } from './plots.js';
import { describeShares } from './shares.js';
import { membersOf } from './tolerance.js';

/** @typedef {import('./monitor.js').Status} Status */
/** @typedef {import('./monitor.js').Member} Member */

const HEALTH_TONES = /** @type {const} */ ({ ok: 'ok', degraded: 'warning', down: 'error' });

/** @type {Record<string, [label: string, tone: string] | undefined>} */
const ROLES = {
  leader: ['Leader', 'info'],
  follower: ['Follower', 'neutral'],
  preparing: ['Taking over', 'warning'],
  starting: ['Starting', 'warning'],
  forming: ['Forming', 'warning'],
  gated: ['Starting', 'warning'],
  guest: ['Learner', 'warning'],
  abstaining: ['Not voting', 'warning'],
  unheard: ['Unreachable', 'error'],
};

/** @type {Record<string, [label: string, tone: string] | undefined>} */
const WITHOUT_VOTE = {
  learner: ['Learner', 'warning'],
  replica: ['Replica', 'neutral'],
};

/**
 * @template T
 * @param {string} label
 * @param {T | null | undefined} value
 * @param {(value: T) => string} format
 * @param {string | false} [note]
 */
function fact(label, value, format, note) {
  const isKnown = value !== null && value !== undefined;
  return h('div', {},
    h('dt', {}, label),
    h('dd', {}, isKnown ? format(value) : '–', ...(isKnown && note ? [' ', h('span', { class: 'hint' }, note)] : [])));
}

/** @param {Status | null} status */
function headline(status) {
  const isKnown = status && !monitor.isStale && !hasRemovedOwnNode();
  // `health` is this node's, while the headline speaks of all.
  const health = status?.health === 'ok' && status.findings?.length ? 'degraded' : status?.health;
  const tone = isKnown && health ? HEALTH_TONES[health] : 'neutral';
  const unknown = status && hasRemovedOwnNode() ? `${visible(status.node)} is no longer a member of the cluster.`
    : monitor.isStale ? 'The state of the cluster is unknown.' : 'Loading…';
  return [
    h('span', { class: `health-icon ${tone}` }, icon(tone === 'neutral' ? 'clock' : tone)),
    h('div', {},
      h('h1', {}, isKnown ? visible(status.summary) : unknown),
      status && !isKnown &&
        h('p', { class: 'muted' }, `The figures below are from ${monitor.updated.toLocaleTimeString()}.`)),
  ];
}

/** @param {Status | null} status */
function reach(status) {
  if (!status?.history) return null;
  const { history: { oldest_revision: oldest }, history_since: time } = status;
  if (oldest >= (status.revision ?? 0)) return 'No earlier revision';
  return `Back to revision ${formatCount(Math.max(oldest, 1))}${time ? `; times since ${formatTime(time)}` : ''}`;
}

/** @param {Status | null} status */
function totals(status) {
  const quota = status?.bytes_max;
  const voters = membersOf('voter');
  const up = voters.filter(({ role }) => role !== 'unheard').length;
  return [
    fact('Failures tolerated', status?.failures_tolerated, formatCount),
    fact('Voters up', status?.quorum, () => `${up} of ${voters.length}`, `${status?.quorum} needed`),
    fact('Keys', status?.keys, formatCount),
    fact('Data', status?.bytes, formatBytes, typeof quota === 'number' && `of ${formatBytes(quota)}`),
    fact('Revision', status?.revision, formatCount),
    status?.backup_age_ms === null
      ? fact('Last backup', 'None known', String)
      : fact('Last backup', status?.backup_age_ms, formatDuration, 'ago'),
    fact('History on this node', reach(status), String),
  ];
}

/**
 * @param {Member} member
 * @returns {[text: string, tone?: string]}
 */
function describeState({ report, role }) {
  if (!report) return ['Unknown', role === 'unheard' ? 'error' : 'warning'];
  if (!report.serves) return ['Cannot serve', 'error'];
  return report.problems ? [`Has ${report.problems}`, 'warning'] : ['Up'];
}

/** @param {Member} member */
function nodeCard(member) {
  const kind = WITHOUT_VOTE[member.membership];
  const isShownAsKind = member.role === 'follower' || member.role === 'guest';
  const [role, tone] = (isShownAsKind ? kind : undefined) ?? ROLES[member.role] ?? [member.role, 'neutral'];
  const isOwn = member.name === monitor.status?.node;
  const isAway = member.role === 'unheard';
  // A node that cannot serve does not know how far the others have got.
  const isDown = isOwn && member.report?.serves === false;
  const [state, stateTone] = describeState(member);
  const address = visible(member.url?.replace(/^\w+:\/\//, '') ?? '');
  return h('li', { class: `card node ${stateTone ?? tone}`, 'aria-label': member.name },
    h('div', { class: 'row' },
      h('h3', {}, visible(member.name)),
      h('span', { class: 'hint spacer' }, isOwn && 'this node'),
      kind && !isShownAsKind && h('span', { class: 'hint' }, member.membership),
      h('span', { class: 'badge' }, role)),
    h('p', { class: 'address mono' }, address),
    h('dl', { class: 'number' },
      fact('Lag', isAway || isDown ? null : member.behind, (slots) => (slots ? plural(slots, 'slot') : 'None')),
      isAway
        ? fact('Silent for', member.unheard_ms, formatDuration)
        : fact('Round trip', member.round_trip_ms, (ms) => (ms === 0 ? '< 1 ms' : formatDuration(ms))),
      fact('Release', member.report?.release ?? 'Unknown', visible),
      fact('State', state, visible)));
}

/**
 * A button that keeps the focus while it is unavailable.
 * @param {import('./dom.js').IconName} name
 * @param {string} label
 * @param {() => void} open
 */
function actionButton(name, label, open) {
  const button = h('button', { type: 'button', class: 'button' }, icon(name), label);
  button.addEventListener('click', () => button.getAttribute('aria-disabled') !== 'true' && open());
  return button;
}

/**
 * @param {HTMLElement} root
 * @param {import('./session.js').Context} context
 */
export function mount(root, { rights }) {
  const health = h('div', { class: 'health', role: 'status' });
  const figures = h('dl', { class: 'totals number live' });
  const warnings = h('section', { class: 'warnings live', 'aria-label': 'Warnings' });
  const nodes = h('ul', { class: 'nodes live' });
  const activity = createActivity();
  const shares = h('section', { class: 'shares', 'aria-label': 'Shares of the store' });
  const handOver = actionButton('swap', 'Hand over leadership', openHandOver);
  const add = actionButton('plus', 'Add member', openJoin);
  const change = actionButton('edit', 'Change members', openMemberChange);
  const backup = actionButton('download', 'Download backup', openBackup);

  function render() {
    const { status, members, isStale } = monitor;
    patch(health, ...headline(status));
    patch(figures, ...totals(status));
    const texts = [...(status?.warnings ?? []), ...(status?.findings ?? [])];
    patch(warnings, ...texts.map((text) => notice('warning', visible(explain(text)))));
    warnings.hidden = texts.length === 0;
    // A starting node reports no members, and those from before its restart are stale.
    patch(nodes, ...(status?.quorum === undefined ? [] : members.map(nodeCard)));
    activity.render();
    patch(shares, ...describeShares(status));
    shares.hidden = !shares.firstChild;
    handOver.setAttribute('aria-disabled', String(isStale || !status?.leader || findCandidates().length === 0));
    add.setAttribute('aria-disabled', String(isStale || !status?.leader));
    change.setAttribute('aria-disabled', String(isStale || !status?.leader || members.length < 2));
    backup.setAttribute('aria-disabled', String(isStale));
  }

  fill(root,
    h('div', { class: 'cluster' },
      h('section', { class: 'card' }, health, figures),
      warnings,
      h('section', {},
        h('div', { class: 'row section-head' },
          h('h2', { class: 'spacer' }, 'Nodes'),
          rights.admin && h('div', { class: 'row' }, handOver, add, change, backup)),
        nodes),
      activity.element, shares));
  render();
  monitor.addEventListener('change', render);
  return () => monitor.removeEventListener('change', render);
}
