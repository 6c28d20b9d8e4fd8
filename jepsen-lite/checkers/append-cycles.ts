// Cycles of dependencies, named as Adya and Elle do.

import type { Dependencies, Dependency, Edge } from './append-dependencies.js';
import type { Txn } from './append-types.js';

type CycleName = 'G0' | 'G1c' | 'G-single' | 'G2';

export interface Cycle {
  readonly name: CycleName;
  /** Whether the cycle contains a real-time edge. */
  readonly isRealTime: boolean;
  /** The cycle's edges in order; the last one ends where the first begins. */
  readonly steps: readonly Step[];
}

const ALL: readonly Dependency[] = ['ww', 'wr', 'rw'];

/** The most severe first: `G0`, `G1c`, `G-single`, `G2`. */
const KINDS: readonly Omit<Kind, 'realTime'>[] = [
  { seeds: ['ww'], over: ['ww'], isAgain: false },
  { seeds: ['wr'], over: ['ww', 'wr'], isAgain: false },
  { seeds: ['rw'], over: ['ww', 'wr'], isAgain: false },
  { seeds: ['rw'], over: ALL, isAgain: true },
];

/** A reported cycle, with the component in which it is the shortest of its kind. */
interface Reported {
  readonly cycle: Cycle;
  readonly rank: number;
  readonly part: readonly number[];
}

/**
 * Returns the shortest cycle of each kind in each component. A transaction that precedes itself also precedes
 * everything close to it in time, so every nearby dependency closes another cycle. Therefore, where a cycle of the same
 * or a more severe kind has been reported, a real-time cycle counts only if a single real-time edge closes it.
 */
export function cyclesOf(graph: Graph): Cycle[] {
  const nodes = graph.edges.map((_, node) => node);
  return partsOf(graph, nodes, ALL, true).flatMap((suspects) => cyclesAmong(graph, suspects));
}

function cyclesAmong(graph: Graph, suspects: readonly number[]): Cycle[] {
  const reported: Reported[] = [];
  const cores = numbered(graph.edges.length, partsOf(graph, suspects, ['ww', 'wr'], true));
  for (const realTime of [false, true]) {
    for (const [rank, { seeds, over, isAgain }] of KINDS.entries()) {
      const search = (part: readonly number[], back: readonly Dependency[]): boolean => {
        const kind: Kind = { seeds, over: back, isAgain, realTime };
        const steps = new CycleSearch(graph, kind, part, cores).shortest();
        if (steps !== undefined) reported.push({ cycle: named(steps), rank, part });
        return steps !== undefined;
      };
      for (const part of partsOf(graph, suspects, seeds.concat(over), realTime)) {
        const rest = realTime ? withoutReported(part, reported, rank) : part;
        if (rest.length === part.length) search(part, over);
        else if (!search(part, []))
          for (const other of partsOf(graph, rest, seeds.concat(over), true)) search(other, over);
      }
    }
  }
  return reported.length > 0 ? reported.map(({ cycle }) => cycle) : [anyCycle(graph, suspects, cores)];
}

function withoutReported(nodes: readonly number[], reported: readonly Reported[], rank: number): readonly number[] {
  const excluded = new Set(reported.flatMap((one) => (one.rank <= rank ? one.part : [])));
  return nodes.filter((node) => !excluded.has(node));
}

/** Fallback for when every search by kind ran out of budget, so that no component goes unreported. */
function anyCycle(graph: Graph, suspects: readonly number[], cores: Int32Array): Cycle {
  const kind: Kind = { seeds: ALL, over: ALL, realTime: true, isAgain: false };
  const steps = new CycleSearch(graph, kind, suspects, cores).shortest();
  if (steps === undefined) throw new Error('a component of the graph has no cycle');
  return named(steps);
}

function named(steps: readonly Step[]): Cycle {
  const count = (kind: Step['kind']): number => steps.filter((step) => step.kind === kind).length;
  const anti = count('rw');
  const name = anti > 1 ? 'G2' : anti === 1 ? 'G-single' : count('wr') > 0 ? 'G1c' : 'G0';
  return { name, isRealTime: count('rt') > 0, steps };
}

function partsOf(
  graph: Graph,
  nodes: readonly number[],
  kinds: readonly Dependency[],
  realTime: boolean,
): readonly (readonly number[])[] {
  return components(graph.edges.length, nodes, (node) => {
    const to: number[] = [];
    for (const edge of graph.edges[node] ?? []) if (kinds.includes(edge.kind)) to.push(edge.to);
    return realTime ? to.concat(graph.after[node] ?? []) : to;
  });
}

/** Maps each node to the 1-based number of its component, or to 0 if it is in none. */
function numbered(size: number, parts: readonly (readonly number[])[]): Int32Array {
  const numbers = new Int32Array(size);
  for (const [i, part] of parts.entries()) for (const node of part) numbers[node] = i + 1;
  return numbers;
}

// Search for the shortest cycle of one kind in one component of the dependency graph.

interface Graph extends Dependencies {
  /** Real-time successors of each node, without transitive edges. */
  readonly after: readonly (readonly number[])[];
}

/** The kind of cycle to search for. */
export interface Kind {
  /** Allowed types of the cycle's first edge (the seed). */
  readonly seeds: readonly Dependency[];
  /** Allowed edge types on the path back. If empty, the path is a single real-time edge. */
  readonly over: readonly Dependency[];
  /** Whether real-time edges may be followed too. */
  readonly realTime: boolean;
  /** Whether the path back must contain another `rw` edge. */
  readonly isAgain: boolean;
}

export type Step = { readonly from: number; readonly to: number } & (
  | { readonly kind: 'rt' }
  | (Edge & { readonly kind: Dependency })
);

/** Budget of edges examined per pass; after that the best cycle so far is accepted. */
const WORK_MAX = 5_000_000;

/** Length limits of successive passes. Most cycles are short, so trying those first avoids long searches. */
const LENGTHS = [2, 3, Number.POSITIVE_INFINITY];

/** A transaction that the search has reached. */
interface Visit {
  readonly parent: Visit | undefined;
  readonly step: Step;
  /** Number of edges so far, including the seed. */
  readonly length: number;
  /** Whether the path may close the cycle: it has the second `rw` edge, or needs none. */
  readonly isFit: boolean;
}

class CycleSearch {
  readonly #graph: Graph;
  readonly #kind: Kind;
  readonly #inPart: Uint8Array;
  /** The graph nodes (transactions) of the strongly connected component being searched, in invocation order. */
  readonly #members: readonly number[];
  readonly #cores: Int32Array;
  /**
   * Per node, the number of the last search that visited it: `#fit` on a path that may close the cycle, `#unfit` on a
   * path that still needs a second `rw` edge.
   */
  readonly #fit: Int32Array;
  readonly #unfit: Int32Array;
  #search = 0;
  #work = 0;

  /** `cores` maps each node to its component over `ww`, `wr` and real-time edges, or to 0 if it is in none. */
  constructor(graph: Graph, kind: Kind, part: readonly number[], cores: Int32Array) {
    const size = graph.edges.length;
    this.#graph = graph;
    this.#kind = kind;
    this.#inPart = new Uint8Array(size);
    for (const node of part) this.#inPart[node] = 1;
    this.#members = part.filter((node) => node < graph.txns.length);
    this.#cores = cores;
    this.#fit = new Int32Array(size);
    this.#unfit = new Int32Array(size);
  }

  /** Returns undefined if there is no cycle, or if none was found within the budget. */
  shortest(): Step[] | undefined {
    const lengths = this.#kind.over.length === 0 ? [2] : LENGTHS;
    for (const length of lengths) {
      const found = this.#shortestUpTo(length);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  #shortestUpTo(lengthMax: number): Step[] | undefined {
    let best: Step[] | undefined;
    this.#work = 0;
    for (const from of this.#members) {
      for (const edge of this.#graph.edges[from] ?? []) {
        if (!this.#kind.seeds.includes(edge.kind)) continue;
        if (this.#work > WORK_MAX) return best;
        best = this.#close(from, edge, best === undefined ? lengthMax : best.length - 1) ?? best;
        if (best?.length === 2) return best;
      }
    }
    return best;
  }

  /** Breadth-first search from the seed edge's destination back to its source, `target`. */
  #close(target: number, seed: Edge, lengthMax: number): Step[] | undefined {
    this.#search++;
    const queue: Visit[] = [];
    const later = this.#laterOf(target);
    for (const step of this.#steps(target, seed)) this.#arrive(queue, target, undefined, step);
    // The first edge may lead to a group node, which stands for several transactions. Unmark it, so that the required
    // second `rw` edge may enter it again.
    if (this.#kind.isAgain) this.#fit[seed.to] = 0;
    for (let head = 0; head < queue.length; head++) {
      const visit = queue[head] as Visit;
      if (visit.length >= lengthMax) return undefined;
      const arrive = (step: Step): Visit | undefined => this.#arrive(queue, target, visit, step);
      const end = this.#leave(visit, target, visit.length + 1 === lengthMax, later, arrive);
      if (end !== undefined) return stepsTo(end);
    }
    return undefined;
  }

  /** Follows each edge out of a visited node; if `isLast`, only edges to the target. */
  #leave(
    { step: { to: node }, isFit }: Visit,
    target: number,
    isLast: boolean,
    later: Later,
    arrive: (step: Step) => Visit | undefined,
  ): Visit | undefined {
    for (const edge of this.#graph.edges[node] ?? []) {
      this.#work++;
      if (!this.#kind.over.includes(edge.kind)) continue;
      for (const step of this.#steps(node, edge)) {
        if (isLast && step.to !== target) continue;
        const end = arrive(step);
        if (end !== undefined) return end;
      }
    }
    if (!this.#kind.realTime) return undefined;
    const { endIndex } = this.#operation(node);
    if (endIndex < this.#operation(target).index) return arrive({ kind: 'rt', from: node, to: target });
    if (isLast) return undefined;
    const layer = isFit ? 'fit' : 'unfit';
    for (; later[layer] > 0; later[layer]--) {
      const to = this.#members[later[layer] - 1] as number;
      this.#work++;
      if (this.#operation(to).index < endIndex) break;
      arrive({ kind: 'rt', from: node, to });
    }
    return undefined;
  }

  /** Queues a visit to the step's destination. Returns the visit if it closes the cycle. */
  #arrive(queue: Visit[], target: number, parent: Visit | undefined, step: Step): Visit | undefined {
    const { to } = step;
    if (this.#inPart[to] !== 1) return undefined;
    const isFit = parent === undefined ? !this.#kind.isAgain : parent.isFit || step.kind === 'rw';
    const visit: Visit = { parent, step, length: (parent?.length ?? 0) + 1, isFit };
    if (to === target) return isFit && isSimple(visit) ? visit : undefined;
    const visited = isFit ? this.#fit : this.#unfit;
    if (visited[to] === this.#search || !this.#mayLeadTo(to, target)) return undefined;
    visited[to] = this.#search;
    queue.push(visit);
    return undefined;
  }

  /**
   * Returns the steps for an edge: one if it leads to a transaction, or one per transaction if it leads to a group
   * node, which stands for several. A search expands each group node once.
   */
  #steps(from: number, edge: Edge): Step[] {
    if (edge.to < this.#graph.txns.length) return [{ ...edge, from }];
    if (this.#inPart[edge.to] !== 1 || this.#fit[edge.to] === this.#search) return [];
    this.#fit[edge.to] = this.#search;
    const members = this.#graph.edges[edge.to] ?? [];
    this.#work += members.length;
    return members.map((member) => ({ ...member, from, left: edge.left }));
  }

  /**
   * Whether a path from `node` back to `target` is possible. Without `rw` edges, a transaction that began after the
   * target ended can lead back only if both are in the same "core": a strongly connected component over `ww`, `wr` and
   * real-time edges.
   */
  #mayLeadTo(node: number, target: number): boolean {
    if (this.#kind.over.includes('rw')) return true;
    const core = this.#cores[target];
    return this.#operation(node).index < this.#operation(target).endIndex || (core !== 0 && core === this.#cores[node]);
  }

  /**
   * Returns where the search initially stops following real-time edges: transactions at or after this position in
   * `#members` cannot lead back to `target`.
   */
  #laterOf(target: number): Later {
    const all = this.#kind.over.includes('rw') || this.#cores[target] !== 0;
    const at = all ? this.#members.length : this.#firstAfter(this.#operation(target).endIndex);
    return { fit: at, unfit: at };
  }

  /** Position in `#members` of the first transaction that was invoked after history index `index`. */
  #firstAfter(index: number): number {
    let [low, high] = [0, this.#members.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#operation(this.#members[middle] as number).index > index) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  #operation(node: number): { readonly index: number; readonly endIndex: number } {
    return (this.#graph.txns[node] as Dependencies['txns'][number]).operation;
  }
}

/**
 * Positions in the invocation-ordered list of transactions from which on real-time edges need not be followed, for
 * paths that may close the cycle (`fit`) and for others. They only decrease, so no transaction is reached twice that
 * way.
 */
interface Later {
  fit: number;
  unfit: number;
}

function stepsTo(end: Visit): Step[] {
  const steps: Step[] = [];
  for (let visit: Visit | undefined = end; visit !== undefined; visit = visit.parent) steps.push(visit.step);
  return steps.reverse();
}

/** Whether the path visits each transaction only once. Otherwise it is two cycles, not one. */
function isSimple(end: Visit): boolean {
  const steps = stepsTo(end);
  return new Set(steps.map(({ to }) => to)).size === steps.length;
}

// Real-time order: a transaction that ended before another began precedes it.

/**
 * Returns each node's real-time successors, without transitive edges. At any moment only the completed transactions
 * that no other completed one follows get edges. There is at most one of those per client, so the number of edges is at
 * most transactions times clients.
 */
export function realTimeOf(txns: readonly Txn[], committed: readonly boolean[]): readonly (readonly number[])[] {
  const after: number[][] = txns.map(() => []);
  const before = new Map<number, readonly number[]>();
  const ended = new Set<number>();
  for (const { node, isEnd } of momentsOf(txns, committed)) {
    if (isEnd) {
      for (const earlier of before.get(node) ?? []) ended.delete(earlier);
      before.delete(node);
      ended.add(node);
      continue;
    }
    before.set(node, [...ended]);
    for (const earlier of ended) after[earlier]?.push(node);
  }
  return after;
}

interface Moment {
  readonly index: number;
  readonly node: number;
  readonly isEnd: boolean;
}

function momentsOf(txns: readonly Txn[], committed: readonly boolean[]): Moment[] {
  const moments: Moment[] = [];
  for (const { node, operation } of txns) {
    if (committed[node] !== true) continue;
    moments.push({ index: operation.index, node, isEnd: false });
    if (Number.isFinite(operation.endIndex)) moments.push({ index: operation.endIndex, node, isEnd: true });
  }
  return moments.sort((a, b) => a.index - b.index);
}

// Strongly connected components (Tarjan, "Depth-First Search and Linear Graph Algorithms", 1972).

type Successors = (node: number) => readonly number[];

/** A node whose successors are being visited. */
interface Frame {
  readonly node: number;
  readonly successors: readonly number[];
  next: number;
}

/**
 * Returns the components of `nodes` that have more than one node. The components and their nodes are sorted in
 * ascending order. Nodes are numbered from 0 to `size` - 1; successors outside `nodes` are ignored. The path is an
 * explicit stack, because recursion would overflow on long histories.
 */
export function components(size: number, nodes: readonly number[], successors: Successors): number[][] {
  const search = new Search(size, nodes, successors);
  for (const node of nodes) search.visit(node);
  return search.found.sort((a, b) => (a[0] as number) - (b[0] as number));
}

const OUTSIDE = -2;
const NEW = -1;

class Search {
  readonly found: number[][] = [];
  readonly #successors: Successors;
  /** Order of discovery, NEW, or OUTSIDE. */
  readonly #order: Int32Array;
  /** The earliest node on the stack that is known to be reachable. */
  readonly #low: Int32Array;
  readonly #onStack: Uint8Array;
  readonly #stack: number[] = [];
  #discovered = 0;

  constructor(size: number, nodes: readonly number[], successors: Successors) {
    this.#successors = successors;
    this.#order = new Int32Array(size).fill(OUTSIDE);
    this.#low = new Int32Array(size);
    this.#onStack = new Uint8Array(size);
    for (const node of nodes) this.#order[node] = NEW;
  }

  visit(root: number): void {
    if (this.#order[root] !== NEW) return;
    const path = [this.#discover(root)];
    for (let frame = path.at(-1); frame !== undefined; frame = path.at(-1)) {
      const to = frame.successors[frame.next++];
      if (to === undefined) {
        path.pop();
        this.#leave(frame.node, path.at(-1)?.node);
      } else if (this.#order[to] === NEW) {
        path.push(this.#discover(to));
      } else if (this.#onStack[to] === 1) {
        this.#lower(frame.node, this.#order[to] as number);
      }
    }
  }

  #discover(node: number): Frame {
    this.#order[node] = this.#low[node] = this.#discovered++;
    this.#onStack[node] = 1;
    this.#stack.push(node);
    return { node, successors: this.#successors(node), next: 0 };
  }

  #lower(node: number, to: number): void {
    if (to < (this.#low[node] as number)) this.#low[node] = to;
  }

  #leave(node: number, parent: number | undefined): void {
    const low = this.#low[node] as number;
    if (parent !== undefined) this.#lower(parent, low);
    if (low !== this.#order[node]) return;
    const component = this.#stack.splice(this.#stack.lastIndexOf(node));
    for (const member of component) this.#onStack[member] = 0;
    if (component.length > 1) this.found.push(component.sort((a, b) => a - b));
  }
}
