// Ordering dependencies between transactions (Adya, "Weak Consistency", 1999).

import type { Committed, Order, Orders, Txn, Writers } from './append-types.js';

/**
 * `ww`: wrote the next version. `wr`: read the write. `rw`: overwrote the version that was read (an anti-dependency).
 */
export type Dependency = 'ww' | 'wr' | 'rw';

export interface Edge {
  readonly kind: Dependency;
  readonly to: number;
  readonly key: string;
  /**
   * The list element behind the edge's source. `ww`: appended by the source transaction. `wr`: read by `to`. `rw`: the
   * last element that the source read, if any.
   */
  readonly left: number | undefined;
  /**
   * The list element behind the edge's destination. `ww`: appended by `to`. `rw`: appended by `to` and not read by the
   * source transaction.
   */
  readonly right: number | undefined;
}

/**
 * The dependency graph. Transaction nodes come first, followed by group nodes. An `rw` edge to a group stands for an
 * edge to each of its members; the group's own edges lead to those members.
 */
export interface Dependencies {
  readonly txns: readonly Txn[];
  /** Per transaction, whether it certainly took effect. */
  readonly committed: readonly boolean[];
  /** Outgoing edges of each node. */
  readonly edges: readonly (readonly Edge[])[];
}

export function dependenciesOf(txns: readonly Txn[], orders: Orders, writers: Writers): Dependencies {
  const committed = txns.map((txn) => isCommitted(txn, orders));
  const edges: Edge[][] = txns.map(() => []);
  const add = (from: number, edge: Edge): void => {
    if (from !== edge.to) edges[from]?.push(edge);
  };
  const unobserved = unobservedOf(txns, committed, orders);
  for (const [key, order] of orders) addVersions(add, key, order, unobserved.get(key) ?? []);
  const groups = new Map([...unobserved].map(([key, appends]) => [key, new Group(key, appends, edges)]));
  for (const txn of txns) {
    for (const [key, list] of outerReads(txn)) {
      const order = orders.get(key) as Order;
      if (!order.has(list)) continue;
      const last = list.at(-1);
      const writer = last === undefined ? undefined : writers.get(key)?.get(last)?.txn;
      if (writer !== undefined && writer.operation.type !== 'fail')
        add(writer.node, { kind: 'wr', to: txn.node, key, left: last, right: undefined });
      const next = order.next[list.length];
      if (next !== undefined) add(txn.node, { kind: 'rw', to: next.txn.node, key, left: last, right: next.element });
      else groups.get(key)?.addReader(txn.node, last);
    }
  }
  return { txns, committed, edges };
}

/**
 * A transaction with an unknown outcome counts as committed if any of its elements was read, because transactions are
 * atomic.
 */
function isCommitted(txn: Txn, orders: Orders): boolean {
  const { type } = txn.operation;
  if (type !== 'info') return type === 'ok';
  return txn.micros.some((micro) => micro.f === 'append' && orders.get(micro.key)?.seen.has(micro.element) === true);
}

/** Per key, the committed appends that no read shows. They must come after all elements that were read. */
function unobservedOf(txns: readonly Txn[], committed: readonly boolean[], orders: Orders): Map<string, Committed[]> {
  const unobserved = new Map<string, Committed[]>();
  for (const txn of txns) {
    if (committed[txn.node] !== true) continue;
    for (const micro of txn.micros) {
      if (micro.f === 'r' || orders.get(micro.key)?.seen.has(micro.element) === true) continue;
      const appends = unobserved.get(micro.key) ?? [];
      unobserved.set(micro.key, appends);
      if (appends.at(-1)?.txn !== txn) appends.push({ element: micro.element, txn });
    }
  }
  return unobserved;
}

type Add = (from: number, edge: Edge) => void;

function addVersions(add: Add, key: string, order: Order, unobserved: readonly Committed[]): void {
  let before: Committed | undefined;
  const follow = ({ element, txn }: Committed): void => {
    if (before === undefined) return;
    add(before.txn.node, { kind: 'ww', to: txn.node, key, left: before.element, right: element });
  };
  for (const [at, element] of order.list.entries()) {
    const here = order.next[at];
    if (here?.element !== element) continue;
    follow(here);
    before = here;
  }
  for (const append of unobserved) follow(append);
}

/** Per key, the first list that the transaction read before appending to it: the state left by other transactions. */
function outerReads({ micros }: Txn): Map<string, readonly number[]> {
  const lists = new Map<string, readonly number[]>();
  const own = new Set<string>();
  for (const micro of micros) {
    if (micro.f === 'append') own.add(micro.key);
    else if (micro.list !== undefined && !own.has(micro.key) && !lists.has(micro.key)) lists.set(micro.key, micro.list);
  }
  return lists;
}

/**
 * The transactions with unobserved appends to a key. A reader of the last version precedes all of them except itself,
 * but an edge from every reader to every member would be too many. So for each bit of a member's position there are two
 * group nodes: members with the bit clear, and members with it set. All other members differ from the reader's position
 * in at least one bit.
 */
class Group {
  readonly #key: string;
  readonly #positions = new Map<number, number>();
  readonly #edges: Edge[][];
  /**
   * For each bit of a transaction's position in this set, two graph nodes: one leads to the transactions with the bit
   * clear, the other to those with it set.
   */
  readonly #nodes: (readonly [number, number])[] = [];

  constructor(key: string, appends: readonly Committed[], edges: Edge[][]) {
    this.#key = key;
    this.#edges = edges;
    const members = appends.map(({ txn, element }, position): Edge => {
      this.#positions.set(txn.node, position);
      return { kind: 'rw', to: txn.node, key, left: undefined, right: element };
    });
    for (let bit = 0; bit === 0 || 1 << bit < members.length; bit++) {
      const without = edges.push(members.filter((_, position) => (position & (1 << bit)) === 0)) - 1;
      const having = edges.push(members.filter((_, position) => (position & (1 << bit)) !== 0)) - 1;
      this.#nodes.push([without, having]);
    }
  }

  addReader(reader: number, last: number | undefined): void {
    const add = (to: number): void => {
      this.#edges[reader]?.push({ kind: 'rw', to, key: this.#key, left: last, right: undefined });
    };
    const position = this.#positions.get(reader);
    if (position === undefined) for (const node of this.#nodes[0] ?? []) add(node);
    else for (const [bit, [without, having]] of this.#nodes.entries()) add((position >> bit) & 1 ? without : having);
  }
}
