// Matches requests against rate limits and quotas, and enforces them (docs/design/limits.md). Each member counts only
// the requests that it receives.

import { Limit, LimitEach, type LimitUsageInit } from '../../../proto/gen/hexkeep.js';
import type { NamedLimit } from '../../../proto/gen/limits.js';
import { overlaps } from '../../../proto/slots.js';
import type { Principal } from '../../auth/permissions.js';
import { hostOf, plainAddress } from '../../config.js';
import { errors } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import type { UnaryHandler } from '../../rpc/handlers.js';
import { isPromise } from '../../value-kinds.js';
import type { Caller } from '../caller.js';
import type { MethodInfo } from '../method-info.js';
import { Unconfirmed } from '../unconfirmed.js';
import type { Verb } from '../verbs.js';
import { type Claim, limitsWrites, Quotas } from './quotas.js';
import { Rate } from './rate.js';
import type { Release } from './reservations.js';
import { HIDDEN_NAME, hidesTenantNames } from './visibility.js';

/** The verbs covered by a limit that names none. Lease renewals are not limited by default. */
const VERBS_DEFAULT: readonly Verb[] = ['read', 'write'];
export const LIMITED_VERBS: readonly Verb[] = [...VERBS_DEFAULT, 'renew', 'auth'];

interface Rule extends NamedLimit {
  readonly terms: Limit;
  readonly verbs: readonly string[];
  readonly rate: Rate | undefined;
  readonly hasQuota: boolean;
}

/** The stored value for "no rate limit". Releases without quotas read it as a rate that is never reached. */
const ANY_RATE = 2 ** 32 - 1;
/** Encodes a limit for storage in the system group. */
export const encodeLimit = (limit: Limit): Uint8Array => Limit.encode({ ...limit, rate: limit.rate || ANY_RATE });
export function decodeLimit(bytes: Uint8Array): Limit {
  const limit = Limit.decode(bytes);
  return limit.rate === ANY_RATE ? { ...limit, rate: 0 } : limit;
}

export const hasQuota = (limit: Limit): boolean => limitsWrites(limit) || limit.watches > 0;

function ruleOf({ name, limit }: NamedLimit): Rule {
  const terms = decodeLimit(limit);
  const { verb, rate, burst } = terms;
  return {
    name,
    limit,
    terms,
    verbs: verb === '' ? VERBS_DEFAULT : [verb],
    rate: rate === 0 ? undefined : new Rate(rate, burst || rate),
    hasQuota: hasQuota(terms),
  };
}

type Services = Pick<NodeServices, 'config' | 'heldHistory' | 'historyBound' | 'router' | 'runtime' | 'watch'>;

export class CallLimits {
  /** Whether any limit is set. If not, requests skip all limit checks. */
  isActive = false;
  /** Number of rejected requests, by limit name. */
  readonly refused = new Map<string, number>();
  readonly #services: Services;
  readonly #quotas: Quotas;
  #rules: readonly Rule[] = [];
  /**
   * Functions that release the quota reservations of the request that `reserving` is serving. Defined only until its
   * handler returns.
   */
  #held: Release[] | undefined;

  constructor(services: Services) {
    this.#services = services;
    this.#quotas = new Quotas(services);
    const table = services.router.system.store.limits;
    const follow = (): void => {
      // An unchanged limit keeps its token buckets.
      const before = new Map(this.#rules.map((rule) => [rule.name, rule]));
      this.#rules = table.limits.map((named) => {
        const known = before.get(named.name);
        return known !== undefined && Buffer.compare(known.limit, named.limit) === 0 ? known : ruleOf(named);
      });
      this.isActive = this.#rules.length > 0;
      this.#quotas.follow(this.#rules.map(({ terms }) => terms));
      for (const name of this.refused.keys())
        if (!table.limits.some((limit) => limit.name === name)) this.refused.delete(name);
    };
    table.onChange(follow);
    follow();
  }

  /** All limits in name order, or just the one named `only`, with their current usage. */
  usage(only?: string): Promise<{ limit: Limit; usage: LimitUsageInit }[]> {
    const describe = async ({ name, terms }: Rule) => ({
      limit: terms,
      usage: { ...(await this.#quotas.usageOf(terms)), name, refused: this.refused.get(name) ?? 0 },
    });
    return Promise.all(this.#rules.filter(({ name }) => (only ?? name) === name).map(describe));
  }

  /**
   * Wraps a handler that calls `take` synchronously. The keys, bytes and leases that the request may add are reserved
   * against quotas until the request ends.
   */
  reserving<Req, Res>(serve: UnaryHandler<Req, Res>): UnaryHandler<Req, Res> {
    return (request, context) => {
      if (!this.isActive) return serve(request, context);
      const held: Release[] = [];
      const release = (): void => {
        for (const one of held) one();
      };
      let result: ReturnType<typeof serve> | undefined;
      this.#held = held;
      try {
        result = serve(request, context);
        return result;
      } finally {
        this.#held = undefined;
        if (held.length > 0 && isPromise(result)) result.then(release, release);
        else release();
      }
    };
  }

  /** Charges `request` to all matching limits. If it exceeds one, throws and takes no rate tokens. */
  take<Req>(method: MethodInfo<Req>, request: Req, call: Caller, who: Principal | undefined): void {
    const { peer, commonName } = call;
    // Root-only methods are never limited, so that operators cannot be locked out.
    if (method.callers === 'root') return;
    const verb = method.verbOf(request);
    // Public methods such as health checks are not limited. Logins are, because they are expensive.
    if (method.callers === 'everybody' && verb !== 'auth') return;
    const nowMs = this.#services.runtime.clock.monotonicMs();
    const user = who?.user.name ?? commonName ?? '';
    // A login has no user yet. A limit for a user applies to the logins under that name.
    const login = method.loginOf(request);
    let known: string | undefined;
    const address = (): string => {
      known ??= plainAddress(hostOf(peer));
      return known;
    };
    const ratesToCharge: [rate: Rate, caller: string][] = [];
    const claims: Claim[] = [];
    for (const rule of this.#rules) {
      const { terms, verbs, rate } = rule;
      if (!verbs.includes(verb)) continue;
      if (terms.user !== '' && terms.user !== user && terms.user !== login) continue;
      if (terms.address !== '' && terms.address !== address()) continue;
      const { prefix } = terms;
      if (prefix.length > 0 && !method.keys(request).some(({ key, rangeEnd }) => overlaps(prefix, key, rangeEnd)))
        continue;
      // Anybody can send a login under any name. With a bucket for the name, a caller could lock that user out, or escape the limit by
      // changing names. A limit that matches only by the name in a login therefore counts each address separately.
      const each = terms.user !== '' && terms.user !== user ? LimitEach.ADDRESS : terms.each;
      const byName = each === LimitEach.USER && user !== '';
      const caller = byName ? `user ${user}` : each === LimitEach.TOGETHER ? '' : address();
      try {
        const waitMs = rate?.waitMs(caller, nowMs) ?? 0;
        if (waitMs > 0) {
          const shown = who === undefined && hidesTenantNames(this.#services) ? HIDDEN_NAME : terms.name;
          throw errors.limited(shown, `${terms.rate} requests a second`, Math.ceil(waitMs));
        }
        const claim = rule.hasQuota ? this.#quotas.check(terms, method, request, call) : undefined;
        if (claim !== undefined) claims.push(claim);
      } catch (error) {
        if (!(error instanceof Unconfirmed)) this.refused.set(terms.name, (this.refused.get(terms.name) ?? 0) + 1);
        throw error;
      }
      if (rate !== undefined) ratesToCharge.push([rate, caller]);
    }
    for (const [rate, caller] of ratesToCharge) rate.take(caller, nowMs);
    if (claims.length > 0) this.#held?.push(this.#quotas.reserve(claims));
  }
}
