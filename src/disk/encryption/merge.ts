// Merges changes into the tree on disk. It writes new pages and keeps the old ones, in small steps that do not block
// other work.

import type { OrderedStore } from '../../runtime/ports.js';
import { type Change, Leaf } from './leaf.js';
import { keyOf, PAGE, type Pages } from './page-cache.js';
import type { Sealer } from './sealer.js';
import { encode, Inner, type Node, type Ref, rewrite, share } from './tree.js';

/** Changes merged in one step. Each may touch a different leaf. */
const STEP_CHANGES = 50;

export interface Merging {
  readonly pages: Pages;
  readonly store: OrderedStore;
  readonly sealer: Sealer;
  readonly pageBytes: number;
  /** Allocates the next page number. */
  takePage(): number;
  /** Whether the merge must stop early, without further writes. */
  isOver(): boolean;
}

export interface Merged {
  /** Undefined if the tree is empty. */
  readonly root: Ref | undefined;
  /** Numbers of the pages and large values that the new tree no longer uses. */
  readonly pages: readonly number[];
  readonly values: readonly number[];
}

/** Loads the nodes that the changes touch, and returns them by page number. */
export async function loadFor(pages: Pages, root: Ref, changes: readonly Change[]): Promise<Map<number, Node>> {
  const found = new Map<number, Node>();
  let level: (readonly [Ref, readonly [number, number]])[] = [[root, [0, changes.length]]];
  while (level.length > 0) {
    await pages.load(
      level.map(([ref]) => ref),
      found,
    );
    const below: typeof level = [];
    for (const [ref, range] of level) {
      const node = found.get(ref.page) ?? pages.node(ref);
      if (node instanceof Leaf) continue;
      share(node, changes, range, (i, part) => below.push([(node.children[i] as { ref: Ref }).ref, part]));
    }
    level = below;
  }
  return found;
}

/** Yields the nodes that have no page yet, children before parents. */
function* newIn(ref: Ref): Generator<Ref> {
  if (ref.page !== 0) return;
  if (ref.node instanceof Inner) for (const child of ref.node.children) yield* newIn(child.ref);
  yield ref;
}

async function writePages(root: Ref, { store, sealer, pages, takePage }: Merging): Promise<void> {
  const batch = store.batch();
  const written = [...newIn(root)];
  for (const ref of written) {
    const page = takePage();
    const key = keyOf(PAGE, page);
    batch.put(key, sealer.seal(key, [encode(ref.node as Node)]));
    ref.page = page;
  }
  await batch.write({ sync: false });
  for (const ref of written) {
    pages.keep(ref.page, ref.node as Node);
    ref.node = undefined;
  }
}

/**
 * `empty` is the root of an empty tree. `changes` must be sorted and have unique keys. Resolves when all new pages are
 * written.
 */
export async function merge(tree: Ref, empty: Ref, changes: readonly Change[], merging: Merging): Promise<Merged> {
  const gone = { pages: [] as number[], values: [] as number[] };
  let root: Ref | undefined = tree;
  for (let at = 0; at < changes.length && !merging.isOver(); at += STEP_CHANGES) {
    // Copy the changes into plain objects, because the getters of memtable entries allocate a new buffer for each
    // comparison.
    const some = changes.slice(at, at + STEP_CHANGES).map(({ key, value, isApart }) => ({ key, value, isApart }));
    const from: Ref = root ?? empty;
    const nodes = await loadFor(merging.pages, from, some);
    root = rewrite(from, some, {
      pageBytes: merging.pageBytes,
      node: (ref) => ref.node ?? nodes.get(ref.page) ?? merging.pages.node(ref),
      drop: (ref) => {
        if (ref.page !== 0) gone.pages.push(ref.page);
      },
      dropValue: (number) => gone.values.push(number),
    });
    if (root !== undefined) await writePages(root, merging);
  }
  return { root, ...gone };
}
