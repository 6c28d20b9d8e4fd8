import { expect, it } from 'vitest';
import type { CacheChange } from '../../watch/near-cache.js';
import { Layout } from './layout.js';
import { Planner } from './planner.js';

const layout = new Layout('cells');

function put(name: string, fields: object, lease = 0n): CacheChange {
  const [key, value] = [Buffer.from(name), Buffer.from(JSON.stringify(fields))];
  return { key, kv: { key, value, lease, createRevision: Number(lease), modRevision: 1, version: 1 } };
}

/** Each list has the resources of one worker, whose ID and lease are its position, from 1. */
function group(phase: string, ...lists: string[][]) {
  const clock = { ms: 0 };
  const planner = new Planner(layout, { nowMs: () => clock.ms, wallMs: () => clock.ms });
  planner.apply(
    lists.flatMap((ids, i) => [
      put(layout.worker(`${i + 1}`), { name: `w${i + 1}`, phase }, BigInt(i + 1)),
      ...ids.flatMap((id) => [put(layout.resource(id), {}), put(layout.assignment(`${i + 1}`, id), {})]),
    ]),
  );
  /** The assignments that the next batch puts, as `WORKER/RESOURCE`. */
  const assigns = (): string[] =>
    planner
      .plan()
      .writes.map(({ requestPut }) => Buffer.from(requestPut?.key ?? '').toString())
      .flatMap((key) => (key.startsWith(layout.assignments) ? [key.slice(layout.assignments.length)] : []));
  const report = (...loads: Record<string, number>[]): void => {
    planner.apply(loads.map((own, i) => put(layout.loads(`${i + 1}`), { loads: own })));
    clock.ms += 1_000;
  };
  return { planner, assigns, report };
}

it('takes over from a crashed worker at once, although a deploy has left only joining workers', () => {
  const { planner, assigns } = group('joining', ['a'], ['b']);
  planner.apply(
    [layout.worker('1'), layout.assignment('1', 'a')].map((key) => ({ key: Buffer.from(key), kv: undefined })),
  );
  expect(assigns()).toEqual(['2/a']);
});

it.each([Number.MIN_VALUE, 1e-300])('still balances after a total load of %d', (tiny) => {
  const { planner, assigns, report } = group('active', ['a', 'b', 'c'], ['d', 'e', 'f']);
  report({ a: tiny, b: 0, c: 0 }, { d: 0, e: 0, f: 0 });
  expect(assigns()).toEqual(['2/b', '2/c']);
  report({ a: 1e15, b: 1e15, c: 1e15 }, { d: 1e15, e: 0, f: 0 });
  // The resource is weighed before the report takes effect.
  planner.apply([put(layout.resource('a'), { weight: 1 })]);
  expect(assigns()).toEqual([expect.stringMatching(/^2\/[abc]$/)]);
});

it('moves nothing when the whole group becomes idle', () => {
  const { assigns, report } = group('active', ['hot'], ['a', 'b', 'c', 'd']);
  report({ hot: 100 }, { a: 1, b: 1, c: 1, d: 1 });
  expect(assigns()).toEqual([]);
  report({ hot: 0 }, { a: 0, b: 0, c: 0, d: 0 });
  expect(assigns()).toEqual([]);
});

it('drains a worker for its key under drained/, but ignores a key of an unknown kind', () => {
  const { planner, assigns } = group('active', ['a'], ['b']);
  const unknown = put(`${layout.group}notes/w1`, {});
  expect(layout.parseAny(unknown.key)).toBeUndefined();
  planner.apply([unknown]);
  expect(assigns()).toEqual([]);
  planner.apply([put(layout.drained('w1'), {})]);
  expect(assigns()).toEqual(['2/a']);
});

it.each([10, 2_500])('returns a resource to its previous worker before it assigns %i others', (count) => {
  const { planner, assigns } = group('active', ['a'], []);
  const ids = [...Array.from({ length: count }, (_, i) => `new${i}`), 'own'];
  planner.apply([
    ...ids.map((id) => put(layout.resource(id), {})),
    put(layout.home('own'), { name: 'w1', graceMs: 1_000 }),
  ]);
  expect(assigns()[0]).toBe('1/own');
});
