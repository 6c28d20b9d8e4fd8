// The reads and conditional writes that locks and elections need, routed to the groups that hold the keys.

import type { KeyValue } from '../../proto/gen/kv.js';
import type { TxnRequestInit } from '../../proto/gen/rpc.js';
import { RangeRequest, SortOrder, SortTarget, TxnRequest } from '../../proto/gen/rpc.js';
import { errors, invariant } from '../errors.js';
import { candidatesUnder, type Watched } from '../lock-queue/candidate.js';
import { foundBy } from '../lock-queue/place.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { localOrRemote, ReplicaView } from '../multiraft/remote/replica-view.js';
import { authorized, type Requester } from '../multiraft/requester.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import type { Routes } from '../placement/routing/router-types.js';
import { throttleWrite } from '../txn/move-throttle.js';
import { readAt } from '../txn/read-retries.js';
import { newestSnapshot, type ReadSnapshot } from '../txn/read-snapshots.js';
import type { CoordinationServices } from './dependencies.js';

/**
 * The groups that hold keys under `prefix`. This is a single group, except for the empty name and names that a routing
 * rule splits further.
 */
export function groupsUnder(routes: Pick<Routes, 'forRange'>, prefix: Uint8Array): readonly GroupHandle[] {
  const { key, rangeEnd } = candidatesUnder(prefix);
  return routes.forRange(key, rangeEnd);
}

/**
 * The group's local replica, if it has applied `revision` and this routing table; otherwise undefined. A replica may
 * lack keys that have just moved to its group, if this node learned of the move from another group.
 */
const upToDateReplica = (group: GroupHandle, { view }: Routes, revision = 0): ReplicaView | undefined =>
  ReplicaView.of(group, { routingRank: view.rank, revision });

/**
 * Runs `read` on the groups that hold keys under `prefix`, and retries if the routing changed meanwhile (H5). The check
 * is needed even for a single group, which may have applied a routing change before the candidate's own entry.
 */
function readUnder<T>(
  { router, rerouting }: CoordinationServices,
  prefix: Uint8Array,
  read: (groups: readonly GroupHandle[], routes: Routes) => Promise<T>,
): Promise<T> {
  return rerouting.run(async () => {
    const { routes } = router;
    const found = await read(groupsUnder(routes, prefix), routes);
    if (!router.isCurrent(routes)) throw errors.misrouted();
    return found;
  });
}

/** A linearizable snapshot of the groups that hold keys under `prefix`. Rejects with RpcError. */
export const snapshotUnder = (services: CoordinationServices, prefix: Uint8Array): Promise<ReadSnapshot> =>
  readUnder(services, prefix, (groups) => newestSnapshot(groups, services.revisions));

/** Runs `read` on such a snapshot, and on a new one if that is compacted meanwhile. */
export const readNewestUnder = <T>(
  services: CoordinationServices,
  prefix: Uint8Array,
  read: (snapshot: ReadSnapshot) => Promise<T>,
): Promise<{ response: T; revision: number }> => readAt(() => snapshotUnder(services, prefix), read);

export interface Candidates {
  /** In key order. */
  readonly kvs: readonly KeyValue[];
  /** The read includes no change after this revision. */
  readonly revision: number;
}

/**
 * Reads candidates under `prefix` from the local replica if possible, otherwise from the leaders. `entered` is a revision
 * that the caller has seen, such as that of its key; a replica that was added to this node may not have applied it yet.
 * Such a replica may also be behind the node's watches, so the read includes all changes up to revision `watchedAfter`.
 * Rejects with RpcError.
 */
export async function readCandidates(
  services: CoordinationServices,
  prefix: Uint8Array,
  range: Watched & Pick<RangeRequest, 'keysOnly'>,
  entered = 0,
  watchedAfter = 0,
): Promise<Candidates> {
  const request = { ...RangeRequest.empty(), ...range };
  const { response, revision } = await readUnder(services, prefix, (groups, routes) => {
    const [group, ...others] = groups;
    // Revisions are cluster-wide, so they order the candidates even across partitions.
    if (group === undefined || others.length > 0) return readNewestUnder(services, prefix, (now) => now.range(request));
    const isBehindWatch = watchedAfter > 0 && group.closed.revision < watchedAfter;
    return localOrRemote(
      isBehindWatch ? undefined : upToDateReplica(group, routes, entered),
      async (store) => ({ response: await store.range(request), revision: store.revision }),
      () => group.reader.range(request),
    );
  });
  return { kvs: response.kvs, revision };
}

/**
 * The sole candidate under `prefix` in the local replica. Undefined if there is not exactly one, or if a full read is
 * needed to know.
 */
export function onlyCandidate(
  { router }: Pick<CoordinationServices, 'router'>,
  prefix: Uint8Array,
): KeyValue | undefined {
  const { routes } = router;
  const { key, rangeEnd } = candidatesUnder(prefix);
  const [group, ...others] = routes.forRange(key, rangeEnd);
  // The routing may be outdated: the group may have applied a routing change together with the entry that created the
  // candidate's key (H5).
  if (group === undefined || others.length > 0 || !router.isCurrent(routes)) return undefined;
  return upToDateReplica(group, routes)?.store.only(key, rangeEnd);
}

/** The key under `prefix` with the lowest create revision, which is the holder. */
export async function firstCreated(snapshot: ReadSnapshot, prefix: Uint8Array): Promise<KeyValue | undefined> {
  const { kvs } = await snapshot.range({
    ...RangeRequest.empty(),
    ...candidatesUnder(prefix),
    limit: 1,
    sortOrder: SortOrder.ASCEND,
    sortTarget: SortTarget.CREATE,
  });
  return kvs[0];
}

export interface Committed {
  readonly succeeded: boolean;
  readonly revision: number;
  /** The current key-value if the condition failed and the key exists. */
  readonly found: KeyValue | undefined;
}

/** Commits a transaction on a single key. Throws RpcError. */
export const commit = (
  services: CoordinationServices,
  key: Uint8Array,
  request: TxnRequestInit,
  requester: Requester,
): Promise<Committed> =>
  services.rerouting.run(() => commitIn(services, services.router.forKey(key), key, request, requester));

/** Like `commit`, but in the given group. Throws misrouted, without any effect, if the group no longer owns the key. */
export async function commitIn(
  { config, lessor, router, runtime }: Pick<CoordinationServices, 'config' | 'lessor' | 'router' | 'runtime'>,
  group: GroupHandle,
  key: Uint8Array,
  request: TxnRequestInit,
  requester: Requester,
): Promise<Committed> {
  if (key.length === 0) throw errors.emptyKey();
  const payload = TxnRequest.encode(request);
  if (payload.length > config.maxRequestBytes) throw errors.requestTooLarge();
  const put = request.success?.[0]?.requestPut;
  if (put !== undefined) throttleWrite(router.routes.view, [{ key }], runtime.clock);
  const lease = put?.lease ?? 0n;
  const { error, response, revision } = await authorized(router.system, requester, (fence) =>
    lessor.propose(group, CommandKind.txn, payload, lease === 0n ? [] : [lease], undefined, fence),
  );
  if (error !== undefined) throw error;
  invariant(response.kind === 'txn', `coordination: expected a txn response, got ${response.kind}`);
  return { succeeded: response.txn.succeeded, revision, found: foundBy(response.txn) };
}
