// Iterates over a tree in key order, forwards or backwards, one leaf at a time with read-ahead.

import { limits } from '../../limits.js';
import type { KeyRange } from '../../runtime/ports.js';
import { Leaf } from './leaf.js';
import type { Pages, Scan } from './page-cache.js';
import type { Inner, Node, Ref } from './tree.js';

interface Step {
  readonly node: Inner;
  at: number;
}

/** The caller must keep the tree's pages from being removed. The range's `limit` is ignored. */
export class TreeIterator {
  readonly #pages: Pages;
  readonly #range: KeyRange;
  readonly #step: 1 | -1;
  readonly #hasValues: boolean;
  /** The path from the root to the current leaf's parent. */
  readonly #path: Step[] = [];
  /** Nodes that were read ahead, by page number. */
  #ahead = new Map<number, Node>();
  #aheadCount = 1;
  readonly #scan: Scan = { cachedBytes: 0 };
  /** The root, until the first read has positioned the iterator; then undefined. */
  #root: Ref | undefined;
  #leaf: Leaf | undefined;
  /** Index of the next entry in the current leaf. */
  #at = 0;
  #end = 0;
  #isDone = false;

  /** With `keysOnly`, large values are not loaded: their references are returned instead. */
  constructor(pages: Pages, root: Ref, range: KeyRange) {
    this.#pages = pages;
    this.#root = root;
    this.#range = range;
    this.#step = range.reverse === true ? -1 : 1;
    this.#hasValues = range.keysOnly !== true;
  }

  async nextMany(count: number): Promise<[Uint8Array, Uint8Array][]> {
    const entries: [Uint8Array, Uint8Array][] = [];
    const apart: { readonly entry: number; readonly reference: Buffer }[] = [];
    let bytes = 0;
    while (entries.length < count && !this.#isDone && bytes < limits.encryptedReadBytes) {
      const leaf = await this.#current();
      if (leaf === undefined) break;
      const key = Buffer.from(leaf.key(this.#at));
      const value = Buffer.from(leaf.value(this.#at));
      const isRead = this.#hasValues && leaf.isApart(this.#at);
      if (isRead) apart.push({ entry: entries.length, reference: value });
      entries.push([key, value]);
      bytes += key.length + value.length + (isRead ? limits.encryptedReadBytes / 16 : 0);
      this.#at += this.#step;
    }
    if (apart.length > 0) {
      const values = await this.#pages.values(apart.map(({ reference }) => reference));
      for (const [i, { entry }] of apart.entries())
        (entries[entry] as [Uint8Array, Uint8Array])[1] = values[i] as Buffer;
    }
    return entries;
  }

  /** The first index in the leaf that is outside the range, in the direction of iteration. */
  #endIn(leaf: Leaf): number {
    const { gt, gte, lt, lte } = this.#range;
    if (this.#step > 0) {
      const bound = lt ?? lte;
      return bound === undefined ? leaf.count : leaf.search(bound, lt === undefined);
    }
    const bound = gt ?? gte;
    return bound === undefined ? -1 : leaf.search(bound, gt !== undefined) - 1;
  }

  #enter(leaf: Leaf, at: number): void {
    this.#leaf = leaf;
    this.#at = at;
    this.#end = this.#endIn(leaf);
  }

  /** Returns the leaf that holds the next entry, or undefined at the end of the range. */
  async #current(): Promise<Leaf | undefined> {
    if (this.#root !== undefined) {
      const root = this.#root;
      this.#root = undefined;
      await this.#seek(root);
    }
    while (this.#leaf !== undefined) {
      const isInside = this.#step > 0 ? this.#at < this.#end : this.#at > this.#end;
      if (isInside) return this.#leaf;
      // Stop if the range ends inside this leaf.
      if (this.#end >= 0 && this.#end < this.#leaf.count) break;
      await this.#next();
    }
    this.#isDone = true;
    return undefined;
  }

  async #seek(root: Ref): Promise<void> {
    const { gt, gte, lt, lte } = this.#range;
    const bound = this.#step > 0 ? (gt ?? gte) : (lt ?? lte);
    let node = await this.#read([{ ref: root }], 0);
    while (!(node instanceof Leaf)) {
      const end = this.#step > 0 ? 0 : node.children.length - 1;
      const at = bound === undefined ? end : node.search(bound);
      this.#path.push({ node, at });
      node = await this.#read(node.children, at);
    }
    if (bound === undefined) this.#enter(node, this.#step > 0 ? 0 : node.count - 1);
    else if (this.#step > 0) this.#enter(node, node.search(bound, gt !== undefined));
    else this.#enter(node, node.search(bound, lt === undefined) - 1);
  }

  /** Advances to the adjacent leaf in the direction of iteration. */
  async #next(): Promise<void> {
    this.#leaf = undefined;
    for (;;) {
      const step = this.#path.at(-1);
      if (step === undefined) return;
      step.at += this.#step;
      if (step.at >= 0 && step.at < step.node.children.length) break;
      this.#path.pop();
    }
    for (;;) {
      const { node, at } = this.#path.at(-1) as Step;
      this.#aheadCount = Math.min(limits.encryptedReadAheadPagesMax, 2 * this.#aheadCount);
      const child = await this.#read(node.children, at);
      if (child instanceof Leaf) {
        this.#enter(child, this.#step > 0 ? 0 : child.count - 1);
        return;
      }
      this.#path.push({ node: child, at: this.#step > 0 ? 0 : child.children.length - 1 });
    }
  }

  /**
   * Returns the node at index `at` among siblings. If it is not in memory, the following siblings are read ahead too.
   */
  async #read(row: readonly { readonly ref: Ref }[], at: number): Promise<Node> {
    const { ref } = row[at] as { readonly ref: Ref };
    const known = this.#ahead.get(ref.page) ?? this.#pages.known(ref);
    if (known !== undefined) return known;
    const to = at + this.#step * this.#aheadCount;
    const wanted = this.#step > 0 ? row.slice(at, to) : row.slice(Math.max(0, to + 1), at + 1);
    this.#ahead = new Map();
    await this.#pages.load(
      wanted.map((child) => child.ref),
      this.#ahead,
      this.#scan,
    );
    // During the load a node may have been written to its page and dropped from memory, but never the reverse.
    return this.#ahead.get(ref.page) ?? this.#pages.node(ref);
  }
}
