// The authorization data in log entries, and how it is checked at apply time (rules U5 to U7 of docs/design/rules.md).

import { type Caller, type KeyInterval, LeaseCheck, WithCaller } from '../../../proto/gen/users.js';
import { EMPTY } from '../../../proto/wire.js';
import { fromName, toName } from '../../bytes.js';
import { errors } from '../../errors.js';
import { type Interval, NO_END } from '../format/key-range.js';
import type { LeaseLife } from '../state-machine-types.js';
import { ROOT, type UserTableView } from '../tables/user-table.js';

// ---- U5: administrative commands name their caller ----

/**
 * Appends the caller to `message`, which must have been encoded by this server: a client's own bytes could contain a
 * forged caller.
 */
export const withCaller = (message: Uint8Array, caller: Caller | undefined): Uint8Array =>
  caller === undefined ? message : Buffer.concat([message, WithCaller.encode({ caller })]);

/**
 * Returns the caller that `withCaller` appended; undefined if the message comes from the server itself or from the
 * log of a release before 0.1.0. [compat:data]
 */
export function callerIn(message: Uint8Array): Caller | undefined {
  try {
    return WithCaller.decode(message).caller;
  } catch {
    // Releases before 0.1.0 log some requests as the client sent them, with any unknown fields. [compat:data]
    return undefined;
  }
}

/** Checks that the caller has the root role. Throws the error that the same request would get if it arrived now. */
export function checkAdministrator({ enabled, users }: UserTableView, caller: Caller | undefined): void {
  if (!enabled || caller === undefined || caller.isServer) return;
  if (caller.user === '') throw errors.userEmpty();
  const user = users.get(caller.user);
  if (user?.since !== caller.since) throw errors.invalidAuthToken();
  if (!user.roles.includes(ROOT)) throw errors.permissionDenied();
}

// ---- U7: a lease revocation carries the key ranges that its caller may write ----

export interface Check extends LeaseLife {
  readonly version: number;
  /** The key ranges that the caller may write, sorted and disjoint. */
  readonly permitted: readonly Interval[];
}

const toWire = ({ start, end }: Interval): KeyInterval => ({
  start: fromName(start),
  end: end === NO_END ? EMPTY : fromName(end),
});
const fromWire = ({ start, end }: KeyInterval): Interval => ({
  start: toName(start),
  end: end.length === 0 ? NO_END : toName(end),
});

export const encodeCheck = ({ id, grantIndex, version, permitted }: Check): Uint8Array =>
  LeaseCheck.encode({ lease: id, incarnation: grantIndex, version, permitted: permitted.map(toWire) });

export function decodeCheck(payload: Uint8Array): Check {
  const { lease, incarnation: grantIndex, version, permitted } = LeaseCheck.decode(payload);
  return { id: lease, grantIndex, version, permitted: permitted.map(fromWire) };
}
