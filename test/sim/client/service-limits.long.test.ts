// The table of limits in docs/reference/services.md, at each limit and beyond it.

import { expect, it } from 'vitest';
import { type Client, Code, type FinishedCall, typed } from '../../../src/client/index.js';
import { otherTask } from '../../support/client-spies.js';
import { cellKeys } from '../../support/service-keys.js';
import { inScene } from './recipe-scene.js';

const MIB = 2 ** 20;
const HOUR_MS = 3_600_000;
const FULL = { code: Code.resourceExhausted };

const idsOf = (length: number): string[] => Array.from({ length }, (_, i) => `${i}`);

const cellsOf = (client: Client, during: () => unknown = () => {}) => {
  const [jobs, messages] = [client.queue.open<string>('jobs'), client.outbox.open<string>('messages')];
  return client.ownership.group('cells').service({
    state: { texts: typed<string>() },
    stored: { notes: typed<string>() },
    methods: {
      put: ({ texts }, { id, bytes }: { id: string; bytes: number }) => texts.put(id, 'x'.repeat(bytes)),
      putIn: ({ inCell }, cell: string) => inCell(cell).texts.put('foreign', 'x'.repeat(MIB)),
      replace({ texts }, { old, ids, bytes }: { old: string; ids: string[]; bytes: number }) {
        texts.delete(old);
        for (const id of ids) texts.put(id, 'x'.repeat(bytes));
      },
      countTimers: ({ timers }, count: number) => idsOf(count).filter((name) => timers.has(name)).length,
      size: ({ texts }) => [...texts.values()].length,
      async read({ texts, notes, inCell, tx }, { single, others }: { single: number; others: number }) {
        for (const id of idsOf(single)) texts.put(id, '');
        const sources = [notes, tx, inCell('other').texts];
        await Promise.all(idsOf(others).map((id, i) => sources[i % sources.length]?.get(id)));
      },
      add({ tx }, { kind, count }: { kind: string; count: number }) {
        for (const id of idsOf(count)) {
          if (kind === 'messages') messages.addIn(tx, id);
          else jobs.enqueueIn(tx, id, kind === 'jobs' ? {} : { id: `${count}/${id}` });
        }
      },
      setTimer({ timers }, name: string) {
        timers.set(name, HOUR_MS, this.size);
      },
      async wait({ texts }) {
        texts.get('contested');
        await during();
      },
    },
  });
};

it('the state has up to 16 MiB, a call may read all of it, and only others can exceed it', () =>
  inScene(async ({ client }) => {
    const cells = cellsOf(client);
    await using _ = await cells.serve();
    const put = (id: string) => cells.at('a').put({ id, bytes: MIB - 100 });
    for (const id of idsOf(16)) await put(id);
    await expect(put('more')).rejects.toMatchObject(FULL);
    await cells.at('b').putIn('a');
    await cells.collections('a').texts.put('direct', '');
    // A value may still be replaced by one that is not larger.
    await put('0');
    await cells.at('a').replace({ old: '1', ids: ['new'], bytes: MIB - 200 });
    await expect(cells.at('a').replace({ old: '2', ids: ['larger'], bytes: MIB })).rejects.toMatchObject(FULL);
    expect(await cells.at('a').size()).toBe(18);
  }));

it('a call may delete one value to add another in a cell that others have given over 10,000', () =>
  inScene(async ({ client }) => {
    const cells = cellsOf(client);
    const { texts } = cells.collections('a');
    const ids = idsOf(10_002);
    for (let at = 0; at < ids.length; at += 100)
      await client.atomically((tx) => {
        for (const id of ids.slice(at, at + 100)) texts.in(tx).put(id, '');
      });
    await using _ = await cells.serve();
    await cells.at('a').replace({ old: '0', ids: ['a'], bytes: 0 });
    await expect(cells.at('a').replace({ old: '1', ids: ['b', 'c'], bytes: 0 })).rejects.toMatchObject(FULL);
    expect(await cells.at('a').size()).toBe(10_002);
  }));

it.each([0, 64])('a call that compares %i values of its state singly may read the rest of 110 keys', (single) =>
  inScene(async ({ client }) => {
    const cells = cellsOf(client);
    await using _ = await cells.serve();
    await cells.at('a').read({ single, others: 110 - single });
    await expect(cells.at('a').read({ single, others: 128 - single })).rejects.toThrow('exceeds the 110 keys');
  }),
);

it('a call may ask for 110 timers', () =>
  inScene(async ({ client }) => {
    const cells = cellsOf(client);
    await using _ = await cells.serve();
    expect(await cells.at('a').countTimers(110)).toBe(0);
    await expect(cells.at('a').countTimers(128)).rejects.toThrow('exceeds the 110 keys');
  }));

it.each(['messages', 'jobs', 'jobs with IDs'])('a call may add 100 %s, and adds none if they are too many', (kind) =>
  inScene(async ({ client }) => {
    const cells = cellsOf(client);
    await using _ = await cells.serve();
    await cells.at('a').add({ kind, count: 100 });
    await expect(cells.at('a').add({ kind, count: 128 })).rejects.toThrow('its 100 jobs and messages');
    const [{ ready }, { messages }] = [
      await client.queue.open('jobs').status(),
      await client.outbox.open('messages').status(),
    ];
    expect(ready + messages).toBe(100);
  }),
);

it('a process refuses more than 10,000 waiting calls of a cell', () =>
  inScene(async ({ client }) => {
    const cells = cellsOf(client);
    const waiting = Promise.allSettled(idsOf(10_000).map(() => cells.at('a').size()));
    await expect(cells.at('a').size()).rejects.toMatchObject({ ...FULL, retryable: true });
    client.close();
    await waiting;
  }));

it('an owner rejects the newest calls beyond 10,000', () =>
  inScene(async ({ client, sleep }) => {
    const ids = idsOf(10_002);
    for (let at = 0; at < ids.length; at += 100)
      await client.atomically((tx) => {
        for (const id of ids.slice(at, at + 100)) tx.put(`${cellKeys('cells', 'a').calls}size/${id}`, '{}');
      });
    const calls: FinishedCall[] = [];
    await using _ = await cellsOf(client).serve({ onCall: (call) => calls.push(call) });
    while (calls.length < ids.length) await sleep(100);
    expect(calls.filter(({ error }) => error !== undefined)).toMatchObject([
      { id: '10000', error: FULL },
      { id: '10001', error: FULL },
    ]);
  }));

it('an ID and the name of a timer have up to 1,024 characters, and a call waits for up to two minutes', () =>
  inScene(async ({ client }) => {
    const cells = cellsOf(client);
    await using _ = await cells.serve({ onError: () => {} });
    const [longest, tooLong] = ['ü'.repeat(1_024), 'x'.repeat(1_025)];
    for (const cell of [cells.at('a'), cells.send('a')]) {
      await cell.setTimer(longest, { id: longest, timeoutMs: 120_000 });
      await expect(cell.size(undefined, { id: tooLong })).rejects.toThrow('up to 1024 characters');
      await expect(cell.size(undefined, { timeoutMs: 120_001 })).rejects.toThrow('up to 120000');
    }
    await expect(cells.at('a').setTimer(tooLong)).rejects.toThrow('up to 1024 characters');
  }));

it('by default, a call waits for 10 seconds, and a method may take 5', () =>
  inScene(async ({ client, cluster }) => {
    const cells = cellsOf(client, () => new Promise(() => {}));
    const secondsUntil = async (code: Code): Promise<number> => {
      const beganMs = cluster.world.nowMs;
      await expect(cells.at('a').wait()).rejects.toMatchObject({ code, retryable: true });
      return Math.floor((cluster.world.nowMs - beganMs) / 1_000);
    };
    expect(await secondsUntil(Code.deadlineExceeded)).toBe(10);
    await using _ = await cells.serve();
    expect(await secondsUntil(Code.aborted)).toBe(5);
  }));

it('a call that keeps conflicting fails after 20 repetitions, and names the key', () =>
  inScene(async ({ client, cluster }) => {
    const { texts } = cellsOf(cluster.client('other')).collections('a');
    let runs = 0;
    const cells = cellsOf(client, () => otherTask(() => texts.put('contested', `${++runs}`)));
    await using _ = await cells.serve();
    await expect(cells.at('a').wait()).rejects.toMatchObject({
      code: Code.aborted,
      message: expect.stringContaining(`20 times, last at "${texts.prefix}contested"`),
    });
    expect(runs).toBe(21);
  }));
