// Tests export and import between two real clusters.
// Needs: etcd

import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Client, textOf, typed } from '../../src/client/index.js';
import { RECORDS } from '../../src/client/recipes/saga/progress.js';
import { Cluster } from '../support/harness/cluster.js';
import { until } from '../support/harness/wait.js';
import { type Outcome, outputOf, ResidentKvctl, requireKvctl, run } from './run.js';

const numbers = (length: number): number[] => Array.from({ length }, (_, i) => i);
const lines = (...objects: readonly object[]): string => objects.map((one) => `${JSON.stringify(one)}\n`).join('');
const refusal = (code: number, text: RegExp): object => ({ code, stderr: expect.stringMatching(text) });

describe.each(['hexkeep', 'etcd'] as const)('export and import on %s', { timeout: 60_000 }, (kind) => {
  const clusters = new Map<Client, Cluster>();
  let resident: ResidentKvctl;
  let source: Client;
  let target: Client;
  let file: string;

  async function start(flags: readonly string[]): Promise<Client> {
    const cluster = await Cluster.start({ kind, size: 1, flags });
    const client = new Client({ endpoints: cluster.endpoints });
    clusters.set(client, cluster);
    file = join(cluster.folder, 'keys.jsonl');
    return client;
  }

  beforeAll(async () => {
    requireKvctl();
    resident = new ResidentKvctl();
    const flags = kind === 'hexkeep' ? ['--partitions=4'] : [];
    [source, target] = await Promise.all([start(flags), start(flags)]);
    // The source stays ahead of the target throughout.
    for (const i of numbers(1_000)) await source.kv.put('revisions', `${i}`);
  }, 90_000);

  afterAll(async () => {
    resident.close();
    for (const [client, cluster] of clusters) {
      client.close();
      await cluster.close();
    }
  });

  const envOf = (client: Client) => ({ KVCTL_ENDPOINTS: clusters.get(client)?.endpoints[0] ?? '' });
  const kvctl = (client: Client, line: string): Promise<Outcome> =>
    resident.run(line.split(' '), { env: envOf(client) });
  const save = async (prefix: string): Promise<string> => outputOf(await kvctl(source, `export ${prefix} ${file}`));
  const load = (flags = '', client = target): Promise<Outcome> => kvctl(client, `import ${file} -w json${flags}`);
  const totals = async (flags = '', client = target): Promise<object> =>
    JSON.parse(outputOf(await load(flags, client)));
  const state = async (prefix: string, client = target): Promise<string[]> =>
    (await client.kv.prefix(prefix)).kvs.map(({ key, value }) =>
      [key.subarray(prefix.length), value].map((bytes) => Buffer.from(bytes).toString('latin1')).join('='),
    );

  test('copies any bytes through a file or a pipe, also to another prefix and from an earlier revision', async () => {
    for (const byte of numbers(256)) await source.kv.put(Buffer.of(97, 47, byte), Buffer.of(byte, 10));
    const { revision } = await source.kv.put('a/é', '\ufeff😀');
    const expected = await state('a/', source);
    expect(await save('a/')).toBe(`Exported to ${file}: revision ${revision}, keys 257\n`);
    expect(statSync(file).mode & 0o777).toBe(0o600);
    expect(readFileSync(file, 'utf8')).toContain('{"key":"a/é","value":"\ufeff😀",');
    expect(await totals(' --dry-run')).toMatchObject({ created: 257, applied: false });
    expect(await totals()).toMatchObject({ created: 257 });
    expect(await state('a/')).toEqual(expected);
    expect(outputOf(await kvctl(source, 'export a/ --rev=0'))).toBe(readFileSync(file, 'latin1'));
    await source.kv.delete('a/é');
    const stdin = outputOf(await kvctl(source, `export a/ --rev=${revision}`));
    outputOf(await run('kvctl', ['import', '-', '--dest-prefix=copy/'], { stdin, env: envOf(target) }));
    expect(await state('copy/')).toEqual(expected);
    outputOf(await kvctl(source, `compaction ${revision + 1}`));
    expect(await kvctl(source, `export a/ ${file} --rev=${revision}`)).toMatchObject(refusal(1, /compacted/));
    expect(await totals()).toMatchObject({ created: 0, unchanged: 257 });
  });

  test('writes nothing if a late line is bad, repeated or in conflict, and lets the user decide', async () => {
    const keys = numbers(200).map((i) => ({ key: `b/${1_000 + i}`, value: 'new' }));
    writeFileSync(file, `${lines(...keys)}{"key":`);
    expect(await load()).toMatchObject(refusal(3, /line 201: .*Nothing was written/));
    writeFileSync(file, lines(...keys, { key: 'b/1001', value: 'again' }));
    expect(await load()).toMatchObject(refusal(3, /line 201: "b\/1001" is also in line 2\./));
    writeFileSync(file, lines(...keys));
    await target.kv.put('b/1199', 'old');
    expect(await load()).toMatchObject(refusal(1, /line 200: "b\/1199" exists with another value/));
    expect(await state('b/')).toEqual(['1199=old']);
    expect(await totals(' --existing=keep')).toMatchObject({ created: 199, kept: 1 });
    expect(await totals(' --existing=overwrite')).toMatchObject({ unchanged: 199, overwritten: 1 });
    expect(await state('b/1199')).toEqual(['=new']);
  });

  test('adapts to the limits of the server, names a key that exceeds them, and continues later', async () => {
    const small = await start(['--max-txn-ops=10', '--max-request-bytes=20000']);
    const keys = numbers(50).map((i) => ({ key: `c/${10 + i}`, value: 'x'.repeat(5_000) }));
    writeFileSync(file, lines(...keys.with(30, { key: 'c/40', value: 'x'.repeat(3_000_000) })));
    expect(await load('', small)).toMatchObject(
      refusal(1, /line 31: "c\/40" does not fit.* 30 of 50 keys were written. Until that is resolved/),
    );
    writeFileSync(file, lines(...keys));
    expect(await totals('', small)).toMatchObject({ unchanged: 30, created: 20 });
    expect(await state('c/', small)).toEqual(keys.map(({ key, value }) => `${key.slice(2)}=${value}`));
  });

  test('no key with a lease becomes permanent', async () => {
    const { lease } = await source.lease.session(600);
    for (const key of [`d/lock/${lease.toString(16)}`, 'd/x', 'd/y']) await source.kv.put(key, '', { lease });
    await source.kv.put('d/plain', '');
    await save('d/');
    expect(await load()).toMatchObject(refusal(3, /"d\/x" had a lease/));
    expect(await totals(' --leased=skip')).toMatchObject({ created: 1, skipped: 3 });
    expect(await totals(' --leased=expire')).toMatchObject({ created: 2, skipped: 1 });
    const [plain, x, y] = (await target.kv.prefix('d/')).kvs.map((kv) => kv.lease);
    expect([plain, y]).toEqual([0n, x]);
    expect(outputOf(await kvctl(target, `lease timetolive ${x?.toString(16)}`))).toMatch(/TTL\((5\d\d|600)s\)/);
    writeFileSync(file, lines({ key: 'd/x', value: '' }));
    expect(await load(' --existing=overwrite')).toMatchObject(refusal(1, /would become permanent/));
  });

  test('a resumed import gives the remaining keys the lease of the written ones, but no foreign lease', async () => {
    const leased = (key: string) => ({ key, value: '', lease: key.charAt(2), ttl: 600 });
    await target.kv.put('e/b1', '', { lease: (await target.lease.session(300)).lease });
    writeFileSync(file, lines(leased('e/a1')));
    await totals(' --leased=expire');
    writeFileSync(file, lines(...['e/a1', 'e/a2', 'e/b1', 'e/b2'].map(leased)));
    await totals(' --leased=expire');
    const [a1, a2, b1, b2] = (await target.kv.prefix('e/')).kvs.map((kv) => kv.lease);
    expect([a1 === a2, b1 === b2]).toEqual([true, false]);
  });

  test('a finished saga is imported with its forgotten IDs, and does not replace a running one', async () => {
    const record = (state: string): string => JSON.stringify({ state, job: 'j', steps: [] });
    await source.kv.put(`trip/${RECORDS}/1`, record('completed'));
    for (const id of ['2', '', '3', '']) await source.kv.put(`trip/forgotten/${id}`, '');
    await save('trip/');
    expect(readFileSync(file, 'utf8')).toMatch(/"trip\/forgotten\/",.*"version":2/);
    expect(await totals()).toMatchObject({ created: 4 });
    expect(await totals()).toMatchObject({ unchanged: 4 });
    await target.kv.put(`trip/${RECORDS}/1`, record('running'));
    expect(await load(' --existing=overwrite')).toMatchObject(refusal(1, /the saga "trip" has workers or other keys/));
  });

  test('a service keeps its values, timers, used IDs and the order of its sends', async () => {
    const serviceOf = (client: Client, name: string) =>
      client.ownership.group(name).service({
        state: { seen: typed<number>() },
        methods: {
          note({ seen }, n: number) {
            seen.put(`${(n * 37) % 101}`, n);
            return [...seen.values()].length;
          },
          later({ timers }): void {
            timers.set('later', 3_600_000, this.note, 0);
          },
          waits: ({ timers }) => timers.has('later'),
          log: (_, n: number) => void log.push(n),
          list: ({ seen }) => [...seen.values()],
        },
      });
    const log: number[] = [];
    const before = serviceOf(source, 'fleet');
    const worker = await before.serve();
    for (const n of numbers(20)) await before.at('c').note(n, { id: `note-${n}` });
    await before.at('c').later();
    await save('fleet/');
    expect(await totals(' --dest-prefix=running/')).toMatchObject({ skipped: expect.toSatisfy((n) => n > 64) });
    expect((await state('running/')).filter((line) => /\/owner=|\/workers\/|\/assigned\//.test(line))).toEqual([]);
    await worker.close();
    for (const n of numbers(40)) await before.send('c').log(n, n % 2 === 0 ? { id: `log-${n}` } : {});
    await save('fleet/');
    await totals(' --dest-prefix=moved/');
    expect(await totals(' --dest-prefix=moved/')).toMatchObject({ created: 0 });
    const after = serviceOf(target, 'moved');
    for (const n of numbers(40)) await after.send('c').log(40 + n);
    await using _worker = await after.serve();
    expect(await after.at('c').note(3, { id: 'note-3' })).toBe(4);
    expect(await after.at('c').list()).toEqual(numbers(20));
    expect(await after.at('c').waits()).toBe(true);
    expect(log).toEqual(numbers(80));
    expect(await load(' --dest-prefix=moved/ --existing=overwrite')).toMatchObject(refusal(1, /workers or other keys/));
  });

  test('a queue runs its jobs, also one that was claimed, and keeps their IDs taken', async () => {
    const before = source.queue.open<number>('mail');
    for (const n of numbers(5)) await before.enqueue(n, { id: `mail-${n}` });
    const [claimed, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const worker = before.worker(() => {
      claimed.resolve();
      return ended.promise;
    });
    await claimed.promise;
    await save('mail/');
    ended.resolve();
    await worker.close();
    expect(await load()).toMatchObject(refusal(1, /the queue "mail" .*--accept-reordering/));
    await totals(' --accept-reordering');
    const [after, done] = [target.queue.open<number>('mail'), [] as number[]];
    await after.enqueue(1, { id: 'mail-1' });
    await using _worker = after.worker(({ value }) => void done.push(value));
    await until('the queue is empty', async () => (await state('mail/data/')).length === 0, 30_000);
    expect(done.toSorted()).toEqual(numbers(5));
  });

  test('an outbox keeps the order of its commits', async () => {
    const idOf = (n: number): string => `${(9 - n).toString(16).padStart(14, '0')}-1${9 - n}-a`;
    for (const n of numbers(5)) await source.kv.put(`out/messages/${idOf(n)}`, `${n}`);
    await save('out/');
    await totals(' --accept-reordering');
    const { kvs } = await target.kv.prefix('out/');
    const oldestFirst = kvs.toSorted((a, b) => a.createRevision - b.createRevision);
    expect(oldestFirst.map(({ value }) => Number(textOf(value)))).toEqual(numbers(5));
  });

  test.each([
    [`s/${RECORDS}/1`, '{"state":"running","job":"j","steps":[]}', /unfinished saga/],
    ['s/.group/format', '{"lanes":64,"moving":{}}', /keys of 0.6.0/],
    ['s/cell/owner/state/seats/1', '1', /keys of 0.6.0/],
  ])('%s is refused', async (key, value, reason) => {
    writeFileSync(file, lines({ key: 's/.group/plan', value: '' }, { key, value }));
    expect(await load()).toMatchObject(refusal(3, reason));
  });
});
