// Usage of prefixes that have a quota: keys, bytes, leases and history. A partition with a local replica is scanned
// once and then updated from its events. For other partitions, the leader is queried.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { type HistorySpace, PrefixUsage, PrefixUsageQuery } from '../../../proto/gen/remote.js';
import { prefixEnd } from '../../../proto/slots.js';
import { fromName, toName } from '../../bytes.js';
import type { NodeServices } from '../../kv/node-services.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import { fromOneReplica, localOrRemote, ReplicaView } from '../../multiraft/remote/replica-view.js';
import { quotaBytesLeft } from '../../mvcc/eval/request-checks.js';
import { encodeLeaseIds } from '../../mvcc/format/command.js';
import { type RevisionEvents, replacedValueBytes } from '../../mvcc/state-machine-types.js';
import { HistoryUsage } from './history-usage.js';
import { RemoteUsage } from './remote-usage.js';

const TO_LAST = Buffer.of(0);

export interface Counts {
  readonly keys: number;
  readonly bytes: number;
  /** A lease counts once for each partition in which it has keys. */
  readonly leases: number;
  readonly historyBytes: number;
}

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
  /** Used unless `isLocal`. */
  readonly remote: RemoteUsage;
  /** Undefined if no limit needs the history size. */
  history: HistoryUsage | undefined;
  /** The newest scans of keys and of history. They never reject. */
  readonly scans = { keys: Promise.resolve(), history: Promise.resolve() };

  constructor(name: string, group: GroupHandle) {
    this.prefix = fromName(name);
    this.remote = new RemoteUsage(group, this.prefix);
  }

  /** Whether `shown` was counted from the replica that this node has now. */
  get isLocal(): boolean {
    return this.#replica?.isGone === false;
  }

  get local(): Counts {
    const { keys, bytes, leases } = this.shown;
    return { keys, bytes, leases, historyBytes: this.history?.bytes ?? 0 };
  }

  get counts(): Counts {
    if (this.isLocal) return this.local;
    const { keys, sizeBytes, leaseCount: leases, historyBytes } = this.remote.report ?? PrefixUsage.empty();
    return { keys, bytes: sizeBytes, leases, historyBytes };
  }

  /** Those of the counted leases whose IDs are known. */
  get leaseIds(): Pick<ReadonlySet<bigint>, 'has'> & { keys(): Iterable<bigint> } {
    return this.isLocal ? this.shown.byLease : this.remote.leases;
  }

  get isComplete(): boolean {
    return this.isLocal ? this.history?.isComplete !== false : this.remote.report !== undefined;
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
      const { type, kv, prev, replaced = prev } = event;
      if (Buffer.compare(kv.key.subarray(0, this.prefix.length), this.prefix) !== 0) continue;
      for (const tally of this.#counting === undefined ? [this.shown] : [this.shown, this.#counting]) {
        if (isPart && revision <= tally.scannedRevision) continue;
        if (replaced !== undefined) tally.add(replaced, replacedValueBytes(event), -1);
        if (type === 'put') tally.add(kv, kv.value.length, 1);
      }
    }
  }

  /** Resolves when `local` lacks no deletion that was acknowledged before this call. */
  async catchUp(group: GroupHandle): Promise<void> {
    await group.readIndex();
    await Promise.all([this.scans.keys, group.store.massDeletion]);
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
  /** All groups whose data counts against this member's space quota. */
  readonly #groups: readonly GroupHandle[];
  /** Usage by group and prefix. Prefixes are in the string form of `toName`. */
  readonly #counted = new Map<GroupHandle, Map<string, Counted>>();
  readonly #onEvents: (events: RevisionEvents) => void;

  /** `onEvents` is called with each change after it has been counted. */
  constructor(services: Pick<NodeServices, 'router' | 'runtime'>, onEvents: (events: RevisionEvents) => void = ignore) {
    this.#services = services;
    this.#onEvents = onEvents;
    const { groups, system } = services.router;
    this.#groups = [...new Set([system, ...groups])];
    for (const group of groups) {
      const report = (body: Uint8Array): Promise<Uint8Array> => this.#report(group, PrefixUsageQuery.decode(body));
      group.setLeaderHandler(PeerMethod.prefixUsage, fromOneReplica(group, report));
    }
  }

  async #report(group: GroupHandle, { prefix, isLinearizable, listsLeases }: PrefixUsageQuery): Promise<Uint8Array> {
    const one = this.#counted.get(group)?.get(toName(prefix));
    if (one === undefined) return PrefixUsage.encode({});
    if (isLinearizable) await one.catchUp(group);
    const { bytes: sizeBytes, leases: leaseCount, ...counts } = one.local;
    const leaseIds = encodeLeaseIds(listsLeases ? [...one.shown.byLease.keys()] : []);
    return PrefixUsage.encode({ ...counts, sizeBytes, leaseCount, leaseIds, member: this.#ownSpace(prefix) });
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
          one = new Counted(name, group);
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

  /** The counts of a prefix in the partitions that own keys, and in those that keep history after a merge. */
  #partsOf(prefix: Uint8Array): [group: GroupHandle, one: Counted, isOwner: boolean][] {
    const name = toName(prefix);
    const { routes, inUse } = this.#services.router;
    const { owners } = routes.view;
    const parts: [GroupHandle, Counted, boolean][] = [];
    for (const [group, counted] of this.#counted) {
      const one = counted.get(name);
      const isOwner = owners.includes(group.id);
      if (one !== undefined && (isOwner || one.isLocal || inUse.includes(group))) parts.push([group, one, isOwner]);
    }
    return parts;
  }

  /** Usage summed over all partitions. It may be outdated, except directly after `confirm`. */
  of(prefix: Uint8Array): Counts {
    const nowMs = this.#services.runtime.clock.monotonicMs();
    const sum = { keys: 0, bytes: 0, leases: 0, historyBytes: 0 };
    for (const [, one, isOwner] of this.#partsOf(prefix)) {
      if (!one.isLocal) one.remote.poll(nowMs);
      const { keys, bytes, leases, historyBytes } = one.counts;
      sum.historyBytes += historyBytes;
      if (!isOwner) continue;
      sum.keys += keys;
      sum.bytes += bytes;
      sum.leases += leases;
    }
    return sum;
  }

  /** The space for the prefix's history on this member, and on the leaders of other partitions that have some of it. */
  historySpaces(prefix: Uint8Array): HistorySpace[] {
    const reported = this.#partsOf(prefix)
      .filter(([, one]) => !one.isLocal && one.counts.historyBytes > 0)
      .map(([, one]) => one.remote.report?.member);
    return [this.#ownSpace(prefix), ...reported].filter((space) => space !== undefined);
  }

  #ownSpace(prefix: Uint8Array): HistorySpace | undefined {
    const freeBytes = Math.max(0, Math.floor(quotaBytesLeft(this.#groups)));
    const usedBytes = this.#partsOf(prefix).reduce(
      (sum, [, one]) => sum + (one.isLocal ? one.local.historyBytes : 0),
      0,
    );
    return Number.isFinite(freeBytes) ? { usedBytes, freeBytes } : undefined;
  }

  /**
   * The known duplicates in the lease count from `of`, caused by leases with keys in several partitions. Linear in the
   * number of leases.
   */
  repeatedLeases(prefix: Uint8Array): number {
    const parts = this.#partsOf(prefix).filter(([, one, isOwner]) => isOwner && one.counts.leases > 0);
    if (parts.length < 2) return 0;
    const all = parts.flatMap(([, one]) => [...one.leaseIds.keys()]);
    return all.length - new Set(all).size;
  }

  /**
   * Resolves when the counts reflect every write that was acknowledged before this call. It skips the partitions that
   * cannot have keys of the prefix and are not thought to, so that their outage does not matter. Rejects with RpcError.
   */
  async confirm(prefix: Uint8Array, listsLeases: boolean): Promise<void> {
    const holders = this.#services.router.routes.forRange(prefix, prefixEnd(prefix) ?? TO_LAST);
    const parts = this.#partsOf(prefix).filter(
      ([group, { counts }]) => holders.includes(group) || counts.keys + counts.historyBytes > 0,
    );
    const updates = parts.map(([group, one]) => {
      one.remote.confirmations++;
      one.remote.listsLeases ||= listsLeases;
      return localOrRemote(ReplicaView.of(group), () => one.catchUp(group), one.remote.update);
    });
    try {
      await Promise.all(updates);
    } finally {
      for (const [, one] of parts) one.remote.confirmations--;
    }
  }

  /** Resolves when running scans have ended and the leaders of other partitions have responded or failed. */
  async refresh(prefix: Uint8Array): Promise<void> {
    await Promise.all(
      this.#partsOf(prefix).map(async ([, one]) => {
        await Promise.all(Object.values(one.scans));
        if (!one.isLocal) await one.remote.update().catch(ignore);
      }),
    );
  }

  isComplete(prefix: Uint8Array): boolean {
    return this.#partsOf(prefix).every(([, one]) => one.isComplete);
  }

  /** Whether a key below `prefix` is known to be attached to `lease`. */
  hasLease(prefix: Uint8Array, lease: bigint): boolean {
    return this.#partsOf(prefix).some(([, one]) => one.leaseIds.has(lease));
  }
}
