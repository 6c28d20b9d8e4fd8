// Lets the coordinator read prepared partitions: from local replicas where it can, and otherwise from their leaders.

import type { WriteId } from '../../proto/gen/answers.js';
import type { KeyValue } from '../../proto/gen/kv.js';
import { CompareTarget, type RangeRequest, type RangeResponse, type TxnRequest } from '../../proto/gen/rpc.js';
import { TxnFrozen, type TxnFrozenInit, type TxnName, TxnRead, type TxnReadInit } from '../../proto/gen/txn.js';
import { EMPTY } from '../../proto/wire.js';
import { fromName, toName } from '../bytes.js';
import { errors, invariant } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import type { ReplicaView } from '../multiraft/remote/replica-view.js';
import { valuesRead } from '../mvcc/eval/range-response.js';
import { leasesOfPut, putsOf, spansOf } from '../mvcc/eval/request-checks.js';
import { keyAfter } from '../mvcc/format/feed.js';
import type { Current } from '../mvcc/format/state-records.js';
import type { TakeKeys } from '../mvcc/state-machine-types.js';
import { IdempotencyTable } from '../mvcc/tables/idempotency-table.js';
import { nameIn } from '../mvcc/tables/txn-table.js';
import type { WaitingTxn } from './batch-types.js';
import { NEWEST, type PartitionState, type Partitions } from './evaluation.js';
import { CHANGE_BYTES } from './txn-changes.js';

interface Frozen {
  readonly states: readonly PartitionState[];
  /** Maps keys to `states`. */
  readonly partitions: Partitions;
  /** The highest revision of any of the partitions. */
  readonly revision: number;
  /** How many of the first transactions can be evaluated: at least one. The others would need too much memory. */
  readonly count: number;
}

export interface FrozenGroup {
  readonly group: GroupHandle;
  /** The local replica, if it has applied the partition's prepare entry. */
  readonly replica: ReplicaView | undefined;
}

type BatchRequest = Pick<WaitingTxn, 'request' | 'once' | 'groups'>;

/** What the evaluation of a batch reads synchronously from one partition. */
export class KeyReads {
  /** Keys by name, without and with a use for their values. */
  readonly plain = new Map<string, Uint8Array>();
  readonly valued = new Map<string, Uint8Array>();
  readonly leases = new Set<bigint>();
  readonly writes: WriteId[] = [];
  /** For each of `valued`, the position of the first transaction that needs it. */
  readonly neededBy: number[] = [];
  /** The response to `first`, if the partition has sent it with its acknowledgement of the prepare. */
  prefetched: TxnFrozen | undefined;

  first(name: TxnName): TxnReadInit {
    const { plain, valued, leases, writes } = this;
    const keys = [...plain.values(), ...valued.values()];
    return {
      name,
      keys,
      withoutValues: plain.size,
      leases: [...leases],
      writes,
      bytesMax: limits.remoteResponseBytesMax,
    };
  }
}

/** Finds the reads of `txns` in each of `groups`. They are valid only for the routing table of `partitions`. */
export function planReads(
  txns: readonly BatchRequest[],
  groups: readonly number[],
  partitions: Pick<Partitions, 'forKey'>,
): ReadonlyMap<number, KeyReads> {
  const plans = new Map(groups.map((id) => [id, new KeyReads()]));
  if (plans.size === 0) return plans;
  const used = new Set<string>();
  for (const { request } of txns) addKeysOfUsedValues(request, used);
  const found = new Map<string, KeyReads | null>();
  for (const [at, { request, once, groups: own }] of txns.entries()) {
    for (const { key, rangeEnd } of spansOf(request)) {
      if (rangeEnd.length > 0) continue;
      const name = toName(key);
      if (found.has(name)) continue;
      const plan = plans.get(partitions.forKey(key).id);
      found.set(name, plan ?? null);
      if (used.has(name)) {
        plan?.valued.set(name, key);
        plan?.neededBy.push(at);
      } else plan?.plain.set(name, key);
    }
    for (const put of putsOf(request))
      for (const lease of leasesOfPut(put)) found.get(toName(put.key))?.leases.add(lease);
    if (once !== undefined) for (const id of own) plans.get(id)?.writes.push(once.id);
  }
  return plans;
}

/**
 * Makes the state of each prepared partition readable, locally or through its leader. `planned` may have the reads of
 * some partitions. Rejects with RpcError.
 */
export async function freezeStates(
  name: TxnName,
  txns: readonly BatchRequest[],
  groups: readonly FrozenGroup[],
  all: Partitions,
  planned: ReadonlyMap<number, KeyReads> = new Map(),
): Promise<Frozen> {
  const counts = [txns.length];
  const unplanned = groups.flatMap(({ group: { id }, replica }) =>
    replica !== undefined || planned.has(id) ? [] : id,
  );
  const plans = new Map([...planned, ...planReads(txns, unplanned, all)]);
  const states = await Promise.all(
    groups.map(async ({ group, replica }): Promise<PartitionState> => {
      if (replica !== undefined) return { id: group.id, store: localState(replica) };
      const state = new RemoteState(name, group);
      counts.push(await state.load(plans.get(group.id) as KeyReads));
      return { id: group.id, store: state };
    }),
  );
  const byId = new Map(states.map((state) => [state.id, state]));
  const stateOf = ({ id }: { readonly id: number }): PartitionState => {
    const state = byId.get(id);
    invariant(state !== undefined, `a transaction reads partition ${id}, which is not prepared`);
    return state;
  };
  return {
    states,
    partitions: {
      forKey: (key) => stateOf(all.forKey(key)),
      forRange: (key, rangeEnd, revision) => all.forRange(key, rangeEnd, revision).map(stateOf),
    },
    revision: Math.max(...states.map(({ store }) => store.revision)),
    count: Math.min(...counts),
  };
}

/** A partition's state in a local replica. Every method throws replicaGone once the replica is removed. */
const localState = (replica: ReplicaView): PartitionState['store'] => ({
  revision: replica.store.revision,
  compactRevision: replica.store.compactRevision,
  idempotency: { find: (id, kind, request) => replica.store.idempotency.find(id, kind, request) },
  current: (name) => replica.store.current(name),
  acceptsLease: (id) => replica.store.acceptsLease(id),
  count: (range) => replica.store.rangeFast({ ...range, countOnly: true })?.count,
  rangeAt: (range, revision, take) => replica.read((store) => store.rangeAt(range, revision, take)),
});

/** Adds the keys of the compares and operations, in any branch, that use a stored value. */
function addKeysOfUsedValues({ compare, success, failure }: TxnRequest, names: Set<string>): void {
  for (const { key, target } of compare) if (target === CompareTarget.VALUE) names.add(toName(key));
  for (const { requestRange, requestPut, requestDeleteRange, requestAdd, requestTxn } of [...success, ...failure]) {
    if (requestRange !== undefined && valuesRead(requestRange) > 0) names.add(toName(requestRange.key));
    if (requestPut?.prevKv || requestPut?.ignoreValue) names.add(toName(requestPut.key));
    if (requestDeleteRange?.prevKv) names.add(toName(requestDeleteRange.key));
    if (requestAdd !== undefined) names.add(toName(requestAdd.key));
    if (requestTxn !== undefined) addKeysOfUsedValues(requestTxn, names);
  }
}

/**
 * A partition's state, read from its leader. `load` prefetches everything that is accessed synchronously; ranges are
 * fetched on demand.
 */
class RemoteState {
  readonly #name: TxnName;
  readonly #group: GroupHandle;
  readonly #current = new Map<string, Current | null>();
  readonly idempotency = new IdempotencyTable();
  readonly #leases = new Set<bigint>();
  #valueBytes = 0;
  revision = 0;
  compactRevision = -1;

  constructor(name: TxnName, group: GroupHandle) {
    this.#name = name;
    this.#group = group;
  }

  /** Resolves to the number of first transactions whose keys it has fetched, or to Infinity for all. */
  async load(reads: KeyReads): Promise<number> {
    const { plain, valued, neededBy } = reads;
    const first = reads.prefetched ?? (await this.#fetch(reads.first(this.#name)));
    // Only values fill a page, so the unread keys are the last of `valued`.
    let unread = this.#addPage([...plain.keys(), ...valued.keys()], first);
    while (unread.length > 0) {
      const count = neededBy[valued.size - unread.length] as number;
      if (count > 0 && this.#valueBytes > limits.txnResponseBytesMax) return count;
      const keys = unread.map(fromName);
      unread = this.#addPage(unread, await this.#fetch({ keys, bytesMax: limits.remoteResponseBytesMax }));
    }
    return Number.POSITIVE_INFINITY;
  }

  /** Stores the response to a read of `names`, and returns those that did not fit in it. */
  #addPage(names: readonly string[], fetched: TxnFrozen): string[] {
    const read = names.length - fetched.unread;
    this.idempotency.storeCopied(fetched.answers, 0);
    for (const name of names.slice(0, read)) this.#current.set(name, null);
    for (const kv of fetched.kvs) {
      this.#current.set(toName(kv.key), { kv, sub: 0 });
      this.#valueBytes += kv.value.length;
    }
    for (const lease of fetched.leases) this.#leases.add(lease);
    this.revision = fetched.revision;
    this.compactRevision = fetched.compactRevision;
    return names.slice(read);
  }

  async #fetch(what: TxnReadInit): Promise<TxnFrozen> {
    const body = TxnRead.encode({ name: this.#name, ...what });
    return TxnFrozen.decode(await this.#group.callLeader(PeerMethod.txnRead, body, limits.txnPrepareTimeoutMs));
  }

  current(name: string): Current | null {
    const current = this.#current.get(name);
    invariant(current !== undefined, 'a transaction reads a key that was not fetched');
    return current;
  }

  acceptsLease(id: bigint): boolean {
    return this.#leases.has(id);
  }

  /** Reads in pages, in key order. Sets `count` only for `countOnly`, and never sets `more`. */
  async rangeAt(range: RangeRequest, revision: number, take?: TakeKeys): Promise<RangeResponse> {
    const at = revision === NEWEST ? 0 : revision;
    const page = { ...range, countOnly: false, keysOnly: range.keysOnly || range.countOnly };
    const response: RangeResponse = { header: undefined, kvs: [], more: false, count: 0 };
    let left = range.limit > 0 && !range.countOnly ? range.limit : Number.POSITIVE_INFINITY;
    let pageKeys: number = limits.txnReadPageKeys;
    for (let limit = range.countOnly ? 1 : Math.min(left, pageKeys); limit > 0; limit = Math.min(left, pageKeys)) {
      const fetched = await this.#fetch({ range: { ...page, limit }, at }).catch((error: unknown) => {
        if (limit === 1 || !errors.txnTooLarge.is(error)) throw error;
        return undefined;
      });
      if (fetched === undefined) {
        // The values are too large for one message. Each failed attempt reads a whole one, so the page shrinks quickly.
        pageKeys = Math.floor(Math.sqrt(limit));
        continue;
      }
      const { kvs, count } = fetched;
      if (range.countOnly) return { ...response, count };
      if (take === undefined) response.kvs.push(...kvs);
      else await take(kvs);
      if (kvs.length < limit || range.rangeEnd.length === 0) break;
      page.key = keyAfter((kvs.at(-1) as KeyValue).key);
      left -= limit;
    }
    return response;
  }
}

/**
 * Serves a coordinator's read of a prepared partition. Runs on the partition's leader, which has applied all entries of
 * earlier terms.
 */
export async function readFrozen({ store }: GroupHandle, body: Uint8Array): Promise<TxnFrozenInit> {
  const read = TxnRead.decode(body);
  const isPrepared = (): boolean => store.txns.isPrepared(nameIn(read));
  if (!isPrepared()) throw errors.txnEnded();
  const { revision, compactRevision } = store;
  const { range, at, keys, leases } = read;
  const kvs: KeyValue[] = [];
  let bytes = 0;
  if (range === undefined) {
    let unread = keys.length;
    for (const [i, key] of keys.entries()) {
      if (read.bytesMax > 0 && bytes >= read.bytesMax) break;
      unread--;
      const kv = store.current(toName(key))?.kv;
      if (kv === undefined) continue;
      const sent = i < read.withoutValues ? { ...kv, key, value: EMPTY } : kv;
      kvs.push(sent);
      bytes += sent.value.length;
    }
    // Include the keys' current leases, because a put may keep them (`ignoreLease`).
    const named = new Set([...leases, ...kvs.map(({ lease }) => lease)]);
    const answers = read.writes.flatMap((id) => store.idempotency.known(id) ?? []);
    return {
      kvs,
      leases: [...named].filter((id) => store.acceptsLease(id)),
      revision,
      compactRevision,
      answers,
      unread,
    };
  }
  const take: TakeKeys = (batch) => {
    for (const kv of batch) {
      bytes += kv.key.length + kv.value.length + CHANGE_BYTES;
      kvs.push(kv);
    }
    if (bytes > limits.txnResponseBytesMax) throw errors.txnTooLarge();
    return undefined;
  };
  const response = await store.rangeAt(range, at === 0 ? NEWEST : at, take);
  take(response.kvs);
  // The transaction may have committed or aborted during the read.
  if (!isPrepared()) throw errors.txnEnded();
  return { kvs, revision, compactRevision, count: response.count };
}
