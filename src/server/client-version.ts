// The release of etcd's Go client, which names it in every request. Clients in other languages do not.

import { errors, type RpcError } from '../errors.js';
import type { Caller } from './caller.js';
import type { MethodInfo } from './method-info.js';

/** Such as `3.6`. */
export const clientVersionOf = ({ metadata }: Pick<Caller, 'metadata'>): string | undefined =>
  metadata.get('client-api-version');

/**
 * A learner's refusal, in the form after which the caller tries another endpoint. A Go client repeats a write only for
 * the status code of its own release of etcd. It reopens a watch only after UNAVAILABLE, in every release.
 */
export function learnerRefusal({ kind }: Pick<MethodInfo<never>, 'kind'>, caller: Caller): RpcError {
  const [, minor] = /^3\.(\d+)/.exec(clientVersionOf(caller) ?? '') ?? [];
  return kind !== 'bidi' && Number(minor) >= 6 ? errors.learnerUnsupportedSince36() : errors.learnerUnsupported();
}
