import { execFileSync } from 'node:child_process';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../../test/support/harness/paths.js';
import { helperNiceness, isPoolSizeSet } from './v8-helpers.js';

it('the fewer cores there are, the lower is the priority of the helpers', () => {
  expect([1, 2, 3, 4, 5, 64].map(helperNiceness)).toEqual([6, 6, 3, 1, 0, 0]);
});

it('a pool size is recognised on the command line and in NODE_OPTIONS', () => {
  expect(isPoolSizeSet(['--v8-pool-size', '2'])).toBe(true);
  expect(isPoolSizeSet([], '--enable-source-maps --v8-pool-size=0')).toBe(true);
  expect(isPoolSizeSet(['--max-old-space-size=512'], undefined)).toBe(false);
});

/** Makes V8's helpers work, and prints how many threads were lowered and whether the busiest is among them. */
const PROGRAM = `
  import { readdirSync, readFileSync } from 'node:fs';
  import { getPriority } from 'node:os';
  import { lowerHelperPriority } from './v8-helpers.js';
  lowerHelperPriority(2);
  const threads = readdirSync('/proc/self/task').map(Number).filter((thread) => thread !== process.pid);
  const usedBy = (thread) => Number.parseInt(readFileSync('/proc/self/task/' + thread + '/schedstat', 'latin1'));
  const before = new Map(threads.map((thread) => [thread, usedBy(thread)]));
  const kept = Array.from({ length: 200_000 }, (_, i) => ({ i }));
  for (let i = 0; i < 5; i++) gc();
  const [busiest] = threads.map((t) => [t, usedBy(t) - before.get(t)]).sort((a, b) => b[1] - a[1])[0];
  const lowered = threads.filter((thread) => getPriority(thread) > getPriority());
  console.log([lowered.length, lowered.includes(busiest), kept.length].join());
`;

it.runIf(process.platform === 'linux' && getPriority() < 19)('the threads that are lowered are the helpers', () => {
  const options = { cwd: join(ROOT, 'dist', 'cli', 'kvd'), encoding: 'utf8', timeout: 20_000 } as const;
  const printed = execFileSync(process.execPath, ['--expose-gc', '--input-type=module', '--eval', PROGRAM], options);
  expect(printed).toBe('4,true,200000\n');
});
