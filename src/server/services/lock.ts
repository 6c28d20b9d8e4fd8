// v3lockpb.Lock, and hexkeep.v1.Locks for the kinds of locks that etcd does not have.

import { LockKind, LocksService } from '../../../proto/gen/hexkeep.js';
import { LockResponse, LockService } from '../../../proto/gen/v3lock.js';
import { createLockService, Locks } from '../../coordination/lock.js';
import { acknowledgedWritesOf } from '../../kv/acknowledged-writes.js';
import { type Admission, exclusive, permits, shared } from '../../lock-queue/candidate.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import type { Api } from '../api.js';
import { callSignal } from '../streams.js';

function admissionOf(kind: LockKind, count: number): Admission {
  if (kind === LockKind.SEMAPHORE) return permits(count);
  return kind === LockKind.SHARED ? shared : exclusive;
}

export function createLockMethods(api: Api): RpcMethod[] {
  const { interceptor, answers, writes, services } = api;
  const { auth } = services;
  const acknowledged = acknowledgedWritesOf(services);
  const locks = new Locks({ ...services, checkSpace: (bytes) => writes.checkSpace(bytes) });
  const service = createLockService(locks);
  return [
    interceptor.unary(LockService.lock, async (request, context) => {
      const { key, revision } = await service.lock(
        request.name,
        request.lease,
        callSignal(context),
        auth.requesterOf(context),
      );
      acknowledged.addKey(revision, key);
      return answers.encode<LockResponse>(LockResponse, { header: undefined, key }, revision);
    }),
    interceptor.unary(LockService.unlock, async (request, context) => {
      const { revision } = await service.unlock(request.key, auth.requesterOf(context));
      acknowledged.addKey(revision, request.key);
      return answers.message(revision);
    }),
    interceptor.unary(LocksService.acquire, async ({ name, lease, kind, permits: count, onlyTry }, context) => {
      const lockRequest = { name, lease, admission: admissionOf(kind, count), onlyTry };
      const held = await locks.acquire(lockRequest, callSignal(context), auth.requesterOf(context));
      if (held === undefined) return { header: answers.headerNow(), acquired: false };
      const { key, token, revision } = held;
      acknowledged.addKey(revision, key);
      return { header: answers.header(revision), acquired: true, key, token, lease: held.lease };
    }),
    interceptor.unary(LocksService.release, async ({ key, token }, context) => {
      const { revision } = await locks.release(key, token, auth.requesterOf(context));
      acknowledged.addKey(revision, key);
      return { header: answers.header(revision) };
    }),
  ];
}
