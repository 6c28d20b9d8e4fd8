// Reports a passing condition in a form after which etcd's clients resume their watches and keep-alives
// (docs/design/requests.md).

import { Code, errors, RpcError } from '../errors.js';
import type { UnaryHandler } from '../rpc/handlers.js';
import { isMemoryRefusal } from '../rpc/memory-budget.js';
import { clientVersionOf } from './client-version.js';

const isPassing = (error: unknown): error is RpcError =>
  error instanceof RpcError && (error.code === Code.unavailable || error.retryable);

/** The Go and Java clients reopen a watch stream after UNAVAILABLE, unless its message is that of noLeader. */
export function forWatch(error: unknown): unknown {
  if (isMemoryRefusal(error)) return errors.streamOutOfMemory();
  return isPassing(error) && error.code !== Code.unavailable ? errors.interrupted(error) : forKeepAlive(error);
}

/** They reopen a keep-alive stream after any error, but noLeader ends the renewals that require a leader. */
export function forKeepAlive(error: unknown): unknown {
  return errors.noLeader.is(error) ? errors.interrupted(error as RpcError) : error;
}

/**
 * The Go client logs in before it reopens a watch stream. It replaces each of etcd's errors with one that has no status
 * code, so a login that fails with any of them ends all its watches.
 */
export function forLogin(error: unknown): unknown {
  if (!isPassing(error)) return error;
  return error.code !== Code.unavailable || error.message.startsWith('etcdserver: ')
    ? errors.interrupted(error)
    : error;
}

/** Applies `forLogin` to the logins of Go clients. A learner's refusal is kept, because they match on it. */
export function resumingLogin(login: UnaryHandler<unknown, unknown>): typeof login {
  const forGo: typeof login = async (request, context) => {
    try {
      return await login(request, context);
    } catch (error) {
      throw errors.learnerUnsupported.is(error) ? error : forLogin(error);
    }
  };
  return (request, context) => (clientVersionOf(context) === undefined ? login : forGo)(request, context);
}
