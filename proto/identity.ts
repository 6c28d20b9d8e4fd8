// The identity of a cluster's history, and its form in the INCARNATION metadata.

export interface ClusterIdentity {
  readonly clusterId: bigint;
  /** 0 if it is unknown, or if the cluster has none. */
  readonly incarnationId: bigint;
}

const IDENTITY = /^([0-9a-f]{1,16})-([0-9a-f]{1,16})$/;

export const formatIdentity = ({ clusterId, incarnationId }: ClusterIdentity): string =>
  `${clusterId.toString(16)}-${incarnationId.toString(16)}`;

/** Returns undefined for malformed text. */
export function parseIdentity(text: string): ClusterIdentity | undefined {
  const match = IDENTITY.exec(text.trim());
  return match === null ? undefined : { clusterId: BigInt(`0x${match[1]}`), incarnationId: BigInt(`0x${match[2]}`) };
}

/** A missing incarnation ID matches any, because an upgrade adds one and a downgrade removes it. */
export const isSameHistory = (a: ClusterIdentity, b: ClusterIdentity): boolean =>
  a.clusterId === b.clusterId &&
  (a.incarnationId === b.incarnationId || a.incarnationId === 0n || b.incarnationId === 0n);

/** A cluster adds 1 to the incarnation ID that clients see when it loses writes. A restored or emptied one draws a random ID. */
const LOSSES_MAX = 65_536n;

/** Whether `later` is the cluster `earlier`, which may have lost writes since. */
export const isLaterHistory = (later: ClusterIdentity, earlier: ClusterIdentity): boolean =>
  later.clusterId === earlier.clusterId && BigInt.asUintN(64, later.incarnationId - earlier.incarnationId) < LOSSES_MAX;

type Promotion = { readonly epoch: number; readonly clusterId: bigint };

/** Whether `a` is the newer promotion. Clients and clusters break a tie in the same way. */
export const outranks = (a: Promotion, b: Promotion): boolean =>
  a.epoch === b.epoch ? a.epoch > 0 && a.clusterId > b.clusterId : a.epoch > b.epoch;
