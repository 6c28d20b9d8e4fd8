// Reads and conditional writes of locks and elections, on the groups that hold the keys.

import type { KeyValue } from '../../proto/gen/kv.js';
import type { TxnRequestInit } from '../../proto/gen/rpc.js';
import { RangeRequest, type RangeResponse, SortOrder, SortTarget, TxnRequest } from '../../proto/gen/rpc.js';
import { errors, invariant } from '../errors.js';
import { localOrRemote, ReplicaView } from '../multiraft/remote/replica-view.js';
import { authorized, type Requester } from '../multiraft/requester.js';
import type { GroupHandle } from '../multiraft/types.js';
import { CommandKind } from '../mvcc/types.js';
import type { Routes } from '../placement/types.js';
import { candidatesUnder } from '../queue/candidate.js';
import { foundBy } from '../queue/place.js';
import { throttleWrite } from '../txn/move-throttle.js';
import { newestSnapshot, type ReadSnapshot } from '../txn/read-snapshots.js';
import type { CoordinationServices } from './services.js';

/** Where all keys under `prefix` lie: in one group, but for the empty name and names that a routing rule splits further. */
export function groupsUnder(routes: Pick<Routes, 'forRange'>, prefix: Uint8Array): readonly GroupHandle[] {
  const { key, rangeEnd } = candidatesUnder(prefix);
  return routes.forRange(key, rangeEnd);
}

/**
 * This node's replica, if it shows all candidates at `revision`. It may lack those that have just moved here, if this node knows
 * of the move from another group.
 */
const showingAll = (group: GroupHandle, { view }: Routes, revision = 0): ReplicaView | undefined =>
  ReplicaView.of(group, { routingRank: view.rank, revision });

/** Runs `read` on those groups. H5: of one group, too: it has applied a candidate's own entry, and what other rules there were before. */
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

/** All keys under `prefix`, with everything that was acknowledged before this call. Rejects with RpcError. */
export const newestUnder = (services: CoordinationServices, prefix: Uint8Array): Promise<ReadSnapshot> =>
  readUnder(services, prefix, (groups) => newestSnapshot(groups, services.revisions));

/**
 * All candidates, as applied on this node, or at the leaders. `entered`: the revision of the asking one's entry, which a replica that
 * has come here since may not have applied. Rejects with RpcError.
 */
export function candidatesNow(
  services: CoordinationServices,
  prefix: Uint8Array,
  keysOnly: boolean,
  entered = 0,
): Promise<readonly KeyValue[]> {
  const request = { ...RangeRequest.empty(), ...candidatesUnder(prefix), keysOnly };
  return readUnder(services, prefix, async (groups, routes) => {
    const [group, ...others] = groups;
    // Revisions are the cluster's: they tell who is the first in whichever partitions the candidates lie.
    const { kvs }: RangeResponse =
      group === undefined || others.length > 0
        ? await (await newestSnapshot(groups, services.revisions)).range(request)
        : await localOrRemote(
            showingAll(group, routes, entered),
            (store) => store.range(request),
            async () => (await group.reader.range(request)).response,
          );
    return kvs;
  });
}

/** The one candidate under `prefix`, as applied on this node; undefined: there are others, or it takes a read to know. */
export function onlyCandidate(
  { router }: Pick<CoordinationServices, 'router'>,
  prefix: Uint8Array,
): KeyValue | undefined {
  const { routes } = router;
  const { key, rangeEnd } = candidatesUnder(prefix);
  const [group, ...others] = routes.forRange(key, rangeEnd);
  // H5: it may have applied other rules with the candidate's own entry.
  if (group === undefined || others.length > 0 || !router.isCurrent(routes)) return undefined;
  return showingAll(group, routes)?.store.only(key, rangeEnd);
}

/** The key under `prefix` that was created first: the holder. */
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
  /** What `key` was when it was not as it had to be. */
  readonly found: KeyValue | undefined;
}

/** A transaction about one key. Throws RpcError. */
export const commit = (
  services: CoordinationServices,
  key: Uint8Array,
  request: TxnRequestInit,
  requester: Requester,
): Promise<Committed> =>
  services.rerouting.run(() => commitIn(services, services.router.forKey(key), key, request, requester));

/** The same in a group that may not be the key's any more: then it throws misrouted, and nothing has happened. */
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
  invariant(response.kind === 'txn', `coordination: a transaction was answered as ${response.kind}`);
  return { succeeded: response.txn.succeeded, revision, found: foundBy(response.txn) };
}
