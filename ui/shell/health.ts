// The cluster's health in the header, and the banner that explains an outage on every view.

import { type ClusterStatus, type Member, status } from '../api/status.js';
import { type Child, element, h, update } from '../components/dom.js';
import { labelOfId } from '../components/member.js';
import type { Tone } from '../components/widgets.js';
import { lockoutCard } from './lockout.js';

const areDown = (down: readonly Member[]): string =>
  `${down.map(({ name }) => name).join(', ')} ${down.length === 1 ? 'is' : 'are'} down`;

function stateOf({
  responds,
  needsLogin,
  problem,
  hasLeader,
  members,
}: ClusterStatus): readonly [text: string, tone: Tone] {
  const down = members.filter(({ state }) => state === 'down');
  if (!responds) return ['not responding', 'bad'];
  if (needsLogin) return ['not logged in', 'plain'];
  if (!hasLeader) return ['no leader', 'bad'];
  if (down.length > 0) return [`degraded: ${areDown(down)}`, problem === undefined ? 'warn' : 'bad'];
  return problem === undefined ? ['healthy', 'good'] : ['unhealthy', 'bad'];
}

/** What is wrong, what still works and what the user can do. */
function noticeOf({ self, responds, needsLogin, problem, hasLeader, members }: ClusterStatus): Child {
  if (needsLogin) return undefined;
  if (!responds) {
    const others = members.filter(({ id, url }) => id !== self && url !== undefined);
    const links = others.map(({ name, url }) => [h('a', { href: `${url}/ui${location.hash}` }, name), ' ']);
    return [
      'The member that serves this page does not respond. ',
      links.length > 0 && ['Open the dashboard on ', links],
    ];
  }
  if (hasLeader) {
    if (problem === 'ALARM NOSPACE')
      return [
        'The NOSPACE alarm is active, so the cluster rejects writes. ',
        h('a', { href: '#usage' }, 'See what uses the space.'),
      ];
    return problem !== undefined && `This member fails its health check: ${problem}`;
  }
  const voters = members.filter(({ isLearner }) => !isLearner);
  const down = voters.filter(({ state }) => state !== 'up');
  const needed = Math.floor(voters.length / 2) + 1;
  if (voters.length - down.length >= needed) return 'A leader election is in progress; writes wait until it ends.';
  const quorum = `${needed} of the ${voters.length} members are up`;
  if (status().isAuthEnabled) return `${areDown(down)}: logins cannot be checked, so requests fail until ${quorum}.`;
  return [
    `${areDown(down)}: writes, locks and elections wait until ${quorum}. `,
    'Serializable reads still work and may be stale, as with ',
    h('code', {}, 'kvctl get --consistency=s'),
    '. This page shows the local state of this member.',
  ];
}

export function showHealth(): void {
  const now = status();
  const [text, tone] = stateOf(now);
  update(element('#state'), h('span', { class: `badge ${tone}` }, text));
  update(element('#notice'), noticeOf(now));
  update(element('#lockout'), now.isLockedOut && now.responds && lockoutCard());
  update(element('#served'), now.self !== undefined && !now.needsLogin && ['Served by ', labelOfId(now.self)]);
}
