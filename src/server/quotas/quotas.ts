// Quotas on a key prefix. A request is rejected if it may exceed one. Existing data is never deleted to meet a quota.

import type { Limit, LimitUsageInit } from '../../../proto/gen/hexkeep.js';
import { SpaceReserve, type TxnRequest } from '../../../proto/gen/rpc.js';
import { toName } from '../../bytes.js';
import { errors } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import { limits } from '../../limits.js';
import { allowedExcess, reserveOf } from '../../mvcc/eval/reserve.js';
import { within } from '../../runtime/within.js';
import type { Caller } from '../caller.js';
import type { MethodInfo } from '../method-info.js';
import { Unconfirmed } from '../unconfirmed.js';
import { type Additions, additionsOf, type Put } from './additions.js';
import { CandidateReservations, type Release, Reserved } from './reservations.js';
import { Usage } from './usage.js';
import { readValueSizes, serveValueSizes, valueSizeIn } from './value-sizes.js';

/** How long a count of watches is cached. */
const WATCHES_FRESH_MS = 1_000;
/**
 * Without an explicit `historyBytes` quota, a prefix's MVCC history may grow to this multiple of the member's remaining
 * free space. It can thus use three quarters of the space available to it.
 */
const HISTORY_PER_FREE_BYTE = 3;
/** A timed compaction stops waiting for a backup or a standby when a prefix has used this part of its history. */
const HELD_HISTORY_SHARE = 0.75;

const countsHistory = ({ bytes, historyBytes }: Limit): boolean => bytes + historyBytes > 0;
export const limitsWrites = (limit: Limit): boolean => limit.keys + limit.leasesMax > 0 || countsHistory(limit);

/** A request that a limit has accepted, and what it may add. A guess counts keys without a local replica as new. */
export type Claim = readonly [limit: Limit, additions: Additions, isGuess: boolean];

/** What has been read for a request that seemed to exceed a limit. */
interface Confirmed {
  /** The values that it would replace, by the names of their keys. */
  readonly sizes: ReadonlyMap<string, number>;
  /** The limit and its usage have been read too, so a refusal stands. */
  readonly isFinal: boolean;
}

/** One of the quotas of a limit. */
interface Quota {
  readonly allowed: number;
  /** Its unit, for error messages. */
  readonly what: string;
  readonly reserveMin: number;
}

const HISTORY = 'bytes of history';

type Services = Pick<NodeServices, 'heldHistory' | 'historyBound' | 'router' | 'runtime' | 'watch'>;

/** The reservations against one limit, with and without the guesses. */
type Reservations = Readonly<Record<'all' | 'certain', Reserved>>;

export class Quotas {
  readonly #services: Services;
  readonly #usage: Usage;
  readonly #candidates: CandidateReservations;
  readonly #reserved = new WeakMap<Limit, Reservations>();
  /** By call, and by the name of the limit. */
  readonly #confirmed = new WeakMap<Caller, Map<string, Confirmed>>();
  /** Cached number of watches by prefix and of all watches. Both include the prefix's watches opened since the count. */
  readonly #watches = new Map<string, { countedMs: number; count: number; total: number }>();

  constructor(services: Services) {
    this.#services = services;
    this.#candidates = new CandidateReservations(services.runtime.timers);
    this.#usage = new Usage(services, this.#candidates.follow);
    for (const group of services.router.groups) serveValueSizes(group);
  }

  follow(all: readonly Limit[]): void {
    const prefixesOf = (some: readonly Limit[]): Set<string> => new Set(some.map(({ prefix }) => toName(prefix)));
    this.#usage.follow(prefixesOf(all.filter(limitsWrites)), prefixesOf(all.filter(countsHistory)));
    this.#watches.clear();
  }

  /**
   * Throws if the request may exceed the quota: Unconfirmed at most twice, and then the refusal. Returns undefined if it
   * adds nothing that must be reserved.
   */
  check<Req>(limit: Limit, method: MethodInfo<Req>, request: Req, caller: Caller): Claim | undefined {
    if (limit.watches > 0 && method.opensWatch(request)) this.#addWatch(limit);
    const puts = limitsWrites(limit) ? method.adds(request) : undefined;
    if (puts === undefined) return undefined;
    const confirmed = this.#confirmed.get(caller)?.get(limit.name);
    let isGuess = false;
    const additions = additionsOf(puts, limit.prefix, (key) => {
      const group = this.#services.router.forKey(key);
      if (group.isHere) return valueSizeIn(group, key);
      isGuess = confirmed === undefined;
      return confirmed?.sizes.get(toName(key));
    });
    if (additions === undefined) return undefined;
    const { all, certain } = this.#reservedOf(limit);
    try {
      const reserve = 'key' in puts ? SpaceReserve.NO_RESERVE : reserveOf(puts);
      this.#checkAdditions(limit, additions, reserve, confirmed?.isFinal === true ? certain : all);
    } catch (error) {
      throw confirmed?.isFinal === true ? error : new Unconfirmed(() => this.#confirm(limit, puts, caller));
    }
    return [limit, additions, isGuess];
  }

  /** The first call reads only the request's keys. That allows an overwrite even if other partitions are unavailable. */
  async #confirm({ name, prefix, leasesMax }: Limit, puts: Put | TxnRequest, caller: Caller): Promise<void> {
    const { router } = this.#services;
    const byLimit = this.#confirmed.get(caller) ?? new Map<string, Confirmed>();
    const isFinal = byLimit.has(name);
    // The limit may have been raised or deleted.
    if (isFinal) await router.system.readIndex();
    const keys: Uint8Array[] = [];
    additionsOf(puts, prefix, (key) => void keys.push(key));
    const sizes = await readValueSizes(router, keys);
    if (isFinal) await this.#usage.confirm(prefix, leasesMax > 0);
    this.#confirmed.set(caller, byLimit.set(name, { sizes, isFinal }));
  }

  /**
   * Reserves what one request may add against each of its quotas, until the returned function is called. A lock or
   * campaign request's reservation ends earlier, when its key is written or after a timeout.
   */
  reserve(claims: readonly Claim[]): Release {
    const releases = claims.flatMap(([limit, additions, isGuess]) => {
      const { all, certain } = this.#reservedOf(limit);
      return isGuess ? [all.add(additions)] : [all.add(additions), certain.add(additions)];
    });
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
    const counted = this.#usage.refresh(prefix).then(() => this.#usage.confirm(prefix, limit.leasesMax > 0));
    // A usage scan that takes longer than this wait is reported as incomplete.
    await within(counted, limits.quotaUsageWaitMs, runtime.timers).catch(() => {});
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

  #reservedOf(limit: Limit): Reservations {
    let reserved = this.#reserved.get(limit);
    if (reserved === undefined) {
      reserved = { all: new Reserved(), certain: new Reserved() };
      this.#reserved.set(limit, reserved);
    }
    return reserved;
  }

  /** Keys and leases never exceed their quota and the request's `reserve`. Bytes and history may exceed them by one put. */
  #checkAdditions(limit: Limit, added: Additions, reserve: SpaceReserve, inFlight: Reserved): void {
    const { name, prefix } = limit;
    const usage = this.#usage.of(prefix);
    /**
     * Describes a quota that is exceeded only together with requests in flight. Those may fail or add less, so the
     * client should retry.
     */
    let contended: string | undefined;
    const check = (quota: Quota, used: number, own: number, all: number, slack = 0): void => {
      const { allowed, what, reserveMin } = quota;
      const most = allowed + allowedExcess(reserve, allowed, reserveMin);
      if (used >= most)
        throw what === HISTORY
          ? errors.historyQuotaReached(name, allowed, used)
          : errors.quotaReached(name, allowed, what, used);
      if (used + own > most + slack) throw errors.quotaExceeded(name, allowed, what, used, own);
      if (used + all > most + slack) contended = `${allowed} ${what}`;
    };
    if (limit.bytes > 0) {
      const quota = { allowed: limit.bytes, what: 'bytes of keys and values', reserveMin: limits.quotaReserveBytesMin };
      check(quota, usage.bytes, added.bytes, inFlight.bytes + added.bytes, Math.max(0, added.largestBytes - 1));
    }
    if (limit.keys > 0 && added.keys > 0) {
      const quota = { allowed: limit.keys, what: 'keys', reserveMin: limits.quotaReserveKeysMin };
      check(quota, usage.keys, added.keys, inFlight.keysWith(added));
    }
    if (limit.leasesMax > 0) {
      for (const lease of added.leases) if (this.#usage.hasLease(prefix, lease)) added.leases.delete(lease);
      const [own, all] = [added.leases.size + added.grantedLeases, inFlight.leasesWith(added)];
      const isClose = own > 0 && usage.leases + all > limit.leasesMax;
      const quota = { allowed: limit.leasesMax, what: 'leases with keys', reserveMin: limits.quotaReserveLeasesMin };
      if (isClose) check(quota, usage.leases - this.#usage.repeatedLeases(prefix), own, all);
    }
    for (const [used, allowed] of this.#historyQuotas(limit, usage.historyBytes)) {
      const quota = { allowed, what: HISTORY, reserveMin: limits.quotaReserveBytesMin };
      const all = inFlight.historyBytes + added.historyBytes;
      if (used + all > HELD_HISTORY_SHARE * allowed) this.#services.heldHistory?.release(`the limit ${name}`);
      check(quota, used, added.historyBytes, all, added.largestHistoryBytes - 1);
    }
    if (contended === undefined) return;
    throw errors.limited(name, `${contended}, and writes in flight may use the rest`, limits.quotaRetryMs);
  }

  /** The limit's own quota for history, or else the share of each member's space that a prefix may take. */
  #historyQuotas({ prefix, bytes, historyBytes }: Limit, totalBytes: number): [used: number, allowed: number][] {
    if (historyBytes > 0) return [[totalBytes, historyBytes]];
    // A member that compacts by size cannot be filled with history.
    if (bytes === 0 || this.#services.historyBound?.boundsAllHistory === true) return [];
    return this.#usage.historySpaces(prefix).map(({ usedBytes, freeBytes }) => {
      const shareBytes = ((usedBytes + freeBytes) * HISTORY_PER_FREE_BYTE) / (HISTORY_PER_FREE_BYTE + 1);
      return [usedBytes, Math.max(bytes, Math.floor(shareBytes))];
    });
  }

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
