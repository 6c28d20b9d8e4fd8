import { expect, it } from 'vitest';
import { RoutingTable } from '../proto/gen/routing.js';
import { writeEarlierFormat } from './earlier-format.js';
import { identityFileIn, writeFormat } from './identity.js';
import { encodeCommand } from './mvcc/command.js';
import { putFirstTable } from './mvcc/routing-record.js';
import { CommandKind } from './mvcc/types.js';
import { EntryType } from './raft/types.js';
import type { Runtime } from './runtime/ports.js';
import { SimDisk } from './runtime/sim/disk.js';
import { SimWorld } from './runtime/sim/world.js';
import { openStores } from './storage/stores.js';

const FILE = identityFileIn('/a');

it.each(['state', 'log'])('a member whose %s tells that keys have moved can not go back', async (which) => {
  const world = new SimWorld(1);
  const clock = { monotonicMs: () => world.nowMs, wallMs: () => 0 };
  const runtime = { disk: new SimDisk(world), clock, timers: world } as unknown as Runtime;
  const prepare = async (): Promise<void> => {
    await runtime.disk.writeFile(FILE, Buffer.from('{"format":4}'));
    const { log, state } = await openStores('/a/member', runtime);
    const hardState = { term: 1, vote: 0n, commit: 0 };
    const group = await log.openGroup(1);
    const table = (where: string): RoutingTable => ({ ...RoutingTable.empty(), version: 3, hasMoved: where === which });
    const entries = [new Uint8Array(), encodeCommand(CommandKind.route, 1n, 1, RoutingTable.encode(table('log')))].map(
      (data, i) => ({ index: i + 1, term: 1, type: EntryType.normal, data }),
    );
    await new Promise<void>((resolve) => group.submit({ entries, hardState, snapshot: undefined }, true, resolve));
    const stored = await state.openGroup(1);
    const batch = stored.batch();
    putFirstTable(batch, table('state'));
    await stored.write(batch);
    await log.close();
    await state.close();
  };
  await world.wait(prepare(), 10_000);
  await expect(world.wait(writeEarlierFormat('/a', runtime), 10_000)).rejects.toThrow('keys have moved');
});

it('a data directory that another process has open keeps its format, also if that is of an earlier release', async () => {
  const world = new SimWorld(1);
  const disk = new SimDisk(world);
  const clock = { monotonicMs: () => world.nowMs, wallMs: () => 0 };
  const runtime = { disk, clock } as unknown as Runtime;
  const wait = <T>(work: Promise<T>): Promise<T> => world.wait(work, 10_000);
  const format = async (): Promise<number> =>
    JSON.parse(Buffer.from((await disk.readFile(FILE)) ?? []).toString()).format;
  await disk.writeFile(FILE, Buffer.from('{"format":2}'));
  const other = await wait(disk.openStore('/a/member/state'));
  await expect(wait(writeEarlierFormat('/a', runtime))).rejects.toThrow('in use by another process');
  expect(await format()).toBe(2);
  await wait(other.close());
  await writeFormat('/a', runtime);
  expect(await format()).toBe(4);
  await wait(writeEarlierFormat('/a', runtime));
  expect(await format()).toBe(2);
});
