// The reads that the status of a recipe is computed from. The library implements them over its connection, and the
// dashboard over the JSON gateway. The dashboard bundles this file and its users, so they use nothing of Node.js.

export interface Stored {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly lease: bigint;
}

/** As in etcd's range request. */
export interface Range {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  readonly limit?: number;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
}

export interface Page {
  readonly kvs: readonly Stored[];
  readonly count: number;
  readonly more: boolean;
}

export interface Reader {
  /** Reads the ranges at one revision. */
  read(ranges: readonly Range[]): Promise<readonly Page[]>;
  /** Lists the keys under a prefix that ends with `/`. */
  scan(prefix: string): AsyncIterable<Stored>;
  /** The latest time at which `revision` can have been written. Undefined if the server does not know, as with etcd. */
  timeOf(revision: number): Promise<number | undefined>;
  wallMs(): number;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export const utf8 = (bytes: Uint8Array): string => decoder.decode(bytes);

/** The rest of a key that starts with `prefix`. */
export const textAfter = (prefix: string, key: Uint8Array): string => utf8(key.subarray(encoder.encode(prefix).length));

export const oneKey = (key: string): Range => ({ key: encoder.encode(key) });

/** `prefix` ends with `/`. */
export const folder = (prefix: string, options: Omit<Range, 'key' | 'rangeEnd'>): Range => ({
  ...options,
  key: encoder.encode(prefix),
  rangeEnd: encoder.encode(`${prefix.slice(0, -1)}0`),
});

/** Undefined if `bytes` is missing or not JSON. */
export function parsed<T>(bytes: Uint8Array | undefined): T | undefined {
  try {
    return bytes && (JSON.parse(utf8(bytes)) as T);
  } catch {
    return undefined;
  }
}

/** Reads named ranges at one revision. */
export async function readNamed<Name extends string>(
  reader: Reader,
  ranges: Readonly<Record<Name, Range>>,
): Promise<Record<Name, Page>> {
  const pages = await reader.read(Object.values(ranges));
  return Object.fromEntries(Object.keys(ranges).map((name, i) => [name, pages[i]])) as Record<Name, Page>;
}

/** The oldest key of a queue or an outbox is sought among this many first keys. */
export const AGE_KEYS = 16;

/** The time since the oldest of `kvs` was written: 0 if there are none, and undefined if it is unknown. */
export async function ageMsOf(reader: Reader, kvs: readonly Stored[]): Promise<number | undefined> {
  if (kvs.length === 0) return 0;
  const timeMs = await reader.timeOf(Math.min(...kvs.map(({ modRevision }) => modRevision)));
  return timeMs === undefined ? undefined : Math.max(0, Math.round(reader.wallMs() - timeMs));
}
