import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { whyStuck, workedMs } from './stuck.js';

describe('a seed that has not finished', () => {
  it.each<[shows: string, worked: number | undefined, idleMs: number, why: RegExp | undefined]>([
    ['is not stuck below the CPU limit', 179_000, 179_000, undefined],
    ['is stuck after too much CPU time', 180_000, 180_000, /^not finished after 180 s of CPU time/],
    ['is not stuck when other programs starve it', 4_000, 500_000, undefined],
    ['is stuck after waiting too long', 4_000, 600_000, /^no CPU time used for 600 s: probably a deadlock/],
    ['is stuck by wall-clock time if CPU time is unknown', undefined, 180_000, /^not finished after 180 s of CPU time/],
    ['is not stuck below the limit if CPU time is unknown', undefined, 179_000, undefined],
  ])('%s', (_, worked, idleMs, why) => {
    if (why === undefined) expect(whyStuck(worked, idleMs)).toBeUndefined();
    else expect(whyStuck(worked, idleMs)).toMatch(why);
  });

  it.runIf(existsSync('/proc/self/stat'))('has its CPU time measured as process.cpuUsage does', () => {
    const own = process.cpuUsage();
    const worked = workedMs(process.pid) ?? Number.NaN;
    // The tolerance covers exited threads and the 10 ms resolution of /proc.
    expect(Math.abs(worked - (own.user + own.system) / 1_000)).toBeLessThan(100);
    expect(workedMs(2 ** 30)).toBeUndefined();
  });
});
