// How much lies below prefixes that have a quota: keys, their bytes, and the leases on which they hang. Partitions with a copy
// here are counted once, and from then on by their changes; the leaders of others are asked.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { prefixEnd } from '../../../proto/slots.js';
import { fromName, toName } from '../../bytes.js';
import type { NodeServices } from '../../kv/services.js';
import { ReplicaView } from '../../multiraft/remote/replica-view.js';
import { packNumbers, unpackNumbers } from '../../multiraft/transport/wire.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/types.js';
import type { RevisionEvents } from '../../mvcc/types.js';

/** An answer of another member counts for so long. */
const FRESH_MS = 1_000;
const TO_LAST = Buffer.of(0);

interface Counts {
  readonly keys: number;
  readonly bytes: number;
  readonly leases: number;
}

class Tally implements Counts {
  keys = 0;
  bytes = 0;
  /** How many keys hang on each. */
  readonly byLease = new Map<bigint, number>();

  get leases(): number {
    return this.byLease.size;
  }

  add({ key, value, lease }: KeyValue, sign: 1 | -1): void {
    this.keys += sign;
    this.bytes += sign * (key.length + value.length);
    if (lease === 0n) return;
    const keys = (this.byLease.get(lease) ?? 0) + sign;
    if (keys === 0) this.byLease.delete(lease);
    else this.byLease.set(lease, keys);
  }
}

/** One prefix in one group. */
class Counted {
  readonly prefix: Buffer;
  shown = new Tally();
  /** The next one, while its keys are read. Both are told of every change. */
  #counting: Tally | undefined;
  /** The replica that `shown` was counted from. */
  #replica: ReplicaView | undefined;
  /** What the leader says, where there is no copy here. */
  told: Counts = this.shown;
  #askedMs = Number.NEGATIVE_INFINITY;

  constructor(name: string) {
    this.prefix = fromName(name);
  }

  /** Whether `shown` was counted from the replica that this node has now. */
  get isLocal(): boolean {
    return this.#replica?.isGone === false;
  }

  async count(group: GroupHandle): Promise<void> {
    this.#counting = undefined;
    const replica = ReplicaView.of(group);
    if (replica === undefined) return;
    const tally = new Tally();
    this.#counting = tally;
    for await (const kvs of replica.store.keys(this.prefix, prefixEnd(this.prefix) ?? TO_LAST)) {
      if (this.#counting !== tally) return;
      for (const kv of kvs) tally.add(kv, 1);
    }
    if (this.#counting !== tally) return;
    this.shown = tally;
    this.#replica = replica;
    this.#counting = undefined;
  }

  follow({ events }: RevisionEvents): void {
    for (const { type, kv, prev } of events) {
      if (Buffer.compare(kv.key.subarray(0, this.prefix.length), this.prefix) !== 0) continue;
      for (const tally of this.#counting === undefined ? [this.shown] : [this.shown, this.#counting]) {
        if (prev !== undefined) tally.add(prev, -1);
        if (type === 'put') tally.add(kv, 1);
      }
    }
  }

  async ask(group: GroupHandle, nowMs: number): Promise<void> {
    if (nowMs - this.#askedMs < FRESH_MS) return;
    this.#askedMs = nowMs;
    const answer = await group.callLeader(PeerMethod.usage, this.prefix);
    const [keys = 0, bytes = 0, leases = 0] = unpackNumbers(answer, 3);
    this.told = { keys, bytes, leases };
  }
}

/** Of a count that comes to nothing: the store is being closed, or nobody leads. It is made again. */
const ignore = (): void => {};

export class Usage {
  readonly #services: Pick<NodeServices, 'router' | 'runtime'>;
  /** By prefix (bytes.ts), of each group. */
  readonly #counted = new Map<GroupHandle, Map<string, Counted>>();

  constructor(services: Pick<NodeServices, 'router' | 'runtime'>) {
    this.#services = services;
    for (const group of services.router.groups) {
      group.setLeaderHandler(PeerMethod.usage, (prefix) => {
        const { keys, bytes, leases } = this.#counted.get(group)?.get(toName(prefix))?.shown ?? new Tally();
        return packNumbers(keys, bytes, leases);
      });
    }
  }

  /** From now on these are counted, and no others. */
  follow(prefixes: ReadonlySet<string>): void {
    if (prefixes.size > 0 && this.#counted.size === 0) this.#start();
    for (const [group, counted] of this.#counted) {
      for (const name of counted.keys()) if (!prefixes.has(name)) counted.delete(name);
      for (const name of prefixes) {
        if (counted.has(name)) continue;
        const one = new Counted(name);
        counted.set(name, one);
        one.count(group).catch(ignore);
      }
    }
  }

  #start(): void {
    const { router } = this.#services;
    const recount = (group: GroupHandle): void => {
      for (const one of this.#counted.get(group)?.values() ?? []) one.count(group).catch(ignore);
    };
    for (const group of router.groups) {
      const counted = new Map<string, Counted>();
      this.#counted.set(group, counted);
      const follow = (events: RevisionEvents): void => {
        for (const one of counted.values()) one.follow(events);
      };
      group.store.onEvents(follow);
      // Invariant: a tally is what its replica holds now, so tallies that began at different pages of a move still add up.
      group.store.onKeysMoved(follow);
      group.store.onReset(() => recount(group));
      group.onMoved(() => recount(group));
    }
  }

  /** Of all partitions. */
  of(prefix: Uint8Array): Counts {
    const name = toName(prefix);
    const nowMs = this.#services.runtime.clock.monotonicMs();
    const sum = { keys: 0, bytes: 0, leases: 0 };
    const { owners } = this.#services.router.routes.view;
    for (const [group, counted] of this.#counted) {
      if (!owners.includes(group.id)) continue;
      const one = counted.get(name);
      if (one === undefined) continue;
      if (!one.isLocal) one.ask(group, nowMs).catch(ignore);
      const { keys, bytes, leases } = one.isLocal ? one.shown : one.told;
      sum.keys += keys;
      sum.bytes += bytes;
      sum.leases += leases;
    }
    return sum;
  }

  /** Whether a key below `prefix` is known here to hang on it. */
  hasLease(prefix: Uint8Array, lease: bigint): boolean {
    const name = toName(prefix);
    return [...this.#counted.values()].some((counted) => {
      const one = counted.get(name);
      return one?.isLocal === true && one.shown.byLease.has(lease);
    });
  }
}
