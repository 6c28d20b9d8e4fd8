// A copy-on-write B+ tree. Nodes are immutable: a change creates new leaves and a new path to them. So a root is a
// point-in-time view of the store.

import { asBuffer } from '../../bytes.js';
import { firstIndex } from '../../collections.js';
import { type Change, changeLeaf, cut, joinLeaves, Leaf, referredBy, sizeOf } from './leaf.js';

export type Node = Leaf | Inner;

/** A reference to a node, which is in memory until it is written, and in a page afterwards. */
export class Ref {
  /** Page number, or 0 if the node is not written yet. */
  page: number;
  /** The node itself. Cleared once its page is written. */
  node: Node | undefined;
  /** Approximate bytes of the keys and values in the subtree. */
  readonly size: number;

  constructor(page: number, node: Node | undefined, size: number) {
    this.page = page;
    this.node = node;
    this.size = size;
  }
}

export interface Child {
  /**
   * Separator: <= every key in this child, and > every key in the previous children. The first child may hold lower
   * keys.
   */
  readonly key: Buffer;
  readonly ref: Ref;
}

const INNER = 1;
const HEAD_BYTES = 5;
const CHILD_HEAD_BYTES = 20;

export class Inner {
  readonly children: readonly Child[];

  constructor(children: readonly Child[]) {
    this.children = children;
  }

  /** Index of the child whose key range covers `key`. */
  search(key: Uint8Array): number {
    const { children } = this;
    return firstIndex(1, children.length, (at) => Buffer.compare((children[at] as Child).key, key) > 0) - 1;
  }
}

/** Serializes a node. All its children must already have page numbers. */
export function encode(node: Node): Buffer {
  if (node instanceof Leaf) return node.bytes;
  const { children } = node;
  const out = Buffer.allocUnsafe(HEAD_BYTES + bytesOf(children));
  out[0] = INNER;
  out.writeUInt32LE(children.length, 1);
  let at = HEAD_BYTES;
  for (const { key, ref } of children) {
    out.writeDoubleLE(ref.page, at);
    out.writeDoubleLE(ref.size, at + 8);
    out.writeUInt32LE(key.length, at + 16);
    out.set(key, at + CHILD_HEAD_BYTES);
    at += CHILD_HEAD_BYTES + key.length;
  }
  return out;
}

export function decode(page: Uint8Array): Node {
  const bytes = asBuffer(page);
  if (bytes[0] !== INNER) return new Leaf(bytes);
  const children: Child[] = [];
  let at = HEAD_BYTES;
  for (let count = bytes.readUInt32LE(1); count > 0; count--) {
    const end = at + CHILD_HEAD_BYTES + bytes.readUInt32LE(at + 16);
    const ref = new Ref(bytes.readDoubleLE(at), undefined, bytes.readDoubleLE(at + 8));
    children.push({ key: bytes.subarray(at + CHILD_HEAD_BYTES, end), ref });
    at = end;
  }
  return new Inner(children);
}

const bytesOf = (children: readonly Child[]): number =>
  children.reduce((sum, { key }) => sum + CHILD_HEAD_BYTES + key.length, 0);

/** Approximate memory that a node occupies, in bytes. */
export const memoryOf = (node: Node): number =>
  node instanceof Leaf ? node.bytes.length + 200 : 300 * node.children.length;

/** The shortest key that is > `left` and <= `right`. */
export function between(left: Buffer, right: Buffer): Buffer {
  let same = 0;
  while (same < left.length && left[same] === right[same]) same++;
  return Buffer.from(right.subarray(0, same + 1));
}

const NO_KEY = Buffer.alloc(0);
/** A node that shrinks below this fraction of a page is joined with its left sibling. */
const SMALL = 1 / 4;
/** Two nodes are not joined if together they would exceed this fraction of a page. */
const JOINED = 3 / 4;

/** Index of the first change at or after `from` whose key is >= `key`. */
function firstFrom(changes: readonly Change[], key: Buffer, from: number): number {
  return firstIndex(from, changes.length, (at) => Buffer.compare((changes[at] as Change).key, key) >= 0);
}

/** Distributes changes [from, to) over the children: yields each affected child with its range of changes. */
export function* share(
  node: Inner,
  changes: readonly Change[],
  [from, to]: readonly [number, number],
): Generator<readonly [child: number, range: readonly [number, number]]> {
  for (let at = from; at < to;) {
    const child = node.search((changes[at] as Change).key);
    const next = node.children[child + 1];
    const end = next === undefined ? to : Math.min(to, firstFrom(changes, next.key, at));
    yield [child, [at, end]];
    at = end;
  }
}

export interface Rewriting {
  readonly pageBytes: number;
  node(ref: Ref): Node;
  /** Called for each node that the new tree no longer uses. */
  drop(ref: Ref): void;
  /** Called with the number of each large value that the new tree no longer uses. */
  dropValue(number: number): void;
}

/** Builds a new tree from an old tree and a list of changes. */
class Rewriter {
  readonly #with: Rewriting;
  readonly #changes: readonly Change[];

  constructor(rewriting: Rewriting, changes: readonly Change[]) {
    this.#with = rewriting;
    this.#changes = changes;
  }

  make(node: Node): Ref {
    const size = node instanceof Leaf ? sizeOf(node) : node.children.reduce((sum, { ref }) => sum + ref.size, 0);
    return new Ref(0, node, size);
  }

  /** Applies a range of changes to a child, and returns the children that replace it. */
  rewrite({ key, ref }: Child, range: readonly [number, number]): Child[] {
    const node = this.#with.node(ref);
    this.#with.drop(ref);
    if (node instanceof Inner) return this.parents(key, this.#rewriteChildren(node, range));
    const leaves = changeLeaf(node, this.#changes, range, this.#with.pageBytes, (reference) =>
      this.#with.dropValue(referredBy(reference)),
    );
    return leaves.map((leaf, i) => {
      const before = leaves[i - 1];
      return {
        key: before === undefined ? key : between(before.key(before.count - 1), leaf.key(0)),
        ref: this.make(leaf),
      };
    });
  }

  #rewriteChildren(node: Inner, range: readonly [number, number]): Child[] {
    const out: Child[] = [];
    let next = 0;
    for (const [i, part] of share(node, this.#changes, range)) {
      while (next < i) out.push(node.children[next++] as Child);
      const child = node.children[next++] as Child;
      const made = this.rewrite(child, part);
      const [first] = made;
      const before = out.at(-1);
      const joined = made.length === 1 && first !== undefined && before && this.#join(before, first, child.ref);
      if (joined) out[out.length - 1] = joined;
      else out.push(...made);
    }
    while (next < node.children.length) out.push(node.children[next++] as Child);
    return out;
  }

  /** Joins a node that has become small with its left sibling. Returns undefined if they should stay separate. */
  #join(left: Child, right: Child, former: Ref): Child | undefined {
    const { pageBytes } = this.#with;
    const small = this.#with.node(right.ref);
    const most = pageBytes * SMALL;
    if (right.ref.size >= former.size || lengthOf(small) > most) return undefined;
    const other = this.#with.node(left.ref);
    if (lengthOf(other) + lengthOf(small) > pageBytes * JOINED) return undefined;
    let node: Node;
    if (other instanceof Leaf && small instanceof Leaf) node = joinLeaves(other, small);
    else if (other instanceof Inner && small instanceof Inner) {
      const [first, ...rest] = small.children;
      node = new Inner([...other.children, { key: right.key, ref: (first as Child).ref }, ...rest]);
    } else return undefined;
    this.#with.drop(left.ref);
    this.#with.drop(right.ref);
    return { key: left.key, ref: this.make(node) };
  }

  /** Builds the parent nodes of `children`. The first parent gets `key` as its separator. */
  parents(key: Buffer, children: readonly Child[]): Child[] {
    if (children.length === 0) return [];
    const sizes = children.map((child) => CHILD_HEAD_BYTES + child.key.length);
    const growsAtEnd = (children.at(-1) as Child).ref.page === 0;
    // At least two children per node, or the levels would never converge to a single root.
    const ends = cut(sizes, this.#with.pageBytes, growsAtEnd, 2);
    return ends.map((end, i) => {
      const from = ends[i - 1] ?? 0;
      const part = children.slice(from, end);
      return { key: i === 0 ? key : (part[0] as Child).key, ref: this.make(new Inner(part)) };
    });
  }
}

const lengthOf = (node: Node): number => (node instanceof Leaf ? node.bytes.length : bytesOf(node.children));

/**
 * Applies the changes, which must be sorted and have unique keys. Returns the new root, or undefined if the tree is
 * empty.
 */
export function rewrite(root: Ref, changes: readonly Change[], rewriting: Rewriting): Ref | undefined {
  const rewriter = new Rewriter(rewriting, changes);
  let top = rewriter.rewrite({ key: NO_KEY, ref: root }, [0, changes.length]);
  while (top.length > 1) top = rewriter.parents(NO_KEY, top);
  let ref = top[0]?.ref;
  for (;;) {
    if (ref === undefined) return undefined;
    const node = rewriting.node(ref);
    if (node instanceof Leaf || node.children.length > 1) return ref;
    rewriting.drop(ref);
    ref = node.children[0]?.ref;
  }
}
