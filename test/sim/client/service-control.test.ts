// Timers that repeat, the control of waiting work, and the listing and deletion of cells.

import { expect, it } from 'vitest';
import { type Client, type TimerTime, typed } from '../../../src/client/index.js';
import { cellKeys } from '../../support/service-keys.js';
import { collect, inScene } from './recipe-scene.js';

const QUIET = { onError: () => {} };

function metersOf(client: Client, faults = { isBroken: false }) {
  return client.ownership.group('meters').service({
    state: { reads: typed<number[]>() },
    stored: { notes: typed<string>() },
    methods: {
      start({ timers, now }, when: TimerTime): number {
        timers.set('read', when, this.read);
        return now;
      },
      read({ reads, now }) {
        if (faults.isBroken) throw new Error('broken');
        reads.put('all', [...(reads.get('all') ?? []), now]);
      },
      fill({ notes, timers, reads }): void {
        notes.put('1', 'note');
        reads.put('all', []);
        timers.set('far', 1e9, this.read);
      },
      end({ deleteCell, reads, send, timers, cell }, throws: boolean): void {
        deleteCell();
        reads.put('late', []);
        timers.set('late', 10, this.read);
        for (const one of [cell, 'witness']) send(one, this.read);
        if (throws) throw new Error('kept');
      },
    },
    queries: { reads: ({ reads }) => reads.get('all') ?? [] },
  });
}

const keysUnder = async (client: Client, prefix: string): Promise<string[]> =>
  (await client.kv.prefix(prefix)).kvs.map(({ key }) => Buffer.from(key).toString());

it('repeats a timer in its rhythm, runs missed ticks once, and goes on after failures', () =>
  inScene(async ({ client, sleep }) => {
    const faults = { isBroken: false };
    const meters = metersOf(client, faults);
    const worker = await meters.serve();
    const startMs = await meters.at('m').start({ everyMs: 5_000 });
    await sleep(11_000);
    await worker.close();
    await sleep(21_000);
    await using _ = await meters.serve(QUIET);
    await sleep(4_000);
    faults.isBroken = true;
    await sleep(100_000);
    expect(await collect(meters.sends('m'))).toMatchObject([{ state: 'retrying', repeat: { everyMs: 5_000 } }]);
    faults.isBroken = false;
    await sleep(10_000);
    // The tick of second 135 has failed, and a retry has made up for it.
    const seconds = (await meters.at('m').reads()).map((ms) => Math.floor((ms - startMs) / 1_000));
    expect(seconds).toEqual([5, 10, 32, 35, 137, 140, 145]);
    expect(await collect(meters.sends('m'))).toMatchObject([{ state: 'pending', failures: 0, error: undefined }]);
  }));

it.each([{ everyMs: 2_000 }, { everyMs: 2_000, at: 0 }, { cron: '*/2 * * * * *' }])(
  'keeps the ticks of %j if it is set again',
  (when) =>
    inScene(async ({ client, sleep }) => {
      const meters = metersOf(client);
      await using _ = await meters.serve();
      await meters.at('m').start(when);
      await sleep(10);
      const before = (await meters.at('m').reads()).length;
      for (let i = 0; i < 20; i++) await Promise.all([meters.at('m').start(when), sleep(500)]);
      expect((await meters.at('m').reads()).length - before).toBe(5);
    }),
);

it('gives each tick all attempts, and keeps a timer whose rule it cannot read', () =>
  inScene(async ({ client, sleep }) => {
    let runs = 0;
    const service = client.ownership.group('nightly').service({
      attemptsMax: 3,
      retryDelayMs: 20,
      methods: {
        start({ timers }): void {
          timers.set('t', { everyMs: 5_000 }, this.fail);
        },
        fail() {
          throw new Error(`run ${++runs}`);
        },
      },
    });
    await using _ = await service.serve(QUIET);
    await service.at('a').start();
    await sleep(16_000);
    expect(runs).toBe(9);
    const key = `${cellKeys('nightly', 'a').timers}t`;
    await client.kv.put(
      key,
      JSON.stringify({ method: 'fail', dueMs: 9e12, repeat: { cron: '* * * * *', timeZone: 'Mars' } }),
    );
    await service.runNow('a', 'timers/t');
    await sleep(1_000);
    expect([runs, await collect(service.deadLetters('a'))]).toMatchObject([
      9,
      [{ error: expect.stringContaining('Mars') }],
    ]);
  }));

it.each([-5_000, { at: 0 }])('runs a timer for %j at once', (when) =>
  inScene(async ({ client, sleep }) => {
    const meters = metersOf(client);
    await using _ = await meters.serve();
    await meters.at('m').start(when);
    await sleep(100);
    expect([(await meters.at('m').reads()).length, await collect(meters.sends('m'))]).toEqual([1, []]);
  }),
);

it('lists, runs and cancels the sends and timers of all cells', () =>
  inScene(async ({ client, sleep }) => {
    const faults = { isBroken: true };
    const meters = metersOf(client, faults);
    await meters.send('queued').read();
    await meters.send('queued').read(undefined, { id: 'chosen' });
    const queued = await collect(meters.allSends());
    for (const { cell, id } of queued)
      expect([await meters.cancel(cell, id), await meters.cancel(cell, id)]).toEqual([true, false]);
    expect([queued.length, await keysUnder(client, 'meters/.lane')]).toEqual([2, []]);

    await using _ = await meters.serve(QUIET);
    for (const cell of ['a', 'b']) await meters.at(cell).fill();
    await meters.send('c').read(undefined, { id: 'failing' });
    await sleep(40_000);
    const waiting = (await collect(meters.allSends())).map(({ cell, id, state }) => `${cell} ${id} ${state}`);
    expect(waiting.sort()).toEqual(['a timers/far pending', 'b timers/far pending', 'c sends/read/failing retrying']);
    faults.isBroken = false;
    const done = [
      meters.runNow('a', 'timers/far'),
      meters.cancel('b', 'timers/far'),
      meters.runNow('c', 'sends/read/failing'),
    ];
    expect([await Promise.all(done), await meters.runNow('b', 'timers/far')]).toEqual([[true, true, true], false]);
    await sleep(200);
    const counts = await Promise.all(['a', 'b', 'c'].map(async (cell) => (await meters.at(cell).reads()).length));
    expect([counts, await collect(meters.allSends())]).toEqual([[1, 0, 1], []]);
  }));

it.each([1, 3])('deletes a cell from a method and from outside, in %i partitions', (partitions) =>
  inScene(
    async ({ client, sleep }) => {
      const meters = metersOf(client);
      const worker = await meters.serve();
      for (const cell of ['a', 'ab', 'b']) await meters.at(cell).fill();
      await expect(meters.at('a').end(true)).rejects.toThrow('kept');
      expect((await collect(meters.cells())).sort()).toEqual(['a', 'ab', 'b']);
      await meters.at('a').end(false);
      expect([await meters.deleteCell('b'), await meters.deleteCell('b')]).toEqual([true, false]);
      await sleep(1_000);
      expect((await collect(meters.cells())).sort()).toEqual(['ab', 'witness']);
      expect((await keysUnder(client, 'meters/.lane')).filter((key) => key.includes('/due/'))).toHaveLength(1);
      await meters.at('a').read();
      expect(await meters.at('a').reads()).toHaveLength(1);

      await expect(meters.deleteService()).rejects.toThrow('still has the worker');
      await worker.close();
      await client.kv.put('meters/mine', '');
      await meters.deleteService();
      expect(await keysUnder(client, 'meters/')).toEqual(['meters/mine']);
      await using _ = await meters.serve();
      expect(await meters.at('ab').reads()).toEqual([]);
    },
    1,
    partitions,
  ),
);
