// Finds deletions that no response reports: the keys of a revoked or expired lease, and the key of an unlock or
// resignation. They are taken from the events of this member's replicas, and matched with this member's in-flight
// requests.

import { LeaseRevokeResponse } from '../../../proto/gen/rpc.js';
import { EMPTY } from '../../../proto/wire.js';
import { toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { type RevisionEvents, SUB_BY_KEY } from '../../mvcc/state-machine-types.js';
import type { Router } from '../../placement/routing/router-types.js';
import { decoded } from './effects.js';
import type { Deletion, Effects } from './record.js';

/** Keys that one partition deleted because their lease was revoked or expired. */
export interface LeaseEnd {
  readonly lease: bigint;
  readonly revision: number;
  readonly deleted: Deletion[];
}

/** A request in flight. Exactly one of the two methods must be called, once. */
export interface Tracked {
  /** `recordLate` receives any deletions by this request that a local replica applies after the response. */
  succeeded(response: unknown, recordLate: (effects: Effects) => void): Effects;
  failed(): void;
}

/**
 * A lease's deletions, whose audit record is deferred while LeaseRevoke requests are in flight. Invariant: they are
 * recorded exactly once, with the first request that succeeds, or without a user if all requests fail.
 */
interface HeldEnd extends LeaseEnd {
  /** Number of LeaseRevoke requests that were in flight when the deletions were applied, and still are. */
  candidates: number;
  isRecorded: boolean;
}

interface Revocation {
  /** The revision of the LeaseRevoke response. No deletion that the request caused has a higher revision (C2). */
  readonly revision: number;
  readonly record: (effects: Effects) => void;
}

/** A deletion of a key for which an unlock, release or resignation is in flight. */
interface SeenDeletion {
  readonly revision: number;
  /**
   * The number of keys to record as deleted. Undefined (unknown) if several releases of the key were in flight, because
   * one that deleted nothing may respond with the same revision.
   */
  readonly count: 1 | undefined;
}

/**
 * The revision in a response's header. All tracked methods have responses whose only field is the header, as field 1.
 */
const revisionOf = (response: unknown): number => decoded(LeaseRevokeResponse, response).header?.revision ?? 0;

/** Adds an empty list to the set under `key`. Returns the list, and a function that removes it. */
function register<Key, Item>(lists: Map<Key, Set<Item[]>>, key: Key): readonly [list: Item[], remove: () => void] {
  const list: Item[] = [];
  const all = lists.getOrInsertComputed(key, () => new Set()).add(list);
  return [list, () => void (all.delete(list) && all.size === 0 && lists.delete(key))];
}

/** Approximate size of a key's entry in a record, without the key. */
const LISTED_KEY_BYTES = 24;

/** One entry for keys of a lease: the range from the lowest to the highest, with their number. */
function summaryOf(deleted: readonly Deletion[]): Deletion {
  const keys = deleted.map(({ key }) => key).sort(Buffer.compare);
  const [first, last] = [keys[0] as Uint8Array, keys.at(-1) as Uint8Array];
  return { key: first, rangeEnd: Buffer.concat([last, Buffer.of(0)]), count: keys.length };
}

/** How many bytes of keys have been listed for each of a partition's pending mass deletions, by revision. */
type Listed = Map<number, number>;

/** Each part of a mass deletion gets its own records. Beyond the limit for one revision, parts are summarized. */
function limited(end: LeaseEnd, listed: Listed): LeaseEnd {
  let bytes = listed.get(end.revision) ?? 0;
  if (bytes >= limits.auditDeletedBytesMax) return { ...end, deleted: [summaryOf(end.deleted)] };
  for (const { key } of end.deleted) bytes += LISTED_KEY_BYTES + key.length;
  listed.set(end.revision, bytes);
  return end;
}

export class AppliedDeletions {
  readonly #router: Router;
  readonly #recordEnd: (end: LeaseEnd) => void;
  /** By lease ID: the deletions that each in-flight LeaseRevoke has seen. */
  readonly #revoking = new Map<bigint, Set<HeldEnd[]>>();
  /** Recently completed revocations, by lease ID, oldest first. */
  readonly #revoked = new Map<bigint, Revocation>();
  /** By key: the deletions that each release in flight has seen. */
  readonly #releasing = new Map<string, Set<SeenDeletion[]>>();

  /** `recordEnd` receives the lease deletions that no request at this member caused. */
  constructor(router: Router, recordEnd: (end: LeaseEnd) => void) {
    this.#router = router;
    this.#recordEnd = recordEnd;
    for (const { store } of router.groups) {
      const listed: Listed = new Map();
      store.onEvents((events) => {
        if (listed.size > 0 && !events.isPart && store.massDeletion === undefined) listed.clear();
        this.#applied(events, listed);
      });
    }
  }

  /** Starts tracking a request that revokes a lease, or releases the key of a lock or election. */
  track(target: bigint | Uint8Array): Tracked {
    return typeof target === 'bigint' ? this.#trackRevocation(target) : this.#trackRelease(target);
  }

  #trackRevocation(lease: bigint): Tracked {
    const [ends, remove] = register(this.#revoking, lease);
    return {
      succeeded: (response, record) => {
        remove();
        const revision = revisionOf(response);
        // Deletions at a later revision belong to a new lease with the same ID.
        const own = ends.filter((end) => !end.isRecorded && end.revision <= revision);
        for (const end of own) end.isRecorded = true;
        this.#release(ends);
        this.#remember(lease, { revision, record });
        return { revision: own.at(-1)?.revision ?? revision, deleted: own.flatMap(({ deleted }) => deleted) };
      },
      failed: () => {
        remove();
        this.#release(ends);
      },
    };
  }

  #release(ends: readonly HeldEnd[]): void {
    for (const end of ends) if (--end.candidates === 0 && !end.isRecorded) this.#recordEnd(end);
  }

  #remember(lease: bigint, revocation: Revocation): void {
    this.#revoked.delete(lease);
    const [oldest] = this.#revoked.keys();
    if (oldest !== undefined && this.#revoked.size >= limits.auditRevocationsKeptMax) this.#revoked.delete(oldest);
    this.#revoked.set(lease, revocation);
  }

  #trackRelease(key: Uint8Array): Tracked {
    const [seen, remove] = register(this.#releasing, toName(key));
    return {
      succeeded: (response) => {
        remove();
        const revision = revisionOf(response);
        const own = seen.find((deletion) => deletion.revision === revision);
        if (own !== undefined) return { revision, deleted: [{ key, rangeEnd: EMPTY, count: own.count }] };
        const { isHere, store } = this.#router.forKey(key);
        const isKnown = isHere && store.revision >= revision;
        return { revision, deleted: isKnown ? [] : [{ key, rangeEnd: EMPTY, count: undefined }] };
      },
      failed: remove,
    };
  }

  #applied({ revision, events, isPart }: RevisionEvents, listed: Listed): void {
    let ends: Map<bigint, LeaseEnd> | undefined;
    for (const { type, sub, kv, prev } of events) {
      if (type !== 'delete') continue;
      // Only the deletions of a revoked or expired lease have a sub-revision of SUB_BY_KEY or more.
      if (sub >= SUB_BY_KEY && prev !== undefined) {
        ends ??= new Map();
        const end = ends.get(prev.lease) ?? { lease: prev.lease, revision, deleted: [] };
        ends.set(prev.lease, end);
        end.deleted.push({ key: kv.key, rangeEnd: EMPTY, count: 1 });
      } else if (this.#releasing.size > 0) {
        const inFlight = this.#releasing.get(toName(kv.key));
        for (const seen of inFlight ?? []) seen.push({ revision, count: inFlight?.size === 1 ? 1 : undefined });
      }
    }
    for (const end of ends?.values() ?? []) this.#ended(isPart ? limited(end, listed) : end);
  }

  #ended(end: LeaseEnd): void {
    const revoked = this.#revoked.get(end.lease);
    if (revoked !== undefined && end.revision <= revoked.revision) return revoked.record(end);
    const inFlight = this.#revoking.get(end.lease);
    if (inFlight === undefined) return this.#recordEnd(end);
    const held = { ...end, candidates: inFlight.size, isRecorded: false };
    for (const ends of inFlight) ends.push(held);
  }
}
