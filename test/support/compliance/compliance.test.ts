// Checks that the real and the simulated runtime give the same guarantees.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'vitest';
import { SimNetwork } from '../../../jepsen-lite/runtime/sim-network.js';
import { SimNode } from '../../../jepsen-lite/runtime/sim-node.js';
import { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import { EncryptedDisk } from '../../../src/disk/encryption/encrypted-disk.js';
import { createRealRuntime } from '../../../src/node/real-runtime.js';
import { blockCases, blockDamageCases } from './block-cases.js';
import { diskCases, plainDiskCases } from './disk-cases.js';
import { logCases } from './log-cases.js';
import { networkCases } from './network-cases.js';
import { timeCases } from './time-cases.js';
import type { TestWorld } from './world.js';

function realWorld(): TestWorld {
  const folder = mkdtempSync(join(tmpdir(), 'hexkeep-compliance-'));
  let paths = 0;
  return {
    machine: () => createRealRuntime({ logLevel: 'fatal', logDestination: 'stderr' }),
    pass: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
    wait: (promise) => promise,
    path: () => join(folder, `p${paths++}`),
    address: async () => {
      const server = createServer();
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
      const { port } = server.address() as { port: number };
      await new Promise((resolve) => server.close(resolve));
      return `127.0.0.1:${port}`;
    },
    blockFile: (store, file) => ({
      read: () => readFileSync(join(store, 'segments', file)),
      write: (data) => writeFileSync(join(store, 'segments', file), data),
    }),
    end: async () => rmSync(folder, { recursive: true, force: true }),
  };
}

function simWorld(): TestWorld {
  const world = new SimWorld(1);
  const network = new SimNetwork(world);
  let count = 0;
  let node: SimNode;
  return {
    machine: () => {
      node = new SimNode(`m${count++}`, world, network);
      return node.runtime();
    },
    blockFile: (store, file) => ({
      read: () => Buffer.from(node.disk.blockFiles(store).get(file) ?? []),
      write: (data) => node.disk.blockFiles(store).set(file, data),
    }),
    pass: (ms) => world.advance(ms),
    wait: (promise) => world.wait(promise, 60_000),
    path: () => `/p${count++}`,
    address: async () => `a${count++}:1`,
    end: async () => {},
  };
}

const key = { id: 1, secret: Buffer.alloc(32, 1) };
const keys = { current: key, find: () => key };

/** Wraps a test environment so that its machines have encrypted disks. */
function encrypted(world: TestWorld): TestWorld {
  const machine = () => {
    const runtime = world.machine();
    return { ...runtime, disk: new EncryptedDisk({ ...runtime, keys, folder: '' }) };
  };
  return { ...world, machine };
}

const everyDisk = [...diskCases, ...logCases, ...blockCases, ...blockDamageCases];
const everything = [...timeCases, ...everyDisk, ...plainDiskCases, ...networkCases];

describe.each([
  ['an encrypted disk', () => encrypted(realWorld()), everyDisk],
  ['an encrypted simulated disk', () => encrypted(simWorld()), everyDisk],
  ['the real runtime', realWorld, everything],
  ['the simulated runtime', simWorld, everything],
])('%s', (_name, make, cases) => {
  for (const { name, run } of cases) {
    it(name, async () => {
      const world = make();
      try {
        await run(world);
      } finally {
        await world.end();
      }
    });
  }
});
