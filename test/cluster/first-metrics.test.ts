import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { ROOT } from '../support/harness/paths.js';

const BUILT = pathToFileURL(join(ROOT, 'dist/src/observability/sources.js')).href;
/** Runs in a fresh process, because in the test process some `value` property has already been reassigned. */
const PROGRAM = `
  import { Registry } from '@prometheus-io/client';
  import { Sources } from '${BUILT}';
  const sum = (items) => { let all = 0; for (const item of items) all += item; return all; };
  const sources = new Sources(new Registry());
  sources.counter('puts', 'Puts.', () => 7);
  %PrepareFunctionForOptimization(sum);
  sum([1, 2]);
  sum([1, 2]);
  %OptimizeFunctionOnNextCall(sum);
  sum([1, 2]);
  const isCompiled = () => %ActiveTierIsTurbofan(sum);
  const before = isCompiled();
  const text = await sources.registry.metrics();
  console.log(before, isCompiled(), text.includes('puts 7'));
`;

it('the first metrics scrape does not deoptimize compiled code', () => {
  const args = ['--allow-natives-syntax', '--input-type=module', '--eval', PROGRAM];
  expect(execFileSync(process.execPath, args, { cwd: ROOT, encoding: 'utf8' }).trim()).toBe('true true true');
});
