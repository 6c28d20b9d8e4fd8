// Feeds every parser random input from fixed seeds. To continue with new seeds for an hour in total, run
// `HEXKEEP_FUZZ_SECONDS=3600 npx vitest run test/fuzz`.
// A test fails if a parser throws anything but its own errors, or if memory grows. Vitest reports uncaught exceptions.

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import type { Random } from '../../src/runtime/ports.js';
import { seeded } from '../support/fakes/scheduler.js';
import { seeds } from '../support/seeds.js';
import { readEtcdFile } from './etcd-file.js';
import { converse } from './frames.js';
import { readBlocks } from './header-blocks.js';
import { callGateway, cutJson, mapJson } from './json.js';
import { fuzzPeerConnection } from './member-frames.js';
import { readBodies, readFrames, unpackCalls } from './peer-messages.js';
import { mistakeProtection, omitProtections } from './protections.js';
import { readConfigFile, readEnvironment, readFlags } from './settings.js';
import { readComparisons, readOperations } from './txn-script.js';

const TARGETS: readonly (readonly [what: string, seeds: number, run: (random: Random) => void | Promise<void>])[] = [
  ['HTTP/2 frames', 1_000, converse],
  ['HTTP/2 frames between members', 300, fuzzPeerConnection],
  ['header blocks', 5_000, readBlocks],
  ['JSON for messages', 5_000, mapJson],
  ['JSON in pieces', 2_000, cutJson],
  ['calls of the gateway', 60, callGateway],
  ['database files of etcd', 1_000, readEtcdFile],
  ['flags', 50, readFlags],
  ['the environment', 50, readEnvironment],
  ['configuration files', 40, readConfigFile],
  ['protections with a mistake', 500, mistakeProtection],
  ['protections that need others', 300, omitProtections],
  ['comparisons of a transaction', 60, readComparisons],
  ['operations of a transaction', 60, readOperations],
  ['bodies between members', 100, readBodies],
  ['frames between members', 50, readFrames],
  ['packed calls between members', 50, unpackCalls],
];
const SECONDS = Number(process.env['HEXKEEP_FUZZ_SECONDS'] ?? 0);
const EACH_MS = (SECONDS * 1_000) / TARGETS.length;
/** Allowed memory growth, for caches and compiled code. */
const GROWTH_BYTES_MAX = 32 * 1024 * 1024;

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;

async function usedBytes(): Promise<number> {
  await new Promise(setImmediate);
  collect();
  // Another thread frees dead buffers after a collection, and only the next one waits for it.
  collect();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

it.each(TARGETS)('%s', { timeout: 600_000 + 2 * EACH_MS }, async (_what, count, run) => {
  const end = performance.now() + EACH_MS;
  const feed = async (seed: number): Promise<void> => {
    try {
      await run(seeded(seed));
    } catch (error) {
      throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
    }
  };
  const selected = seeds(count);
  let before = 0;
  for (const seed of selected) {
    // Take the baseline halfway through, when all code has been compiled.
    if (seed === selected[Math.ceil(selected.length / 2) - 1]) before = await usedBytes();
    await feed(seed);
  }
  for (let seed = (selected.at(-1) ?? 0) + 1; performance.now() < end; seed++) await feed(seed);
  expect((await usedBytes()) - before).toBeLessThan(GROWTH_BYTES_MAX);
});
