// Leader leases for the simulated cluster, whose clocks run at different rates.

import { invariant } from '../../src/errors.js';
import { LeasedRaft } from '../../src/raft/leased.js';
import type { RaftConfig, RaftCore } from '../../src/raft/raft-types.js';
import type { Member } from './member.js';

/** One ms is one simulation step; an election takes a few hundred. */
const LEASE_MS = 200;
const PROMISE_MS = 220;
const RATE_ERROR = 0.02;

export function leasedCore(config: RaftConfig, nowMs: () => number): RaftCore {
  // Each member has its own constant clock rate.
  const rate = 1 + RATE_ERROR * (((Number(config.id) * 2) % 5) / 2 - 1);
  return new LeasedRaft(config, {
    nowMs: () => nowMs() * rate,
    heldMs: LEASE_MS,
    promisedMs: PROMISE_MS,
    rateErrorMax: RATE_ERROR,
    isKeptBy: () => true,
  });
}

/** Asserts that only the leader of the newest term holds a leader lease (rule A3). */
export function checkLeases(members: Iterable<Member>, newestTerm: number): void {
  for (const { id, up, core } of members) {
    const isLeased = up && (core.leaseLeftMs ?? 0) > 0;
    invariant(
      !isLeased || core.term === newestTerm,
      `${id} has a lease in term ${core.term}, but term ${newestTerm} has a leader`,
    );
  }
}
