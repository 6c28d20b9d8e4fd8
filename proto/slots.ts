// Maps a key to its partition: key → extent → routing part → slot → partition. Clients can compute this too.

import { crc32 } from 'node:zlib';
import type { PlacedPrefix, RoutingRule, SlotRun } from './gen/hexkeep.js';

/** Number of hash slots. */
export const SLOTS = 16_384;

/**
 * Group number of the system group (membership, alarms, sequencer). In a single-partition cluster, that partition has
 * this role.
 */
export const SYSTEM_GROUP = 0;
/** Partitions are numbered from 1, and a partition's Raft group has the same number. */
export const FIRST_PARTITION = 1;

/** Number of the partition that owns a lease. */
export const homeOfLease = (id: bigint, partitions: number): number =>
  Number(BigInt.asUintN(64, id) % BigInt(partitions)) + FIRST_PARTITION;

const SLASH = 0x2f;
const OPEN = 0x7b;
const CLOSE = 0x7d;

export function startsWith(key: Uint8Array, prefix: Uint8Array): boolean {
  if (key.length < prefix.length) return false;
  for (let i = 0; i < prefix.length; i++) if (key[i] !== prefix[i]) return false;
  return true;
}

/**
 * `end` is the length of a key's extent. `closed` is true if a `/` follows it, and false if the key ends before the
 * extent is complete.
 */
interface Extent {
  readonly end: number;
  readonly closed: boolean;
}

export interface Location {
  /** Partition number, starting at 1. */
  readonly partition: number;
  readonly slot: number;
  /** The prefix that this key shares with all keys that must stay together with it, without the trailing `/`. */
  readonly extent: Uint8Array;
  /** The part of the extent that is hashed. */
  readonly routingPart: Uint8Array;
  /** The rule that determines the extent; undefined: the extent ends at the key's first `/`. */
  readonly rule: RoutingRule | undefined;
}

/** The initial slot table of every cluster: an equal run of slots for each partition. */
export const evenRuns = (partitions: number): SlotRun[] =>
  Array.from({ length: partitions }, (_, i) => ({ first: Math.ceil((i * SLOTS) / partitions), partition: i + 1 }));

const partitionsOf = (parts: readonly { readonly partition: number }[]): number[] =>
  [...new Set(parts.map(({ partition }) => partition))].sort((a, b) => a - b);

export class SlotMap {
  readonly partitions: number;
  /** Sorted by descending prefix length, because the longest matching prefix wins. */
  readonly #rules: readonly RoutingRule[];
  /** Sorted by first slot, starting at slot 0. */
  readonly runs: readonly SlotRun[];
  /** Numbers of the partitions that own slots, in ascending order. */
  readonly slotOwners: readonly number[];
  /** Numbers of the partitions that own slots or placed prefixes, in ascending order. */
  readonly owners: readonly number[];
  /** Prefixes whose keys are in one partition, whatever their slots. Invariant: none is a prefix of another. */
  readonly placed: readonly PlacedPrefix[];
  /** The partition that owns all slots; undefined if there are several runs. */
  readonly #owner: number | undefined;

  /** `runs` assigns slots to partitions; if it is empty, the initial slot table is used. */
  constructor(
    partitions: number,
    rules: readonly RoutingRule[] = [],
    runs: readonly SlotRun[] = [],
    placed: readonly PlacedPrefix[] = [],
  ) {
    this.partitions = partitions;
    this.#rules = [...rules].sort((a, b) => b.prefix.length - a.prefix.length);
    this.runs = runs.length === 0 ? evenRuns(partitions) : runs;
    this.placed = placed;
    this.slotOwners = partitionsOf(this.runs);
    this.owners = partitionsOf([...this.runs, ...placed]);
    this.#owner = this.runs.length === 1 ? this.runs[0]?.partition : undefined;
  }

  /** Number of the partition that owns `key`, from 1. */
  partitionOf(key: Uint8Array): number {
    return this.placedIn(key) ?? this.#owner ?? this.partitionOfSlot(this.slotOf(key));
  }

  /** The partition in which a placement rule keeps `key`; undefined if no rule covers it. */
  placedIn(key: Uint8Array): number | undefined {
    for (const { prefix, partition } of this.placed) if (startsWith(key, prefix)) return partition;
    return undefined;
  }

  slotOf(key: Uint8Array): number {
    const { end } = this.#extent(key);
    return (shortCrc32(key, end) ?? crc32(routingPart(key.subarray(0, end)))) % SLOTS;
  }

  locate(key: Uint8Array): Location {
    const extent = key.subarray(0, this.#extent(key).end);
    const part = routingPart(extent);
    const slot = crc32(part) % SLOTS;
    return { partition: this.partitionOf(key), slot, extent, routingPart: part, rule: this.#ruleOf(key) };
  }

  /** How many slots a partition owns. */
  slotsOf(partition: number): number {
    return this.runs.reduce((sum, run, i) => sum + (run.partition === partition ? this.#endOf(i) - run.first : 0), 0);
  }

  /** The first slot after the run with this index. */
  #endOf(run: number): number {
    return this.runs[run + 1]?.first ?? SLOTS;
  }

  partitionOfSlot(slot: number): number {
    let [from, to] = [0, this.runs.length - 1];
    while (from < to) {
      const middle = (from + to + 1) >> 1;
      if ((this.runs[middle] as SlotRun).first <= slot) from = middle;
      else to = middle - 1;
    }
    return (this.runs[from] as SlotRun).partition;
  }

  /**
   * The single partition that holds every key of [key, end), or undefined if the range may span several. A range has
   * one slot if all its keys begin with the same complete extent and its `/`. As in etcd, an empty `end` means one key
   * and `\0` means no upper bound.
   */
  partitionOfRange(key: Uint8Array, end: Uint8Array): number | undefined {
    for (const { prefix, partition } of this.placed) {
      if (!overlaps(prefix, key, end)) continue;
      return end.length === 0 || startsWith(commonPrefix(key, end), prefix) ? partition : undefined;
    }
    if (this.#owner !== undefined) return this.#owner;
    const slot = this.slotOfRange(key, end);
    return slot === undefined ? undefined : this.partitionOfSlot(slot);
  }

  /** Like `partitionOfRange`, for the keys under a prefix. */
  partitionOfPrefix(prefix: Uint8Array): number | undefined {
    if (this.#owner !== undefined && this.placed.length === 0) return this.#owner;
    return this.partitionOfRange(prefix, prefixEnd(prefix) ?? Uint8Array.of(0));
  }

  /** The slot of all keys in [key, end); undefined if the range may span several slots. */
  slotOfRange(key: Uint8Array, end: Uint8Array): number | undefined {
    if (end.length === 0) return this.slotOf(key);
    const common = commonPrefix(key, end);
    // A rule with a longer prefix would give some keys of the range a different extent.
    if (this.#rules.some(({ prefix }) => prefix.length > common.length && startsWith(prefix, common))) return undefined;
    const extent = this.#extent(common);
    return extent.closed ? this.slotOf(common) : undefined;
  }

  #ruleOf(key: Uint8Array): RoutingRule | undefined {
    return this.#rules.find(({ prefix }) => startsWith(key, prefix));
  }

  #extent(key: Uint8Array): Extent {
    const rule = this.#ruleOf(key);
    // Without a rule, the extent ends at the first `/` that is not the key's first byte.
    let at = rule === undefined ? 1 : rule.prefix.length;
    for (let segments = rule?.segments ?? 1; segments > 0; segments--) {
      while (at < key.length && key[at] !== SLASH) at++;
      if (at++ >= key.length) return { end: key.length, closed: false };
    }
    return { end: at - 1, closed: true };
  }
}

const SHORT_EXTENT_BYTES = 64;
const CRC_OF_BYTE = Int32Array.from({ length: 256 }, (_, byte) => crc32(Uint8Array.of(byte)) ^ crc32(Uint8Array.of(0)));

/**
 * The CRC-32 of the first `end` bytes; undefined if they are many or may have a hash tag. Every replica routes each key
 * that it applies, and a call into zlib costs several times as much as this loop.
 */
function shortCrc32(key: Uint8Array, end: number): number | undefined {
  if (end > SHORT_EXTENT_BYTES) return undefined;
  let crc = -1;
  for (let at = 0; at < end; at++) {
    const byte = key[at] as number;
    if (byte === OPEN) return undefined;
    crc = (CRC_OF_BYTE[(crc ^ byte) & 0xff] as number) ^ (crc >>> 8);
  }
  return ~crc >>> 0;
}

/** The bytes between the first `{` and the next `}` if there are any, and otherwise the whole extent. */
function routingPart(extent: Uint8Array): Uint8Array {
  const open = extent.indexOf(OPEN);
  if (open < 0) return extent;
  const close = extent.indexOf(CLOSE, open + 1);
  return close > open + 1 ? extent.subarray(open + 1, close) : extent;
}

/** The longest prefix that all keys in [key, end) share. */
function commonPrefix(key: Uint8Array, end: Uint8Array): Uint8Array {
  for (let length = key.length; length > 0; length--) {
    const prefix = key.subarray(0, length);
    const upperBound = prefixEnd(prefix);
    const reaches =
      end.length === 1 && end[0] === 0
        ? upperBound === undefined
        : upperBound === undefined || Buffer.compare(end, upperBound) <= 0;
    if (reaches) return prefix;
  }
  return key.subarray(0, 0);
}

/** Whether a key of [key, rangeEnd) may begin with `prefix`. */
export function overlaps(prefix: Uint8Array, key: Uint8Array, rangeEnd: Uint8Array): boolean {
  if (rangeEnd.length === 0) return startsWith(key, prefix);
  const upperBound = prefixEnd(prefix);
  if (upperBound !== undefined && Buffer.compare(key, upperBound) >= 0) return false;
  return (rangeEnd.length === 1 && rangeEnd[0] === 0) || Buffer.compare(rangeEnd, prefix) > 0;
}

/** The smallest key greater than all keys that begin with `prefix`; undefined if there is none. */
export function prefixEnd(prefix: Uint8Array): Buffer | undefined {
  let last = prefix.length - 1;
  while (last >= 0 && prefix[last] === 0xff) last--;
  if (last < 0) return undefined;
  const end = Buffer.from(prefix.subarray(0, last + 1));
  end[last] = (end[last] as number) + 1;
  return end;
}
