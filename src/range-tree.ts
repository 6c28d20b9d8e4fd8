// Finds the ranges that contain a key. It is a treap ordered by (start, end) in which each node stores the greatest end
// in its subtree. Insertion, removal and each query hit cost O(log n).

interface Node<T> {
  readonly start: string;
  readonly end: string;
  readonly values: Set<T>;
  readonly priority: number;
  /** Invariant: the greatest `end` in this node's subtree. */
  maxEnd: string;
  left: Node<T> | undefined;
  right: Node<T> | undefined;
}

/** The ranges of one key. All keys in [from, to) are in the same ones. */
interface Match<T> {
  readonly nodes: Node<T>[];
  from: string;
  to: string | undefined;
}

export class RangeTree<T> {
  #root: Node<T> | undefined;
  /** The keys of a transaction are often neighbours. It is undefined after a range was added or removed. */
  #lastMatch: Match<T> | undefined;
  /** State of a xorshift generator. Balance needs well-distributed priorities, not unpredictable ones. */
  #seed = 0x9e3779b9;

  add(start: string, end: string, value: T): void {
    const found = find(this.#root, start, end);
    if (found !== undefined) {
      found.values.add(value);
      return;
    }
    const node: Node<T> = {
      start,
      end,
      values: new Set([value]),
      priority: this.#nextPriority(),
      maxEnd: end,
      left: undefined,
      right: undefined,
    };
    this.#root = insert(this.#root, node);
    this.#lastMatch = undefined;
  }

  remove(start: string, end: string, value: T): void {
    const found = find(this.#root, start, end);
    if (found === undefined || !found.values.delete(value) || found.values.size > 0) return;
    this.#root = removeNode(this.#root, start, end);
    this.#lastMatch = undefined;
  }

  /** Appends to `out` the values of every range with start <= key < end. */
  match(key: string, out: T[]): void {
    if (this.#root === undefined) return;
    let match = this.#lastMatch;
    if (match === undefined || key < match.from || (match.to !== undefined && key >= match.to)) {
      match = { nodes: [], from: '', to: undefined };
      collect(this.#root, key, match);
      this.#lastMatch = match;
    }
    for (const { values } of match.nodes) for (const value of values) out.push(value);
  }

  #nextPriority(): number {
    let x = this.#seed;
    x ^= x << 13;
    x ^= x >>> 17;
    x ^= x << 5;
    this.#seed = x;
    return x >>> 0;
  }
}

function order(aStart: string, aEnd: string, bStart: string, bEnd: string): number {
  if (aStart !== bStart) return aStart < bStart ? -1 : 1;
  if (aEnd === bEnd) return 0;
  return aEnd < bEnd ? -1 : 1;
}

function find<T>(root: Node<T> | undefined, start: string, end: string): Node<T> | undefined {
  let node = root;
  while (node !== undefined) {
    const side = order(start, end, node.start, node.end);
    if (side === 0) return node;
    node = side < 0 ? node.left : node.right;
  }
  return undefined;
}

function refresh<T>(node: Node<T>): void {
  let max = node.end;
  if (node.left !== undefined && node.left.maxEnd > max) max = node.left.maxEnd;
  if (node.right !== undefined && node.right.maxEnd > max) max = node.right.maxEnd;
  node.maxEnd = max;
}

function insert<T>(root: Node<T> | undefined, node: Node<T>): Node<T> {
  if (root === undefined) return node;
  if (node.priority > root.priority) {
    const [left, right] = split(root, node.start, node.end);
    node.left = left;
    node.right = right;
    refresh(node);
    return node;
  }
  if (order(node.start, node.end, root.start, root.end) < 0) root.left = insert(root.left, node);
  else root.right = insert(root.right, node);
  refresh(root);
  return root;
}

/** Splits a tree into the nodes below (start, end) and those above. The pair itself must not be in the tree. */
function split<T>(root: Node<T> | undefined, start: string, end: string): [Node<T> | undefined, Node<T> | undefined] {
  if (root === undefined) return [undefined, undefined];
  if (order(root.start, root.end, start, end) < 0) {
    const [left, right] = split(root.right, start, end);
    root.right = left;
    refresh(root);
    return [root, right];
  }
  const [left, right] = split(root.left, start, end);
  root.left = right;
  refresh(root);
  return [left, root];
}

function removeNode<T>(root: Node<T> | undefined, start: string, end: string): Node<T> | undefined {
  if (root === undefined) return undefined;
  const side = order(start, end, root.start, root.end);
  if (side === 0) return merge(root.left, root.right);
  if (side < 0) root.left = removeNode(root.left, start, end);
  else root.right = removeNode(root.right, start, end);
  refresh(root);
  return root;
}

function merge<T>(left: Node<T> | undefined, right: Node<T> | undefined): Node<T> | undefined {
  if (left === undefined) return right;
  if (right === undefined) return left;
  if (left.priority > right.priority) {
    left.right = merge(left.right, right);
    refresh(left);
    return left;
  }
  right.left = merge(left, right.left);
  refresh(right);
  return right;
}

/** Also narrows `match` to the keys that no start or end separates from `key`. */
function collect<T>(node: Node<T> | undefined, key: string, match: Match<T>): void {
  if (node === undefined) return;
  if (node.maxEnd <= key) return beginAt(match, node.maxEnd);
  collect(node.left, key, match);
  if (node.start > key) return endAt(match, node.start);
  if (key < node.end) {
    match.nodes.push(node);
    beginAt(match, node.start);
    endAt(match, node.end);
  } else beginAt(match, node.end);
  collect(node.right, key, match);
}

function beginAt<T>(match: Match<T>, bound: string): void {
  if (bound > match.from) match.from = bound;
}

function endAt<T>(match: Match<T>, bound: string): void {
  if (match.to === undefined || bound < match.to) match.to = bound;
}
