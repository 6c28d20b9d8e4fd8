import type { DiskLog, Runtime } from '../../../src/runtime/ports.js';
import { type Case, holds, same, type TestWorld } from './world.js';

/** Text of `bytes` bytes that repeats the batch number. */
const text = (batch: number, bytes = 10): string => `${batch} `.repeat(bytes).slice(0, bytes);

interface Opened {
  readonly log: DiskLog;
  /** The batches that were replayed when the log was opened, by number. */
  readonly found: ReadonlyMap<number, string>;
}

async function open(world: TestWorld, { disk }: Runtime, path: string): Promise<Opened> {
  const found = new Map<number, string>();
  const log = await world.wait(disk.openLog(path, (data, batch) => found.set(batch, Buffer.from(data).toString())));
  return { log, found };
}

const append = (world: TestWorld, log: DiskLog, data: string, sync = true): Promise<void> =>
  world.wait(
    new Promise((resolve, reject) => {
      log.append(Buffer.from(data), sync, (error) => (error === undefined ? resolve() : reject(error)));
    }),
  );

const read = (log: DiskLog, batch: number): string => Buffer.from(log.read(batch)).toString();

export const logCases: readonly Case[] = [
  {
    name: 'a log keeps its batches after it is closed and reopened',
    async run(world) {
      const machine = world.machine();
      const path = world.path();
      const { log, found } = await open(world, machine, path);
      same([log.next, found.size], [1, 0], 'new');
      // Sizes around one sector, and around a sector's payload, which excludes the per-sector batch marker and the
      // batch header.
      const sizes = [0, 1, 3, 4, 459, 460, 461, 464, 512, 967, 968, 969, 972, 5_000, 70_000, 1_500_000, 10];
      const data = sizes.map((bytes, i) => text(i + 1, bytes));
      for (const [i, batch] of data.entries()) {
        await append(world, log, batch, i % 3 > 0);
        same(log.next, i + 2, 'next');
      }
      for (const [i, batch] of data.entries())
        holds(read(log, i + 1) === batch, `batch ${i + 1} has the wrong content`);
      await world.wait(log.close());
      const again = await open(world, machine, path);
      same([again.log.next, again.found.size], [data.length + 1, data.length], 'again');
      for (const [i, batch] of data.entries()) {
        holds(again.found.get(i + 1) === batch && read(again.log, i + 1) === batch, `batch ${i + 1} was lost`);
      }
      await append(world, again.log, 'more');
      same(read(again.log, data.length + 1), 'more', 'more');
      await world.wait(again.log.close());
    },
  },
  {
    name: 'a log reuses the space of released batches',
    async run(world) {
      const machine = world.machine();
      const path = world.path();
      const { log } = await open(world, machine, path);
      let usedMost = 0;
      for (let batch = 1; batch <= 60; batch++) {
        await append(world, log, text(batch, 300_000));
        log.release(batch - 2);
        same(read(log, batch - 1 || 1).length, 300_000, 'the one before');
        usedMost = Math.max(usedMost, await world.wait(machine.disk.usedBytes(path)));
      }
      holds(usedMost < 12_000_000, `${usedMost} bytes are used`);
      holds(log.segments.length <= 3, `${log.segments.length} segments are used`);
      await world.wait(log.close());
      const { log: again, found } = await open(world, machine, path);
      same([found.get(60)?.length, found.get(58)?.length, found.has(1)], [300_000, 300_000, false], 'again');
      await world.wait(again.close());
    },
  },
  {
    name: 'a log and a store share a folder, and removing the store keeps the log',
    async run(world) {
      const machine = world.machine();
      const { disk } = machine;
      const path = world.path();
      same(await world.wait(disk.hasStore(path)), false, 'before');
      const store = await world.wait(disk.openStore(path));
      const batch = store.batch();
      batch.put(Buffer.from('key'), Buffer.from('value'));
      await world.wait(batch.write({ sync: true }));
      const { log } = await open(world, machine, path);
      await append(world, log, 'data');
      await world.wait(log.close());
      await world.wait(store.close());
      same(await world.wait(disk.hasStore(path)), true, 'both');
      for (let times = 0; times < 2; times++) {
        await world.wait(disk.removeStore(path));
        same(await world.wait(disk.hasStore(path)), false, 'removed');
      }
      const { log: again, found } = await open(world, machine, path);
      same([...found.values()], ['data'], 'what is left');
      await world.wait(again.close());
      const without = world.path();
      await world.wait((await world.wait(disk.openStore(without))).close());
      await world.wait(disk.removeStore(without));
      same(await world.wait(disk.hasStore(without)), false, 'the store alone');
    },
  },
  {
    name: 'clearing a folder removes its log and its store, and no other file',
    async run(world) {
      const machine = world.machine();
      const { disk } = machine;
      const path = world.path();
      const found = (): Promise<boolean[]> =>
        world.wait(Promise.all([disk.hasLog(path), disk.hasStore(path), disk.exists(`${path}/notes`)]));
      await world.wait(disk.writeFile(`${path}/notes`, Buffer.from('foreign')));
      await world.wait((await world.wait(disk.openStore(path))).close());
      const { log } = await open(world, machine, path);
      same(await found(), [false, true, true], 'before the first batch');
      await append(world, log, 'data');
      await world.wait(log.close());
      same(await found(), [true, true, true], 'after it');
      for (let times = 0; times < 2; times++) await world.wait(disk.clear(path));
      same(await found(), [false, false, true], 'cleared');
    },
  },
];
