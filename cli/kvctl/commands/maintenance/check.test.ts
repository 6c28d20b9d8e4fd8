import { expect, test } from 'vitest';
import { judgePerformance } from './check.js';

const repeat = (count: number, ms: number): number[] => Array<number>(count).fill(ms);

test.each([
  ['a cluster that keeps up', repeat(150, 5), 'PASS PASS PASS PASS'],
  ['too few writes', repeat(130, 5), 'FAIL PASS PASS FAIL'],
  ['no writes', [], 'FAIL PASS PASS FAIL'],
  ['one slow write', [...repeat(149, 5), 501], 'PASS FAIL PASS FAIL'],
  ['uneven latency', [...repeat(75, 5), ...repeat(75, 300)], 'PASS PASS FAIL FAIL'],
])('"check perf" judges %s', (_name, latenciesMs, verdicts) => {
  const lines = judgePerformance(latenciesMs, 1, 150);
  expect(lines.map((line) => line.slice(0, 4)).join(' ')).toBe(verdicts);
});
