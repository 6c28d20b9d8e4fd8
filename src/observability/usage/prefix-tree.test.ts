import { describe, expect, it } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { StoredOrder } from '../../../proto/gen/usage.js';
import { EMPTY } from '../../../proto/wire.js';
import { seeds } from '../../../test/support/seeds.js';
import { fromName, toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { type Prefix, PrefixTree } from './prefix-tree.js';
import { groupsOf, isCrowded, viewOf } from './stored-view.js';

const SLASH = 47;
const OVERHEAD = 29;
const VIEW = { depth: 1, limit: 20, order: StoredOrder.TOTAL_BYTES };

/** A key and the size of its value. The last version of a key is its current one. */
type Version = readonly [key: string, valueBytes: number];

function treeOf(versions: readonly Version[], separator: number | undefined, kept?: number): PrefixTree {
  const tree = new PrefixTree(EMPTY, separator, kept);
  for (const [key, bytes] of versions) tree.addVersion(fromName(key), OVERHEAD + key.length + bytes);
  for (const [key, bytes] of [...new Map(versions)].sort(([a], [b]) => (a < b ? -1 : 1)))
    tree.addKey(fromName(key), key.length + bytes, OVERHEAD);
  return tree;
}

function* nodesOf(node: Prefix, name = '', depth = 0): Generator<[Prefix, string, number]> {
  yield [node, name, depth];
  for (const child of node.children?.values() ?? []) yield* nodesOf(child, name + child.segment, depth + 1);
}

function exact(versions: readonly Version[], name: string, isKey: boolean) {
  const own = versions.filter(([key]) => (isKey ? key === name : key.startsWith(name)));
  const sum = (all: Iterable<Version>, overhead: number): number =>
    [...all].reduce((bytes, [key, value]) => bytes + overhead + key.length + value, 0);
  return { keys: new Map(own).size, liveBytes: sum(new Map(own), 0), totalBytes: sum(own, OVERHEAD) };
}

const names = (tree: PrefixTree): string[] => viewOf(tree.root, '', VIEW).children.map(({ prefix }) => toName(prefix));

describe('a prefix tree', () => {
  it('separates keys from prefixes, and ignores a leading separator', () => {
    const keys = ['/registry/a', 'a', 'a/', 'a/b', '\xff\x00/\xfe', '/'];
    const tree = treeOf(
      keys.map((key) => [key, 0]),
      SLASH,
    );
    const listed = [...nodesOf(tree.root)]
      .slice(1)
      .map(([{ isKey, keys }, name]) => `${name}${isKey ? '' : '*'} ${keys}`);
    expect(listed).toEqual([
      '/registry/* 1',
      '/registry/a 1',
      'a 1',
      'a/* 2',
      'a/ 1',
      'a/b 1',
      '\xff\x00/* 1',
      '\xff\x00/\xfe 1',
      '/ 1',
    ]);
    expect(tree.find(fromName('a/'))).toMatchObject({ depth: 1, node: { keys: 2 } });
    expect([tree.find(fromName('a')), tree.find(fromName('/'))]).toEqual([undefined, undefined]);
  });

  it('keeps a bounded part of a long key', () => {
    const tree = treeOf(
      [
        ['x'.repeat(1_000_000), 0],
        ['/'.repeat(1_000_000), 0],
      ],
      SLASH,
    );
    const longest = Math.max(...[...nodesOf(tree.root)].map(([, name]) => name.length));
    expect(longest).toBe(limits.usageDepthMax * limits.usageSegmentBytesMax);
  });

  it.each(seeds(6))('stays within its stated bounds of the exact sizes (seed %i)', (seed) => {
    const random = new SimRandom(seed);
    const skewed = (bound: number): number => Math.floor(bound * random.float() ** 4);
    const kept = 16;
    const partitions = Array.from({ length: 1 + (seed % 3) * 2 }, (_, partition) =>
      Array.from(
        { length: 2_000 },
        (): Version => [`${skewed(300)}/${skewed(30)}/${partition}-${skewed(5)}`, skewed(2_000)],
      ),
    );
    const merged = new PrefixTree(EMPTY, SLASH, kept);
    for (const versions of partitions) merged.merge(treeOf(versions, SLASH, kept).finish());
    const all = partitions.flat();
    expect(merged.root).toMatchObject({ ...exact(all, '', false), errorBytes: 0 });
    expect(merged.size).toBeLessThanOrEqual(3 * kept);
    expect(names(merged)[0]).toBe('0/');
    for (const [node, name, depth] of nodesOf(merged.root)) {
      const truth = exact(all, name, node.isKey);
      expect(node.totalBytes).toBeLessThanOrEqual(truth.totalBytes);
      expect(node.bytesMax).toBeGreaterThanOrEqual(truth.totalBytes);
      expect(node.errorBytes).toBeLessThanOrEqual((2 * depth * merged.root.totalBytes) / kept);
      if (node.errorBytes === 0) expect(node).toMatchObject(truth);
      else if (partitions.length === 1) expect([node.keys, node.liveBytes]).toEqual([truth.keys, truth.liveBytes]);
    }
    for (let i = 0; i < 300; i++) {
      if (merged.root.children?.has(`${i}/`) === true) continue;
      expect(exact(all, `${i}/`, false).totalBytes).toBeLessThanOrEqual(merged.root.droppedBytesMax);
    }
  });

  it('finds a large key and a busy prefix among a million distinct prefixes, in bounded memory', () => {
    const tree = new PrefixTree(EMPTY, SLASH);
    const key = Buffer.from('0000000/');
    let sizeMax = 0;
    tree.addVersion(fromName('large'), 30_000);
    for (let i = 0; i < 1_000_000; i++) {
      key.write(String(1_000_000 + i), 'latin1');
      tree.addVersion(key, 50);
      if (i % 100 === 0) tree.addVersion(fromName('busy/k'), 50);
      sizeMax = Math.max(sizeMax, tree.size);
    }
    tree.addKey(fromName('large'), 30_000 - OVERHEAD, OVERHEAD);
    expect(sizeMax).toBeLessThanOrEqual((4 * limits.usageTreePrefixes) / limits.usageDepthMax);
    expect(names(tree).slice(0, 2)).toEqual(['busy/', 'large']);
    expect(isCrowded(tree.root)).toBe(true);
  });

  it('groups keys without a separator by their leading bytes', () => {
    const keys = (stem: string, count: number): Version[] =>
      Array.from({ length: count }, (_, i) => [`${stem}${i}`, 0]);
    const groups = (versions: Version[]) =>
      groupsOf(treeOf(versions, undefined).root, '', VIEW).map(({ prefix, size }) => [toName(prefix), size?.keys]);
    expect(groups([...keys('user:', 3_000), ...keys('\x00\xff', 2_000)])).toEqual([
      ['user:', 3_000],
      ['\x00\xff', 2_000],
    ]);
    expect(groups(keys('key', 2_000))[0]).toEqual(['key1', 1_111]);
  });

  it('puts what a list omits into the remainder, in any order', () => {
    const { root } = treeOf(
      [
        ['a/1', 900],
        ['a/1', 0],
        ['b/1', 500],
        ['c/1', 0],
        ['c/2', 0],
      ],
      SLASH,
    );
    const first = (order: StoredOrder) => viewOf(root, '', { depth: 1, limit: 1, order });
    const orders = [StoredOrder.HISTORY_BYTES, StoredOrder.LIVE_BYTES, StoredOrder.KEYS];
    expect(orders.map((order) => toName(first(order).children[0]?.prefix ?? EMPTY))).toEqual(['a/', 'b/', 'c/']);
    expect(first(StoredOrder.KEYS).other).toEqual({ keys: 2, liveBytes: 506, historyBytes: 932, totalBytes: 1_496 });
  });
});
