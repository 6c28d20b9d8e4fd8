// Resolves a host name for an outgoing connection.

import dns from 'node:dns';
import type { LookupFunction } from 'node:net';

/**
 * By default, `net.connect` drops the addresses of a family that the machine has only on loopback. On an IPv6-only
 * machine, `localhost` would then never lead to 127.0.0.1. Go tries all addresses.
 */
export const BOTH_FAMILIES = { hints: 0 } as const;

/** How long one address of a host is tried before the next. Node's 250 ms is less than some round trips. */
export const ADDRESS_TIMEOUT_MS = 1_000;

/** For the option `lookup` of `net.connect`. */
export const lookupBothFamilies: LookupFunction = (name, options, done) =>
  dns.lookup(name, { ...options, ...BOTH_FAMILIES }, done);
