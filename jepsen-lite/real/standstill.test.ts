import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { Standstill, waitedMs } from './standstill.js';

const LOOK_MS = 100;
const TRIED_MS = 1_000_000;

interface Cluster {
  /** Fraction of time that one of the processes waits for a CPU. */
  readonly waits?: number;
  /** Interval between signs of progress. */
  readonly movesEveryMs?: number;
  readonly movesUntilMs?: number;
}

/** After how many seconds the wait is abandoned, and why. */
function givenUp({ waits = 0, movesEveryMs = Infinity, movesUntilMs = Infinity }: Cluster): [number, string] {
  const standstill = new Standstill(0);
  for (let nowMs = LOOK_MS; nowMs <= TRIED_MS; nowMs += LOOK_MS) {
    const state = String(Math.floor(Math.min(nowMs, movesUntilMs) / movesEveryMs));
    const waited = new Map([
      [1, 0],
      [2, nowMs * waits],
    ]);
    const why = standstill.look(nowMs, state, waited);
    if (why !== undefined) return [Math.round(nowMs / 1_000), why.split(':')[0] as string];
  }
  return [Infinity, 'never'];
}

describe('waiting for a cluster that', () => {
  it.each<[what: string, cluster: Cluster, afterSeconds: number, why: string]>([
    ['makes no progress', {}, 30, 'stuck'],
    ['makes no progress on a busy machine', { waits: 0.5 }, 60, 'stuck'],
    ['never gets a CPU', { waits: 1 }, 300, 'stuck'],
    ['moves, and then does not', { movesEveryMs: 20_000, movesUntilMs: 100_000 }, 130, 'stuck'],
    ['moves on a busy machine', { waits: 0.8, movesEveryMs: 100_000, movesUntilMs: 400_000 }, 550, 'stuck'],
    ['goes round in circles', { movesEveryMs: 20_000 }, 300, 'not settling'],
  ])('%s', (_, cluster, afterSeconds, why) => {
    const [seconds, found] = givenUp(cluster);
    expect(found).toBe(why);
    expect(Math.abs(seconds - afterSeconds)).toBeLessThan(2);
  });
});

it.runIf(existsSync('/proc/self/schedstat'))('the OS reports the time spent waiting for a CPU', () => {
  const before = waitedMs(process.pid) ?? Number.NaN;
  const began = performance.now();
  while (performance.now() - began < 50);
  const waited = (waitedMs(process.pid) ?? Number.NaN) - before;
  expect(waited).toBeGreaterThanOrEqual(0);
  expect(waited).toBeLessThan(performance.now() - began + 1);
  expect(waitedMs(2 ** 30)).toBeUndefined();
});
