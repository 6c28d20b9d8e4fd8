// Classifies requests by verb. Operators use verbs to select requests in limits and audit filters.

import { AuthService } from '../../proto/gen/auth.js';
import { SessionsService } from '../../proto/gen/hexkeep.js';
import { LeaseService } from '../../proto/gen/rpc.js';
import type { MethodInfo } from './method-info.js';

/**
 * read: reads of keys, watches and member status. write: changes to keys, leases, locks and elections. renew: lease
 * keep-alives. auth: logins, users and roles. admin: all other root-only methods.
 */
export const VERBS = ['read', 'write', 'renew', 'auth', 'admin'] as const;
export type Verb = (typeof VERBS)[number];

const AUTH = AuthService.authenticate.path.replace(/[^/]*$/, '');
const RENEWALS: readonly string[] = [LeaseService.leaseKeepAlive.path, SessionsService.keep.path];

const fixed = new Map<string, Verb | undefined>();

/** Returns the verb of a method, or undefined if it depends on the request. */
function fixedVerb({ path, callers }: MethodInfo<never>): Verb | undefined {
  if (path.startsWith(AUTH)) return 'auth';
  if (RENEWALS.includes(path)) return 'renew';
  return callers === 'root' ? 'admin' : undefined;
}

export function verbOf<Req>(method: MethodInfo<Req>, request: Req): Verb {
  const { path } = method;
  if (!fixed.has(path)) fixed.set(path, fixedVerb(method as MethodInfo<never>));
  return fixed.get(path) ?? (method.isWrite(request) ? 'write' : 'read');
}
