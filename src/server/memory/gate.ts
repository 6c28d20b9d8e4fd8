// Chooses the memory account that a call is charged to, and rejects some requests before they are received or decoded.

import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { CallOrigin, RequestGate, RpcMethod } from '../../rpc/handlers.js';
import type { MemoryBudget, MemoryHold } from '../../rpc/memory-budget.js';
import type { Api } from '../api.js';
import { clientVersionOf } from '../client-version.js';
import { methodInfo } from '../method-info.js';
import { forLogin } from '../passing-errors.js';
import { survey } from './message-size.js';

/** Copies of a request that are charged for non-KV handlers, which derive keys and names from it and may keep them. */
const COPIES = 3;

export function createGate({ interceptor, services }: Api, budget: MemoryBudget, method: RpcMethod): RequestGate {
  const { auth, config } = services;
  const { request: codec, kind } = method;
  const info = methodInfo(method);
  const isPlainWrite = info.memory === 'put' || info.memory === 'deletion';
  const isFlat = isPlainWrite || info.memory === 'range';
  const copies = info.isBulk || kind === 'bidi' ? 0 : COPIES;
  const refuse = (origin: CallOrigin, error: Error): never =>
    interceptor.refuseUnread(info, codec.empty(), origin, error);

  const announce = (origin: CallOrigin, bytes: number): void => {
    if (bytes > limits.largeMessageBytes && auth.enabled && interceptor.identify(origin) === undefined) {
      // A stream that was opened with a valid token stays authenticated after that token expires.
      const wasUser = kind === 'bidi' && users.has(origin);
      if (!wasUser) interceptor.authorizeUnread(info, codec.empty(), origin);
    }
    if (isPlainWrite && bytes > Math.max(config.maxRequestBytes, limits.largeMessageBytes)) {
      refuse(origin, errors.requestTooLarge());
    }
  };
  const users = new WeakSet<CallOrigin>();

  return {
    open(origin): MemoryHold {
      if (!auth.enabled) return budget.forAddress(origin.peer);
      const user = interceptor.identify(origin)?.user.name;
      if (user === undefined) return budget.forAddress(origin.peer, true);
      if (kind === 'bidi') users.add(origin);
      return budget.forUser(user);
    },
    announce,
    reported: (origin, refusal) =>
      info.memory === 'login' && clientVersionOf(origin) !== undefined ? forLogin(refusal) : refusal,
    measure(origin, raw) {
      const isLarge = raw.length > limits.largeMessageBytes;
      if (isLarge) announce(origin, raw.length);
      if (isFlat || raw.length < limits.surveyedMessageBytesMin) return 0;
      const { decodedBytes, txnOps, hasWrite } = survey(codec, raw);
      // Only large requests are rejected here. Smaller ones are left to the handler, which reports errors in the same
      // order as etcd.
      if (isLarge && txnOps > config.maxTxnOps) refuse(origin, errors.tooManyOps());
      if (isLarge && hasWrite && raw.length > config.maxRequestBytes) refuse(origin, errors.requestTooLarge());
      return decodedBytes + copies * raw.length;
    },
  };
}

/**
 * The gate for a pipeline stream, which batches many calls. Its messages are charged to the client's address, because
 * each call carries its own token and passes its own method's gate.
 */
export const createPipelineGate = (budget: MemoryBudget, { request }: RpcMethod): RequestGate => ({
  open: ({ peer }) => budget.forAddress(peer),
  announce() {},
  measure: (_origin, raw) => (raw.length < limits.surveyedMessageBytesMin ? 0 : survey(request, raw).decodedBytes),
});
