// Measures how long Raft groups are without a leader.

import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { Clock } from '../../runtime/ports.js';
import type { Sources } from '../sources.js';
import { BUCKETS, Distribution } from './distribution.js';

export function addLeaderless(sources: Sources, groups: Iterable<GroupHandle>, clock: Clock): void {
  const periods = new Distribution(BUCKETS.wait);
  for (const group of groups) {
    let hadLeader = group.leadership.leader !== 0n;
    let lostMs: number | undefined;
    group.onLeadership(({ leader }) => {
      if (leader === 0n && hadLeader) lostMs = clock.monotonicMs();
      hadLeader = leader !== 0n;
      if (!hadLeader || lostMs === undefined) return;
      periods.observeMs(clock.monotonicMs() - lostMs);
      lostMs = undefined;
    });
    // A replica that is removed loses its leader without an election.
    group.onMoved(() => {
      hadLeader = false;
      lostMs = undefined;
    });
  }
  sources.histogram(
    'hexkeep_leaderless_seconds',
    'Time from when this member notices that a group has lost its leader until it knows the next one.',
    periods,
  );
}
