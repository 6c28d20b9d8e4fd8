import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { relocatedDisk } from '../../../src/disk/relocated-disk.js';
import { type NodeDeps, startNode } from '../../../src/node/node.js';
import type { Disk, Runtime } from '../../../src/runtime/ports.js';

const without = <T extends object>(source: T, ...names: (keyof T)[]): T =>
  names.reduce((result, name) => Object.defineProperty(result, name, { value: undefined }), source);

const onDisk =
  (change: (disk: Disk) => Disk) =>
  (runtime: Runtime): Runtime => ({ ...runtime, disk: change(relocatedDisk(runtime.disk, new Map())) });

it.each<[message: string, change: (runtime: Runtime) => Runtime]>([
  ['the runtime lacks workload', (runtime) => without({ ...runtime }, 'workload')],
  ['runtime.disk lacks lock, hasLog, clear', onDisk((disk) => without(disk, 'lock', 'hasLog', 'clear'))],
  [
    'the result of runtime.disk.openStore lacks files',
    onDisk((disk) => ({ ...disk, openStore: async (...args) => without(await disk.openStore(...args), 'files') })),
  ],
  [
    'the result of runtime.disk.openLog lacks retire',
    onDisk((disk) => ({ ...disk, openLog: async (...args) => without(await disk.openLog(...args), 'retire') })),
  ],
])('a start says that %s, and leaves the directory usable', async (message, change) => {
  const cluster = new SimCluster(1, 1, {});
  const start = startNode(cluster.copyOfConfig('n1'), change(cluster.machine('n1').runtime()), {} as NodeDeps);
  const error = await cluster.world.wait(start.catch(String), 10_000);
  expect(error).toContain(`TypeError: startNode: ${message}: `);
  await cluster.startAll();
  expect(cluster.failures).toEqual([]);
});
