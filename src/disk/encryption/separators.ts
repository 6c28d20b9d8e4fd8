// A separator in the tree is a prefix of a key, or the whole key, and outlives it. A compaction replaces those that no
// key starts with any more, so that the tree keeps nothing of a deleted key.

import { Leaf } from './leaf.js';
import { type Merged, type Merging, writePages } from './merge.js';
import type { Scan } from './page-cache.js';
import { between, type Child, Inner, type Node, Ref } from './tree.js';

interface Renewed {
  readonly ref: Ref;
  /** The first key below the node, if the step has come across it. */
  readonly first: Buffer | undefined;
  /** Where the next step starts; undefined after the node's last leaf. */
  readonly next: Buffer | undefined;
}

const NO_KEY = Buffer.alloc(0);
const SCAN: Scan = { cachedBytes: 0, isOneOff: true };

/**
 * One step: renews the separators on the path to `from`, and those of its leaf's siblings. `merged` is the new tree, whose
 * pages are written, or undefined if nothing has changed.
 */
export async function renewSeparators(
  root: Ref,
  from: Buffer,
  merging: Merging,
): Promise<{ readonly merged: Merged | undefined; readonly next: Buffer | undefined }> {
  const replaced: number[] = [];
  const loaded = new Map<number, Node>();
  const nodeOf = (ref: Ref): Node => loaded.get(ref.page) ?? merging.pages.node(ref);

  async function renew(ref: Ref): Promise<Renewed> {
    const node = nodeOf(ref);
    if (node instanceof Leaf) return { ref, first: node.count > 0 ? node.key(0) : undefined, next: undefined };
    const at = node.search(from);
    const onPath = (node.children[at] as Child).ref;
    await merging.pages.load([onPath], loaded, SCAN);
    const hasLeaves = nodeOf(onPath) instanceof Leaf;
    const refs = node.children.map((child) => child.ref);
    if (hasLeaves) await merging.pages.load(refs, loaded, SCAN);
    const children = [...node.children];
    let first: Buffer | undefined;
    let next = hasLeaves ? undefined : node.children[at + 1]?.key;
    for (const i of hasLeaves ? children.keys() : [at]) {
      const child = children[i] as Child;
      const below = await renew(child.ref);
      if (i === 0) first = below.first;
      next = below.next ?? next;
      const key = renewedKey(child.key, below.first, i);
      if (key !== child.key || below.ref !== child.ref) children[i] = { key, ref: below.ref };
    }
    if (children.every((child, i) => child === node.children[i])) return { ref, first, next };
    replaced.push(ref.page);
    return { ref: new Ref(0, new Inner(children), ref.size), first, next };
  }

  const { ref, next } = await renew(root);
  if (ref === root) return { merged: undefined, next };
  await writePages(ref, merging);
  return { merged: { root: ref, pages: replaced, values: [] }, next };
}

/** No key lies between the old separator and the new one. That of a node's first child is never compared. */
function renewedKey(separator: Buffer, first: Buffer | undefined, position: number): Buffer {
  if (first === undefined || first.subarray(0, separator.length).equals(separator)) return separator;
  return position === 0 ? NO_KEY : between(separator, first);
}
