// Remembers the writes that this member has acknowledged, so that its local reads can include them (C8 of
// docs/design/rules.md). The reads' side is catch-up.ts.

import type { TxnRequest, TxnResponse } from '../../proto/gen/rpc.js';
import { EMPTY } from '../../proto/wire.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { type Interval, intervalOfRange, mergeIntervals, overlapsAny } from '../mvcc/format/key-range.js';
import type { Router } from '../placement/routing/router-types.js';
import type { NodeServices } from './node-services.js';

type Services = Pick<NodeServices, 'router' | 'revisions'>;

interface Keys {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

interface Written {
  readonly keys: Interval;
  readonly revision: number;
}

/** The highest revisions of the acknowledged writes to one partition. */
interface Highest {
  ofAll: number;
  /** Of the writes whose keys are not known. Invariant: it is at most `ofAll`. */
  ofUnknownKeys: number;
}

export class AcknowledgedWrites {
  readonly #services: Services;
  readonly #highest = new Map<GroupHandle, Highest>();
  /** A ring of the latest writes. Their keys spare a read the wait for writes to other keys of its partitions. */
  readonly #latest: Written[] = [];
  #next = 0;
  /** The highest revision that has left the ring. */
  #forgotten = 0;
  /** How many reads were served although they may lack an acknowledged write, because a partition was unavailable. */
  incompleteReads = 0;

  constructor(services: Services) {
    this.#services = services;
  }

  /** Records a write of a key, or of a range, that `groups` hold. Call it before the response is sent. */
  add(groups: readonly GroupHandle[], revision: number, key: Uint8Array, rangeEnd: Uint8Array = EMPTY): void {
    // The replica of a single partition has applied the write, so its keys do not matter.
    const isSinglePartition = this.#services.revisions?.isSinglePartition !== false;
    if (isSinglePartition || key.length + rangeEnd.length > limits.acknowledgedKeyBytesMax)
      return this.addUnknownKeys(groups, revision);
    for (const group of groups) this.#raise(group, revision);
    this.#forgotten = Math.max(this.#forgotten, this.#latest[this.#next]?.revision ?? 0);
    this.#latest[this.#next] = { keys: intervalOfRange(key, rangeEnd), revision };
    this.#next = (this.#next + 1) % limits.acknowledgedWritesMax;
  }

  /** Like `add`, for a caller that has not routed the key. */
  addKey(revision: number, key: Uint8Array): void {
    this.add(this.#services.router.routes.forRange(key, EMPTY), revision, key);
  }

  /** Records the writes of the branches that a transaction has taken. */
  addTxn(groups: readonly GroupHandle[], revision: number, request: TxnRequest, response: TxnResponse): void {
    for (const [i, op] of (response.succeeded ? request.success : request.failure).entries()) {
      const { requestTxn, requestDeleteRange: deletion } = op;
      const put = op.requestPut ?? op.requestAdd;
      const nested = response.responses[i]?.responseTxn;
      if (put !== undefined) this.add(groups, revision, put.key);
      // A deletion counts even if it found no key, because an older state may still have one.
      else if (deletion !== undefined) this.add(groups, revision, deletion.key, deletion.rangeEnd);
      else if (requestTxn !== undefined && nested !== undefined) this.addTxn(groups, revision, requestTxn, nested);
    }
  }

  /** Records that any key of `groups` may have been written at or below `revision`. */
  addUnknownKeys(groups: readonly GroupHandle[], revision: number): void {
    for (const group of groups) {
      const highest = this.#raise(group, revision);
      highest.ofUnknownKeys = Math.max(highest.ofUnknownKeys, revision);
    }
  }

  #raise(group: GroupHandle, revision: number): Highest {
    const highest = this.#highest.getOrInsertComputed(group, noWrites);
    highest.ofAll = Math.max(highest.ofAll, revision);
    return highest;
  }

  /** Whether a write to any key of `groups` is above `revision`. It is much cheaper than `revisionFor`. */
  hasAbove(groups: readonly GroupHandle[], revision: number): boolean {
    for (const group of groups) if ((this.#highest.get(group)?.ofAll ?? 0) > revision) return true;
    return false;
  }

  /** A revision at which `ranges`, which `groups` hold, include all acknowledged writes. It is at least `least`. */
  revisionFor(groups: readonly GroupHandle[], ranges: readonly Keys[], least: number): number {
    let needed = least;
    for (const group of groups) {
      const { ofAll, ofUnknownKeys } = this.#highest.get(group) ?? noWrites();
      needed = Math.max(needed, ofUnknownKeys, Math.min(ofAll, this.#forgotten));
    }
    const read = mergeIntervals(ranges.map(({ key, rangeEnd }) => intervalOfRange(key, rangeEnd)).filter(hasKeys));
    for (const { keys, revision } of this.#latest)
      if (revision > needed && hasKeys(keys) && overlapsAny(read, keys)) needed = revision;
    return needed;
  }
}

const noWrites = (): Highest => ({ ofAll: 0, ofUnknownKeys: 0 });
const hasKeys = ({ start, end }: Interval): boolean => start < end;

const byRouter = new WeakMap<Router, AcknowledgedWrites>();

/** The one record of a node. */
export const acknowledgedWritesOf = (services: Services): AcknowledgedWrites =>
  byRouter.getOrInsertComputed(services.router, () => new AcknowledgedWrites(services));
