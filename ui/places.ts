// Finds the candidates of locks and elections: keys that have a lease and are named `NAME/LEASE`, as in etcd's clients.

import { call, type KeyValue, type RangeResponse, textOf } from './api.js';
import { whole } from './dom.js';
import { list } from './read.js';
import { lastStatus } from './standing.js';

const KEYS_MAX = 5_000;
const LEASES_MAX = 500;
/** Reads per transaction. It stays below the server's default limit of 128 operations. */
const READS_MAX = 100;
const TIMEOUT_MS = 4_000;
const CANDIDATE_KEY = /^(.*)\/[0-9a-f]{1,16}$/s;

/** The lock name in a candidate's key; undefined if the key is not a candidate. */
export const nameOf = (key: string): string | undefined => CANDIDATE_KEY.exec(textOf(key))?.[1];

const byText = (a: string, b: string): number => (textOf(a) < textOf(b) ? -1 : 1);

export interface Candidates {
  readonly kvs: readonly KeyValue[];
  /** Describes the subset that was searched; undefined if the search was complete. */
  readonly among?: string | undefined;
}

const request = <T>(path: string, body: object = {}): Promise<T> => call(path, body, AbortSignal.timeout(TIMEOUT_MS));

async function keysOf(ID: string): Promise<readonly string[]> {
  return (await request<{ readonly keys?: readonly string[] }>('lease/timetolive', { ID, keys: true })).keys ?? [];
}

async function valuesOf(keys: readonly string[]): Promise<KeyValue[]> {
  interface TxnResponse {
    readonly responses?: readonly { readonly response_range?: RangeResponse }[];
  }
  const kvs: KeyValue[] = [];
  for (let i = 0; i < keys.length; i += READS_MAX) {
    const success = keys.slice(i, i + READS_MAX).map((key) => ({ request_range: { key } }));
    const { responses = [] } = await request<TxnResponse>('kv/txn', { success });
    kvs.push(...responses.flatMap(({ response_range }) => response_range?.kvs ?? []));
  }
  return kvs;
}

/** Finds candidates through the key lists of the leases, without reading keys that have no lease. */
async function byLeases(prefix: string): Promise<Candidates> {
  const { leases = [] } = await request<{ readonly leases?: readonly { readonly ID: string }[] }>('lease/leases');
  const searched = leases.slice(0, LEASES_MAX);
  const keys = (await Promise.all(searched.map(({ ID }) => keysOf(ID)))).flat();
  const candidates = keys.filter((key) => nameOf(key)?.startsWith(prefix)).sort(byText);
  const kvs = await valuesOf(candidates.slice(0, KEYS_MAX));
  if (candidates.length > KEYS_MAX) return { kvs, among: `the first ${whole(KEYS_MAX)} keys with leases` };
  const isAll = searched.length === leases.length;
  return { kvs, among: isAll ? undefined : `the keys of ${whole(LEASES_MAX)} of ${whole(leases.length)} leases` };
}

/**
 * Returns a function that fetches the candidates under `prefix`. It reads all keys there while they are few, and
 * otherwise only keys that have a lease.
 */
export function candidatesUnder(prefix: string): () => Promise<Candidates> {
  let areMany = false;
  return async () => {
    const read = areMany ? undefined : await list(prefix, { limit: KEYS_MAX });
    areMany ||= read?.more === true;
    if (!areMany) return { kvs: read?.kvs ?? [] };
    // Listing leases needs the root role and a leader. Without them, fall back to the first keys under the prefix.
    const found = lastStatus().hasLeader ? await byLeases(prefix).catch(() => undefined) : undefined;
    if (found !== undefined) return found;
    const { kvs = [] } = read ?? (await list(prefix, { limit: KEYS_MAX }));
    return { kvs, among: `the first ${whole(KEYS_MAX)} keys` };
  };
}
