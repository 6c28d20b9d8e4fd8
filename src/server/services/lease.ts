// etcdserverpb.Lease.

import { LeaseService } from '../../../proto/gen/rpc.js';
import { EMPTY } from '../../../proto/wire.js';
import { errors } from '../../errors.js';
import { AcknowledgedRevocations } from '../../kv/acknowledged-revocations.js';
import { LEASE_COST_BYTES } from '../../kv/writes.js';
import { carried } from '../../rpc/call-record.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import type { Api } from '../api.js';
import { PendingResponses } from '../streams.js';
import { leaseHomeOf } from './placement.js';

/** A session's TTL may be a fraction of a second, but a TTL of 0 tells the client that the lease has expired. */
const wholeTtl = (seconds: number): number => (seconds > 0 ? Math.max(1, Math.floor(seconds)) : 0);

export function createLeaseMethods(api: Api): RpcMethod[] {
  const { interceptor, answers, writes } = api;
  const { auth, lessor } = api.services;
  const revocations = new AcknowledgedRevocations(api.services);

  return [
    interceptor.unary(LeaseService.leaseGrant, async (request, context) => {
      const grant = carried(() =>
        lessor.grant(request.ID, request.TTL, auth.requesterOf(context), leaseHomeOf(context)),
      );
      await writes.checkSpace(LEASE_COST_BYTES, request.reserve);
      const lease = await grant();
      return { header: answers.header(answers.newest(lease.revision)), ID: lease.id, TTL: lease.ttlSeconds };
    }),
    interceptor.unary(LeaseService.leaseRevoke, async (request, context) => {
      const revision = await revocations.run(request.ID, () => lessor.revoke(request.ID, auth.requesterOf(context)));
      return { header: answers.header(revision) };
    }),
    interceptor.bidi(LeaseService.leaseKeepAlive, (input, out) => {
      const unanswered = new PendingResponses(input, out);
      input.onMessage(({ ID }) => {
        // Take the revision first, so that it is not newer than the renewal.
        const { revision } = answers;
        unanswered.add(lessor.keepAlive(ID), (ttl) =>
          out.send({ header: answers.header(revision), ID, TTL: wholeTtl(ttl) }),
        );
      });
      input.onEnd(() => unanswered.end());
    }),
    interceptor.unary(LeaseService.leaseTimeToLive, async (request, context) => {
      const lease = await lessor.timeToLive(request.ID, request.keys);
      // Keys may have been attached since the request was authorized.
      const who = auth.reauthorize(context);
      if (who !== undefined && !lease.keys.every((key) => who.may('read', key, EMPTY))) throw errors.permissionDenied();
      if (lease.ttlSeconds < 0) return { header: answers.headerNow(), ID: request.ID, TTL: -1 };
      return {
        header: answers.headerNow(),
        ID: request.ID,
        TTL: lease.ttlSeconds,
        grantedTTL: lease.grantedTtlSeconds,
        keys: lease.keys,
      };
    }),
    interceptor.unary(LeaseService.leaseLeases, async (_, context) => {
      const who = auth.reauthorize(context);
      const ids = await lessor.list(who === undefined || who.isRoot ? undefined : who.user.name);
      return { header: answers.headerNow(), leases: ids.map((ID) => ({ ID })) };
    }),
  ];
}
