// The migration of a service's keys from 0.6.0: what it moves, what it refuses, and who waits for it.

import { expect, it } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { LimitsService } from '../../../proto/gen/hexkeep.js';
import { type Client, Code, op, type Session, typed } from '../../../src/client/index.js';
import { Kv } from '../../../src/client/kv/kv.js';
import type { GroupAccess } from '../../../src/client/recipes/ownership/context.js';
import { LANES } from '../../../src/client/recipes/ownership/lanes.js';
import { Layout } from '../../../src/client/recipes/ownership/layout.js';
import { hasOldKeys } from '../../../src/client/recipes/service/migration/old-keys.js';
import { finishUpgrade } from '../../../src/client/recipes/service/migration/upgrade.js';
import { inspectGroup } from '../../../src/client/recipes/service/status/status.js';
import { readerOf } from '../../../src/client/recipes/shared/connection-reader.js';
import { cellKeys } from '../../support/service-keys.js';
import { collect, inScene, type Scene } from './recipe-scene.js';
import { DISTANT_MS, diaryOf, expectMigrated, keysOfCells, OldProgram, writeOldGroup } from './service-old-keys.js';

const FORMAT = 'diary/.group/format';
const BRIEFLY = { timeoutMs: 1_000 };

const failure = (code: Code, text: string) => ({ code, message: expect.stringContaining(text) });

function accessOf({ client, cluster }: Pick<Scene, 'client' | 'cluster'>): GroupAccess {
  const connection = cluster.connection('operator');
  return { connection, kv: new Kv(connection), watches: client.watch, layout: new Layout('diary') };
}

const registerOldWorker = (client: Client, { lease }: Session) =>
  client.kv.put(
    `diary/.group/workers/${lease.toString(16)}`,
    JSON.stringify({ name: 'old', protocol: 2, service: ['note()'] }),
    { lease },
  );

it('moves every kind of key, and dead letters keep the order in which they were made', () =>
  inScene(async ({ client, sleep }) => {
    const old = await writeOldGroup(client, 'diary', 4, new SimRandom(1));
    const diary = diaryOf(client);
    await diary.serve();
    await sleep(3_000);
    await expectMigrated(client, old);
    const { cell } = old.cells.find(({ sends }) => sends.length > 0) as { cell: string };
    await expect(diary.at(cell).note('x', { id: 'crashing' })).rejects.toThrow('keep ending');
    expect(await diary.requeueAll(cell)).toBe(4);
    await sleep(1_000);
    expect((await diary.at(cell).notes()).slice(-4)).toEqual(['dead 1', 'dead 2', 'dead 3', 'dead 4']);
  }));

it('gives a cell one wake-up, however many timers it has', () =>
  inScene(async ({ client }) => {
    const old = new OldProgram(client);
    for (let n = 0; n < 150; n++) await old.put(`a/owner/timers/${n}`, { method: 'note', dueMs: DISTANT_MS + n });
    await diaryOf(client).serve();
    const keys = cellKeys('diary', 'a');
    const { kvs } = await client.kv.prefix(keys.lane.due);
    expect(kvs.map(({ key }) => Buffer.from(key).toString())).toEqual([keys.due(DISTANT_MS)]);
    expect(await client.kv.getText(keys.wake)).toBe(String(DISTANT_MS));
  }));

it('gives an old caller its earlier results, and that of its waiting call in the commit of that call', () =>
  inScene(async ({ client, session, sleep }) => {
    const [diary, old] = [diaryOf(client), new OldProgram(client)];
    await old.call('a', 'hello', 'waiting', session.lease);
    await old.put('a/results/note/unread', { value: 1 }, session.lease);
    await diary.serve();
    await sleep(1_000);
    expect(await client.kv.getText('diary/a/results/note/waiting')).toBe('{"value":"hello"}');
    const { modRevision } = (await client.kv.get(`${cellKeys('diary', 'a').state}log/all`)) ?? {};
    expect(await client.kv.get('diary/a/results/note/waiting')).toMatchObject({ modRevision });
    expect(await client.kv.getText('diary/a/results/note/unread')).toBe('{"value":1}');

    await old.call('a', 'late', 'late', session.lease);
    await sleep(1_000);
    await old.send('a', ['sent']);
    await sleep(1_000);
    expect(await diary.at('a').note('hello', { id: 'waiting' })).toBe('hello');
    expect(await diary.at('a').notes()).toEqual(['hello', 'late', 'sent']);
    expect(await keysOfCells(client)).toEqual(['late', 'unread', 'waiting'].map((id) => `a/results/note/${id}`));
  }));

it.each(['withdrawn', 'replaced'])('a copied call has no effect if its original is %s during its run', (fate) =>
  inScene(async ({ client, session, sleep }) => {
    const old = new OldProgram(client);
    const [isRunning, mayEnd] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const diary = client.ownership.group('diary').service({
      state: { log: typed<boolean>() },
      methods: {
        async note({ log }, text: string) {
          isRunning.resolve();
          await mayEnd.promise;
          log.put(text, true);
        },
      },
    });
    await old.call('a', 'first', 'x', session.lease);
    await diary.serve();
    await isRunning.promise;
    expect(await client.kv.get('diary/a/results/note/x')).toBeUndefined();
    await client.kv.delete('diary/a/owner/calls/note/x');
    if (fate === 'replaced') await old.call('a', 'second', 'x', session.lease);
    mayEnd.resolve();
    await sleep(2_000);
    // An old caller that waits adds its cell every two seconds.
    await client.ownership.group('diary').add(['a']);
    await sleep(1_000);
    const noted = await collect(diary.collections('a').log.scan());
    expect(noted.map(({ id }) => id)).toEqual(fate === 'replaced' ? ['second'] : []);
    expect(await keysOfCells(client)).toEqual(fate === 'replaced' ? ['a/results/note/x'] : []);
    expect((await client.kv.prefix(cellKeys('diary', 'a').calls)).kvs).toEqual([]);
  }),
);

it('runs an old call that a new caller has withdrawn only if its own caller stores it again', () =>
  inScene(async ({ client, session, sleep }) => {
    const [diary, group, old] = [diaryOf(client), client.ownership.group('diary'), new OldProgram(client)];
    const keys = cellKeys('diary', 'a');
    // The worker adopts cells, but has no room for the lane of this one.
    const worker = await diary.serve({ resourcesMax: 1 });
    await old.call('a', 'old', 'x', session.lease);
    await sleep(3_000);
    expect(await client.kv.getText(`${keys.calls}note/x`)).toContain('originalRevision');
    await expect(diary.at('a').note('old', { id: 'x', ...BRIEFLY })).rejects.toThrow('no effect');
    await worker.close();
    await diary.serve();
    await group.add(['a']);
    await sleep(3_000);
    expect([await diary.at('a').notes(), await keysOfCells(client)]).toEqual([[], []]);
    await old.call('a', 'old', 'x', session.lease);
    await sleep(3_000);
    expect(await diary.at('a').notes()).toEqual(['old']);
    expect(await client.kv.getText('diary/a/results/note/x')).toBe('{"value":"old"}');
  }));

it('gives an old call the later success of its ID', () =>
  inScene(async ({ client, session, sleep }) => {
    const diary = diaryOf(client);
    await diary.serve();
    await new OldProgram(client).put('a/owner/calls/note/x', { input: 'once' }, session.lease);
    await diary.at('a').note('once', { id: 'x' });
    await client.ownership.group('diary').add(['a']);
    await sleep(2_000);
    expect(await diary.at('a').notes()).toEqual(['once']);
    expect(JSON.parse((await client.kv.getText('diary/a/results/note/x')) ?? '')).toMatchObject({ value: 'once' });
  }));

it('adopts only the calls, sends and timers of a cell', () =>
  inScene(async ({ client, sleep }) => {
    const [diary, old, keys] = [diaryOf(client), new OldProgram(client), cellKeys('diary', 'a')];
    await diary.serve();
    const left = ['a/owner/state/guests/1', 'a/results/note/x', 'a/stored/pages/1'];
    for (const path of left) await old.put(path, { value: 1 });
    await old.put('a/owner/timers/t', { method: 'note', input: 'timer', dueMs: 1 });
    await old.send('a', ['sent']);
    await sleep(2_000);
    expect((await diary.at('a').notes()).toSorted()).toEqual(['sent', 'timer']);
    expect(await keysOfCells(client)).toEqual(left);
    const copies = [`${keys.state}guests/1`, keys.result('note', 'x'), `${keys.stored}pages/1`];
    for (const key of copies) expect(await client.kv.get(key)).toBeUndefined();
  }));

it.each([1, 4])('looks for old keys with one request that reads no new key, in %i partitions', (partitions) =>
  inScene(
    async ({ client, cluster }) => {
      const access = accessOf({ client, cluster });
      const putAll = (keys: readonly string[]) =>
        client.kv
          .txn()
          .do(...keys.map((key) => op.put(`diary/${key}`, '1')))
          .commit();
      await putAll(['.group', ...LANES].map((segment) => `${segment}/stored/a/pages/1`));
      const responses: unknown[] = [];
      const isFound = await hasOldKeys(access, async (request) => {
        const response = await request({});
        responses.push(response);
        return response;
      });
      const empty = Array(66).fill({ responseRange: { kvs: [] } });
      expect([isFound, responses]).toMatchObject([false, [{ responses: empty }]]);

      // The program's own keys fill the first page of the last gap.
      await putAll(Array.from({ length: 110 }, (_, i) => `a/mine/${i}`));
      for (const cell of ['-', '.group-', '.group0', '.lane-07-', '.lane-070', '.lane-630', 'é']) {
        await putAll([`${cell}/stored/pages/1`]);
        expect(await hasOldKeys(access, (request) => request({})), cell).toBe(true);
        await client.kv.deletePrefix(`diary/${cell}/`);
      }
      expect(await hasOldKeys(access, (request) => request({}))).toBe(false);
    },
    1,
    partitions,
  ),
);

it('never takes a tombstone for a value, and the last step deletes them and moves later writes', () =>
  inScene(async ({ client, cluster, session, sleep }) => {
    const [diary, old] = [diaryOf(client), new OldProgram(client)];
    const access = accessOf({ client, cluster });
    const finish = () => finishUpgrade(access, new AbortController().signal);
    for (const id of ['kept', 'deleted', 'rewritten']) await old.put(`a/stored/pages/${id}`, id);
    await old.put('a/owner/state/guests/1', 1, session.lease);
    await old.put('a/mine', 'kept');
    await expect(finish()).rejects.toMatchObject(failure(Code.failedPrecondition, 'keys or workers of 0.6.0'));
    await diary.serve();
    expect(await client.kv.get('diary/a/owner/state/guests/1')).toMatchObject({ lease: session.lease });
    const { pages } = diary.collections('a');
    await pages.delete('deleted');
    await old.send('a', ['sent']);
    await sleep(1_000);
    await old.put('a/stored/pages/rewritten', 'later');
    expect(await finish()).toEqual({ removed: 3, moved: 1 });
    expect(await keysOfCells(client)).toEqual(['a/mine']);
    expect((await collect(pages.scan())).map(({ value }) => value)).toEqual(['kept', 'later']);
    expect(await diary.at('a').guestList()).toEqual([1]);
  }));

it('brings back no value that was deleted after an old program has put it', () =>
  inScene(async ({ client, cluster }) => {
    const [diary, old] = [diaryOf(client), new OldProgram(client)];
    const finish = () => finishUpgrade(accessOf({ client, cluster }), new AbortController().signal);
    for (const key of ['a/stored/pages/1', 'a/owner/state/guests/1']) await old.put(key, 1);
    await diary.serve();
    const { pages, guests } = diary.collections('a');
    for (const key of ['a/stored/pages/1', 'a/owner/state/guests/1']) await old.put(key, 2);
    await Promise.all([pages.delete('1'), guests.delete('1')]);
    await expect(finish()).rejects.toMatchObject(
      failure(Code.failedPrecondition, '2 in all, such as "diary/a/owner/state/guests/1"'),
    );
    expect([await pages.get('1'), await diary.at('a').guestList()]).toEqual([undefined, []]);
    await pages.put('1', 'wanted');
    await client.kv.delete('diary/a/owner/state/guests/1');
    expect(await finish()).toEqual({ removed: 0, moved: 1 });
    expect([await pages.get('1'), await keysOfCells(client)]).toEqual(['wanted', []]);
  }));

it('closes the gate again if an old worker starts in a group that had no keys', () =>
  inScene(async ({ client, process }) => {
    const diary = diaryOf(client);
    const { log } = diary.collections('a');
    expect([await diary.at('a').notes(), await log.get('all')]).toEqual([[], undefined]);
    const { session } = await process('old');
    await registerOldWorker(client, session);
    await new OldProgram(client).put('a/owner/state/log/all', ['old']);
    const uses = [diary.at('a').notes(undefined, BRIEFLY), log.get('all', BRIEFLY), diary.send('a').note('x', BRIEFLY)];
    for (const one of await Promise.allSettled(uses))
      expect(one).toMatchObject({ reason: failure(Code.failedPrecondition, 'keys or workers of 0.6.0') });
    await session.close();
    await diary.serve();
    expect(await diary.at('a').notes()).toEqual(['old']);
  }));

it('repeats an attempt whose snapshot is older than the migration', () =>
  inScene(async ({ client, process }) => {
    await new OldProgram(client).put('a/stored/pages/1', 'one');
    const { pages } = diaryOf(client).collections('a');
    const [hasRead, isServed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const reading = client.atomically(async (tx) => {
      await tx.get('other');
      hasRead.resolve();
      await isServed.promise;
      return await pages.in(tx).get('1');
    });
    await hasRead.promise;
    await diaryOf((await process('worker')).client).serve();
    isServed.resolve();
    expect(await reading).toBe('one');
  }));

it('repeats a method of another service whose snapshot is older than the migration', () =>
  inScene(async ({ client, process }) => {
    await new OldProgram(client).put('a/stored/pages/1', 'one');
    const { pages } = diaryOf(client).collections('a');
    const hasRead = Promise.withResolvers<void>();
    const reader = client.ownership.group('reader').service({
      state: {},
      methods: {
        async read({ tx }) {
          await tx.get('other');
          hasRead.resolve();
          // This value is missing in both snapshots, so no conflict repeats the call.
          return (await pages.in(tx).get('2')) ?? (await pages.in(tx).get('1'));
        },
      },
    });
    await reader.serve({ onError: () => {} });
    const reading = Promise.allSettled([reader.at('r').read()]);
    await hasRead.promise;
    await diaryOf((await process('worker')).client).serve();
    expect(await reading).toEqual([{ status: 'fulfilled', value: 'one' }]);
  }));

it.each([[[64]], [[32, 32]]])('moves the sends of an old caller although lanes fill the caps %j', (caps) =>
  inScene(async ({ client, process, sleep }) => {
    const old = new OldProgram(client);
    for (const [i, resourcesMax] of caps.entries())
      await diaryOf((await process(`w${i}`)).client).serve({ name: `w${i}`, resourcesMax });
    await sleep(10_000);
    const group = client.ownership.group('diary');
    const before = (await group.status()).resources;
    for (const cell of ['a', 'b', 'c']) await old.send(cell, ['sent']);
    await sleep(3_000);
    for (const cell of ['a', 'b', 'c']) expect(await diaryOf(client).at(cell).notes()).toEqual(['sent']);
    const after = (await group.status()).resources;
    expect(after.map(({ id, worker }) => [id, worker])).toEqual(before.map(({ id, worker }) => [id, worker]));
    expect([...Map.groupBy(after, ({ worker }) => worker).values()].map(({ length }) => length)).toEqual(caps);
  }),
);

it('moves the sends of an old caller although the caps leave lanes without an owner', () =>
  inScene(async ({ client, sleep }) => {
    await diaryOf(client).serve({ resourcesMax: 32 });
    await sleep(3_000);
    await new OldProgram(client).send('a', ['sent']);
    await sleep(3_000);
    expect(await keysOfCells(client)).toEqual([]);
    expect(await client.ownership.group('diary').resources()).toHaveLength(64);
  }));

it('keeps every reader and writer away from old keys, and lets them go on after the migration', () =>
  inScene(async ({ client, process }) => {
    const old = new OldProgram(client);
    await old.put('a/owner/state/log/all', ['old']);
    await old.put('a/stored/pages/1', 'one');
    const diary = diaryOf(client);
    const { log, pages } = diary.collections('a');
    const refused = await Promise.allSettled([
      diary.at('a').notes(undefined, BRIEFLY),
      diary.at('a').note('call', BRIEFLY),
      diary.send('a').note('send', BRIEFLY),
      collect(diary.deadLetters('a', BRIEFLY)),
      diary.requeueAll('a', BRIEFLY),
      log.get('all', BRIEFLY),
      log.cache(BRIEFLY),
      collect(pages.scan(BRIEFLY)),
      pages.put('1', 'new', BRIEFLY),
      pages.delete('1', BRIEFLY),
      client.atomically((tx) => pages.in(tx).get('1'), BRIEFLY),
      client.atomically((tx) => pages.in(tx).delete('1'), BRIEFLY),
    ]);
    for (const [i, one] of refused.entries())
      expect(one, `use ${i}`).toMatchObject({ reason: failure(Code.failedPrecondition, 'keys or workers of 0.6.0') });
    expect((await client.kv.prefix('diary/.')).kvs).toEqual([]);

    const waiting = [diary.at('a').notes(), pages.get('1'), client.atomically((tx) => pages.in(tx).get('1'))];
    await diaryOf((await process('worker')).client).serve();
    expect(await Promise.all(waiting)).toEqual([['old'], 'one', 'one']);
  }));

it('lets the users of a new group pass without a write, in their order', () =>
  inScene(async ({ client, sleep }) => {
    await client.kv.put('diary/a/mine', 'no old key');
    const diary = diaryOf(client);
    expect(await diary.at('a').notes()).toEqual([]);
    expect((await client.kv.prefix('diary/.')).kvs).toEqual([]);
    const other = diaryOf(client, 'other');
    await Promise.all(['1', '2', '3'].map((text) => other.send('a').note(text)));
    await other.serve();
    await sleep(1_000);
    expect(await other.at('a').notes()).toEqual(['1', '2', '3']);
  }));

it('does not refuse a call for what it has found before that call', () =>
  inScene(async ({ client, sleep }) => {
    await new OldProgram(client).put('a/owner/state/log/all', ['old']);
    const diary = diaryOf(client);
    const first = Promise.allSettled([diary.at('a').notes(undefined, BRIEFLY)]);
    await sleep(50);
    await client.kv.put(FORMAT, '{"lanes":64,"moving":{"keys":7,"total":8}}');
    await expect(diary.send('a').note('x', { timeoutMs: 20 })).rejects.toMatchObject({ code: Code.deadlineExceeded });
    expect(await first).toMatchObject([{ reason: failure(Code.unavailable, '7 of 8') }]);
  }));

it('says how far an abandoned migration has come, and the next worker completes it', () =>
  inScene(async ({ client, cluster }) => {
    await new OldProgram(client).put('a/owner/state/log/all', ['old']);
    await client.kv.put(FORMAT, '{"lanes":64,"moving":{"keys":7,"total":8}}');
    const diary = diaryOf(client);
    await expect(diary.at('a').notes(undefined, BRIEFLY)).rejects.toMatchObject(failure(Code.unavailable, '7 of 8'));
    const { service } = await inspectGroup(readerOf(cluster.connection('operator'), {}), new Layout('diary'));
    expect(service?.error).toContain('7 of 8 keys have moved');
    await diary.serve();
    expect(await diary.at('a').notes()).toEqual(['old']);
  }));

it.each<[string, string, (client: Client, session: Session) => Promise<unknown>]>([
  ['an old worker', 'the worker "old"', registerOldWorker],
  [
    'a worker without a service',
    'the worker "plain"',
    (client) =>
      client.ownership.group('diary').join({ name: 'plain', session: () => client.lease.session() }, () => {}),
  ],
  ['an unknown format', 'does not know', (client) => client.kv.put(FORMAT, '{"lanes":256}')],
  [
    'a cell with the name of a lane',
    '".lane-07"',
    (client) => client.kv.put('diary/.lane-07/owner/state/log/all', '[]'),
  ],
])('refuses %s, and changes nothing', (_, text, prepare) =>
  inScene(async ({ client, session }) => {
    await new OldProgram(client).put('a/owner/state/log/all', ['old']);
    await prepare(client, session);
    const before = (await client.kv.prefix('diary/')).kvs;
    await expect(diaryOf(client).serve()).rejects.toMatchObject(failure(Code.failedPrecondition, text));
    expect((await client.kv.prefix('diary/')).kvs).toEqual(before);
  }),
);

it('ends the ownership of an old worker that has left, and still commits', () =>
  inScene(async ({ client, session }) => {
    await client.kv.put('diary/a/owner', 'old', { lease: session.lease });
    await diaryOf(client).serve();
    expect(await keysOfCells(client)).toEqual([]);
  }));

it('gives no lane to old workers that return, and refuses join', () =>
  inScene(async ({ client, process }) => {
    const diary = diaryOf(client);
    await (await diary.serve()).close();
    for (const name of ['old 1', 'old 2']) await registerOldWorker(client, (await process(name)).session);
    await diary.serve({ name: 'new' });
    expect(await diary.at('a').note('served')).toBe('served');
    const group = client.ownership.group('diary');
    expect(new Set((await group.status()).resources.map(({ worker }) => worker))).toEqual(new Set(['new']));
    expect((await group.workers()).map(({ name }) => name)).toEqual(['old', 'old', 'new']);
    const joining = group.join({ name: 'plain', session: () => client.lease.session() }, () => {});
    await expect(joining).rejects.toMatchObject(failure(Code.failedPrecondition, 'belongs to a service'));
  }));

it('adds missing lanes and the fence again', () =>
  inScene(async ({ client }) => {
    const [diary, group] = [diaryOf(client), client.ownership.group('diary')];
    await (await diary.serve()).close();
    await group.remove(['.lane-03']);
    await client.kv.delete('diary/.group/workers/fence');
    await diary.serve();
    expect(await group.resources()).toHaveLength(64);
    expect(await client.kv.get('diary/.group/workers/fence')).toBeDefined();
  }));

it('adopts the sends of an old caller once for each ID, and removes added cells', () =>
  inScene(async ({ client, sleep }) => {
    const [diary, group, old] = [diaryOf(client), client.ownership.group('diary'), new OldProgram(client)];
    await diary.serve();
    await group.add(['b', 'c']);
    await diary.send('a').note('new', { id: 'shared' });
    for (const [text, id] of [
      ['new', 'shared'],
      ['old', 'own'],
      ['old', 'own'],
    ] as const) {
      await old.send('a', [text], {}, id);
      await sleep(1_000);
    }
    expect(await diary.at('a').notes()).toEqual(['new', 'old']);
    expect(await collect(diary.sends('a'))).toEqual([]);
    expect(await group.resources()).toHaveLength(64);
    expect(await keysOfCells(client)).toEqual([]);
  }));

it('works at a full quota, and stops with a clear error if its reserve is used up too', () =>
  inScene(async ({ client }) => {
    const old = new OldProgram(client);
    const limitKeys = (keys: number): Promise<unknown> =>
      client.call(LimitsService.set, { limit: { name: 'diary', prefix: Buffer.from('diary/'), keys } }, 'write');
    const cells = Array.from({ length: 400 }, (_, i) => `cell-${i}`);
    // The wake-up of each cell adds two keys, which the reserve cannot hold for all of them.
    await Promise.all(cells.map((cell) => old.put(`${cell}/owner/timers/far`, { method: 'note', dueMs: DISTANT_MS })));
    await limitKeys(400);
    const diary = diaryOf(client);
    await expect(diary.serve()).rejects.toMatchObject(failure(Code.resourceExhausted, 'continues when a worker tries'));
    expect((await keysOfCells(client)).length).toBeLessThan(200);
    await limitKeys(800);
    await diary.serve();
    expect(await keysOfCells(client)).toEqual([]);
  }));

it('stops if the quota has no room for the tombstones, and continues when it has', () =>
  inScene(async ({ client }) => {
    const old = new OldProgram(client);
    const limitKeys = (keys: number): Promise<unknown> =>
      client.call(LimitsService.set, { limit: { name: 'diary', prefix: Buffer.from('diary/'), keys } }, 'write');
    const ids = Array.from({ length: 1_000 }, (_, i) => String(i));
    await Promise.all(ids.map((id) => old.put(`a/stored/pages/${id}`, id)));
    await limitKeys(ids.length);
    const diary = diaryOf(client);
    await expect(diary.serve()).rejects.toMatchObject(failure(Code.resourceExhausted, 'continues when a worker tries'));
    await limitKeys(2_500);
    await diary.serve();
    expect((await collect(diary.collections('a').pages.scan())).map(({ value }) => value)).toEqual(ids.toSorted());
    expect(await keysOfCells(client)).toHaveLength(ids.length);
  }));
