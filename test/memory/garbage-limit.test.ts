import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { ROOT } from '../support/harness/paths.js';

const IMPORTS = `
  import { setTimeout as sleep } from 'node:timers/promises';
  import { getHeapSpaceStatistics } from 'node:v8';
  import { limitGarbage } from ${JSON.stringify(pathToFileURL(join(ROOT, 'dist', 'cli', 'kvd', 'garbage-limit.js')))};`;

/** Frees two fifths of every page, causes collections with buffers, and prints the used share of the old space. */
const SCRIPT = `${IMPORTS}
  globalThis.kept = Array.from({ length: 200_000 }, (_, i) => new Array(20).fill(i));
  gc();
  gc();
  kept = kept.filter((_, i) => i % 5 < 3);
  gc();
  limitGarbage(64 * 2 ** 20);
  for (let i = 0; i < 10; i++) {
    kept.push(Buffer.alloc(4 * 2 ** 20));
    await sleep(20);
  }
  const old = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'old_space');
  process.stdout.write(String(old.space_used_size / old.space_size));`;

const usedShare = (...flags: string[]): number =>
  Number(execFileSync(process.execPath, [...flags, '--expose-gc', '--input-type=module', '-e', SCRIPT]));

it("compacts the heap near the memory limit, unless Node's command line forbids it", () => {
  expect(usedShare()).toBeGreaterThan(0.85);
  expect(usedShare('--no-optimize-for-size')).toBeLessThan(0.75);
});

/** Allocates objects that survive, which makes V8 grow the young generation, and prints its largest size in MiB. */
const YOUNG_SCRIPT = `${IMPORTS}
  limitGarbage(256 * 2 ** 20);
  const kept = [];
  let bytes = 0;
  for (let i = 0; i < 80; i++) {
    kept.push(Array.from({ length: 4_000 }, () => new Array(20).fill(i)));
    await sleep(11);
    bytes = Math.max(bytes, getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space').space_size);
  }
  process.stdout.write(String(bytes / 2 ** 20));`;

it("lets the young generation grow to a sixteenth of the limit, unless Node's command line sets its growth", () => {
  const youngMiB = (...flags: string[]): number =>
    Number(
      execFileSync(process.execPath, [...flags, '--max-semi-space-size=64', '--input-type=module', '-e', YOUNG_SCRIPT]),
    );
  expect(youngMiB()).toBe(16);
  expect(youngMiB('--semi-space-growth-factor=2')).toBeGreaterThan(16);
});
