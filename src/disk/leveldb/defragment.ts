// Splits a manual compaction into slices. Compacting a whole store in one call would occupy LevelDB's only background
// thread, and writes would stall.

import { randomBytes } from 'node:crypto';

/** LevelDB's property `leveldb.sstables` has a line for each table: ` 17:2113456['a' @ 5 : 1 .. 'd' @ 9 : 1]`. */
const TABLE = /^ (\d+):(\d+)\['(.*)' @ \d+ : \d+ \.\. '(.*)' @ \d+ : \d+\]$/gm;
const ESCAPED = /\\x([0-9a-f]{2})/g;

export interface LevelTable {
  readonly number: number;
  /** File size in bytes. */
  readonly size: number;
  /** Its smallest and largest key. LevelDB does not escape backslashes, so a key that holds the text `\x41` is misread. */
  readonly first: Buffer;
  readonly last: Buffer;
}

function unescaped(escaped: string): Buffer {
  const text = escaped.replace(ESCAPED, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  return Buffer.from(text, 'latin1');
}

/** Parses the property `leveldb.sstables`. */
export function tablesIn(property: string): LevelTable[] {
  return [...property.matchAll(TABLE)].map(([, number, size, first = '', last = '']) => ({
    number: Number(number),
    size: Number(size),
    // Lazy: the scrub lists thousands of tables and needs no keys.
    get first() {
      return unescaped(first);
    },
    get last() {
      return unescaped(last);
    },
  }));
}

/** The zeros keep the key close to the one that it extends. The random bytes ensure that it has never been written. */
const UNUSED_SUFFIX = Buffer.concat([Buffer.alloc(8), randomBytes(16)]);

/**
 * A key that does not exist and lies both within the table and within [gte, lt); undefined if there is none. Deleting it makes
 * a compaction rewrite the table even in the last level, which LevelDB otherwise leaves alone with all its overwritten values.
 */
export function unusedKeyIn({ first, last }: LevelTable, gte: Buffer, lt: Buffer): Buffer | undefined {
  const key = Buffer.concat([first.compare(gte) < 0 ? gte : first, UNUSED_SUFFIX]);
  return key.compare(last) < 0 && key.compare(lt) < 0 ? key : undefined;
}

/** Returns the keys that split [gte, lt) into slices of about `bytes` of tables each. */
export function cutsOf(tables: string, gte: Uint8Array, lt: Uint8Array, bytes: number): Buffer[] {
  const ends: { readonly key: Buffer; readonly size: number }[] = [];
  for (const { last: key, size } of tablesIn(tables)) {
    if (Buffer.compare(key, gte) > 0 && Buffer.compare(key, lt) < 0) ends.push({ key, size });
  }
  ends.sort((a, b) => Buffer.compare(a.key, b.key));
  const cuts: Buffer[] = [];
  let sum = 0;
  for (const { key, size } of ends) {
    sum += size;
    if (sum < bytes || cuts.at(-1)?.equals(key) === true) continue;
    cuts.push(key);
    sum = 0;
  }
  return cuts;
}
