// Sizes by key prefix in bounded memory. Each level of the tree keeps its largest prefixes and drops the others, as in
// lossy counting (Manku and Motwani, 2002). A dropped prefix still counts toward its ancestors.

import type { PrefixNode } from '../../../proto/gen/usage.js';
import { fromName, toName } from '../../bytes.js';
import { limits } from '../../limits.js';

/** Invariant: the true total of the prefix is between `totalBytes` and `totalBytes + errorBytes`. */
export class Prefix {
  /** What this prefix adds to its parent's, as a latin1 string. */
  readonly segment: string;
  readonly isKey: boolean;
  readonly parent: Prefix | undefined;
  keys = 0;
  liveBytes = 0;
  /** All stored versions. */
  totalBytes = 0;
  errorBytes: number;
  /** No child that is absent from `children` has a larger total. 0 if none was dropped. */
  droppedBytesMax: number;
  children: Map<string, Prefix> | undefined;
  isDropped = false;

  constructor(segment: string, isKey: boolean, parent: Prefix | undefined, errorBytes: number) {
    this.segment = segment;
    this.isKey = isKey;
    this.parent = parent;
    this.errorBytes = errorBytes;
    this.droppedBytesMax = errorBytes;
  }

  get bytesMax(): number {
    return this.totalBytes + this.errorBytes;
  }
}

/**
 * Where the level of `key` that starts at `from` ends. A separator at the very start of a key ends no level, so that
 * `/registry/` is one. The result exceeds the key's length if the rest of the key is a name rather than a prefix.
 */
export function endOfSegment(key: Uint8Array, from: number, separator: number | undefined): number {
  if (separator === undefined) return from + 1;
  const endMax = from + limits.usageSegmentBytesMax;
  const last = Math.min(key.length, endMax);
  for (let at = Math.max(from, 1); at < last; at++) if (key[at] === separator) return at + 1;
  return endMax <= key.length ? endMax : key.length + 1;
}

const { latin1Slice } = Buffer.prototype as unknown as { latin1Slice(start: number, end: number): string };

/** A string of its own. A slice of a string would keep the whole key in memory. */
const segmentOf = (key: Uint8Array, from: number, end: number): string =>
  end === from + 1 ? String.fromCharCode(key[from] as number) : latin1Slice.call(key, from, end);

const byTotal = (a: Prefix, b: Prefix): number => b.totalBytes - a.totalBytes;
const byUpperBound = (a: Prefix, b: Prefix): number => b.bytesMax - a.bytesMax || byTotal(a, b);

export class PrefixTree {
  readonly root = new Prefix('', false, undefined, 0);
  readonly prefix: Uint8Array;
  /** Undefined if each byte is a level. */
  readonly separator: number | undefined;
  readonly #kept: number;
  readonly #levels: Prefix[][];

  /** Every key that is added must start with `prefix`. */
  constructor(prefix: Uint8Array, separator: number | undefined, kept?: number) {
    const isByByte = separator === undefined;
    this.prefix = prefix;
    this.separator = separator;
    const depth = isByByte ? limits.usageByteDepthMax : limits.usageDepthMax;
    this.#kept = kept ?? Math.floor(limits.usageTreePrefixes / depth);
    this.#levels = Array.from({ length: depth }, () => []);
  }

  /** The number of prefixes in memory. */
  get size(): number {
    return this.#levels.reduce((sum, level) => sum + level.length, 0);
  }

  /** Counts a stored version of a key, current or not. Versions may come in any order. */
  addVersion(key: Uint8Array, bytes: number): void {
    const leaf = this.#leafOf(key);
    for (let node: Prefix | undefined = leaf; node !== undefined; node = node.parent) node.totalBytes += bytes;
    // Ranking by the upper bound keeps a large prefix whose earlier versions were dropped.
    this.#shrink(undefined, 2 * this.#kept, byUpperBound);
  }

  /**
   * Counts a current key. Add the keys after all versions and in key order: the keys
   * of a prefix are then adjacent, so `keys` and `liveBytes` are exact for every prefix that remains.
   */
  addKey(key: Uint8Array, liveBytes: number, versionOverheadBytes: number): void {
    const leaf = this.#leafOf(key);
    for (let node: Prefix | undefined = leaf; node !== undefined; node = node.parent) {
      node.keys++;
      node.liveBytes += liveBytes;
      // A prefix that was dropped has lost its versions, but the current ones are known again.
      const found = node.liveBytes + node.keys * versionOverheadBytes - node.totalBytes;
      if (found <= 0) continue;
      node.totalBytes += found;
      node.errorBytes = Math.max(0, node.errorBytes - found);
    }
    this.#shrink(leaf);
  }

  /**
   * Counts a version, which is the current one if `liveBytes` is given. Use it instead of the two methods above if all
   * versions come in key order: a dropped prefix then never returns, so all that remain are exact.
   */
  addInKeyOrder(key: Uint8Array, bytes: number, liveBytes?: number): void {
    const leaf = this.#leafOf(key, false);
    for (let node: Prefix | undefined = leaf; node !== undefined; node = node.parent) {
      node.totalBytes += bytes;
      if (liveBytes === undefined) continue;
      node.keys++;
      node.liveBytes += liveBytes;
    }
    this.#shrink(leaf);
  }

  /** Returns the deepest prefix of `key`, and creates those that are missing. */
  #leafOf(key: Uint8Array, mayReturn = true): Prefix {
    let node = this.root;
    let from = this.prefix.length;
    for (const level of this.#levels) {
      const end = endOfSegment(key, from, this.separator);
      const isKey = end > key.length;
      node = this.#childOf(node, segmentOf(key, from, isKey ? key.length : end), isKey, level, mayReturn);
      if (isKey) break;
      from = end;
    }
    return node;
  }

  /** `mayReturn`: a missing child may have been counted and dropped before, together with its children. */
  #childOf(parent: Prefix, segment: string, isKey: boolean, level: Prefix[], mayReturn = true): Prefix {
    parent.children ??= new Map();
    let child = parent.children.get(segment);
    if (child === undefined) {
      child = new Prefix(segment, isKey, parent, mayReturn ? parent.droppedBytesMax : 0);
      parent.children.set(segment, child);
      level.push(child);
    }
    return child;
  }

  /** Drops the smallest prefixes of each level that has `sizeMax` or more, except `open` and its ancestors. */
  #shrink(open: Prefix | undefined, sizeMax = 2 * this.#kept, order = byTotal): void {
    const levels = this.#levels;
    for (let depth = 0; depth < levels.length; depth++) {
      const level = levels[depth] as Prefix[];
      if (level.length < sizeMax) continue;
      const isOpen = new Set<Prefix>();
      for (let node = open; node !== undefined; node = node.parent) isOpen.add(node);
      level.sort(order);
      for (const node of level.splice(this.#kept)) {
        if (isOpen.has(node)) level.push(node);
        else drop(node);
      }
      for (let below = depth + 1; below < levels.length; below++) {
        levels[below] = (levels[below] as Prefix[]).filter((node) => {
          node.isDropped = node.parent?.isDropped === true;
          return !node.isDropped;
        });
      }
    }
  }

  /** Adds the tree of another partition, which has the same prefix and separator. */
  merge(other: PrefixNode): void {
    this.#merge(this.root, other, 0);
    this.#shrink(undefined, this.#kept + 1);
  }

  #merge(into: Prefix, from: PrefixNode, depth: number): void {
    into.keys += from.keys;
    into.liveBytes += from.liveBytes;
    into.totalBytes += from.totalBytes;
    into.errorBytes += from.errorBytes;
    const level = this.#levels[depth];
    if (level === undefined) return;
    const absent = new Set(from.droppedBytesMax > 0 ? into.children?.values() : undefined);
    for (const added of from.children) {
      const child = this.#childOf(into, toName(added.segment), added.isKey, level);
      absent.delete(child);
      this.#merge(child, added, depth + 1);
    }
    for (const child of absent) addError(child, from.droppedBytesMax);
    into.droppedBytesMax += from.droppedBytesMax;
  }

  /** The tree as a message. Nothing may be added afterwards. */
  finish(): PrefixNode {
    this.#shrink(undefined, this.#kept + 1);
    return toMessage(this.root);
  }

  /** The node of a prefix that starts with the tree's, and its depth. Undefined if the tree has no such node. */
  find(prefix: Uint8Array): { node: Prefix; depth: number } | undefined {
    let node: Prefix | undefined = this.root;
    let depth = 0;
    for (let from = this.prefix.length; from < prefix.length; depth++) {
      const end = endOfSegment(prefix, from, this.separator);
      node = end > prefix.length ? undefined : node.children?.get(latin1Slice.call(prefix, from, end));
      if (node === undefined) return undefined;
      from = end;
    }
    return { node, depth };
  }
}

function drop(node: Prefix): void {
  const parent = node.parent as Prefix;
  node.isDropped = true;
  parent.children?.delete(node.segment);
  parent.droppedBytesMax = Math.max(parent.droppedBytesMax, node.bytesMax);
}

function addError(node: Prefix, bytes: number): void {
  node.errorBytes += bytes;
  node.droppedBytesMax += bytes;
  for (const child of node.children?.values() ?? []) addError(child, bytes);
}

function toMessage(node: Prefix): PrefixNode {
  const { isKey, keys, liveBytes, totalBytes, errorBytes, droppedBytesMax } = node;
  const children = [...(node.children?.values() ?? [])].map(toMessage);
  return { segment: fromName(node.segment), isKey, keys, liveBytes, totalBytes, errorBytes, droppedBytesMax, children };
}
