// The migration of a service's keys from 0.6.0, with crashes, several workers, old callers, large cells and placement rules.
//
// Invariant: every value, call, send and timer arrives once and in its order, and a query never sees a part of a cell.

import { afterEach, expect, it, vi } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { type Client, Code, op } from '../../../src/client/index.js';
import { Kv } from '../../../src/client/kv/kv.js';
import { Layout } from '../../../src/client/recipes/ownership/layout.js';
import { Mover } from '../../../src/client/recipes/service/migration/mover.js';
import { oldKeysOfGroup } from '../../../src/client/recipes/service/migration/old-keys.js';
import { FIVE, regionsTest } from '../../support/harness/regions-test.js';
import { seeds } from '../../support/seeds.js';
import { inScene, type Scene } from './recipe-scene.js';
import { diaryOf, expectMigrated, keysOfCells, OldProgram, TOMBSTONE, writeOldGroup } from './service-old-keys.js';

afterEach(() => void vi.restoreAllMocks());

const onError = (): void => {};

/** A client that crashes at one of its requests, either while that is on its way or before it has read the response. */
function crashingAt({ cluster }: Scene, request: number, isAnswered: boolean): Client {
  let requests = 0;
  const crash = (): void => queueMicrotask(() => client.close());
  const onAttempt = () => {
    if (++requests !== request) return undefined;
    return isAnswered ? crash : void crash();
  };
  const client = cluster.client('crashing', { onAttempt });
  return client;
}

for (const seed of seeds(2))
  it(`survives a crash at every request, seed ${seed}`, async () => {
    let request = 0;
    for (let hasCrashed = true; hasCrashed;) {
      request++;
      const test = async (scene: Scene): Promise<void> => {
        const { client, sleep } = scene;
        const old = await writeOldGroup(client, 'diary', 3, new SimRandom(seed));
        const first = crashingAt(scene, request, (seed + request) % 2 === 0);
        await diaryOf(first).serve({ onError }).catch(onError);
        first.close();
        await sleep(100);
        hasCrashed = (await client.kv.getText('diary/.group/format')) !== '{"lanes":64}';
        await diaryOf(client).serve();
        await sleep(15_000);
        await expectMigrated(client, old);
      };
      await inScene(test, 1, seed % 2 === 0 ? 4 : 1);
    }
    expect(request).toBeGreaterThan(15);
  });

for (const seed of seeds(20))
  it(`several workers migrate while old callers send and members crash, seed ${seed}`, () =>
    inScene(
      async ({ client, cluster, sleep }) => {
        const random = new SimRandom(seed);
        const group = await writeOldGroup(client, 'diary', 12, random);
        const old = new OldProgram(cluster.client('old', { retryWrites: true, callTimeoutMs: 40_000 }));
        await old.put('late/owner/state/log/all', ['first']);
        const sent = ['first'];
        const send = async (): Promise<void> => {
          for (let n = 0; n < 60; n++) {
            const texts = Array.from({ length: 1 + random.below(3) }, (_, i) => `${n}.${i}`);
            await old.send('late', texts);
            sent.push(...texts);
            await sleep(random.below(n % 10 === 9 ? 2_000 : 20));
          }
        };
        const serve = async (name: string): Promise<void> => {
          await sleep(random.below(50));
          const diary = diaryOf(cluster.client(name));
          while (!(await diary.serve({ name, onError }).catch(onError))) await sleep(200);
        };
        const restartMember = async (): Promise<void> => {
          await sleep(50 + random.below(200));
          const member = `n${1 + random.below(3)}`;
          cluster.crash(member);
          await sleep(random.below(7_000));
          await cluster.start(member);
        };
        const query = async (): Promise<void> => {
          const notes = await diaryOf(cluster.client('reader')).at('late').notes(undefined, { timeoutMs: 60_000 });
          expect(notes[0]).toBe('first');
        };
        await Promise.all([send(), serve('w1'), serve('w2'), serve('w3'), restartMember(), query()]);
        await sleep(20_000);
        expect(await diaryOf(client).at('late').notes()).toEqual(sent);
        expect(await client.kv.getText('diary/late/owner/state/log/all')).toBe(TOMBSTONE);
        await client.kv.delete('diary/late/owner/state/log/all');
        await expectMigrated(client, group);
      },
      3,
      seed % 2 === 0 ? 4 : 1,
    ));

for (const seed of seeds(10))
  it(`two workers may move the same keys at once, seed ${seed}`, () =>
    inScene(async ({ client, cluster, sleep }) => {
      const random = new SimRandom(seed);
      const group = await writeOldGroup(client, 'diary', 20, random);
      // A worker that was paused goes on for a moment after another has taken over.
      const move = async (name: string): Promise<void> => {
        const connection = cluster.connection(name);
        const access = { connection, kv: new Kv(connection), watches: client.watch, layout: new Layout('diary') };
        const mover = new Mover(access, new AbortController().signal, { onMoved: () => sleep(random.below(3)) });
        await mover.move(oldKeysOfGroup(access, mover.send), Number.MAX_SAFE_INTEGER);
      };
      await Promise.all([move('first'), move('second')]);
      await diaryOf(client).serve();
      await sleep(5_000);
      await expectMigrated(client, group);
    }));

it('moves a large cell, large values and hundreds of sends of one commit, and shows its progress', () =>
  inScene(async ({ client, sleep }) => {
    const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(onError);
    const old = new OldProgram(client);
    const guests = Array.from({ length: 2_500 }, (_, i) => i);
    for (const n of guests) await old.put(`a/owner/state/guests/${9_999 - n}`, n);
    for (let n = 0; n < 6; n++) await old.put(`a/stored/pages/${n}`, 'x'.repeat(1_000_000));
    const texts = Array.from({ length: 400 }, (_, order) => `send ${order}`);
    const puts = texts.map((input, order) =>
      op.put(`diary/b/owner/sends/note/${999 - order}`, JSON.stringify({ input, order })),
    );
    const nested = [0, 100, 200, 300].map((at) => op.txn({ success: puts.slice(at, at + 100) }));
    await client.kv
      .txn()
      .do(...nested)
      .commit();
    const formats = client.watch.key('diary/.group/format');
    await sleep(100);
    const diary = diaryOf(client);
    await diary.serve();
    await sleep(10_000);
    expect(await diary.at('a').guestList()).toEqual(guests);
    expect(await diary.at('b').notes()).toEqual(texts);
    expect(await diary.collections('a').pages.get('5')).toHaveLength(1_000_000);
    const shown: number[] = [];
    for await (const { events } of formats) {
      const progress = events.map(({ kv }) => JSON.parse(Buffer.from(kv?.value ?? '').toString()).moving);
      shown.push(...progress.filter((moving) => moving?.total === 2_906).map(({ keys }) => keys));
      if (progress.includes(undefined)) break;
    }
    expect(new Set(shown).size).toBeGreaterThan(3);
    expect(warnings).toHaveBeenCalledWith(expect.stringContaining('of 2906 keys have moved'), {
      code: 'HEXKEEP_MIGRATION',
    });
  }));

regionsTest('refuses a placement rule of one cell, and accepts one of the whole group', FIVE, async (scene) => {
  const client = scene.client('eu');
  await scene.wait(client.placement.set('diary/a/', { regions: ['eu'] }));
  await scene.wait(new OldProgram(client).put('a/owner/state/log/all', ['old']));
  const diary = diaryOf(client);
  await expect(scene.wait(diary.serve())).rejects.toMatchObject({
    code: Code.failedPrecondition,
    message: expect.stringContaining('"diary/a/" covers a single cell'),
  });
  expect(await scene.wait(keysOfCells(client))).toEqual(['a/owner/state/log/all']);
  await scene.wait(client.placement.remove('diary/a/'));
  await scene.wait(client.placement.set('diary/', { regions: ['eu'] }));
  const worker = await scene.wait(diary.serve());
  expect(await scene.wait(diary.at('a').notes())).toEqual(['old']);
  await scene.wait(worker.close());
});
