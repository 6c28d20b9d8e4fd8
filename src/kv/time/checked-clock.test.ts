import { expect, it } from 'vitest';
import type { Logger } from '../../runtime/ports.js';
import { CheckedClock } from './checked-clock.js';

const DAY = 86_400_000;
const EPOCH = 1_000 * DAY;

/** `errors` are those of the members' wall clocks, this member's first. Undefined: the member is silent. */
function clockOf(...errors: (number | undefined)[]) {
  let nowMs = 0;
  const warnings: string[] = [];
  const logger = { warn: (_: unknown, message: string) => void warnings.push(message) } as Logger;
  const wallOf = (member: number): number => EPOCH + nowMs + (errors[member] ?? 0);
  const clock = new CheckedClock(
    { clock: { monotonicMs: () => nowMs, wallMs: () => wallOf(0) }, logger },
    {
      self: 0n,
      voters: () => errors.map((_, i) => BigInt(i)),
      reportOf: (id) => (errors[Number(id)] === undefined ? undefined : { wallMs: wallOf(Number(id)), atMs: nowMs }),
    },
  );
  /** The error of the checked clock after so many seconds. */
  const errorAfter = (seconds: number): number => {
    for (let i = 0; i < seconds; i++, nowMs += 1_000) clock.wallMs();
    return clock.wallMs() - EPOCH - nowMs;
  };
  return { clock, errors, errorAfter, warnings };
}

it.each([DAY, -DAY])('follows a step of the only clock after a minute (%i ms)', (stepMs) => {
  const { clock, errors, errorAfter, warnings } = clockOf(0);
  errors[0] = stepMs;
  expect([errorAfter(59), clock.certainMs(), warnings.length]).toEqual([0, undefined, 1]);
  errors[0] = 300;
  expect(errorAfter(0)).toBe(300);
  errors[0] = stepMs;
  expect([errorAfter(59), errorAfter(1)]).toEqual([300, stepMs]);
});

it.each([
  ['two others', 0],
  ['one other, with the third down', undefined],
])('never follows its own clock against %s', (_, third) => {
  const { errors, errorAfter, warnings } = clockOf(0, 0, third);
  errors[0] = DAY;
  expect([errorAfter(0), errorAfter(600), warnings.length]).toEqual([0, 0, 1]);
});

it('takes the time of the quorum after a start with a wrong clock', () => {
  expect(clockOf(DAY, 0, 0).errorAfter(0)).toBe(0);
  expect(clockOf(0, DAY, 0).errorAfter(600)).toBe(0);
});

it('takes delayed reports for no step', () => {
  const { errors, errorAfter } = clockOf(0, 0, 0);
  errors.fill(-3_000, 1);
  expect([errorAfter(4), errorAfter(1)]).toEqual([0, -3_000]);
});
