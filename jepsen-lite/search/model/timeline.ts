// What a request may have seen of leases and compactions. They take no revision, so only real time orders them.

import type { Call, Timing } from './target.js';

/** The share of its TTL for which a lease must exist. It allows for a leader whose clock runs fast. */
const TTL_SHARE = 0.5;

interface LeaseCalls {
  readonly grants: Call<'leaseGrant'>[];
  readonly revokes: Call<'leaseRevoke'>[];
}

export class Timeline {
  /** The calls that have, or may have, taken effect. */
  readonly #leases = new Map<bigint, LeaseCalls>();
  readonly #compactions: Call<'compact'>[] = [];
  readonly #compactedByOthers: number;

  /** `compactedByOthers` is the highest revision at which somebody other than the callers may have compacted. */
  constructor(calls: readonly Call[], compactedByOthers = Number.NEGATIVE_INFINITY) {
    this.#compactedByOthers = compactedByOthers;
    for (const call of calls) {
      if (call.refusal !== undefined) continue;
      if (call.method === 'compact') this.#compactions.push(call);
      if (call.method === 'leaseGrant') this.#of(call.response?.ID ?? call.request.ID).grants.push(call);
      if (call.method === 'leaseRevoke') this.#of(call.request.ID).revokes.push(call);
    }
  }

  #of(id: bigint): LeaseCalls {
    return this.#leases.getOrInsertComputed(id, () => ({ grants: [], revokes: [] }));
  }

  get leaseIds(): bigint[] {
    return [...this.#leases.keys()];
  }

  /** The other grants that may be in force during a call. ID 0 stands for those whose ID the caller never learned. */
  grants(id: bigint, call: Timing): Call<'leaseGrant'>[] {
    const { grants, revokes } = this.#of(id);
    let revokedBefore = 0;
    for (const { start, end } of revokes) if (end < call.start) revokedBefore = Math.max(revokedBefore, start);
    return grants.filter((grant) => grant !== call && grant.start < call.end && grant.end > revokedBefore);
  }

  mayExist(id: bigint, call: Timing): boolean {
    return this.grants(id, call).length > 0;
  }

  mustExist(id: bigint, call: Timing): boolean {
    return this.grants(id, call).some(
      (grant) =>
        grant.end < call.start &&
        call.endMs < grant.startMs + grant.request.TTL * 1_000 * TTL_SHARE &&
        !this.#of(id).revokes.some((revoke) => revoke !== call && revoke.end > grant.start && revoke.start < call.end),
    );
  }

  /** Whether a revocation or an expiry may have deleted keys of the lease at `revision`, which existed by `atMs`. */
  mayEndAt(id: bigint, revision: number, atMs: number): boolean {
    const { grants, revokes } = this.#of(id);
    return (
      revokes.some(({ floor, response }) => floor < revision && revision <= (response?.header?.revision ?? revision)) ||
      grants.some(({ startMs, request }) => startMs + request.TTL * 1_000 * TTL_SHARE <= atMs)
    );
  }

  /** Whether anything but this call may have compacted at or above `revision` by the end of the call. */
  mayBeCompactedAt(revision: number, call: Pick<Timing, 'end'>): boolean {
    if (revision <= this.#compactedByOthers) return true;
    return this.#compactions.some((one) => one.request.revision >= revision && one.start < call.end && one !== call);
  }

  mustBeCompactedAt(revision: number, call: Timing): boolean {
    return this.#compactions.some((one) => one.request.revision >= revision && one.end < call.start);
  }
}
