// How an operator sees the sends and timers of a service, and requeues or discards those that have failed.

import { describe, expect, it } from 'vitest';
import { LimitsService } from '../../../proto/gen/hexkeep.js';
import { AlarmAction, AlarmType, MaintenanceService } from '../../../proto/gen/rpc.js';
import { type Client, op, prefixRange } from '../../../src/client/index.js';
import { Layout } from '../../../src/client/recipes/ownership/layout.js';
import { inspectGroup } from '../../../src/client/recipes/service/status/status.js';
import { SEND_ATTEMPTS_MAX } from '../../../src/client/recipes/service/stored/failures.js';
import { REPORT_CELLS_MAX } from '../../../src/client/recipes/service/worker/reporter.js';
import { readerOf } from '../../../src/client/recipes/shared/connection-reader.js';
import type { Reader } from '../../../src/client/recipes/shared/reader.js';
import { diagnoseRecipes } from '../../../src/client/recipes/status/findings.js';
import { findRecipes } from '../../../src/client/recipes/status/search.js';
import { errors, isQuotaFull } from '../../../src/errors.js';
import { cellKeys } from '../../support/service-keys.js';
import { collect, inScene, type Scene } from './recipe-scene.js';

const QUIET = { name: 'anna', onError: (): void => {} };
const DEAD = { failures: SEND_ATTEMPTS_MAX, error: 'broken' };
const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

/** `note` throws while `world.isBroken`, and otherwise adds its input to `world.notes`. */
function serviceOf(client: Client) {
  const world = { isBroken: false, notes: [] as unknown[] };
  const service = client.ownership.group('g').service({
    methods: {
      note(_, input: unknown) {
        if (world.isBroken) throw new Error('broken');
        world.notes.push(input);
      },
      remind({ timers }, ms: number) {
        timers.set('t', ms, this.note, 'timer');
      },
    },
  });
  return { service, world };
}

const keysOf = (cell: string) => cellKeys('g', cell);

/** Stores records by their keys, in this order. It adds no wake-ups. */
async function store(client: Client, records: readonly (readonly [key: string, record: object])[]): Promise<void> {
  const puts = records.map(([key, record], order) => op.put(key, JSON.stringify({ order, ...record })));
  for (let at = 0; at < puts.length; at += 100)
    await client.kv
      .txn()
      .do(...puts.slice(at, at + 100))
      .commit();
}

const readerIn = ({ cluster }: Scene): Reader => readerOf(cluster.connection('main'), {});
const statusIn = async (scene: Scene, reader = readerIn(scene)) =>
  (await inspectGroup(reader, new Layout('g'))).service;

async function findingsOf(scene: Scene): Promise<string[]> {
  const reader = readerIn(scene);
  const { findings } = await diagnoseRecipes(reader, findRecipes(reader, Buffer.of(), [prefixRange('')]));
  return findings.map(({ check, cause, action }) => `${check}: ${cause} ${action}`);
}

describe('the library', () => {
  it('lists each state, and changes only dead letters', () =>
    inScene(async (scene) => {
      const { service } = serviceOf(scene.client);
      await service.send('a').note({ n: 1 }, { id: 'x/1' });
      await store(scene.client, [
        [`${keysOf('a').retries}note/y`, { input: 2, dueMs: 7, failures: 3, error: 'busy' }],
        [`${keysOf('a').dead}timers/t/1`, { method: 'note', input: 3, dueMs: 9, ...DEAD }],
        [`${keysOf('a').state}values/v`, DEAD],
      ]);
      const all = await collect(service.sends('a'));
      expect(all).toEqual(
        [
          { id: 'sends/note/x/1', kind: 'send', state: 'pending', method: 'note', input: { n: 1 }, failures: 0 },
          {
            id: 'sends/note/y',
            kind: 'send',
            state: 'retrying',
            method: 'note',
            input: 2,
            dueMs: 7,
            failures: 3,
            error: 'busy',
          },
          { id: 'timers/t/1', kind: 'timer', state: 'failed', method: 'note', input: 3, failures: 12, error: 'broken' },
        ].map((one) => ({ cell: 'a', ...one })),
      );
      expect(await collect(service.deadLetters('a'))).toEqual(all.slice(2));
      for (const id of ['sends/note/x/1', 'sends/note/y', 'timers/missing', 'state/values/v'])
        expect([await service.requeue('a', id), await service.discard('a', id)]).toEqual([false, false]);
      expect([await service.discard('a', 'timers/t/1'), await service.discard('a', 'timers/t/1')]).toEqual([
        true,
        false,
      ]);
      expect(await collect(service.sends('a'))).toEqual(all.slice(0, 2));
      await expect(service.requeueAll('a/b')).rejects.toThrow(TypeError);
      await expect(service.discard('a', '')).rejects.toThrow(TypeError);
    }));

  it('gives a requeued timer all its attempts', () =>
    inScene(async ({ client, sleep }) => {
      const { service, world } = serviceOf(client);
      await store(client, [[`${keysOf('a').dead}timers/t`, { method: 'note', input: 'late', dueMs: 1, ...DEAD }]]);
      await using _ = await service.serve(QUIET);
      world.isBroken = true;
      expect(await service.requeue('a', 'timers/t')).toBe(true);
      await sleep(5_000);
      const [retrying] = await collect(service.sends('a'));
      expect(retrying).toMatchObject({ state: 'retrying', error: 'broken' });
      expect(retrying?.failures).toBeLessThan(SEND_ATTEMPTS_MAX);
      world.isBroken = false;
      await sleep(60_000);
      expect([world.notes, await collect(service.sends('a'))]).toEqual([['late'], []]);
    }));

  it.each(['requeue', 'discard', 'requeueAll', 'discardAll'] as const)(
    '%s leaves a timer alone that was set after the read',
    (remedy) =>
      inScene(async ({ client, cluster }) => {
        const operator = cluster.client('operator');
        const { service } = serviceOf(operator);
        const newer = { method: 'note', input: 'newer', dueMs: 2 ** 50 };
        await store(client, [[`${keysOf('a').dead}timers/t`, { method: 'note', ...DEAD }]]);
        for (const name of ['get', 'range'] as const) {
          const read = operator.kv[name].bind(operator.kv) as (...args: unknown[]) => Promise<unknown>;
          const readAndReplace = async (...args: unknown[]): Promise<unknown> => {
            const response = await read(...args);
            if (String(args[0]).includes('timers')) {
              const { dead, timers } = keysOf('a');
              const set = [op.delete(`${dead}timers/t`), op.put(`${timers}t`, JSON.stringify(newer))];
              await client.kv
                .txn()
                .do(...set)
                .commit();
            }
            return response;
          };
          Object.assign(operator.kv, { [name]: readAndReplace });
        }
        const isAll = remedy === 'requeueAll' || remedy === 'discardAll';
        expect(await (isAll ? service[remedy]('a') : service[remedy]('a', 'timers/t'))).toBe(isAll ? 0 : false);
        expect(await collect(serviceOf(client).service.sends('a'))).toMatchObject([{ ...newer, state: 'pending' }]);
      }),
  );

  it('requeues no dead timer over a live one of its name', () =>
    inScene(async ({ client }) => {
      const { service } = serviceOf(client);
      await store(client, [
        [`${keysOf('a').dead}timers/t`, { method: 'note', ...DEAD }],
        [`${keysOf('a').timers}t`, { method: 'note', input: 'live', dueMs: 2 ** 50 }],
      ]);
      expect([await service.requeue('a', 'timers/t'), await service.requeueAll('a')]).toEqual([false, 0]);
      expect(await collect(service.sends('a'))).toMatchObject([{ input: 'live' }, { state: 'failed' }]);
    }));

  it('keeps the ID of a dead letter in use until it is discarded, and keeps the order of real failures', () =>
    inScene(async ({ client, sleep }) => {
      const { service, world } = serviceOf(client);
      const ids = ['z', 'y', 'x', 'w'];
      await using _ = await service.serve(QUIET);
      world.isBroken = true;
      for (const id of ids) await service.send('a').note(id, { id });
      await sleep(500);
      // Their last attempts come in the order of their names.
      for (const { key, value } of (await client.kv.prefix(keysOf('a').retries)).kvs) {
        const record = JSON.parse(Buffer.from(value).toString());
        await client.kv.put(key, JSON.stringify({ ...record, failures: SEND_ATTEMPTS_MAX - 1, dueMs: 1 }));
        await client.kv.put(keysOf('a').due(1, 'test'), '');
      }
      await sleep(5_000);
      expect(await collect(service.deadLetters('a'))).toHaveLength(4);
      world.isBroken = false;
      await expect(service.send('a').note('other', { id: 'x' })).rejects.toThrow('another input');
      expect([await service.discard('a', 'sends/note/x'), await service.requeueAll('a')]).toEqual([true, 3]);
      await sleep(1_000);
      await service.send('a').note('other', { id: 'x' });
      await sleep(1_000);
      expect(world.notes).toEqual(['z', 'y', 'w', 'other']);
      const { ids: markers, lane } = keysOf('a');
      for (const prefix of [markers, lane.due]) expect((await client.kv.prefix(prefix)).kvs).toEqual([]);
    }));

  it('requeues thousands in the order in which they were made, and large ones too', () =>
    inScene(async ({ client, sleep }) => {
      const { service, world } = serviceOf(client);
      const inputs = upTo(2_000);
      const letterOf = (input: number) =>
        [`${keysOf('a').dead}sends/note/${input}`, { input, made: String(input).padStart(4, '0'), ...DEAD }] as const;
      await store(
        client,
        inputs.map((input) => letterOf(input)),
      );
      // The last failures came in another order.
      await store(client, [letterOf(0)]);
      for (const i of upTo(5))
        await store(client, [[`${keysOf('b').dead}sends/note/${i}`, { input: 'x'.repeat(400_000), ...DEAD }]]);
      expect([await service.requeueAll('a'), await service.requeueAll('a')]).toEqual([2_000, 0]);
      await using _ = await service.serve(QUIET);
      await sleep(10_000);
      expect(world.notes).toEqual(inputs);
      expect(await service.requeueAll('b')).toBe(5);
    }));

  it('requeues and discards at a full quota, and discards under an alarm without a reserve', () =>
    inScene(async ({ client, sleep }) => {
      const { service } = serviceOf(client);
      await store(
        client,
        ['a', 'b', 'c'].flatMap((cell) => upTo(70).map((i) => [`${keysOf(cell).dead}sends/note/${i}`, DEAD] as const)),
      );
      await client.call(LimitsService.set, { limit: { name: 'g', prefix: Buffer.from('g/'), keys: 1 } }, 'write');
      await sleep(1_500);
      await expect(service.send('a').note(1)).rejects.toSatisfy(isQuotaFull);
      expect([await service.requeueAll('a'), await service.discardAll('b')]).toEqual([70, 70]);
      const alarm = { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberID: 1n };
      await client.call(MaintenanceService.alarm, alarm, 'write');
      await expect(service.requeueAll('c')).rejects.toSatisfy(errors.noSpace.is);
      expect(await service.discardAll('c')).toBe(70);
    }));
});

describe('the status', () => {
  it('shows dead letters until they are gone, also without a worker', () =>
    inScene(async (scene) => {
      const { client, sleep } = scene;
      const { service, world } = serviceOf(client);
      const worker = await service.serve(QUIET);
      await service.at('a').remind(1_000_000);
      world.isBroken = true;
      await store(
        client,
        upTo(200).map((i) => [`${keysOf('a').retries}note/${i}`, { failures: SEND_ATTEMPTS_MAX - 1, dueMs: 1 }]),
      );
      await client.kv.put(keysOf('a').due(1, 'test'), '');
      await sleep(150_000);
      const expected = { cell: 'a', health: 'dead-letters', waiting: 0, deadLetters: 200 };
      expect(await statusIn(scene)).toMatchObject({ cells: [expected], total: { deadLetters: 200 } });
      expect(await findingsOf(scene)).toEqual([
        expect.stringMatching(/^cell-dead-letters: .*The cell "a" has 200 dead letters.*kvctl service retry/),
      ]);
      await worker.close();
      expect((await statusIn(scene))?.cells).toMatchObject([{ health: 'dead-letters', worker: undefined, waiting: 0 }]);
      await using _ = await service.serve(QUIET);
      await sleep(6_000);
      await service.discardAll('a');
      await sleep(6_000);
      expect([(await statusIn(scene))?.cells, await findingsOf(scene)]).toEqual([[], []]);
    }));

  it('counts each dead letter once, also in more cells than a report has space for', () =>
    inScene(async (scene) => {
      const cells = upTo(REPORT_CELLS_MAX + 10).map((i) => `c${i}`);
      await store(
        scene.client,
        cells.map((cell) => [`${keysOf(cell).dead}sends/note/1`, DEAD]),
      );
      await using _ = await serviceOf(scene.client).service.serve(QUIET);
      await scene.sleep(11_000);
      expect((await statusIn(scene))?.total.deadLetters).toBe(cells.length);
    }));

  it('takes repeated failures for faults, and the wait for a retry for no stall', () =>
    inScene(async (scene) => {
      const { service, world } = serviceOf(scene.client);
      await using _ = await service.serve(QUIET);
      world.isBroken = true;
      await service.send('a').note(1);
      for (let i = 0; i < 50; i++) {
        await scene.sleep(1_000);
        expect((await statusIn(scene))?.total.oldestMs).toBeLessThan(1_000);
      }
      const [cell] = (await statusIn(scene))?.cells ?? [];
      expect(cell).toMatchObject({ health: 'failing', waiting: 0, oldestMs: 0, failures: { method: 1 } });
      expect(cell?.failures.retry).toBeGreaterThanOrEqual(3);
    }));

  it('shows the sends and overdue timers that no owner runs as waiting', () =>
    inScene(async (scene) => {
      const { client, sleep } = scene;
      const { service } = serviceOf(client);
      const worker = await service.serve(QUIET);
      await service.at('overdue').remind(2_000);
      await service.at('later').remind(100_000);
      await worker.close();
      await Promise.all(upTo(300).map((i) => service.send('sent').note(i)));
      const dueMs = readerIn(scene).wallMs() + 100_000;
      await store(client, [[`${keysOf('later').retries}note/1`, { failures: 8, dueMs }]]);
      await client.kv.put(keysOf('later').due(dueMs, 'test'), '');
      await sleep(10_000);
      expect((await statusIn(scene))?.cells).toMatchObject([
        { cell: 'sent', health: 'stalled', waiting: 300 },
        { cell: 'overdue', health: 'stalled', waiting: 1 },
      ]);
    }));
});
