import { expect, test } from 'vitest';
import { Layout } from '../../../../src/client/recipes/ownership/layout.js';
import { keysOf } from '../../../../src/client/recipes/service/stored/keys.js';
import { Spool } from '../history/undo/spool.js';
import type { Entry } from './entry.js';
import { type Leased, makePlan } from './plan.js';
import { recipeOf } from './recipe-keys.js';

const layout = new Layout('fleet');
const keys = keysOf(layout, 'north');
const JOB = '00000000000009-11-a';

function entry(key: string, text = '', more: Partial<Entry> = {}): Entry {
  const value = Buffer.from(text);
  return { line: 1, key, value, createRevision: 0, modRevision: 0, version: 0, lease: undefined, ...more };
}

/** Resolves to the keys of each transaction. */
async function written(entries: readonly Entry[], leased: Leased = 'refuse'): Promise<string[][]> {
  async function* file(): AsyncGenerator<Entry> {
    yield* entries;
  }
  const spool = new Spool();
  try {
    const plan = await makePlan(file(), leased, spool);
    return await Array.fromAsync(plan.batches(), (batch) => batch.map(({ key }) => key));
  } finally {
    await spool.close();
  }
}

test.each([
  ['q/ids/a', JOB, 'the queue'],
  ['q/held/a', JOB, 'the queue'],
  [`q/names/${JOB}`, '{}', 'the queue'],
  ['s/progress/a', '{"state":"completed","job":"j","steps":[]}', 'the saga'],
  ['s/forgotten/', '', 'the saga'],
  ['app/progress/a', '50', undefined],
  ['app/ids/a', '7', undefined],
])('%s with the value %j belongs to %s', (key, value, kind) => {
  expect(recipeOf(entry(key, value))?.kind).toBe(kind);
});

test('the keys of processes are left out although an edit has removed their leases', async () => {
  const permanent = [layout.definition, layout.format, layout.plan, 'orders/waiting/2026-01', 'cars/1/owner'];
  const leased = [keys.lane.owner, `${keys.calls}m/1`, `${layout.formerUses}m/1`, `q/claim/${JOB}`, 'q/waiting/11-a'];
  const entries = [...permanent, ...leased].map((key) => entry(key, key === layout.format ? '{"lanes":64}' : ''));
  expect(await written(entries)).toEqual([permanent]);
});

test.each([entry(keys.result('m', 'chosen')), entry('q/ids/a', JOB)])('$key does not become permanent', async (one) => {
  await expect(written([one])).rejects.toThrow('has lost its lease');
  expect(await written([one], 'skip')).toEqual([]);
});

test('the timers and retries of one due time keep their order', async () => {
  const at = (key: string, modRevision: number, order: number): Entry =>
    entry(key, JSON.stringify({ method: 'm', dueMs: 5, order }), { modRevision });
  const [a, b, c, d] = [`${keys.timers}z`, `${keys.timers}y`, `${keys.retries}m/1`, `${keys.timers}x`];
  expect(await written([at(c, 8, 2), at(d, 9, 2), at(b, 7, 10), at(a, 6, 9)])).toEqual([[a, b], [c], [d]]);
});

test('the counter of a saga is refused if it is full, or may be', async () => {
  const counter = (version: number): Entry[] => [entry('s/forgotten/', '', { version })];
  expect(await written(counter(99_999))).toEqual([['s/forgotten/']]);
  await expect(written(counter(100_000))).rejects.toThrow('has forgotten more IDs');
  await expect(written(counter(0))).rejects.toThrow('lacks its "version"');
});
