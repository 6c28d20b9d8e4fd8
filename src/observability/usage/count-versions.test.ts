import { afterEach, expect, it, vi } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { PutRequest } from '../../../proto/gen/rpc.js';
import { MemoryState } from '../../../test/support/fakes/memory-state.js';
import { RandomCommands } from '../../../test/support/fakes/random-commands.js';
import { NEVER } from '../../../test/support/fakes/scheduler.js';
import { drawSegmentLimits } from '../../../test/support/fakes/segment-limits.js';
import { seeds } from '../../../test/support/seeds.js';
import { fromName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { encodeCommand, stamp, takesRevision } from '../../mvcc/format/command.js';
import { type MvccStore, openMvcc } from '../../mvcc/state-machine.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { EntryType } from '../../raft/raft-types.js';
import { countVersions } from './count-versions.js';
import { type Prefix, PrefixTree } from './prefix-tree.js';
import { readableBelow } from './viewer.js';

const defaults = { ...limits };
afterEach(() => void Object.assign(limits, defaults));

const SLASH = 47;

const open = (sequenced = false): Promise<MvccStore> =>
  openMvcc({ self: 1n, quotaBytes: 0, sequenced, timers: NEVER, state: new MemoryState() });

const apply = (store: MvccStore, data: Uint8Array): Promise<void> =>
  store.apply([{ term: 1, index: store.appliedIndex + 1, type: EntryType.normal, data }]);

function put(store: MvccStore, key: string, valueBytes = 10): Promise<void> {
  const payload = PutRequest.encode({ key: fromName(key), value: Buffer.alloc(valueBytes) });
  return apply(store, encodeCommand(CommandKind.put, 1n, store.appliedIndex + 1, payload));
}

async function count(store: MvccStore, prefix: string, kept?: number) {
  const tree = new PrefixTree(fromName(prefix), SLASH, kept);
  const intervals = readableBelow(undefined, fromName(prefix));
  const view = await store.frozen();
  const iterate = view.iterate.bind(view);
  let records = 0;
  const spy = vi.spyOn(view, 'iterate').mockImplementation((range) => {
    const iterator = iterate(range);
    const nextMany = async (countMax: number) => {
      const entries = await iterator.nextMany(countMax);
      records += entries.length;
      return entries;
    };
    return { nextMany, close: () => iterator.close() } as typeof iterator;
  });
  const scan = vi.spyOn(view.history, 'scan');
  const { revision, sizeBytes, sizeInUseBytes: currentBytes } = store;
  await countVersions({ view, revision, sizeBytes, currentBytes, intervals, tree, pace: async () => {} });
  spy.mockRestore();
  await view.close();
  return { root: tree.root, records, scans: scan.mock.calls.length };
}

const linesOf = (node: Prefix, name = ''): string[] =>
  [
    `${name} ${node.isKey} ${node.keys} ${node.liveBytes} ${node.totalBytes} ${node.errorBytes}`,
    ...[...(node.children?.values() ?? [])].flatMap((child) => linesOf(child, name + child.segment)),
  ].sort();

it.each(seeds(8))('counts the same by key as by revision (seed %i)', async (seed) => {
  const isSequenced = seed % 2 === 0;
  drawSegmentLimits(seed);
  const store = await open(isSequenced);
  const commands = new RandomCommands(new SimRandom(seed), store);
  const removals: Promise<unknown>[] = [];
  store.onApplied((_, { response }) => void (response.kind === 'compact' && removals.push(response.physical)));
  for (let index = 1, revision = 1; index <= 300; index++) {
    const { kind, payload, revisions = 1 } = isSequenced ? commands.nextOfPartition() : commands.next();
    let data: Uint8Array = encodeCommand(kind, 1n, index, payload);
    if (isSequenced && takesRevision(data)) {
      revision += revisions;
      data = stamp(data, revision);
    }
    await apply(store, data);
    if (index % 30 !== 0) continue;
    await Promise.all(removals);
    for (const prefix of ['', 'a/', '\xff']) {
      Object.assign(limits, { usageLookupsMin: 1e9 });
      const byKey = await count(store, prefix);
      Object.assign(limits, { usageLookupsMin: -1e9 });
      expect(linesOf(byKey.root)).toEqual(linesOf((await count(store, prefix)).root));
      if (prefix === '') expect(byKey.root.totalBytes).toBe(store.sizeBytes);
    }
  }
});

it('reads only the keys of a small prefix', async () => {
  const store = await open();
  for (let i = 0; i < 1_000; i++) await put(store, i % 100 === 0 ? `small/${i % 300}` : `large/${i}`);
  const { root, records, scans } = await count(store, 'small/');
  expect([root.keys, scans]).toEqual([3, 0]);
  expect(records).toBeLessThan(50);
});

it('reports exact sizes for keys with little history, after dropping others', async () => {
  const store = await open();
  for (let i = 100; i < 200; i++) await put(store, `${i}/k`);
  for (let i = 0; i < 2; i++) await put(store, 'z/k', 1_000);
  const { root } = await count(store, '', 4);
  expect(root.droppedBytesMax).toBe(29 + 5 + 10);
  expect(root.children?.get('z/')).toMatchObject({ totalBytes: 2 * (29 + 3 + 1_000), errorBytes: 0 });
});
