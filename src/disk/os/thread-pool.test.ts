import { ClassicLevel } from 'classic-level';
import { afterEach, expect, it, vi } from 'vitest';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import type { OrderedStore } from '../../runtime/ports.js';
import { Lane } from '../../runtime/serial.js';
import { cutsOf } from '../leveldb/defragment.js';
import { openLevel } from '../leveldb/level-store.js';
import { removeFolder, temporaryFolder } from './temporary-folder.js';

const FIRST = Buffer.from([0]);
const LAST = Buffer.from([0xff]);

/** Blocks its callers until `release`, and counts them. */
class Gate {
  held: (() => void)[] = [];

  wait(): Promise<void> {
    return new Promise((resolve) => this.held.push(resolve));
  }

  async release(): Promise<void> {
    for (const go of this.held.splice(0)) go();
    await settled();
  }
}

const settled = async (): Promise<void> => {
  for (let i = 0; i < 5; i++) await new Promise(setImmediate);
};

const folders: string[] = [];
const stores: OrderedStore[] = [];

async function open(patient: boolean): Promise<OrderedStore> {
  const folder = await temporaryFolder('pool-');
  folders.push(folder);
  const store = await openLevel(folder, { patient });
  stores.push(store);
  return store;
}

afterEach(async () => {
  vi.restoreAllMocks();
  await Promise.all(stores.splice(0).map((store) => store.close()));
  await Promise.all(folders.splice(0).map(removeFolder));
});

it('a Lane limits concurrency and runs tasks in order, even after a task fails', async () => {
  const lane = new Lane(2);
  const gate = new Gate();
  const begun: number[] = [];
  const all = [0, 1, 2, 3].map((n) =>
    lane.run(async () => {
      begun.push(n);
      await gate.wait();
      if (n === 0) throw new Error('no');
    }),
  );
  const ended = Promise.allSettled(all);
  await settled();
  expect(begun).toEqual([0, 1]);
  await gate.release();
  expect(begun).toEqual([0, 1, 2, 3]);
  await gate.release();
  expect((await ended).map(({ status }) => status)).toEqual(['rejected', 'fulfilled', 'fulfilled', 'fulfilled']);
});

it('concurrent compactions of several stores occupy one thread', async () => {
  const gate = new Gate();
  const compact = vi.spyOn(ClassicLevel.prototype, 'compactRange').mockImplementation(() => gate.wait());
  const all = await Promise.all([open(true), open(true), open(true), open(false)]);
  const compacted = Promise.all(all.map((store) => store.compactRange(FIRST, LAST)));
  // An empty store is flushed twice: before its tables are rewritten, and afterwards.
  for (let n = 1; n <= 2 * all.length; n++) {
    await vi.waitFor(() => expect(compact).toHaveBeenCalledTimes(n), LONG_WAIT);
    expect(gate.held).toHaveLength(1);
    await gate.release();
  }
  await compacted;
});

it('background writes occupy two threads, and other writes still get one', async () => {
  const gate = new Gate();
  const patient = await Promise.all([open(true), open(true), open(true), open(true)]);
  const log = await open(false);
  const batch = { _del: () => {}, _clear: () => {}, _write: () => gate.wait(), close: async () => {} };
  vi.spyOn(ClassicLevel.prototype as unknown as { _chainedBatch(): object }, '_chainedBatch').mockReturnValue(batch);
  const written = patient.map((store, i) => {
    const one = store.batch();
    one.del(FIRST);
    return one.write({ sync: i % 2 === 0 });
  });
  await settled();
  expect(gate.held).toHaveLength(2);
  written.push(log.batch().write({ sync: true }));
  await settled();
  expect(gate.held).toHaveLength(3);
  await gate.release();
  expect(gate.held).toHaveLength(2);
  await gate.release();
  await Promise.all(written);
});

it('a range is split into slices at table boundaries, by table size', () => {
  const table = (bytes: number, first: string, last: string): string =>
    ` 7:${bytes}['${first}' @ 12 : 1 .. '${last}' @ 9 : 0]\n`;
  const tables = `--- level 0 ---\n${table(10, 'a', 'z')}--- level 1 ---\n${table(10, 'a', 'c\\x00')}${table(10, 'd', 'f')}${table(10, 'g', 'k')}${table(10, 'l', 'p')}`;
  const cuts = (bytes: number): string[] =>
    cutsOf(tables, Buffer.from('b'), Buffer.from('p'), bytes).map((cut) => cut.toString('latin1'));
  expect(cuts(20)).toEqual(['f']);
  expect(cuts(10)).toEqual(['c\0', 'f', 'k']);
  expect(cuts(100)).toEqual([]);
});
