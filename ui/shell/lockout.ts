// What the page shows in place of any view while the member cannot check logins. It needs only the cluster's status.

import { status } from '../api/status.js';
import type { Child } from '../components/dom.js';
import { findingCard } from '../components/finding.js';

export function lockoutCard(): Child {
  const { members } = status();
  const isAnyDown = members.some(({ state }) => state !== 'up');
  return findingCard({
    severity: 'CRITICAL',
    summary: 'This member has no quorum, so it cannot check logins or serve data.',
    members: members.map(({ name }) => name),
    cause: isAnyDown
      ? 'It cannot reach the members that are marked as down.'
      : 'The members have not elected a leader.',
    action: isAnyDown
      ? 'Start the missing members. If they are running, run kvctl doctor with their endpoints. If they are lost for good, follow docs/guide/runbooks.md#the-quorum-is-lost.'
      : 'Check the links between the members, their disks and their logs.',
  });
}
