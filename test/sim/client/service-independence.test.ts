// Cells share their lane and their requests, but a bad method delays only its own cell.

import { AsyncLocalStorage } from 'node:async_hooks';
import { describe, expect, it } from 'vitest';
import type { TxnRequestInit } from '../../../proto/gen/rpc.js';
import { op, textOf, typed } from '../../../src/client/index.js';
import { intercept, otherTask } from '../../support/client-spies.js';
import { cellKeys, cellOutsideLanesOf, cellsInLaneOf } from '../../support/service-keys.js';
import { inScene, type Scene } from './recipe-scene.js';

/** A call without a bad neighbour takes a few milliseconds in the simulation. */
const PROMPT_MS = 150;
const QUIET = { onError: (): void => {} };
const GOOD = [...cellsInLaneOf('bad', 3), cellOutsideLanesOf('bad')];

/** A part of the message with which each kind of call fails. A slow call succeeds. */
const OUTCOMES = {
  slow: 'succeeded',
  hangs: 'did not return within 5000 ms',
  'hangs in a part': 'did not return within 5000 ms',
  throws: 'thrown',
  conflicts: '20 times, last at "hot"',
  'reads too many keys': 'exceeds the 110 keys',
  'writes too many bytes': 'writes too many bytes',
  'uses a missing lease': 'lease not found',
  'adds beyond a bound': 'bound',
} as const;
type Defect = keyof typeof OUTCOMES;

function serviceOf({ client, cluster, sleep }: Scene) {
  const writer = cluster.client('writer');
  return client.ownership.group('cells').service({
    state: { counts: typed<number>() },
    methods: {
      async count({ counts, tx }, defect?: Defect) {
        const count = (counts.get('calls') ?? 0) + 1;
        counts.put('calls', count);
        if (defect === 'slow') await sleep(3_000);
        if (defect === 'hangs') await new Promise(() => {});
        if (defect === 'hangs in a part') tx.include(() => new Promise(() => {}));
        if (defect === 'throws') throw new Error('thrown');
        if (defect === 'conflicts') await tx.get('hot').then(() => otherTask(() => writer.kv.put('hot', '')));
        if (defect === 'reads too many keys') await Promise.all(Array.from({ length: 200 }, (_, i) => tx.get(`k${i}`)));
        if (defect === 'writes too many bytes') tx.put('large', 'x'.repeat(1_900_000));
        if (defect === 'uses a missing lease') tx.put('leased', '', { lease: 7n });
        if (defect === 'adds beyond a bound') tx.include(() => ({ op: op.add('credit', -1, { min: 0 }) }));
        return count;
      },
    },
    queries: { total: ({ counts }) => counts.get('calls') ?? 0 },
  });
}

const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'succeeded',
    ({ message }: Error) => message,
  );

const putKeysOf = ({ success = [] }: TxnRequestInit): string[] =>
  success.flatMap(({ requestPut, requestTxn }) =>
    requestTxn ? putKeysOf(requestTxn) : requestPut ? [textOf(requestPut.key as Uint8Array)] : [],
  );

describe.each(['stored', 'direct'] as const)('with %s calls', (kind) => {
  it.each(Object.keys(OUTCOMES) as Defect[])('a method that is bad (%s) delays no other cell', (defect) =>
    inScene(async (scene) => {
      const service = serviceOf(scene);
      await using worker = await service.serve(QUIET);
      await scene.sleep(5_000);
      let ids = 0;
      const call = (cell: string, input?: Defect): Promise<number> =>
        kind === 'stored'
          ? service.at(cell).count(input, { timeoutMs: 60_000 })
          : (worker.handle(cell, 'count', input, { id: String(ids++), timeoutMs: 60_000 }) as Promise<number>);
      let isOver = false;
      const bad = outcomeOf(call('bad', defect)).finally(() => {
        isOver = true;
      });
      const slowestOf = async (cell: string): Promise<number> => {
        let slowestMs = 0;
        for (let count = 1; count < 5 || !isOver; count++, await scene.sleep(100)) {
          const beganMs = scene.cluster.world.nowMs;
          expect(await call(cell)).toBe(count);
          slowestMs = Math.max(slowestMs, scene.cluster.world.nowMs - beganMs);
        }
        return slowestMs;
      };
      expect(Math.max(...(await Promise.all(GOOD.map(slowestOf))))).toBeLessThan(PROMPT_MS);
      expect(await bad).toContain(OUTCOMES[defect]);
      expect(await call('bad')).toBe(defect === 'slow' ? 2 : 1);
    }),
  );
});

it.each(['uses a missing lease', 'adds beyond a bound'] as const)(
  'the cells that share a request with a method that %s take effect once',
  (defect) =>
    inScene(async (scene) => {
      const service = serviceOf(scene);
      await using worker = await service.serve(QUIET);
      const cells = cellsInLaneOf('bad', 20).toSpliced(10, 0, 'bad');
      for (const cell of cells) await service.at(cell).count();
      await scene.sleep(5_000);
      const sharers: number[] = [];
      intercept((request, send) => {
        const keys = putKeysOf(request);
        const writers = cells.filter((cell) => keys.includes(`${cellKeys('cells', cell).state}counts/calls`));
        if (writers.includes('bad')) sharers.push(writers.length);
        return send();
      });
      const calls = cells.map((cell) => worker.handle(cell, 'count', cell === 'bad' ? defect : undefined, { id: 'a' }));
      expect(await Promise.all(calls.map(outcomeOf))).toEqual(
        cells.map((cell) => (cell === 'bad' ? expect.stringContaining(OUTCOMES[defect]) : 'succeeded')),
      );
      expect(sharers[0]).toBeGreaterThan(1);
      const totals = await Promise.all(cells.map((cell) => service.at(cell).total()));
      expect(totals).toEqual(cells.map((cell) => (cell === 'bad' ? 1 : 2)));
    }),
);

it('a method does not run in the async context of the direct call that has woken its cell', () =>
  inScene(async ({ client }) => {
    const user = new AsyncLocalStorage<string>();
    const service = client.ownership.group('cells').service({ methods: { user: () => user.getStore() ?? 'nobody' } });
    await using worker = await service.serve();
    await service.at(GOOD[0] as string).user();
    const calls = ['ada', 'bob'].map((id) => user.run(id, () => worker.handle('bad', 'user', undefined, { id })));
    expect(await Promise.all(calls)).toEqual(['nobody', 'nobody']);
  }));

it('a thousand cells whose methods hang do not delay another cell', () =>
  inScene(async (scene) => {
    const service = serviceOf(scene);
    await using _ = await service.serve(QUIET);
    await service.at('good').count();
    const hanging = Array.from({ length: 1_000 }, (_, i) =>
      outcomeOf(service.at(`bad-${i}`).count('hangs', { timeoutMs: 60_000 })),
    );
    await scene.sleep(1_000);
    for (const cell of ['good', 'new']) await service.at(cell).count(undefined, { timeoutMs: PROMPT_MS });
    for (const outcome of await Promise.all(hanging)) expect(outcome).toContain(OUTCOMES.hangs);
  }));

it.each([64 * 2 ** 20, 1])(
  'more hanging methods than places delay no other cell, with %i bytes of memory',
  (memoryBytes) =>
    inScene(async (scene) => {
      const service = serviceOf(scene);
      await using _ = await service.serve({ ...QUIET, memoryBytes, timeoutMs: 60_000 });
      await scene.sleep(5_000);
      const [good = '', ...bad] = cellsInLaneOf('bad', 81);
      for (const cell of bad) await service.send(cell).count('hangs');
      await scene.sleep(6_000);
      expect(await service.at(good).count(undefined, { timeoutMs: PROMPT_MS })).toBe(1);
    }),
);
