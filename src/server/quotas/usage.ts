// Usage of prefixes that have a quota: keys, bytes, leases and history. A partition with a local replica is scanned
// once and then updated from its events. For other partitions, the leader is queried.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { prefixEnd } from '../../../proto/slots.js';
import { fromName, toName } from '../../bytes.js';
import { features, isEnabled } from '../../features.js';
import type { NodeServices } from '../../kv/node-services.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import { ReplicaView } from '../../multiraft/remote/replica-view.js';
import { packNumbers, unpackNumbers } from '../../multiraft/transport/wire.js';
import { prevValueBytes, type RevisionEvents } from '../../mvcc/state-machine-types.js';
import { HistoryUsage } from './history-usage.js';

/** How long usage reported by another member is cached. */
const FRESH_MS = 1_000;
const TO_LAST = Buffer.of(0);

export interface Counts {
  readonly keys: number;
  readonly bytes: number;
  /** A lease counts once for each partition in which it has keys. */
  readonly leases: number;
  readonly historyBytes: number;
}

const NOTHING: Counts = { keys: 0, bytes: 0, leases: 0, historyBytes: 0 };

class Tally {
  keys = 0;
  bytes = 0;
  /** Number of keys attached to each lease. */
  readonly byLease = new Map<bigint, number>();
  /** The revision of the scan. It has already missed the keys of a mass deletion whose parts are announced later. */
  readonly scannedRevision: number;

  constructor(scannedRevision: number) {
    this.scannedRevision = scannedRevision;
  }

  get leases(): number {
    return this.byLease.size;
  }

  add({ key, lease }: KeyValue, valueBytes: number, sign: 1 | -1): void {
    this.keys += sign;
    this.bytes += sign * (key.length + valueBytes);
    if (lease === 0n) return;
    const keys = (this.byLease.get(lease) ?? 0) + sign;
    if (keys === 0) this.byLease.delete(lease);
    else this.byLease.set(lease, keys);
  }
}

/** The usage of one prefix in one group. */
class Counted {
  readonly prefix: Buffer;
  shown = new Tally(0);
  /** The tally that replaces `shown` once its scan ends. Both receive every change. */
  #counting: Tally | undefined;
  /** The replica that `shown` was counted from. */
  #replica: ReplicaView | undefined;
  /** Usage reported by the leader, if there is no local replica. */
  told: Counts | undefined;
  #queriedMs = Number.NEGATIVE_INFINITY;
  #query: Promise<void> = Promise.resolve();
  /** Undefined if no limit needs the history size. */
  history: HistoryUsage | undefined;
  /** The newest scans of keys and of history. They never reject. */
  readonly scans = { keys: Promise.resolve(), history: Promise.resolve() };

  constructor(name: string) {
    this.prefix = fromName(name);
  }

  /** Whether `shown` was counted from the replica that this node has now. */
  get isLocal(): boolean {
    return this.#replica?.isGone === false;
  }

  get local(): Counts {
    const { keys, bytes, leases } = this.shown;
    return { keys, bytes, leases, historyBytes: this.history?.bytes ?? 0 };
  }

  get isComplete(): boolean {
    return this.isLocal ? this.history?.isComplete !== false : this.told !== undefined;
  }

  setHistory(history: HistoryUsage | undefined): void {
    if (this.history !== undefined) this.history.isAbandoned = true;
    this.history = history;
  }

  async count(group: GroupHandle): Promise<void> {
    this.#counting = undefined;
    const replica = ReplicaView.of(group);
    if (replica === undefined) return;
    const tally = new Tally(replica.store.revision);
    this.#counting = tally;
    for await (const kvs of replica.store.keys(this.prefix, prefixEnd(this.prefix) ?? TO_LAST)) {
      if (this.#counting !== tally) return;
      for (const kv of kvs) tally.add(kv, kv.value.length, 1);
    }
    if (this.#counting !== tally) return;
    this.shown = tally;
    this.#replica = replica;
    this.#counting = undefined;
  }

  follow({ revision, events, isPart }: RevisionEvents): void {
    for (const event of events) {
      const { type, kv, prev } = event;
      if (Buffer.compare(kv.key.subarray(0, this.prefix.length), this.prefix) !== 0) continue;
      for (const tally of this.#counting === undefined ? [this.shown] : [this.shown, this.#counting]) {
        if (isPart && revision <= tally.scannedRevision) continue;
        if (prev !== undefined) tally.add(prev, prevValueBytes(event), -1);
        if (type === 'put') tally.add(kv, kv.value.length, 1);
      }
    }
  }

  /**
   * Queries the partition's leader for its usage and stores it in `told`, unless a recent query can be reused. Resolves
   * even if the query fails.
   */
  ask(group: GroupHandle, nowMs: number): Promise<void> {
    if (nowMs - this.#queriedMs < FRESH_MS) return this.#query;
    this.#queriedMs = nowMs;
    this.#query = group
      .callLeader(PeerMethod.usage, this.prefix)
      .then((response) => {
        // Releases before 0.1.0 send only three numbers, without `historyBytes`. [compat:peer]
        const [keys = 0, bytes = 0, leases = 0, historyBytes = 0] = unpackNumbers(
          response,
          response.length > 24 ? 4 : 3,
        );
        this.told = { keys, bytes, leases, historyBytes };
      })
      .catch(ignore);
    return this.#query;
  }
}

/** Ignores a count that failed because the store is closing or there is no leader. The count is repeated later. */
const ignore = (): void => {};

/** Replaces the history counts of these prefixes, with one scan for all of them. */
function countHistory(group: GroupHandle, all: readonly Counted[]): void {
  const histories = all.map((one) => new HistoryUsage(one.prefix));
  const replica = ReplicaView.of(group);
  const scan = replica === undefined ? undefined : HistoryUsage.scan(replica, histories).catch(ignore);
  for (const [i, one] of all.entries()) {
    one.setHistory(histories[i]);
    one.scans.history = scan ?? Promise.resolve();
  }
}

export class Usage {
  readonly #services: Pick<NodeServices, 'router' | 'runtime'>;
  /** Usage by group and prefix. Prefixes are in the string form of `toName`. */
  readonly #counted = new Map<GroupHandle, Map<string, Counted>>();
  readonly #onEvents: (events: RevisionEvents) => void;

  /** `onEvents` is called with each change after it has been counted. */
  constructor(services: Pick<NodeServices, 'router' | 'runtime'>, onEvents: (events: RevisionEvents) => void = ignore) {
    this.#services = services;
    this.#onEvents = onEvents;
    const { groups, system } = services.router;
    for (const group of groups) {
      group.setLeaderHandler(PeerMethod.usage, (prefix) => {
        const { keys, bytes, leases, historyBytes } = this.#counted.get(group)?.get(toName(prefix))?.local ?? NOTHING;
        // Releases before 0.1.0 reject a fourth number. [compat:peer]
        return isEnabled(system.store, features.historyQuotas)
          ? packNumbers(keys, bytes, leases, historyBytes)
          : packNumbers(keys, bytes, leases);
      });
    }
  }

  /**
   * Sets the prefixes to count, and stops counting all others. `withHistory` is the subset whose history is counted
   * too.
   */
  follow(prefixes: ReadonlySet<string>, withHistory: ReadonlySet<string> = new Set()): void {
    if (prefixes.size > 0 && this.#counted.size === 0) this.#start();
    for (const [group, counted] of this.#counted) {
      for (const [name, one] of counted) {
        if (!withHistory.has(name)) one.setHistory(undefined);
        if (!prefixes.has(name)) counted.delete(name);
      }
      const unscanned: Counted[] = [];
      for (const name of prefixes) {
        let one = counted.get(name);
        if (one === undefined) {
          one = new Counted(name);
          counted.set(name, one);
          one.scans.keys = one.count(group).catch(ignore);
        }
        if (withHistory.has(name) && one.history === undefined) unscanned.push(one);
      }
      countHistory(group, unscanned);
    }
  }

  #start(): void {
    for (const group of this.#services.router.groups) {
      const counted = new Map<string, Counted>();
      this.#counted.set(group, counted);
      const recount = (): void => {
        const all = [...counted.values()];
        for (const one of all) one.scans.keys = one.count(group).catch(ignore);
        const withHistory = all.filter(({ history }) => history !== undefined);
        countHistory(group, withHistory);
      };
      group.store.onEvents((events) => {
        for (const one of counted.values()) {
          one.follow(events);
          one.history?.follow(events);
        }
        this.#onEvents(events);
      });
      // Invariant: a tally matches what its replica stores now, so tallies that began at different stages of a key
      // migration between partitions still add up.
      group.store.onKeysMoved((events) => {
        for (const one of counted.values()) one.follow(events);
      });
      group.store.onCompact((revision) => {
        for (const one of counted.values()) one.history?.compact(revision);
      });
      group.store.onReset(recount);
      group.onMoved(recount);
    }
  }

  /** The counts of a prefix in the partitions that own keys, and in local replicas, which keep history after a merge. */
  #partsOf(prefix: Uint8Array): [group: GroupHandle, one: Counted, isOwner: boolean][] {
    const name = toName(prefix);
    const { owners } = this.#services.router.routes.view;
    const parts: [GroupHandle, Counted, boolean][] = [];
    for (const [group, counted] of this.#counted) {
      const one = counted.get(name);
      const isOwner = owners.includes(group.id);
      if (one !== undefined && (isOwner || one.isLocal)) parts.push([group, one, isOwner]);
    }
    return parts;
  }

  /**
   * Usage summed over all partitions. `localHistoryBytes` is the part of the history that takes space on this member.
   */
  of(prefix: Uint8Array): Counts & { readonly localHistoryBytes: number } {
    const nowMs = this.#services.runtime.clock.monotonicMs();
    const sum = { keys: 0, bytes: 0, leases: 0, historyBytes: 0, localHistoryBytes: 0 };
    for (const [group, one, isOwner] of this.#partsOf(prefix)) {
      const { isLocal } = one;
      if (!isLocal) void one.ask(group, nowMs);
      const { keys, bytes, leases, historyBytes } = isLocal ? one.local : (one.told ?? NOTHING);
      sum.historyBytes += historyBytes;
      if (isLocal) sum.localHistoryBytes += historyBytes;
      if (!isOwner) continue;
      sum.keys += keys;
      sum.bytes += bytes;
      sum.leases += leases;
    }
    return sum;
  }

  /**
   * The number of duplicates in the lease count from `of`, caused by leases with keys in several local replicas. Linear
   * in the number of leases.
   */
  repeatedLeases(prefix: Uint8Array): number {
    const tallies = this.#partsOf(prefix).flatMap(([, one, isOwner]) => (isOwner && one.isLocal ? [one.shown] : []));
    if (tallies.length < 2) return 0;
    const all = tallies.flatMap(({ byLease }) => [...byLease.keys()]);
    return all.length - new Set(all).size;
  }

  /** Resolves when running scans have ended and the leaders of other partitions have responded or failed. */
  async refresh(prefix: Uint8Array): Promise<void> {
    const { clock } = this.#services.runtime;
    await Promise.all(
      this.#partsOf(prefix).map(async ([group, one]) => {
        await Promise.all(Object.values(one.scans));
        if (!one.isLocal) await one.ask(group, clock.monotonicMs());
      }),
    );
  }

  isComplete(prefix: Uint8Array): boolean {
    return this.#partsOf(prefix).every(([, one]) => one.isComplete);
  }

  /** Whether a local replica has a key below `prefix` that is attached to `lease`. */
  hasLease(prefix: Uint8Array, lease: bigint): boolean {
    const name = toName(prefix);
    return [...this.#counted.values()].some((counted) => {
      const one = counted.get(name);
      return one?.isLocal === true && one.shown.byLease.has(lease);
    });
  }
}
