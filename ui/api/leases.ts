// Leases. A user without the root role gets a list of only the leases that they granted.

import { type Bytes, fromBase64 } from '../model/bytes.js';
import { num } from '../model/format.js';
import { call, Denied } from './gateway.js';

export interface Lease {
  /** In decimal. */
  readonly id: string;
  /** Negative if the lease does not exist. */
  readonly remainingSeconds: number;
  readonly grantedSeconds: number;
  /** Undefined if the user may not read all of them. */
  readonly keys: readonly Bytes[] | undefined;
}

interface TimeToLive {
  readonly TTL?: string;
  readonly grantedTTL?: string;
  readonly keys?: readonly string[];
}

export async function leaseIds(): Promise<string[]> {
  const { leases = [] } = await call<{ readonly leases?: readonly { readonly ID: string }[] }>('lease/leases');
  return leases.map(({ ID }) => ID).sort((a, b) => a.length - b.length || (a < b ? -1 : 1));
}

export async function leaseOf(id: string): Promise<Lease> {
  const request = async (withKeys: boolean): Promise<Lease> => {
    const { TTL, grantedTTL, keys = [] } = await call<TimeToLive>('lease/timetolive', { ID: id, keys: withKeys });
    const sorted = withKeys ? keys.map((key) => fromBase64(key)).sort() : undefined;
    return { id, remainingSeconds: num(TTL), grantedSeconds: num(grantedTTL), keys: sorted };
  };
  return request(true).catch((error: unknown) => (error instanceof Denied ? request(false) : Promise.reject(error)));
}
