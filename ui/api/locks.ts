// Finds locks and elections. The store has no list of them, so the search is bounded and may be incomplete.

import { type Bytes, clip, fromBase64, type Span, under } from '../model/bytes.js';
import { num, whole } from '../model/format.js';
import { lockNameOf, type Queue, queueOf } from '../model/queue.js';
import { type RangeResponse, rangeOf, read, readAll } from './kv.js';
import { leaseIds, leaseOf } from './leases.js';
import { status } from './status.js';

const KEYS_MAX = 1_000;
const LEASES_MAX = 100;
/** The keys that are read for each lock of a list, and for a lock with more candidates. */
const QUEUE_KEYS = 100;
const LONG_QUEUE_KEYS = 5_000;

export interface LockNames {
  /** Sorted. */
  readonly names: readonly Bytes[];
  /** Describes what was searched; undefined if the search was complete. */
  readonly among: string | undefined;
}

/** Returns a function that searches `spans`: by reading their keys if they are few, and otherwise through the leases. */
export function lockSearch(spans: readonly Span[], seesAllLeases: boolean): () => Promise<LockNames> {
  /** The result of a scan that reached its limit. Such a scan is not repeated. */
  let partial: readonly Bytes[] | undefined;
  const sorted = (names: readonly (Bytes | undefined)[]): Bytes[] =>
    [...new Set(names)].filter((name) => name !== undefined).sort();
  const scan = async (): Promise<Bytes[]> => {
    const names: (Bytes | undefined)[] = [];
    for (const span of spans) {
      const { kvs = [], more } = await read({
        ...rangeOf(span),
        keys_only: true,
        limit: Math.max(1, KEYS_MAX - names.length),
      });
      names.push(...kvs.map(({ key, lease }) => lockNameOf(fromBase64(key), lease)));
      if (more !== true) continue;
      partial = sorted(names);
      break;
    }
    return sorted(names);
  };
  return async () => {
    const scanned = partial ?? (await scan());
    if (partial === undefined) return { names: scanned, among: undefined };
    const firstKeys = `the first ${whole(KEYS_MAX)} keys`;
    if (!status().hasLeader) return { names: scanned, among: firstKeys };
    const ids = await leaseIds();
    const leases = await Promise.all(ids.slice(0, LEASES_MAX).map(leaseOf));
    const isInSpans = (key: Bytes): boolean => clip(spans, { start: key, end: `${key}\0` }).length > 0;
    const leased = leases.flatMap(({ id, keys = [] }) => keys.filter(isInSpans).map((key) => lockNameOf(key, id)));
    const searched = seesAllLeases ? `${whole(leases.length)} of ${whole(ids.length)} leases` : 'your own leases';
    const isComplete = seesAllLeases && leases.length === ids.length;
    return { names: sorted([...scanned, ...leased]), among: isComplete ? undefined : `${firstKeys} and ${searched}` };
  };
}

export interface Lock {
  readonly name: Bytes;
  /** Undefined if there are too many keys under the name to put them in order. */
  readonly queue: Queue | undefined;
}

function queueIn(name: Bytes, { kvs = [] }: RangeResponse): Queue {
  const candidates = kvs
    .filter(({ key, lease }) => lockNameOf(fromBase64(key), lease) === name)
    .map(({ key, value, lease = '0', create_revision }) => ({
      key: fromBase64(key),
      value: fromBase64(value),
      lease,
      token: num(create_revision),
    }));
  return queueOf(candidates);
}

/** Reads each queue whole, because a part of one would name the wrong holder. */
export async function locksNamed(names: readonly Bytes[]): Promise<Lock[]> {
  const request = (name: Bytes, limit: number): object => ({ ...rangeOf(under(`${name}/`)), limit });
  const responses = await readAll(names.map((name) => request(name, QUEUE_KEYS)));
  const locks: Lock[] = [];
  for (const [i, name] of names.entries()) {
    let response = responses[i] ?? {};
    if (response.more === true && num(response.count) <= LONG_QUEUE_KEYS)
      response = await read(request(name, LONG_QUEUE_KEYS));
    locks.push({ name, queue: response.more === true ? undefined : queueIn(name, response) });
  }
  return locks;
}
