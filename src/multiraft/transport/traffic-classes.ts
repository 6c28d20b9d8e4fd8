// How each kind of message between members is queued, and how long a request waits for an unresponsive peer.

import { PeerMethod } from '../group-handle.js';

/** The flow of messages that precede all data. */
export const CONTROL = 0;

const Kind = { appends: 1, requests: 2, responses: 3, writes: 4, snapshot: 5 } as const;
const flowOf = (group: number, kind: number): number => group * Kind.snapshot + kind;

/** A request that only measures the round trip. */
const PROBE = 0;

const CONTROL_METHODS: ReadonlySet<number> = new Set([
  PROBE,
  PeerMethod.readIndex,
  PeerMethod.leaseKeepAlive,
  // It must keep its order with the keep-alives.
  PeerMethod.leaseAbandon,
  PeerMethod.sequence,
  PeerMethod.notice,
  PeerMethod.closedRevision,
  PeerMethod.usersPermit,
]);

/** Forwarded writes keep their order. Other requests, such as those that unlock a partition, must not wait for them. */
const WRITE_METHODS: ReadonlySet<number> = new Set([
  PeerMethod.propose,
  PeerMethod.submit,
  PeerMethod.submitMany,
  PeerMethod.txnExecute,
]);

/** Requests of operators, which a leader may refuse just because it has already started or applied them. */
const OPERATOR_METHODS: ReadonlySet<number> = new Set([
  PeerMethod.changeMember,
  PeerMethod.placementMove,
  PeerMethod.placementBalance,
  PeerMethod.recoverPartitions,
  PeerMethod.standby,
]);

export const appendFlow = (group: number): number => flowOf(group, Kind.appends);

export function requestFlow(group: number, method: number): number {
  if (CONTROL_METHODS.has(method)) return CONTROL;
  if (WRITE_METHODS.has(method)) return flowOf(group, Kind.writes);
  return flowOf(group, method === PeerMethod.snapshotChunk ? Kind.snapshot : Kind.requests);
}

export const responseFlow = (group: number, method: number): number =>
  CONTROL_METHODS.has(method) ? CONTROL : flowOf(group, Kind.responses);

/** The stages of a peer's outage, in order. */
export const Outage = {
  none: 0,
  /** The peer has been silent for an election timeout. */
  silent: 1,
  /** The silence has lasted for several election timeouts, or the peer refuses connections. */
  unreachable: 2,
  /** There is no stream. */
  ended: 3,
} as const;
export type Outage = (typeof Outage)[keyof typeof Outage];

/** The stage at which a request fails. It fails early only if its caller can repeat it at another member. */
export function failsAt(method: number, isRepeatable: boolean): Outage {
  if (method === PeerMethod.propose || method === PeerMethod.snapshotChunk) return Outage.ended;
  // The stream still delivers the original, so a retry at the same leader would be a duplicate.
  if (OPERATOR_METHODS.has(method)) return Outage.ended;
  const isWrite = method === PeerMethod.submit || method === PeerMethod.submitMany;
  return isRepeatable && !isWrite ? Outage.silent : Outage.unreachable;
}
