// Turns a prefix tree into the sorted and bounded lists of a response.

import { StoredOrder, type StoredPrefix, type StoredSize } from '../../../proto/gen/usage.js';
import { fromName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { VERSION_OVERHEAD_BYTES } from './count-versions.js';
import type { Prefix } from './prefix-tree.js';

export interface ViewOptions {
  readonly depth: number;
  readonly limit: number;
  readonly order: StoredOrder;
}

type Counted = Pick<Prefix, 'keys' | 'liveBytes' | 'totalBytes'>;

const historyOf = ({ keys, liveBytes, totalBytes }: Counted): number =>
  Math.max(0, totalBytes - liveBytes - keys * VERSION_OVERHEAD_BYTES);

function sizeOf(counted: Counted): StoredSize {
  const { keys, liveBytes, totalBytes } = counted;
  return { keys, liveBytes, historyBytes: historyOf(counted), totalBytes };
}

function measure(node: Prefix, order: StoredOrder): number {
  if (order === StoredOrder.KEYS) return node.keys;
  if (order === StoredOrder.LIVE_BYTES) return node.liveBytes;
  return order === StoredOrder.HISTORY_BYTES ? historyOf(node) : node.totalBytes;
}

const childrenOf = (node: Prefix): Prefix[] => [...(node.children?.values() ?? [])];

const sortedChildren = (node: Prefix, order: StoredOrder): Prefix[] =>
  childrenOf(node).sort((a, b) => measure(b, order) - measure(a, order) || (a.segment < b.segment ? -1 : 1));

function remainder(node: Counted, parts: readonly Counted[]): Counted {
  const rest = (field: keyof Counted): number => parts.reduce((left, part) => left - part[field], node[field]);
  return { keys: rest('keys'), liveBytes: rest('liveBytes'), totalBytes: Math.max(0, rest('totalBytes')) };
}

const entryOf = (node: Prefix, name: string): StoredPrefix => ({
  prefix: fromName(name),
  size: sizeOf(node),
  errorBytes: node.errorBytes,
  isKey: node.isKey,
  children: [],
  other: undefined,
});

/** Lists level by level, so that the limit on a response cuts off the deepest and smallest prefixes. */
export function viewOf(root: Prefix, rootName: string, { depth, limit, order }: ViewOptions): StoredPrefix {
  const top = entryOf(root, rootName);
  const queue = [{ node: root, name: rootName, entry: top, level: 0 }];
  for (const { node, name, entry, level } of queue) {
    if (level === depth || node.isKey) continue;
    const listed = sortedChildren(node, order).slice(
      0,
      Math.min(limit, limits.usageResponsePrefixesMax - queue.length),
    );
    for (const child of listed) {
      const added = entryOf(child, name + child.segment);
      entry.children.push(added);
      queue.push({ node: child, name: name + child.segment, entry: added, level: level + 1 });
    }
    const other = remainder(node, listed);
    if (other.keys > 0 || other.totalBytes > 0) entry.other = sizeOf(other);
  }
  return top;
}

/** Whether nothing was dropped from `node` down to `depth` levels below it. */
export const isComplete = (node: Prefix, depth: number): boolean =>
  node.errorBytes === 0 &&
  (depth === 0 || (node.droppedBytesMax === 0 && childrenOf(node).every((child) => isComplete(child, depth - 1))));

/** Whether most of a prefix is in children that were dropped, so that a list of its children says little. */
export const isCrowded = (node: Prefix): boolean =>
  node.droppedBytesMax > 0 && remainder(node, childrenOf(node)).totalBytes > node.totalBytes / 2;

/** Follows a tree with a level per byte for as long as all keys continue with the same byte. */
function skipSharedBytes(start: Prefix, startName: string): [node: Prefix, name: string] {
  let [node, name] = [start, startName];
  for (;;) {
    const [only, second] = childrenOf(node);
    if (only === undefined || second !== undefined || node.droppedBytesMax > 0) return [node, name];
    [node, name] = [only, name + only.segment];
  }
}

/** Groups the keys of a tree with a level per byte by the first byte in which they differ. */
export function groupsOf(root: Prefix, rootName: string, { limit, order }: ViewOptions): StoredPrefix[] {
  const [fork, forkName] = skipSharedBytes(root, rootName);
  if (fork.children === undefined) return [entryOf(fork, forkName)];
  return sortedChildren(fork, order)
    .slice(0, limit)
    .map((child) => entryOf(...skipSharedBytes(child, forkName + child.segment)));
}
