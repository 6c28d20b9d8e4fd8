// The wake-ups by which a lane finds the timers and retries of cells that are not in memory.
//
// Invariant: a cell with a timer or a retry has a wake-up that is not later, and a cell without any soon has none.

import { describe, expect, it } from 'vitest';
import { KVService, type RequestOpInit, type TxnRequestInit } from '../../../proto/gen/rpc.js';
import { type Client, Code, RpcError, textOf } from '../../../src/client/index.js';
import { SEND_ATTEMPTS_MAX } from '../../../src/client/recipes/service/stored/failures.js';
import { intercept } from '../../support/client-spies.js';
import { cellKeys, cellsInLaneOf } from '../../support/service-keys.js';
import { inScene } from './recipe-scene.js';
import { logOf, numbered, startWorker, textsOf } from './service-log.js';
import { storeTimer } from './service-store.js';

const KEYS = cellKeys('log', 'a');
const DAY_MS = 86_400_000;
/** With the second budget, a cell leaves memory after each use. */
const BUDGETS = [2 ** 26, 1];
/** More wake-ups than a lane keeps in memory. */
const MANY = 400;

async function wakeKeysOf(client: Client): Promise<string[]> {
  const { kvs } = await client.kv.prefix(KEYS.lane.owner, { keysOnly: true });
  return kvs.map(({ key }) => textOf(key)).filter((key) => key.startsWith(KEYS.lane.due) || key.endsWith('/wake'));
}

const puts = (request: TxnRequestInit, key: string): boolean =>
  (request.success ?? []).some(({ requestTxn, requestPut }: RequestOpInit) =>
    requestTxn === undefined ? requestPut?.key !== undefined && textOf(requestPut.key) === key : puts(requestTxn, key),
  );

describe.each(BUDGETS)('with a budget of %i bytes', (memoryBytes) => {
  it('no wake-up is left behind by timers that run, move or are cancelled', () =>
    inScene(async (scene) => {
      const cell = logOf(scene.client).at('a');
      await startWorker(scene, 'worker', { memoryBytes });
      for (const ms of [DAY_MS, 60_000, 1_000.5, 2_000, 3_000]) {
        await cell.remind({ name: 'moved', ms });
        expect(await wakeKeysOf(scene.client)).toHaveLength(2);
      }
      await cell.remind({ name: 'cancelled', ms: DAY_MS });
      await scene.sleep(4_000);
      expect([await cell.texts(), (await wakeKeysOf(scene.client)).length]).toEqual([['moved'], 2]);
      await cell.cancel('cancelled');
      expect(await wakeKeysOf(scene.client)).toEqual([]);
    }));

  it('no wake-up is left behind by retries, dead letters and their requeues', () =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      const broken = new Set(['send', 'timer']);
      const during = (text: string): unknown => broken.has(text) && Promise.reject(new Error('broken'));
      await startWorker(scene, 'worker', { memoryBytes, during });
      await log.send('a').note('send');
      await storeTimer(scene.client, KEYS, 't', { method: 'note', input: 'timer', failures: SEND_ATTEMPTS_MAX - 1 });
      await scene.sleep(3_000);
      broken.clear();
      await scene.sleep(10_000);
      expect([await log.at('a').texts(), await wakeKeysOf(scene.client)]).toEqual([['send'], []]);
      await log.requeueAll('a');
      await scene.sleep(1_000);
      expect([await log.at('a').texts(), await wakeKeysOf(scene.client)]).toEqual([['send', 'timer'], []]);
    }));

  it("another process's timer is found although its wake-up comes before it is due", () =>
    inScene(async (scene) => {
      const cell = logOf(scene.client).at('a');
      await startWorker(scene, 'worker', { memoryBytes });
      await cell.remind({ name: 'distant', ms: DAY_MS });
      const dueMs = scene.cluster.machine('worker').clock.wallMs() + 150_000;
      await storeTimer(scene.client, KEYS, 't', { method: 'note', input: 'foreign', dueMs });
      await scene.sleep(149_000);
      expect(await cell.texts()).toEqual([]);
      await scene.sleep(2_000);
      expect([await cell.texts(), (await wakeKeysOf(scene.client)).length]).toEqual([['foreign'], 2]);
    }));

  describe.each([
    ['earlier than', 3_000],
    ['later than', 30_000],
  ])('a commit without a response sets a timer %s the wake-up', (_, ms) => {
    it.each(['at once', 'after the call has ended', 'just before the next commit', 'after the next commit'])(
      'and is applied %s',
      (moment) =>
        inScene(async (scene) => {
          const { client, cluster, sleep } = scene;
          const cell = logOf(client).at('a');
          const { worker } = await startWorker(scene, 'worker', { memoryBytes });
          await cell.remind({ name: 'other', ms: 20_000 });
          let isApplying = false;
          let held: TxnRequestInit | undefined;
          let isStored = false;
          const applyIf = async (now: string): Promise<void> => {
            if (now !== moment || held === undefined) return;
            isApplying = true;
            await client.call(KVService.txn, held, 'once');
            isApplying = false;
            isStored = (await client.kv.get(`${KEYS.results}remind/x`)) !== undefined;
          };
          intercept(async (request, send) => {
            if (puts(request, `${KEYS.results}cancel/y`) && !isStored) {
              // The owner cannot learn of the late commit before it has sent its next one.
              cluster.network.cutOneWay('n1', 'worker');
              await applyIf('just before the next commit');
              void sleep(20).then(() => cluster.network.healAll());
            }
            if (isApplying || !puts(request, `${KEYS.timers}doubtful`)) return send();
            if (held === undefined) {
              held = request;
              await applyIf('at once');
            }
            throw new RpcError(Code.unavailable, 'connection lost');
          });
          await worker.handle('a', 'remind', { name: 'doubtful', ms }, { id: 'x', timeoutMs: 500 }).catch(() => {});
          await sleep(1_500);
          await applyIf('after the call has ended');
          await worker.handle('a', 'cancel', 'other', { id: 'y' });
          await applyIf('after the next commit');
          // The next owner has only the store to go by.
          await worker.close();
          await startWorker(scene, 'next', { memoryBytes });
          await sleep(ms + 2_000);
          if (moment !== 'after the next commit') expect(isStored).toBe(true);
          expect([await cell.texts(), await wakeKeysOf(client)]).toEqual([isStored ? ['doubtful'] : [], []]);
        }),
    );
  });
});

it('a wake-up that comes again before the response to its renewal is not forgotten', () =>
  inScene(async (scene) => {
    const cell = logOf(scene.client).at('a');
    await startWorker(scene, 'worker', { memoryBytes: 1 });
    await cell.remind({ name: 'first', ms: 2_000 });
    await cell.remind({ name: 'second', ms: 5_000 });
    await scene.sleep(1_000);
    const { clock } = scene.cluster.machine('worker');
    let renewals = 0;
    intercept(async (request, send) => {
      // The clock goes back while the cell is loaded, so the cell finds nothing due and stores the same wake-up again.
      if (
        renewals === 0 &&
        request.success?.some(({ requestRange }) => textOf(requestRange?.key ?? Buffer.of()) === KEYS.loaded)
      )
        clock.wallOffsetMs = -100;
      const response = await send();
      if (puts(request, KEYS.wake) && renewals++ === 0) await scene.sleep(200);
      return response;
    });
    await scene.sleep(10_000);
    expect([clock.wallOffsetMs, await cell.texts()]).toEqual([-100, ['first', 'second']]);
  }));

describe('more wake-ups than a lane keeps in memory', () => {
  const cells = cellsInLaneOf('a', MANY);

  it('are each found on time, in whatever order they were set', () =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      const lateMs: number[] = [];
      const during = (text: string): number => lateMs.push(scene.cluster.world.nowMs - Number(text));
      const remind = (cell: string, ms: number): Promise<void> =>
        log.at(cell).remind({ name: String(scene.cluster.world.nowMs + ms), ms });
      const { worker } = await startWorker(scene, 'first');
      await log.at('a').noted();
      await Promise.all(cells.map((cell, i) => remind(cell, 10_000 + ((i * 7_919) % 20_000))));
      await worker.close();
      await startWorker(scene, 'second', { during, memoryBytes: 1 });
      await scene.sleep(12_000);
      // These lie before, among and beyond the wake-ups that the lane has read.
      for (const ms of [0, 700, 15_000, 25_000]) await remind(`${cells[ms % MANY]}`, ms);
      await scene.sleep(27_000);
      expect(lateMs).toHaveLength(MANY + 4);
      expect(Math.max(...lateMs)).toBeLessThan(1_000);
      expect(await wakeKeysOf(scene.client)).toEqual([]);
    }));

  it('that are all overdue run once', () =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      const { worker } = await startWorker(scene, 'first');
      await Promise.all(cells.map((cell) => log.at(cell).remind({ name: 'once', ms: 10_000 })));
      await worker.close();
      await scene.sleep(15_000);
      await startWorker(scene, 'second');
      await scene.sleep(5_000);
      expect([await textsOf(log, cells), await wakeKeysOf(scene.client)]).toEqual([cells.map(() => ['once']), []]);
    }));

  it('do not hide a later one while their methods hang', () =>
    inScene(async (scene) => {
      const log = logOf(scene.client);
      await startWorker(scene, 'worker', { during: (text) => text === 'hangs' && new Promise(() => {}) });
      await log.at('a').remind({ name: 'later', ms: 4_000 });
      await Promise.all(cells.slice(0, 300).map((cell) => log.at(cell).remind({ name: 'hangs', ms: 2_000 })));
      await scene.sleep(4_500);
      expect(await log.at('a').texts()).toEqual(['later']);
    }));
});

it('a new owner loads no cell that only waits for a distant timer', () =>
  inScene(async (scene) => {
    const log = logOf(scene.client);
    const first = await startWorker(scene, 'first');
    await Promise.all(numbered('cell-', 300).map((cell) => log.at(cell).remind({ name: 'distant', ms: DAY_MS })));
    await scene.sleep(130_000);
    expect(first.worker.owned).toEqual([]);
    await first.worker.close();
    const { worker } = await startWorker(scene, 'second');
    await scene.sleep(15_000);
    expect(worker.owned).toEqual([]);
    scene.cluster.machine('second').clock.wallOffsetMs = DAY_MS;
    await scene.sleep(15_000);
    expect(await textsOf(log, numbered('cell-', 300))).toEqual(Array(300).fill(['distant']));
  }));
