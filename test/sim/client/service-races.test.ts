// Rare orders of events and odd stored data, none of which may stop a cell or its lane.

import { describe, expect, it } from 'vitest';
import type { TxnRequestInit, TxnResponse } from '../../../proto/gen/rpc.js';
import { type ClientEnvironment, textOf } from '../../../src/client/index.js';
import { MOVED, stampOf } from '../../../src/client/recipes/service/stored/stamps.js';
import { errors } from '../../../src/errors.js';
import { intercept } from '../../support/client-spies.js';
import { cellKeys } from '../../support/service-keys.js';
import { inScene } from './recipe-scene.js';
import { logOf, numbered, QUIET } from './service-log.js';

const A = cellKeys('log', 'a');

const loads = ({ success = [] }: TxnRequestInit): boolean =>
  success.some(({ requestRange }) => textOf(requestRange?.key ?? Buffer.of()) === A.loaded);

const deletesSend = ({ success = [] }: TxnRequestInit): boolean =>
  success.some(({ requestDeleteRange, requestTxn }) =>
    requestTxn ? deletesSend(requestTxn) : textOf(requestDeleteRange?.key ?? Buffer.of()).startsWith(A.sends),
  );

describe('a member whose memory budget holds only a few values', () => {
  const BUDGET_BYTES = 10_000;
  const LARGE = numbered('x'.repeat(1_000), 30);

  const limitResponses = (): void =>
    intercept(async (_, send) => {
      const response = (await send()) as TxnResponse;
      const kvs = response.responses.flatMap(({ responseRange }) => responseRange?.kvs ?? []);
      if (kvs.reduce((sum, { value }) => sum + value.length, 0) <= BUDGET_BYTES) return response;
      throw errors.beyondMemoryBudget(BUDGET_BYTES);
    });

  it('serves a lane that has inherited large calls', () =>
    inScene(async ({ client, sleep }) => {
      const log = logOf(client);
      const calls = Promise.all(LARGE.map((ballast) => log.at('a').count(ballast)));
      await sleep(500);
      limitResponses();
      await using _ = await log.serve(QUIET);
      await calls;
      expect(await log.at('a').total()).toBe(LARGE.length);
    }));

  it('serves a cell with a backlog of large sends', () =>
    inScene(async ({ client, sleep }) => {
      const log = logOf(client);
      for (const ballast of LARGE) await log.send('a').count(ballast);
      limitResponses();
      await using _ = await log.serve(QUIET);
      await sleep(3_000);
      expect(await log.at('a').total()).toBe(LARGE.length);
    }));

  it('loads and queries a cell with a large state', () =>
    inScene(async ({ client }) => {
      const log = logOf(client);
      for (const [i, text] of LARGE.entries()) await log.collections('a').notes.put(String(i), [text]);
      limitResponses();
      await using _ = await log.serve(QUIET);
      await log.at('a').count();
      expect(await log.at('a').total()).toBe(1);
    }));
});

it('a send whose method reads a compacted revision by itself fails, and does not block its cell', () =>
  inScene(async ({ client }) => {
    const { revision } = await client.kv.put('old', '');
    await client.kv.compact((await client.kv.put('old', '')).revision);
    const log = logOf(client, (text) => text === 'history' && client.kv.get('old', { revision }));
    await using _ = await log.serve(QUIET);
    await log.send('a').note('history');
    await log.at('a').note('later');
    expect(await Array.fromAsync(log.sends('a'))).toMatchObject([{ state: 'retrying' }]);
    await expect(log.at('a').note('history')).rejects.toThrow('compacted');
  }));

it('sends keep their order and their attempts while the store refuses every commit of their cell', () =>
  inScene(async ({ client, sleep }) => {
    const log = logOf(client);
    await using _ = await log.serve(QUIET);
    let isRefusing = true;
    intercept((request, send) =>
      isRefusing && deletesSend(request) ? Promise.reject(errors.permissionDenied()) : send(),
    );
    const texts = numbered('send', 3);
    for (const text of texts) await log.send('a').note(text);
    await sleep(5_000);
    isRefusing = false;
    await sleep(15_000);
    expect(await log.at('a').texts()).toEqual(texts);
  }));

it('a cell wakes for its held sends although the hold ends between two looks at the clock', () =>
  inScene(async ({ cluster, sleep }) => {
    // Timers come a little early, and each look at the clock takes time.
    const inner = cluster.connectionOptions('worker').environment as ClientEnvironment;
    let [lagMs, stepMs] = [0, 0];
    const environment: ClientEnvironment = {
      ...inner,
      nowMs: () => {
        lagMs = Math.max(0, lagMs - stepMs);
        return inner.nowMs() - lagMs;
      },
      after: (ms, action) =>
        inner.after(ms, () => {
          if (ms > 9_000 && ms <= 10_000 && stepMs > 0) lagMs = 3;
          action();
        }),
    };
    const log = logOf(cluster.client('worker', { environment }));
    await using _ = await log.serve(QUIET);
    let isRefusing = true;
    intercept((request, send) =>
      isRefusing && deletesSend(request) ? Promise.reject(errors.permissionDenied()) : send(),
    );
    await log.send('a').note('held');
    await sleep(5_000);
    [isRefusing, stepMs] = [false, 2];
    await sleep(15_000);
    expect(await log.at('a').texts()).toEqual(['held']);
  }));

it('a cell that has left its lane does not take its successor with it', () =>
  inScene(async ({ client, sleep }) => {
    const log = logOf(client);
    await using worker = await log.serve(QUIET);
    await sleep(5_000);
    let isFailing = true;
    intercept((request, send) => (isFailing && loads(request) ? Promise.reject(errors.tooManyRequests()) : send()));
    await log.send('a').note('deleted');
    await sleep(3_000);
    await client.kv.deletePrefix(A.sends);
    await sleep(3_000);
    isFailing = false;
    expect(worker.owned).toEqual([]);
    await sleep(60_000);
    await log.at('a').count();
    await sleep(70_000);
    expect(worker.owned).toEqual(['a']);
  }));

it('a migrated send runs after its keys were copied to a store with lower revisions', () =>
  inScene(async ({ client }) => {
    const log = logOf(client);
    await using _ = await log.serve(QUIET);
    await client.kv.put(`${A.sends}${stampOf(2 ** 50, 0, MOVED)}/note`, JSON.stringify({ input: 'copied' }));
    await log.at('a').note('later');
    expect(await log.at('a').texts()).toEqual(['copied', 'later']);
  }));
