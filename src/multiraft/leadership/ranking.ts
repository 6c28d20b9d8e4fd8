// Who leads next. Whenever a leader gives a group away and nobody has named the target, `successor` chooses it: the
// reason says who qualifies, and one order, the same for all reasons, says who is best. transfer-driver.ts collects the
// facts from the monitors, and carries out the transfer, except that the Raft core does so for `unfit`. Without a
// leader, Raft elects one (election-order.ts).
//
// Invariant: a transfer that the leader could do without (`balancing`, `brokenLink`) never goes to a member that declines
// leadership or has more cut links, and `brokenLink` always lowers the number of cut links. So no reason undoes another,
// and transfers end while the faults stay as they are (rules S of docs/design/rules.md).

import type { NodeId } from '../../raft/raft-types.js';

/** Why a leader gives a group away. */
export type Reason =
  /** Leader counts, load or a preferred region call for it. leader-balancer.ts picks the group and the useful targets. */
  | 'balancing'
  /** One of the leader's links to another member has been cut for several election timeouts. */
  | 'brokenLink'
  /** The member is about to stop. */
  | 'shutdown'
  /** The leader's replica is to be removed from the group. */
  | 'removal'
  /** An operator's `move-leader` has named a member that does not vote in this group. */
  | 'moveLeader'
  /** The Raft core must not go on leading: it has a bad disk or a CORRUPT alarm, or has lost its vote. */
  | 'unfit';

/** The facts in which a candidate is compared with the leader itself (connectivity.ts, disk-policy.ts). */
export interface Condition {
  /** Links that are down although both ends run. */
  readonly cutLinks: number;
  /** Links that are broken, or on probation after a break. */
  readonly unreliableLinks: number;
  /** The duration of its log writes; 0 unless they take a large part of an election timeout. */
  readonly slowSyncMs: number;
  /** S14: the seconds until it counts as warm after its start. */
  readonly coldSeconds: number;
}

/** What a leader knows about a voter or spare voter that is connected and responds. */
export interface Candidate extends Condition {
  readonly id: NodeId;
  /** Its DiskState flags: sound is less than full, and full is less than stalled (disk-policy.ts). */
  readonly diskFlags: number;
  /** It accepts entries as they come, and needs neither a probe nor a snapshot. */
  readonly isReplicating: boolean;
  /** Committed entries that it has not acknowledged. The group's writes wait while a target catches up. */
  readonly missingEntries: number;
  /** The link to it has recently been too slow for the data, so even a few missing entries may take seconds. */
  readonly hasBacklog: boolean;
  /** It is about to stop, has a CORRUPT alarm, or has a disk that is bad or on probation. */
  readonly declines: boolean;
  /** Transfers to it that have failed in a row; 0 once its probation is over (transfer-backoff.ts). */
  readonly failedTransfers: number;
  /** S2, S4: it has been connected for only a few seconds. */
  readonly isNewlyConnected: boolean;
  /** L5: a placement rule or the sequencer's pin prefers another region for the leader. */
  readonly isOutsideRegion: boolean;
  /** M21: it needs a promotion first. */
  readonly isSpare: boolean;
  /** The number of groups that it leads, unless the caller compares by another measure, such as utilization. */
  readonly load: number;
}

/**
 * S12: the failures in a row after which a member is still tried during its probation. One may be an accident, such as
 * a crash. But each blocks the group's writes, and may cost an election.
 */
const FAILED_TRANSFERS_MAX = { balancing: 1, brokenLink: 2 } as const;

/** S14: a warm member that lacks more entries is no better than a cold one, because the transfer could time out. */
const WARM_MISSING_ENTRIES_MAX = 256;

/** S14: one second does not count, so that groups still spread over members that have started together. */
const isColder = ({ coldSeconds }: Condition, thanSeconds: number): boolean => coldSeconds > thanSeconds + 1;

/** Who may get a group, for each reason. A leader that has to go accepts a worse successor than one that could stay. */
const QUALIFIES: Readonly<Record<Reason, (candidate: Candidate, leader: Condition) => boolean>> = {
  // S2, S11, S12, S14: nothing is urgent, so the target must be without fault, and its disk and links as good as the leader's.
  balancing: (candidate, leader) =>
    candidate.isReplicating &&
    // A spare voter gets entries in batches, and catches up during its promotion.
    (candidate.missingEntries === 0 || candidate.isSpare) &&
    !candidate.declines &&
    !candidate.isNewlyConnected &&
    !isColder(candidate, leader.coldSeconds) &&
    !candidate.isOutsideRegion &&
    candidate.failedTransfers <= FAILED_TRANSFERS_MAX.balancing &&
    candidate.slowSyncMs <= leader.slowSyncMs &&
    candidate.cutLinks <= leader.cutLinks &&
    candidate.unreliableLinks <= leader.unreliableLinks,
  // S10: requests are waiting, so a better connected member will do even if it is slow or in another region.
  brokenLink: (candidate, leader) =>
    candidate.isReplicating &&
    !candidate.declines &&
    candidate.failedTransfers <= FAILED_TRANSFERS_MAX.brokenLink &&
    candidate.cutLinks < leader.cutLinks,
  // A member that declines may be stopping too, and the wait for it would delay this stop.
  shutdown: ({ declines, isSpare }) => !declines && !isSpare,
  removal: ({ isSpare }) => !isSpare,
  moveLeader: ({ isSpare }) => !isSpare,
  unfit: ({ isSpare }) => !isSpare,
};

/** The order of the candidates. The first line in which two of them differ decides, and less is better. */
const ORDER: readonly ((candidate: Candidate) => number | boolean)[] = [
  // Will the transfer succeed?
  ({ diskFlags }) => diskFlags,
  ({ isReplicating }) => !isReplicating,
  ({ declines }) => declines,
  ({ failedTransfers }) => failedTransfers,
  // Will the new leader serve well, and stay?
  ({ cutLinks }) => cutLinks,
  ({ slowSyncMs }) => slowSyncMs,
  ({ isNewlyConnected }) => isNewlyConnected,
  ({ isOutsideRegion }) => isOutsideRegion,
  ({ unreliableLinks }) => unreliableLinks,
  // Will the transfer be quick, and the new leader too?
  ({ isSpare }) => isSpare,
  ({ missingEntries }) => Math.max(missingEntries, WARM_MISSING_ENTRIES_MAX),
  ({ missingEntries, hasBacklog }) => hasBacklog && missingEntries > 0,
  ({ coldSeconds }) => coldSeconds,
  ({ missingEntries }) => missingEntries,
  // Will the work be spread evenly?
  ({ load }) => load,
];

/** Ties go to the lowest ID, so that leaders with the same facts choose the same member. */
function compare(a: Candidate, b: Candidate): number {
  for (const criterion of ORDER) {
    const [ofA, ofB] = [Number(criterion(a)), Number(criterion(b))];
    if (ofA !== ofB) return ofA < ofB ? -1 : 1;
  }
  return a.id < b.id ? -1 : 1;
}

/** The best candidate that qualifies; undefined if none does, and the leader then keeps the group for now. */
export function successor(reason: Reason, leader: Condition, candidates: readonly Candidate[]): NodeId | undefined {
  const qualified = candidates.filter((candidate) => QUALIFIES[reason](candidate, leader));
  const least = Math.min(...qualified.map(({ coldSeconds }) => coldSeconds));
  return qualified.map((one) => (isColder(one, least) ? one : { ...one, coldSeconds: least })).sort(compare)[0]?.id;
}
