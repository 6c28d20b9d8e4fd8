// Measures waits for locks and elections from the keys that a replica applies. Most clients, including etcd's and
// Hexkeep's, queue by writing `<name>/<lease ID in hex>` themselves, so the Lock service does not see their waits.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { asBuffer, fromName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { PERMITS_MAX, permitsIn, shared } from '../../lock-queue/candidate.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { MayChange, MvccEvent } from '../../mvcc/state-machine-types.js';
import type { Clock } from '../../runtime/ports.js';
import type { Sources } from '../sources.js';
import { BUCKETS, Distribution } from './distribution.js';

const SLASH = 0x2f;
/** A mark, a sign and 16 hexadecimal digits. */
const SUFFIX_BYTES_MAX = 18;

interface Candidate {
  readonly joinedMs: number;
  readonly isShared: boolean;
  readonly permits: number;
}

/** The candidates of one name, by the last part of their keys. */
interface Queue {
  readonly holders: Map<string, Candidate>;
  /** In order of arrival. */
  readonly waiters: Map<string, Candidate>;
  unsharedHolders: number;
}

/** Shared by the groups of a node. */
interface Totals {
  readonly waits: Distribution;
  /** Invariant: at most limits.lockCandidatesMeasuredMax. */
  candidates: number;
}

/** The length of the name and its slash; 0 if the key cannot be a candidate's. */
function prefixBytesOf(key: Uint8Array): number {
  if (key.length > limits.lockKeyMeasuredBytesMax) return 0;
  for (let i = key.length - 2; i >= 0 && i >= key.length - 1 - SUFFIX_BYTES_MAX; i--)
    if (key[i] === SLASH) return i + 1;
  return 0;
}

/** The queues of one group. Every replica follows them, but only the leader reports, so that members add up. */
class LockQueues {
  readonly #queues = new Map<string, Queue>();
  readonly #group: GroupHandle;
  readonly #totals: Totals;
  readonly #clock: Clock;

  constructor(group: GroupHandle, totals: Totals, clock: Clock) {
    this.#group = group;
    this.#totals = totals;
    this.#clock = clock;
    group.store.onEvents(({ events }) => this.#applied(events));
    group.store.onMassDeletion((mayChange) => this.#dropDeleted(mayChange));
    // In these cases keys disappear without delete events.
    group.store.onReset(() => this.#clear());
    group.store.onKeysMoved(() => this.#clear());
    group.onMoved(() => this.#clear());
  }

  get waiters(): number {
    let count = 0;
    if (this.#group.leadership.isLeader) for (const { waiters } of this.#queues.values()) count += waiters.size;
    return count;
  }

  #clear(): void {
    for (const { holders, waiters } of this.#queues.values()) this.#totals.candidates -= holders.size + waiters.size;
    this.#queues.clear();
  }

  /** The events of a mass deletion may come after later candidates have joined, which would then count as waiting. */
  #dropDeleted(mayChange: MayChange): void {
    for (const [name, { holders, waiters }] of this.#queues) {
      // Waiters leave first, so that none of them is admitted only to be deleted.
      for (const suffix of [...waiters.keys(), ...holders.keys()]) {
        const key = name + suffix;
        if (mayChange({ start: key, end: `${key}\0` }) && this.#group.store.current(key) === null)
          this.#leave(fromName(key));
      }
    }
  }

  #applied(events: readonly MvccEvent[]): void {
    for (const event of events) {
      if (event.type === 'delete') {
        if (this.#queues.size > 0) this.#leave(event.kv.key);
      } else if (event.kv.version === 1 && event.kv.lease !== 0n) this.#join(event.kv);
    }
  }

  #join({ key, lease, value }: KeyValue): void {
    const prefixBytes = prefixBytesOf(key);
    if (prefixBytes === 0 || this.#totals.candidates >= limits.lockCandidatesMeasuredMax) return;
    const suffix = asBuffer(key).toString('latin1', prefixBytes);
    const isShared = suffix.startsWith(shared.mark);
    if ((isShared ? suffix.slice(shared.mark.length) : suffix) !== lease.toString(16)) return;
    const name = asBuffer(key).toString('latin1', 0, prefixBytes);
    const queue = this.#queues.get(name) ?? { holders: new Map(), waiters: new Map(), unsharedHolders: 0 };
    this.#queues.set(name, queue);
    const permits = value.length > 0 && value.length <= String(PERMITS_MAX).length ? permitsIn(value) : 1;
    const nowMs = this.#clock.monotonicMs();
    queue.waiters.set(suffix, { joinedMs: nowMs, isShared, permits: Math.max(1, permits) });
    this.#totals.candidates++;
    this.#admit(queue, nowMs);
  }

  #leave(key: Uint8Array): void {
    const prefixBytes = prefixBytesOf(key);
    if (prefixBytes === 0) return;
    const name = asBuffer(key).toString('latin1', 0, prefixBytes);
    const queue = this.#queues.get(name);
    if (queue === undefined) return;
    const suffix = asBuffer(key).toString('latin1', prefixBytes);
    if (queue.holders.get(suffix)?.isShared === false) queue.unsharedHolders--;
    if (!queue.holders.delete(suffix) && !queue.waiters.delete(suffix)) return;
    this.#totals.candidates--;
    if (queue.waiters.size > 0) this.#admit(queue, this.#clock.monotonicMs());
    else if (queue.holders.size === 0) this.#queues.delete(name);
  }

  #admit(queue: Queue, nowMs: number): void {
    for (const [suffix, candidate] of queue.waiters) {
      if (candidate.isShared ? queue.unsharedHolders > 0 : queue.holders.size >= candidate.permits) return;
      queue.waiters.delete(suffix);
      queue.holders.set(suffix, candidate);
      if (!candidate.isShared) queue.unsharedHolders++;
      if (this.#group.leadership.isLeader) this.#totals.waits.observeMs(nowMs - candidate.joinedMs);
    }
  }
}

export function addLockMetrics(sources: Sources, groups: readonly GroupHandle[], clock: Clock): void {
  const totals: Totals = { waits: new Distribution(BUCKETS.wait), candidates: 0 };
  const all = groups.map((group) => new LockQueues(group, totals, clock));
  sources.histogram(
    'hexkeep_lock_wait_seconds',
    'Time from joining the queue of a lock, semaphore or election to holding it, in the partitions that this member leads.',
    totals.waits,
  );
  sources.gauge(
    'hexkeep_lock_waiters',
    'Candidates that wait for a lock, semaphore or election, in the partitions that this member leads.',
    () => all.reduce((count, queues) => count + queues.waiters, 0),
  );
}
