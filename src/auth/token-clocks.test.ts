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
  const PATIENCE_MS = 1_500;
  const at = (ms: number) => ({ earliestMs: ms, latestMs: ms });
  const undecided = { earliestMs: NOW - HOUR, latestMs: NOW + HOUR };

  it('follows the majority forward at once, and back when later reports confirm it', () => {
    const clock = clockAt(-HOUR);
    const time = new AgreedTime(clock, PATIENCE_MS);
    for (const ms of [NOW, NOW + 2 * HOUR, NOW]) time.learn(at(ms), 0);
    expect(time.nowMs).toBe(NOW + 2 * HOUR);
    clock.elapsedMs = PATIENCE_MS;
    time.learn(at(NOW + PATIENCE_MS), 0);
    expect(time.nowMs).toBe(NOW + PATIENCE_MS);
  });

  it("starts from another member's time, and keeps it while the reports do not decide", () => {
    const time = new AgreedTime(clockAt(-HOUR), PATIENCE_MS);
    time.startFrom(0);
    expect(time.nowMs).toBeUndefined();
    for (const ms of [NOW, NOW + HOUR]) time.startFrom(ms);
    time.learn(undecided, 0);
    expect(time.nowMs).toBe(NOW);
  });

  it('starts from the end of the range if no member knows the time', () => {
    const time = new AgreedTime(clockAt(-HOUR), PATIENCE_MS);
    time.learn(undecided, 0);
    expect(time.nowMs).toBe(NOW + HOUR);
  });

  it('is not set back by reports that waited for elections, or by late responses', () => {
    const clock = clockAt(HOUR);
    const time = new AgreedTime(clock, PATIENCE_MS);
    time.startFrom(NOW);
    const renewals = [
      [4_000, 0],
      [4_000, 0],
      [0, 0],
      [4_000, 0],
      [3_000, 3_000],
      [3_000, 3_000],
      [3_000, 3_000],
    ] as const;
    for (const [behindMs, ageMs] of renewals) {
      time.learn(at(NOW + clock.elapsedMs - behindMs), ageMs);
      expect(time.nowMs).toBe(NOW + clock.elapsedMs);
      clock.elapsedMs += 1_000;
    }
  });
});
