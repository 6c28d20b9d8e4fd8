import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { FULL_PACE, nextStep, type Outcome, type Pace } from './next-step.js';

const design = readFileSync(new URL('../../../../../docs/design/services.md', import.meta.url), 'utf8');
const ROW = /^\| `(\w+)`(, repeated)? \|[^|]*\| `(\w+)`[^|]*\| (doubled|halved|unchanged|one) \|$/gm;
const rows = [...design.matchAll(ROW)].map(([, outcome, repeated, action, size]) => ({
  outcome: outcome as Outcome,
  conflicts: repeated === undefined ? 0 : 1,
  action,
  size,
}));

it('the design page has a row for each outcome', () => {
  const all: Record<Outcome, true> = {
    committed: true,
    conflict: true,
    guardFailed: true,
    refused: true,
    directCallRefused: true,
    otherKeysFailed: true,
    failureNotStored: true,
    storeFailed: true,
    cancelled: true,
  };
  expect(new Set(rows.map(({ outcome }) => outcome))).toEqual(new Set(Object.keys(all)));
});

it.each(rows)('$outcome after $conflicts conflicts leads to $action', ({ outcome, conflicts, action, size }) => {
  const step = nextStep({ callsMax: 10, conflicts }, outcome, 7);
  const callsMax = { doubled: 20, halved: 4, unchanged: 10, one: 1 }[size as string];
  expect(step).toMatchObject({ action, pace: { callsMax } });
  expect(step.charge).toBeUndefined();
});

it('charges only a lone call, and not for the first conflict or a failure of the store', () => {
  const charges: unknown[] = [];
  let pace: Pace = FULL_PACE;
  for (const outcome of ['storeFailed', 'conflict', 'conflict', 'refused', 'storeFailed', 'guardFailed'] as const) {
    const step = nextStep(pace, outcome, 1);
    charges.push(step.charge);
    pace = step.pace;
  }
  expect(charges).toEqual([undefined, undefined, 'conflict', 'refusal', undefined, undefined]);
  expect(pace).toEqual({ callsMax: 1, conflicts: 2 });
  expect(nextStep({ ...pace, callsMax: 100 }, 'committed', 1).pace).toEqual(FULL_PACE);
});
