import { expect, it } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { automaticContinuation, type KnownHistory } from './continuation.js';

const NOW_MS = Date.UTC(2027, 0);
const DAY_MS = 86_400_000;
const automatic = (revision: number, timeMs: number, wallMs: number) =>
  automaticContinuation({ revision, timeMs }, wallMs, (at) => `--at=${at}`);

it('with correct clocks, auto is above all issued revisions, from any earlier copy and without any record', () => {
  const random = new SimRandom(1);
  let [wallMs, issued] = [NOW_MS, 5];
  const copies = [{ revision: issued, timeMs: wallMs }];
  for (let i = 0; i < 1_000; i++) {
    const elapsedMs = 1 + random.below(10 ** random.below(8));
    wallMs += elapsedMs;
    issued += random.below(elapsedMs * 500);
    if (random.float() < 0.5) {
      copies.push({ revision: issued, timeMs: wallMs });
      continue;
    }
    const copy = copies.at(-1 - random.below(Math.min(3, copies.length))) as KnownHistory;
    const { revision, warning } = automatic(copy.revision, copy.timeMs, wallMs);
    expect([revision > issued, warning]).toEqual([true, undefined]);
    issued = revision;
  }
});

it.each([0, NOW_MS - DAY_MS, Date.UTC(2090, 0)])(
  "auto refuses the clock %i, which contradicts the data's time",
  (wallMs) => expect(() => automatic(5, NOW_MS, wallMs)).toThrow(/the data is from 2027-01-01.*use --at=\d+$/),
);

it('auto accepts data that is years old, and says that the clock may be ahead', () => {
  const { revision, warning } = automatic(5, NOW_MS, Date.UTC(2035, 0));
  expect(revision).toBe(automatic(5, 0, Date.UTC(2035, 0)).revision);
  expect(warning).toMatch(/shows 2035.*from 2027.*If the clock is ahead/);
});

it('auto warns, and still rises, if the data is ahead of the clock', () => {
  const ahead = automatic(5, NOW_MS, NOW_MS + 300 * DAY_MS).revision;
  const first = automatic(ahead, NOW_MS, NOW_MS - 1_000);
  expect(first.warning).toMatch(/no usable revision/);
  expect(first.revision).toBeGreaterThan(ahead + 1_000_000_000);
  expect(automatic(ahead, NOW_MS, NOW_MS).revision).toBe(first.revision + 1_000_000);
});

it.each([0, Date.UTC(2026, 0) + 1_000, Date.UTC(2100, 0)])(
  'auto ignores the clock %i if the data has no time',
  (wallMs) => expect(automatic(5, 0, wallMs)).toEqual({ revision: 1_000_000_005, warning: expect.any(String) }),
);
