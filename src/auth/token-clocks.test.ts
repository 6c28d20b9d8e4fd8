import { describe, expect, it } from 'vitest';
import { AgreedTime, WallReports } from './token-clocks.js';

const NOW = 1_800_000_000_000;
const HOUR = 3_600_000;

function clockAt(offsetMs: number) {
  const clock = {
    elapsedMs: 0,
    offsetMs,
    monotonicMs: () => clock.elapsedMs,
    wallMs: (): number => NOW + clock.elapsedMs + clock.offsetMs,
  };
  return clock;
}

describe('the range of the reported wall clocks', () => {
  it.each<[voters: number, hours: number[], range: [number, number] | undefined]>([
    [1, [2], [2, 2]],
    [3, [2], undefined],
    [3, [2, 0], [0, 2]],
    [3, [2, 0, 0], [0, 0]],
    [3, [2, -5, 0], [0, 0]],
    [4, [2, 2, 0, 0], [0, 2]],
    [5, [2, 2, 0], [0, 2]],
    [5, [2, 2, 0, 0, 0], [0, 0]],
  ])('of %i voters that are off by %j hours is %j', (count, hours, range) => {
    const reports = new WallReports(clockAt(0), 4_000);
    for (const [i, off] of hours.entries()) reports.add(BigInt(i), NOW + off * HOUR);
    reports.add(99n, NOW + 9 * HOUR);
    const voters = Array.from({ length: count }, (_, i) => BigInt(i));
    expect(reports.range(voters)).toEqual(
      range && { earliestMs: NOW + range[0] * HOUR, latestMs: NOW + range[1] * HOUR },
    );
  });

  it('advances with time, until the reports are too old', () => {
    const clock = clockAt(HOUR);
    const reports = new WallReports(clock, 4_000);
    reports.add(1n, NOW);
    clock.elapsedMs = 4_000;
    expect(reports.range([1n])).toEqual({ earliestMs: NOW + 4_000, latestMs: NOW + 4_000 });
    clock.elapsedMs++;
    expect(reports.range([1n])).toBeUndefined();
  });
});

describe('the agreed time', () => {
  const at = (ms: number) => ({ earliestMs: ms, latestMs: ms });

  it('follows the majority forward and back', () => {
    const time = new AgreedTime(clockAt(-HOUR));
    for (const ms of [NOW + 2 * HOUR, NOW]) {
      time.learn(at(ms), 0);
      expect(time.nowMs).toBe(ms);
    }
  });

  it("ignores a step of the member's own clock while the reports do not decide", () => {
    const clock = clockAt(0);
    const time = new AgreedTime(clock);
    time.learn(at(NOW), 0);
    clock.offsetMs = HOUR;
    for (const range of [undefined, { earliestMs: NOW, latestMs: NOW + HOUR }]) {
      time.learn(range, 0);
      expect(time.nowMs).toBe(NOW);
    }
    time.forget();
    expect(time.nowMs).toBe(NOW + HOUR);
  });

  it('is not set back by a late report or response', () => {
    const time = new AgreedTime(clockAt(0));
    time.learn(at(NOW - 3_000), 3_000);
    expect(time.nowMs).toBe(NOW);
    time.learn(at(NOW - 200), 0);
    expect(time.nowMs).toBe(NOW);
  });
});
