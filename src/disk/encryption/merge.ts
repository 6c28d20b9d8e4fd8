// Merges changes into the tree on disk. It writes new pages and keeps the old ones, in small steps that do not block
// other work.

import type { OrderedStore } from '../../runtime/ports.js';
import { type Change, Leaf } from './leaf.js';
import { keyOf, PAGE, type Pages } from './page-cache.js';
import type { Sealer } from './sealer.js';
import { encode, Inner, type Node, type Ref, rewrite, share } from './tree.js';

/**
 * Limits of one step. Every step also rewrites the path to the root, so one that touches few leaves takes many changes.
 */
const STEP_MAX = { leaves: 50, changes: 1_000, bytes: 256 * 1024 };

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

interface Loaded {
  /** By page number. */
  readonly nodes: ReadonlyMap<number, Node>;
  /** The number of leading changes whose nodes are loaded. */
  readonly count: number;
}

type Part = readonly [Ref, readonly [from: number, to: number]];

/** Loads the nodes that the changes touch, but no more than the first `widthMax` of each level. */
export async function loadFor(
  pages: Pages,
  root: Ref,
  changes: readonly Change[],
  widthMax = Number.POSITIVE_INFINITY,
): Promise<Loaded> {
  const nodes = new Map<number, Node>();
  let count = changes.length;
  for (let level: Part[] = [[root, [0, count]]]; level.length > 0;) {
    await pages.load(
      level.map(([ref]) => ref),
      nodes,
    );
    const below: Part[] = [];
    for (const [ref, range] of level) {
      const node = nodes.get(ref.page) ?? pages.node(ref);
      if (node instanceof Leaf || below.length === widthMax) continue;
      for (const [i, part] of share(node, changes, range)) {
        count = part[1];
        if (below.push([(node.children[i] as { ref: Ref }).ref, part]) === widthMax) break;
      }
    }
    level = below;
  }
  return { nodes, count };
}

/** Yields the nodes that have no page yet, children before parents. */
function* newIn(ref: Ref): Generator<Ref> {
  if (ref.page !== 0) return;
  if (ref.node instanceof Inner) for (const child of ref.node.children) yield* newIn(child.ref);
  yield ref;
}

export async function writePages(root: Ref, { store, sealer, pages, takePage }: Merging): Promise<void> {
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

const bytesOf = ({ key, value }: Change): number => key.length + (value?.length ?? 0);

/** The changes that are not merged yet. */
class PendingChanges {
  readonly #rest: Iterator<Change>;
  readonly #next: Change[] = [];
  #bytes = 0;

  constructor(changes: Iterator<Change>) {
    this.#rest = changes;
  }

  /** The changes from which the next step may take. The array is valid until `take`. */
  peek(): readonly Change[] {
    while (this.#next.length < STEP_MAX.changes && this.#bytes < STEP_MAX.bytes) {
      const next = this.#rest.next();
      if (next.done === true) break;
      // Copy the change into a plain object, because the getters of a memtable entry allocate a new buffer for each
      // comparison.
      const { key, value, isApart } = next.value;
      const change = { key, value, isApart };
      this.#next.push(change);
      this.#bytes += bytesOf(change);
    }
    return this.#next;
  }

  take(count: number): Change[] {
    const taken = this.#next.splice(0, count);
    for (const change of taken) this.#bytes -= bytesOf(change);
    return taken;
  }
}

/**
 * `empty` is the root of an empty tree. `changes` must be sorted and have unique keys. Resolves when all new pages are
 * written.
 */
export async function merge(tree: Ref, empty: Ref, changes: Iterator<Change>, merging: Merging): Promise<Merged> {
  const gone = { pages: [] as number[], values: [] as number[] };
  let root: Ref | undefined = tree;
  const pending = new PendingChanges(changes);
  for (let next = pending.peek(); next.length > 0 && !merging.isOver(); next = pending.peek()) {
    const from: Ref = root ?? empty;
    const { nodes, count } = await loadFor(merging.pages, from, next, STEP_MAX.leaves);
    root = rewrite(from, pending.take(count), {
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
