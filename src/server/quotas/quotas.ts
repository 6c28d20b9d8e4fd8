// Quotas on a key prefix. A request is rejected if it may exceed one. Existing data is never deleted to meet a quota.

import type { Limit, LimitUsageInit } from '../../../proto/gen/hexkeep.js';
import type { KeyValue } from '../../../proto/gen/kv.js';
import { toName } from '../../bytes.js';
import { errors } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { quotaBytesLeft } from '../../mvcc/eval/request-checks.js';
import { within } from '../../runtime/within.js';
import type { MethodInfo } from '../method-info.js';
import { type Additions, additionsOf } from './additions.js';
import { CandidateReservations, type Release, Reserved } from './reservations.js';
import { Usage } from './usage.js';

/** How long a count of watches is cached. */
const WATCHES_FRESH_MS = 1_000;
/**
 * Without an explicit `historyBytes` quota, a prefix's MVCC history may grow to this multiple of the member's remaining
 * free space. It can thus use three quarters of the space available to it.
 */
const HISTORY_PER_FREE_BYTE = 3;

const countsHistory = ({ bytes, historyBytes }: Limit): boolean => bytes + historyBytes > 0;
export const limitsWrites = (limit: Limit): boolean => limit.keys + limit.leasesMax > 0 || countsHistory(limit);

/** A request that a limit has accepted, and what it may add. */
export type Claim = readonly [limit: Limit, additions: Additions];

export class Quotas {
  readonly #services: Pick<NodeServices, 'router' | 'runtime' | 'watch'>;
  readonly #usage: Usage;
  readonly #candidates: CandidateReservations;
  readonly #reserved = new WeakMap<Limit, Reserved>();
  /** All groups whose data counts against this member's space quota. */
  readonly #groups: readonly GroupHandle[];
  /** Cached number of watches by prefix and of all watches. Both include the prefix's watches admitted since the count. */
  readonly #watches = new Map<string, { countedMs: number; count: number; total: number }>();

  constructor(services: Pick<NodeServices, 'router' | 'runtime' | 'watch'>) {
    this.#services = services;
    this.#candidates = new CandidateReservations(services.runtime.timers);
    this.#usage = new Usage(services, this.#candidates.follow);
    this.#groups = [...new Set([services.router.system, ...services.router.groups])];
  }

  follow(all: readonly Limit[]): void {
    const prefixesOf = (some: readonly Limit[]): Set<string> => new Set(some.map(({ prefix }) => toName(prefix)));
    this.#usage.follow(prefixesOf(all.filter(limitsWrites)), prefixesOf(all.filter(countsHistory)));
    this.#watches.clear();
  }

  /** Throws if the request may exceed the quota. Returns undefined if it adds nothing that must be reserved. */
  check<Req>(limit: Limit, method: MethodInfo<Req>, request: Req): Claim | undefined {
    if (limit.watches > 0 && method.opensWatch(request)) this.#addWatch(limit);
    const puts = limitsWrites(limit) ? method.adds(request) : undefined;
    const additions = puts && additionsOf(puts, limit.prefix, this.#current);
    if (additions === undefined) return undefined;
    this.#checkAdditions(limit, additions);
    return [limit, additions];
  }

  /**
   * Reserves what one request may add against each of its quotas, until the returned function is called. A lock or
   * campaign request's reservation ends earlier, when its key is written or after a timeout.
   */
  reserve(claims: readonly Claim[]): Release {
    const releases = claims.map(([limit, additions]) => this.#reservedOf(limit).add(additions));
    const release = (): void => {
      for (const one of releases) one();
    };
    const prefix = claims[0]?.[1].queue;
    return prefix === undefined ? release : this.#candidates.add(prefix, release);
  }

  async usageOf(limit: Limit): Promise<LimitUsageInit> {
    const { prefix } = limit;
    const { runtime, watch } = this.#services;
    const watches = limit.watches > 0 ? watch.countBelow(toName(prefix)) : 0;
    if (!limitsWrites(limit)) return { watches };
    // A usage scan that takes longer than this wait is reported as incomplete.
    await within(this.#usage.refresh(prefix), limits.quotaUsageWaitMs, runtime.timers).catch(() => {});
    const { keys, bytes, leases, historyBytes } = this.#usage.of(prefix);
    return {
      keys: limit.keys > 0 ? keys : 0,
      bytes: limit.bytes > 0 ? bytes : 0,
      leaseCount: limit.leasesMax > 0 ? leases - this.#usage.repeatedLeases(prefix) : 0,
      historyBytes: countsHistory(limit) ? historyBytes : 0,
      watches,
      incomplete: !this.#usage.isComplete(prefix),
    };
  }

  #reservedOf(limit: Limit): Reserved {
    let reserved = this.#reserved.get(limit);
    if (reserved === undefined) {
      reserved = new Reserved();
      this.#reserved.set(limit, reserved);
    }
    return reserved;
  }

  /** Keys and leases never exceed their quota. Bytes and history may exceed it by one put. */
  #checkAdditions(limit: Limit, added: Additions): void {
    const { name, prefix } = limit;
    const usage = this.#usage.of(prefix);
    const reserved = this.#reservedOf(limit);
    /**
     * Describes a quota that is exceeded only together with requests in flight. Those may fail or add less, so the
     * client should retry.
     */
    let contended: string | undefined;
    const check = (allowed: number, what: string, used: number, own: number, all: number, slack = 0): void => {
      if (used >= allowed) throw errors.quotaReached(name, allowed, what, used);
      if (used + own > allowed + slack) throw errors.quotaExceeded(name, allowed, what, used, own);
      if (used + all > allowed + slack) contended = `${allowed} ${what}`;
    };
    if (limit.bytes > 0) {
      const all = reserved.bytes + added.bytes;
      check(
        limit.bytes,
        'bytes of keys and values',
        usage.bytes,
        added.bytes,
        all,
        Math.max(0, added.largestBytes - 1),
      );
    }
    if (limit.keys > 0 && added.keys > 0) check(limit.keys, 'keys', usage.keys, added.keys, reserved.keysWith(added));
    if (limit.leasesMax > 0) {
      for (const lease of added.leases) if (this.#usage.hasLease(prefix, lease)) added.leases.delete(lease);
      const [own, all] = [added.leases.size + added.grantedLeases, reserved.leasesWith(added)];
      const isClose = own > 0 && usage.leases + all > limit.leasesMax;
      if (isClose)
        check(limit.leasesMax, 'leases with keys', usage.leases - this.#usage.repeatedLeases(prefix), own, all);
    }
    if (countsHistory(limit)) {
      const used = limit.historyBytes > 0 ? usage.historyBytes : usage.localHistoryBytes;
      const allowed = limit.historyBytes || Math.max(limit.bytes, this.#historyShareBytes(used));
      if (used >= allowed) throw errors.historyQuotaReached(name, allowed, used);
      const all = reserved.historyBytes + added.historyBytes;
      check(allowed, 'bytes of history', used, added.historyBytes, all, added.largestHistoryBytes - 1);
    }
    if (contended === undefined) return;
    throw errors.limited(name, `${contended}, and writes in flight may use the rest`, limits.quotaRetryMs);
  }

  /** The size that a history of `usedBytes` may grow to on this member. Infinite without a space quota. */
  #historyShareBytes(usedBytes: number): number {
    const availableBytes = usedBytes + Math.max(0, quotaBytesLeft(this.#groups));
    return Math.floor((availableBytes * HISTORY_PER_FREE_BYTE) / (HISTORY_PER_FREE_BYTE + 1));
  }

  /** A key in a partition without a local replica counts as new. */
  readonly #current = (key: Uint8Array): KeyValue | undefined => {
    const { isHere, store } = this.#services.router.forKey(key);
    return isHere ? store.current(toName(key))?.kv : undefined;
  };

  #addWatch({ name, prefix, watches }: Limit): void {
    const nowMs = this.#services.runtime.clock.monotonicMs();
    const at = toName(prefix);
    let known = this.#watches.get(at);
    const { watch } = this.#services;
    // A refusal is final for etcd's clients, so it must not count the watches that a reconnecting client has just lost.
    const isDoubtful = known !== undefined && known.count >= watches && known.total !== watch.watchers;
    if (known === undefined || isDoubtful || nowMs - known.countedMs > WATCHES_FRESH_MS) {
      known = { countedMs: nowMs, count: watch.countBelow(at), total: watch.watchers };
      this.#watches.set(at, known);
    }
    if (known.count >= watches) throw errors.quotaReached(name, watches, 'watches at each member', known.count);
    known.count++;
    known.total++;
  }
}
