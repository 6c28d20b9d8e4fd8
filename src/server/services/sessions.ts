// hexkeep.v1.Sessions: leases with millisecond TTLs that expire soon after their holder's connection closes.

import { SessionsService } from '../../../proto/gen/hexkeep.js';
import { LEASE_COST_BYTES } from '../../kv/writes.js';
import type { Abandoned } from '../../lease/lease-messages.js';
import type { Inspection } from '../../lease/lease-permissions.js';
import type { Renewal } from '../../lease/lessor.js';
import { carried } from '../../rpc/call-record.js';
import type { CallContext, RpcMethod } from '../../rpc/handlers.js';
import type { Api } from '../api.js';
import { InterceptedStream } from '../intercepted-streams.js';
import { PendingResponses } from '../streams.js';
import { leaseHomeOf } from './placement.js';

/** A lease that is bound to a keep-alive stream, and so expires early if that stream's client disconnects. */
interface Held {
  readonly id: bigint;
  readonly renewal: number;
  readonly graceMs: number;
  /** Number of consecutive renewals on this stream, with none from elsewhere in between. */
  readonly count: number;
  readonly firstAtMs: number;
}

export function createSessionMethods(api: Api): RpcMethod[] {
  const { interceptor, answers, writes } = api;
  const { auth, lessor, runtime } = api.services;
  const abandon = (leases: Iterable<Held>, context: CallContext): void => {
    const nowMs = runtime.clock.monotonicMs();
    const toAbandoned = ({ id, renewal, graceMs, count, firstAtMs }: Held): Abandoned => {
      return { id, renewal, graceMs, run: { count, ms: nowMs - firstAtMs } };
    };
    const abandoned = Array.from(leases, toAbandoned);
    const who = context instanceof InterceptedStream ? context.caller : undefined;
    if (who === undefined || who.isRoot) return lessor.abandon(abandoned);
    // Expiring a lease early deletes its keys, including those attached after this stream's permission check, so check
    // again.
    const mayShorten = ({ owner, isPermitted }: Inspection): boolean =>
      owner === undefined ? isPermitted : owner.name === who.user.name;
    const writable = who.intervals('write');
    const inspected = abandoned.map(async (one) => {
      // If the inspection fails, the lease is not shortened and lasts for its TTL.
      const found =
        lessor.inspectHere(one.id, writable) ?? (await lessor.inspect(one.id, writable).catch(() => undefined));
      return found !== undefined && mayShorten(found) ? [one] : [];
    });
    void Promise.all(inspected).then((permitted) => lessor.abandon(permitted.flat()));
  };

  return [
    interceptor.unary(SessionsService.grant, async ({ ttlMs, lease, reserve }, context) => {
      const grant = carried(() => lessor.grantExactly(lease, ttlMs, auth.requesterOf(context), leaseHomeOf(context)));
      await writes.checkSpace(LEASE_COST_BYTES, reserve);
      const granted = await grant();
      return { header: answers.header(answers.newest(granted.revision)), lease: granted.id, ttlMs };
    }),
    interceptor.bidi(SessionsService.keep, (input, out, context) => {
      /** The leases bound to this stream. */
      const held = new Map<bigint, Held>();
      const unanswered = new PendingResponses(input, out);
      /** The client disconnected or cancelled without half-closing the stream. */
      let isGone = false;
      const renewed = (id: bigint, { renewal }: Renewal, graceMs: number): Held => {
        const before = held.get(id);
        const isNext = before?.renewal === renewal - 1;
        const run = isNext
          ? { ...before, count: before.count + 1 }
          : { count: 1, firstAtMs: runtime.clock.monotonicMs() };
        return { ...run, id, renewal, graceMs };
      };
      /**
       * Handles a renewal that completed after the client disconnected. If another renewal came from elsewhere since
       * this stream's previous one, the holder is alive and the lease is not shortened.
       */
      const endLate = (last: Held): void => {
        if (held.get(last.id)?.renewal !== last.renewal - 1) return;
        held.set(last.id, last);
        abandon([last], context);
      };
      context.onCancel((byCaller) => {
        unanswered.end();
        // A cancellation by the server does not mean that the holder is gone.
        isGone = byCaller;
        if (isGone) abandon(held.values(), context);
      });
      input.onMessage(({ lease, graceMs }) => {
        unanswered.add(lessor.renew(lease), (renewal) => {
          const { ttlSeconds } = renewal;
          const last = renewed(lease, renewal, graceMs);
          if (ttlSeconds === 0) held.delete(lease);
          else if (isGone) endLate(last);
          else if (!unanswered.isOver) held.set(lease, last);
          out.send({ lease, ttlMs: Math.round(ttlSeconds * 1_000) });
        });
      });
      input.onEnd(() => {
        // A half-close is deliberate, so the leases are unbound and keep their full TTL.
        held.clear();
        unanswered.end();
      });
    }),
  ];
}
