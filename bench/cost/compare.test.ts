import { describe, expect, it } from 'vitest';
import { type Change, compare, NOISE } from './compare.js';
import { type Costs, type Count, type Counts, METRICS, type Metric, ROLES, type Role } from './counts.js';
import { formatComparison } from './report.js';

const OPERATIONS = 1_000;
const USUAL = 100_000_000;

const count = (total: number, functions: Record<string, number> = {}): Count => ({
  total,
  byFunction: new Map(Object.entries(functions)),
});

/** The costs of one workload, in which all counts but one are `USUAL`. */
function costs(role: Role, metric: Metric, special: Count, operations = OPERATIONS): Costs {
  const usual: Counts = { blocks: count(USUAL), heap: count(USUAL), buffers: count(USUAL), io: count(USUAL) };
  const cost = { unit: 'put', operations, leader: usual, follower: usual, [role]: { ...usual, [metric]: special } };
  return new Map([['put', cost]]);
}

const changes = (before: Count, after: Count, role: Role = 'leader', metric: Metric = 'blocks'): Change[] =>
  compare(costs(role, metric, before), costs(role, metric, after));

const regressions = (...args: Parameters<typeof changes>): Change[] =>
  changes(...args).filter(({ isRegression }) => isRegression);

describe.each(ROLES.flatMap((role) => METRICS.map((metric) => [role, metric] as const)))(
  "a %s's %s",
  (role, metric) => {
    it('may fall, or rise by 3%', () => {
      for (const total of [0, USUAL, 103_000_000])
        expect(regressions(count(USUAL), count(total), role, metric)).toEqual([]);
    });

    it('may not rise further', () => {
      expect(regressions(count(USUAL), count(103_001_000), role, metric)).toMatchObject([
        { workload: 'put', role, metric, before: 100_000, after: 103_001 },
      ]);
    });

    it('may rise from nothing only by the noise', () => {
      expect(regressions(count(0), count(NOISE[metric]), role, metric)).toEqual([]);
      expect(regressions(count(0), count(NOISE[metric] + 1), role, metric)).toHaveLength(1);
    });
  },
);

it('names the functions that explain a regression, the largest rise first', () => {
  const before = count(USUAL, { same: 50e6, decode: 4e6, cheaper: 9e6, slight: 1e6, removed: 1e6 });
  const after = count(110e6, { same: 50e6, decode: 8e6, cheaper: 8e6, slight: 1.1e6, added: 7.9e6 });
  expect(regressions(before, after)[0]?.dearer).toEqual([
    { name: 'added', before: 0, after: 7_900 },
    { name: 'decode', before: 4_000, after: 8_000 },
  ]);
});

it('refuses to compare different work', () => {
  const base = costs('leader', 'io', count(1));
  expect(() => compare(base, costs('leader', 'io', count(1), 2 * OPERATIONS))).toThrow('same operations');
  expect(() => compare(base, new Map())).toThrow('same operations');
  expect(() => compare(new Map(), base)).toThrow('same operations');
});

it('reports the counts, the dearer functions and the verdict', () => {
  const found = changes(count(USUAL, { 'src/a decode': 5e6 }), count(105e6, { 'src/a decode': 10e6 }), 'follower');
  expect(formatComparison(found)).toBe(`| workload | per | member | blocks | heap | buffers | io |
| --- | --- | --- | ---: | ---: | ---: | ---: |
| put | put | leader | 100,000 (+0.0%) | 100,000 (+0.0%) | 100,000 (+0.0%) | 100,000 (+0.0%) |
| put | put | follower | **105,000 (+5.0%)** | 100,000 (+0.0%) | 100,000 (+0.0%) | 100,000 (+0.0%) |

put, follower: blocks per put 100,000 -> 105,000 (+5.0%)
- src/a decode: 5,000 -> 10,000

1 of 8 counts rose by more than 3%.
`);
});
