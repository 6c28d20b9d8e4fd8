import { expect, it } from 'vitest';
import { Scheduler } from '../../../test/support/fakes/scheduler.js';
import { Code } from '../../errors.js';
import { limits } from '../../limits.js';
import { Refusals } from './refusal-limiter.js';

it('bounds a flood from many addresses, and reports every request by the time it is closed', async () => {
  const lines: string[] = [];
  const scheduler = new Scheduler();
  const refusals = new Refusals({ write: (line) => lines.push(line) }, scheduler.host().runtime.timers);
  const record = JSON.stringify({ text: 'x'.repeat(500) });
  for (let i = 0; i < 50_000; i++) {
    const peer = `[2001:db8::${i % 1_000}]:${i}`;
    refusals.add({ user: undefined, peer, method: `/${i}`, code: Code.notFound, login: undefined }, () => record);
  }
  refusals.close();
  const all = lines.map((line) => JSON.parse(line));
  expect(all.reduce((sum, { folded = 1 }) => sum + folded, 0)).toBe(50_000);
  expect(all.at(-1)).toMatchObject({ address: '*', requests: { length: limits.auditSummaryKindsMax } });
  expect(lines.join('').length).toBeLessThan((limits.auditAnonymousCallersMax + 1) * 18 * 1024);
  await scheduler.advance(2 * limits.auditRefusalWindowMs);
  expect(lines).toHaveLength(all.length);
});
