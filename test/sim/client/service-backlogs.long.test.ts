// Backlogs of sends that are larger than what a worker keeps in memory: their order, their neighbours, and a full quota.

import { describe, expect, it } from 'vitest';
import { LimitsService } from '../../../proto/gen/hexkeep.js';
import { AlarmAction, AlarmType, MaintenanceService } from '../../../proto/gen/rpc.js';
import type { Client } from '../../../src/client/index.js';
import { FAILING_CELLS_MAX, PLACES_MAX, PLACES_MIN } from '../../../src/client/recipes/service/worker/places.js';
import { isQuotaFull } from '../../../src/errors.js';
import { cellKeys, cellOutsideLanesOf, cellsInLaneOf } from '../../support/service-keys.js';
import { inScene } from './recipe-scene.js';
import { type Log, logOf, numbered, QUIET, startWorker, textsOf } from './service-log.js';

/** Several times the window of a cell. */
const LONG = 700;
const MANY_CELLS = 4 * PLACES_MAX;
const HOUR_MS = 3_600_000;

async function sendInTurn(log: Log, cell: string, texts: readonly string[]): Promise<void> {
  for (const text of texts) await log.send(cell).note(text);
}

describe('a backlog that is longer than the window', () => {
  it.each([undefined, 1])('keeps its order while it grows, with a budget of %s bytes', (memoryBytes) =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      const texts = numbered('', 2 * LONG);
      await sendInTurn(log, 'a', texts.slice(0, LONG));
      await startWorker(scene, 'worker', { during: () => scene.sleep(2), ...(memoryBytes && { memoryBytes }) });
      await sendInTurn(log, 'a', texts.slice(LONG));
      await scene.sleep(10_000);
      expect(await log.at('a').texts()).toEqual(texts);
    }),
  );

  it('keeps the order of processes that send one after the other', () =>
    inScene(async (scene) => {
      const idle = logOf(scene.cluster.client('idle'));
      const texts = numbered('', LONG);
      await idle.send('a').note('first');
      await sendInTurn(logOf(scene.client), 'a', texts);
      await logOf(scene.cluster.client('new')).send('a').note('of a new process');
      await scene.sleep(5_000);
      await idle.send('a').note('of an idle process');
      await startWorker(scene, 'worker');
      await scene.sleep(10_000);
      expect(await idle.at('a').texts()).toEqual(['first', ...texts, 'of a new process', 'of an idle process']);
    }));

  it('keeps the order of a cell whose owners have different clocks', () =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      const sent: string[] = [];
      // Each of these owners runs only a few of the sends, so those of all owners wait together.
      for (const hours of [2, 0, 1]) {
        const name = `owner-${hours}`;
        scene.cluster.machine(name).clock.wallOffsetMs = hours * HOUR_MS;
        const { worker } = await startWorker(scene, name, { during: () => scene.sleep(200) });
        const texts = numbered(`${name} `, 300);
        await log.at('a').forward({ to: 'b', texts });
        sent.push(...texts);
        await worker.close();
      }
      expect((await log.at('b').texts()).length).toBeLessThan(300);
      await startWorker(scene, 'last');
      await scene.sleep(10_000);
      expect(await log.at('b').texts()).toEqual(sent);
    }));

  it('keeps its order when its owners crash', () =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      const texts = numbered('', LONG);
      await sendInTurn(log, 'a', texts);
      for (const last of ['200', '450']) {
        await startWorker(scene, `until-${last}`, { during: (text, _, client) => text === last && client.close() });
        await scene.sleep(6_000);
      }
      await startWorker(scene, 'last');
      await scene.sleep(10_000);
      expect(await log.at('a').texts()).toEqual(texts);
    }));

  it('runs before a later call, which does not wait for the sends after it', () =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      await sendInTurn(log, 'a', numbered('before ', LONG));
      const noted = log.at('a').noted(undefined, { timeoutMs: 60_000 });
      await scene.sleep(100);
      await sendInTurn(log, 'a', numbered('after ', LONG));
      await startWorker(scene, 'worker');
      expect(await noted).toBe(LONG);
    }));

  it('runs before a direct call, if it has arisen under the running owner', () =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      const { worker } = await startWorker(scene, 'worker', { during: () => scene.sleep(1) });
      await log.at('a').forward({ to: 'b', texts: numbered('', LONG) });
      await scene.sleep(50);
      expect(await Promise.all([worker.handle('b', 'noted', undefined, { id: 'x' }), log.at('b').noted()])).toEqual([
        LONG,
        LONG,
      ]);
    }));

  it('lets other sends and calls have their turn while a cell that changes no state keeps it growing', () =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      const { worker } = await startWorker(scene, 'worker', { during: () => scene.sleep(10) });
      await scene.sleep(5_000);
      const sender = cellOutsideLanesOf('a');
      let ids = 0;
      const forward = (length: number): Promise<unknown> =>
        worker.handle(sender, 'forward', { to: 'a', texts: numbered('', length) }, { id: String(ids++) });
      for (let i = 0; i < 4; i++) await forward(100);
      await log.send('a').note('other');
      let isOver = false;
      const grow = async (): Promise<void> => {
        for (; !isOver; await scene.sleep(85)) await forward(10);
      };
      const call = log.at('a').noted();
      const end = (): void => {
        isOver = true;
      };
      await Promise.all([call.finally(end), grow()]);
      expect((await log.at('a').texts()).indexOf('other')).toBe(400);
    }));
});

describe('a backlog in some cells', () => {
  it('runs few of them at a time once those that work exceed the budget', () =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      const cells = cellsInLaneOf('a', 2 * PLACES_MAX);
      await Promise.all(cells.map((cell) => log.send(cell).note('send')));
      let running = 0;
      const counts: number[] = [];
      const during = async (): Promise<void> => {
        counts.push(++running);
        await scene.sleep(50);
        running--;
      };
      await startWorker(scene, 'worker', { during, memoryBytes: 1 });
      await scene.sleep(5_000);
      expect(counts).toHaveLength(cells.length);
      expect(Math.max(...counts)).toBeLessThanOrEqual(2 * PLACES_MIN);
    }));

  it('takes up only some of the cells with a due timer while the store refuses all commits', () =>
    inScene(async (scene) => {
      const { client } = scene;
      const log = logOf(client);
      const cells = cellsInLaneOf('a', 2 * FAILING_CELLS_MAX);
      const { worker } = await startWorker(scene, 'worker', { memoryBytes: 1, ttlSeconds: 60 });
      await Promise.all(cells.map((cell) => log.at(cell).remind({ name: 'due', ms: 5_000 })));
      const setAlarm = (action: AlarmAction): Promise<unknown> =>
        client.call(MaintenanceService.alarm, { action, memberID: 1n, alarm: AlarmType.NOSPACE }, 'write');
      await setAlarm(AlarmAction.ACTIVATE);
      await scene.sleep(9_000);
      expect(worker.owned.length).toBeGreaterThanOrEqual(FAILING_CELLS_MAX);
      expect(worker.owned.length).toBeLessThanOrEqual(FAILING_CELLS_MAX + 3 * PLACES_MAX);
      await setAlarm(AlarmAction.DEACTIVATE);
      await scene.sleep(10_000);
      expect(await textsOf(log, cells)).toEqual(cells.map(() => ['due']));
    }));

  it('delays neither the calls nor the sends and timers of others in their lane', () =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      const [quiet = '', ...busy] = cellsInLaneOf('a', 4).toReversed();
      await Promise.all(busy.flatMap((cell) => numbered('', LONG).map((text) => log.send(cell).note(text))));
      await log.send(quiet).note('send');
      await startWorker(scene, 'worker', { during: () => scene.sleep(20) });
      await log.at(quiet).remind({ name: 'timer', ms: 100 }, { timeoutMs: 3_000 });
      await scene.sleep(500);
      expect(await log.at(quiet).texts()).toEqual(['send', 'timer']);
      for (const texts of await textsOf(log, busy)) expect(texts.length).toBeLessThan(LONG / 2);
    }));

  it('does not starve the others when more cells have work than their lane has places', () =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      const cells = cellsInLaneOf('a', MANY_CELLS);
      const texts = numbered('', 12);
      for (const text of texts) await Promise.all(cells.map((cell) => log.send(cell).note(text)));
      const [begun, ended] = [new Set<string>(), new Set<string>()];
      let begunAtFirstEnd = 0;
      const during = (text: string, cell: string): Promise<void> => {
        begun.add(cell);
        if (text === texts.at(-1) && ended.add(cell).size === 1) begunAtFirstEnd = begun.size;
        return scene.sleep(50);
      };
      await startWorker(scene, 'worker', { during, ttlSeconds: 10 });
      await scene.sleep(500);
      await log.at('a').noted(undefined, { timeoutMs: 1_000 });
      expect(ended.size).toBeLessThan(MANY_CELLS / 2);
      while (ended.size < MANY_CELLS) await scene.sleep(1_000);
      await scene.sleep(1_000);
      expect(begunAtFirstEnd).toBe(MANY_CELLS);
      expect(await textsOf(log, cells)).toEqual(cells.map(() => texts));
    }));
});

describe('sends that fill the quota', () => {
  it.each([
    ['bytes', { bytes: 400_000 }, false],
    ['keys', { keys: 1_000 }, false],
    ['bytes, with IDs', { bytes: 400_000 }, true],
  ])('of %s all run, without a failed attempt', (_, limit, hasIds) =>
    inScene(async ({ client, sleep }) => {
      const log = logOf(client);
      const cells = numbered('cell-', 4);
      const setLimit = (of: Client): Promise<unknown> =>
        of.call(LimitsService.set, { limit: { name: 'log', prefix: Buffer.from('log/'), ...limit } }, 'write');
      await setLimit(client);
      await sleep(1_500);
      let stored = 0;
      const fill = async (): Promise<never> => {
        for (; ; stored++) {
          await log
            .send(cells[stored % cells.length] as string)
            .count('x'.repeat(500), hasIds ? { id: `${stored}` } : {});
          await sleep(5);
        }
      };
      await expect(fill()).rejects.toSatisfy(isQuotaFull);
      const failures: unknown[] = [];
      await using _worker = await log.serve({ ...QUIET, onCall: ({ error }) => error && failures.push(error) });
      await sleep(15_000);
      const totals = await Promise.all(cells.map((cell) => log.at(cell).total()));
      expect([totals.reduce((sum, total) => sum + total), failures]).toEqual([stored, []]);
      for (const cell of cells) expect((await client.kv.prefix(cellKeys('log', cell).sends)).kvs).toEqual([]);
    }),
  );
});

describe('a second crash during a backlog', () => {
  it('leaves few suspects, which delay neither the other sends nor calls', () =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      const cells = numbered('cell-', 30);
      const texts = numbered('', 50);
      for (const text of texts) await Promise.all(cells.map((cell) => log.send(cell).note(text)));
      const { client } = await startWorker(scene, 'killed', { during: () => new Promise(() => {}) });
      await scene.sleep(3_000);
      client.close();
      await scene.sleep(3_000);
      await startWorker(scene, 'next', { during: () => scene.sleep(20) });
      // One at a time, all sends would take 30 seconds.
      const noted = await Promise.all(cells.map((cell) => log.at(cell).noted(undefined, { timeoutMs: 5_000 })));
      expect(noted).toEqual(cells.map(() => texts.length));
      expect(await textsOf(log, cells)).toEqual(cells.map(() => texts));
    }));

  it('delays no other cell although the suspects outnumber the places of its lane', () =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      const cells = cellsInLaneOf('a', PLACES_MAX + 10);
      await Promise.all(cells.map((cell) => log.send(cell).note('suspect')));
      const { client } = await startWorker(scene, 'killed', { during: () => new Promise(() => {}) });
      await scene.sleep(3_000);
      client.close();
      await scene.sleep(3_000);
      let [running, runningMax] = [0, 0];
      const during = async (): Promise<void> => {
        runningMax = Math.max(runningMax, ++running);
        await scene.sleep(200);
        running--;
      };
      await startWorker(scene, 'next', { during });
      await scene.sleep(500);
      await log.at('a').noted(undefined, { timeoutMs: 150 });
      await scene.sleep(20_000);
      expect([await textsOf(log, cells), runningMax]).toEqual([cells.map(() => ['suspect']), 1]);
    }));

  it('makes a dead letter of the guilty send only', () =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      const cells = ['a', ...cellsInLaneOf('a', 3)];
      const texts = numbered('', 200);
      for (const text of texts) await Promise.all(cells.map((cell) => log.send(cell).note(text)));
      let crashes = 0;
      const during = (text: string, cell: string, client: Client): unknown => {
        if (text !== '150' || cell !== 'a') return undefined;
        crashes++;
        client.close();
        return new Promise(() => {});
      };
      for (let i = 0; i < 5; i++) await startWorker(scene, `worker-${i}`, { during });
      await scene.sleep(30_000);
      expect(crashes).toBeLessThanOrEqual(3);
      expect(await textsOf(log, cells)).toEqual([texts.toSpliced(150, 1), texts, texts, texts]);
      expect(await Array.fromAsync(log.deadLetters('a'))).toMatchObject([{ input: '150' }]);
    }));
});
