// Tests the commands for cell services against a real member.

import { afterAll, beforeAll, expect, test } from 'vitest';
import { Client, typed } from '../../src/client/index.js';
import { laneOf } from '../../src/client/recipes/ownership/lanes.js';
import { freePorts } from '../../src/net/free-ports.js';
import { Cluster } from '../support/harness/cluster.js';
import { until } from '../support/harness/wait.js';
import { cellKeys } from '../support/service-keys.js';
import { type Outcome, ResidentKvctl, requireKvctl, run } from './run.js';

const HOSTILE = 'é\x1b[2J\x9b';
const ESCAPED = 'é\\u001b[2J\\u009b';

let cluster: Cluster;
let resident: ResidentKvctl;
let client: Client;

const env = () => ({ KVCTL_ENDPOINTS: cluster.endpoints[0] ?? '' });
const kvctl = (line: string): Promise<Outcome> => resident.run(line.split(' '), { env: env() });
const json = async (line: string) => JSON.parse((await kvctl(`${line} -w json`)).stdout);
const textOf = (output: string): string => Buffer.from(output, 'latin1').toString();

beforeAll(async () => {
  requireKvctl();
  resident = new ResidentKvctl();
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
  client = new Client({ endpoints: cluster.endpoints });
  const service = client.ownership.group('app/bank').service({
    state: { accounts: typed<number>() },
    stored: { notes: typed<string>() },
    methods: {
      pay({ accounts, notes }, amount: number) {
        accounts.put('a/1', (accounts.get('a/1') ?? 0) + amount);
        accounts.put('gone', 0);
        notes.put('last', `paid ${amount}`);
        return accounts.get('a/1');
      },
      clean: ({ accounts }) => void accounts.delete('gone'),
      echo: (_, input: unknown) => input,
      decline() {
        throw Object.assign(new RangeError(HOSTILE), { code: 'NO' });
      },
    },
    queries: { balance: ({ accounts }) => accounts.get('a/1') },
  });
  await service.serve({ name: 'anna', session: () => client.lease.session(600) });
  for (const name of ['unserved', 'post']) {
    const worker = await client.ownership.group(name).service({ methods: {} }).serve();
    await worker.close();
  }
});

afterAll(async () => {
  client.close();
  resident.close();
  await cluster.close();
});

test('a call takes effect once for its ID, and the state shows it', async () => {
  for (const _ of [1, 2])
    expect(await kvctl('service call app/bank north pay 5 --id=p1')).toMatchObject({ code: 0, stdout: '5\n' });
  expect((await json('service call app/bank north pay 2')).result).toEqual([{ value: '7' }]);
  expect(await kvctl('service call app/bank north clean')).toMatchObject({ code: 0, stdout: '' });
  const values = [
    { collection: 'accounts', kind: 'state', id: 'a/1', value: '7' },
    { collection: 'notes', kind: 'stored', id: 'last', value: '"paid 2"' },
  ];
  expect((await json('service state app/bank north')).values).toEqual(values);
  expect((await json('service state app/bank north notes')).values).toEqual(values.slice(1));
  expect((await kvctl('service state app/bank south')).stdout).toBe('No values.\n');
});

test('the input may come from standard input, and results and errors stay text', async () => {
  const args = ['service', 'call', 'app/bank', 'north', 'echo', '-'];
  const { stdout } = await run('kvctl', args, {
    env: env(),
    stdin: Buffer.from(JSON.stringify([HOSTILE])).toString('latin1'),
  });
  expect(textOf(stdout)).toBe(`["${ESCAPED}"]\n`);
  const { code, stderr } = await kvctl('service call app/bank north decline');
  expect([code, textOf(stderr)]).toEqual([8, `Error: the method threw RangeError (NO): ${ESCAPED}\n`]);
});

test.each([
  ['call app/bank', 128, 'the cell is missing'],
  ['call app/bank north', 128, 'the method is missing'],
  ['call app/bank a/b echo', 128, 'the cell must be'],
  ['call app/bank north echo text', 128, 'the input is not JSON'],
  ['call app/bank north echo --timeout=3m', 128, 'at most 2m'],
  ['call app/bank north a/b', 128, 'definition.methods'],
  ['call app/bank north missing', 9, 'has no method "missing"'],
  ['call app/bank west balance', 1, '"balance" is a query'],
  ['call app/bnak north echo', 1, 'there is no ownership group'],
  ['state app/bnak north', 1, 'there is no ownership group'],
  ['waiting app/bnak north', 1, 'there is no ownership group'],
  ['send app/bnak north echo', 1, 'there is no ownership group'],
  ['timers app/bnak north', 1, 'there is no ownership group'],
  ['dead app/bnak', 1, 'there is no ownership group'],
  ['retry app/bnak --all-cells', 1, 'there is no ownership group'],
  ['waiting app/bank .lane-07', 128, '.lane-07 is a lane, not a cell'],
  ['dead app/bank .lane-07', 128, '.lane-07 is a lane, not a cell'],
  ['state app/bank', 128, 'the cell is missing'],
  ['discard app/bank --all', 128, 'the cell is missing'],
  ['discard app/bank north', 128, 'give IDs or --all after the cell'],
  ['discard app/bank north timers/t --all', 128, 'but not both'],
  ['discard app/bank north --all-cells', 128, 'but not both'],
  ['retry app/bank north timers/t', 1, 'do not name a dead letter of "app/bank/north": timers/t'],
])('service %s fails', async (line, code, message) => {
  expect(await kvctl(`service ${line}`)).toMatchObject({ code, stderr: expect.stringContaining(message) });
});

test('a cell has the owner of its lane, and lanes without an owner share a row', async () => {
  const { token } = (await client.ownership.group('app/bank').ownerOf('north')) ?? {};
  expect((await json('ownership owners app/bank north')).resources).toMatchObject([
    { resource: 'north', state: 'owned', worker: 'anna', token, lane: laneOf('north') },
  ]);
  expect((await json('ownership owners app/bank')).resources).toHaveLength(64);
  expect((await json('ownership owners unserved north --unowned')).resources).toMatchObject([{ state: 'unassigned' }]);
  const { stdout } = await kvctl('ownership status unserved');
  expect(stdout.split('\n').filter((line) => line.includes('unassigned'))).toEqual([
    expect.stringContaining('64 lanes'),
  ]);
  expect(await kvctl('ownership status unserved --limit=5')).toMatchObject({ stdout, stderr: '' });
  expect((await json('ownership status unserved')).unowned).toHaveLength(64);
  expect((await kvctl('doctor')).stdout).toContain('"unserved" has 64 lanes without an owner');
});

test('finish-upgrade deletes the tombstones of moved values, and no other key', async () => {
  for (const key of ['old/a/stored/notes/1', 'old/a/mine']) await client.kv.put(key, '"kept"');
  const service = client.ownership.group('old').service({ stored: { notes: typed<string>() }, methods: {} });
  await (await service.serve()).close();
  for (const id of ['2', '3']) {
    await service.collections('a').notes.put(id, 'earlier');
    await client.kv.put(`old/a/stored/notes/${id}`, '"later"');
  }
  for (const stdout of ['tombstones removed: 1\nvalues moved: 2\n', 'tombstones removed: 0\nvalues moved: 0\n'])
    expect(await kvctl('service finish-upgrade old')).toMatchObject({ code: 0, stdout });
  expect((await client.kv.prefix('old/a/')).kvs.map(({ key }) => Buffer.from(key).toString())).toEqual(['old/a/mine']);
  expect(await service.collections('a').notes.get('1')).toBe('kept');
  await client.kv.deletePrefix('old/');
});

test('a send takes effect once for its ID', async () => {
  for (const _ of [1, 2])
    expect(await kvctl('service send app/bank east pay 5 --id=s1')).toMatchObject({ code: 0, stdout: '1 sent\n' });
  await until('the send', async () => (await kvctl('service sends app/bank east')).stdout === 'No sends.\n');
  expect((await kvctl('service call app/bank east pay 0')).stdout).toBe('5\n');
});

test('sends and timers are listed as text, and the dead letters among them are retried or discarded', async () => {
  const dead = { failures: 12, error: HOSTILE };
  const keys = (cell: string) => cellKeys('post', cell);
  const records = {
    [`${keys('a').dead}sends/pay/1`]: { ...dead, input: 1 },
    [`${keys('a').retries}pay/2`]: { input: 2, failures: 1, error: 'busy', dueMs: 4e12 },
    [`${keys('a').timers}far`]: { method: 'pay', dueMs: 9e15 },
    [`${keys('a').timers}late`]: { method: 'pay', input: 3, dueMs: 1_000 },
    [`${keys('b').dead}timers/${HOSTILE}`]: { ...dead, method: 'pay', input: HOSTILE },
    [`${keys('c').dead}sends/pay/1`]: dead,
    [`${keys('d').dead}sends/pay/1`]: dead,
  };
  for (const [key, record] of Object.entries(records)) await client.kv.put(key, JSON.stringify(record));
  await kvctl('service send post a pay 4 --id=3');
  expect((await json('service sends post a')).sends).toEqual([
    { id: 'sends/pay/3', state: 'pending', method: 'pay', input: '4' },
    {
      id: 'sends/pay/2',
      state: 'retrying',
      method: 'pay',
      due: '2096-10-02T07:06:40.000Z',
      failures: 1,
      error: 'busy',
      input: '2',
    },
    { id: 'sends/pay/1', state: 'failed', method: 'pay', failures: 12, error: expect.any(String), input: '1' },
  ]);
  expect((await json('service timers post a')).timers).toMatchObject([
    { id: 'timers/far', due: '9000000000000000' },
    { id: 'timers/late', due: '1970-01-01T00:00:01.000Z' },
  ]);
  expect((await json('service waiting post a')).calls).toMatchObject([
    { kind: 'timer', method: 'pay', id: 'late', input: '3' },
    { kind: 'send', method: 'pay', id: '3', input: '4' },
  ]);
  const [, row = ''] = textOf((await kvctl('service dead post b')).stdout).split('\n');
  expect(row.trim().split(/ +/)).toEqual(['b', `timers/${ESCAPED}`, 'pay', '12', ESCAPED, `"${ESCAPED}"`]);
  const deadCells = async () =>
    (await json('service dead post')).dead_letters.map(({ cell }: { cell: string }) => cell);
  expect(await deadCells()).toEqual(['a', 'b', 'c', 'd']);
  const status = await kvctl('ownership status post -w json');
  expect(JSON.parse(status.stdout).services).toMatchObject([{ dead_letters: 4 }]);
  expect(status.stderr).toContain('"kvctl service dead"');
  expect((await kvctl('doctor')).stdout).toContain('The service "post" has 4 dead letters. [cell-dead-letters]');

  expect((await kvctl('service discard post a sends/pay/2 sends/pay/3 sends/pay/4')).stderr).toContain(
    'sends/pay/2 (it is still retrying, and has used 1 of its attempts), sends/pay/3 (it is still waiting to run), sends/pay/4\n',
  );
  expect((await kvctl('service retry post a sends/pay/1')).stdout).toBe('1 retried\n');
  expect((await json('service sends post a')).sends[1]).toMatchObject({
    id: 'sends/pay/1',
    state: 'pending',
    input: '1',
  });
  expect((await json('service discard post b --all')).result).toEqual([{ discarded: 1 }]);
  expect(await deadCells()).toEqual(['c', 'd']);
  expect((await kvctl('service retry post --all-cells')).stdout).toBe('2 retried\n');
  expect((await kvctl('service dead post')).stdout).toBe('No dead letters.\n');
});

test('waiting calls and failures appear in the status, the doctor and the metrics', async () => {
  const north = cellKeys('unserved', 'north');
  await client.kv.put(`${north.calls}pay/z`, '{"input":1,"traceparent":""}');
  await client.kv.put(`${north.calls}pay/a`, 'broken');
  await client.kv.put(`${north.dead}sends/pay/b`, '{}');
  expect((await json('service waiting unserved north')).calls).toMatchObject([
    { method: 'pay', id: 'z', input: '1' },
    { method: 'pay', id: 'a', input: 'broken' },
  ]);
  expect((await json('service waiting unserved north --limit=1')).calls).toMatchObject([{ id: 'z', input: '1' }]);
  const cellOf = async (group: string) => (await json(`ownership status ${group}`)).cells?.[0];
  await kvctl('service call app/bank north decline');
  await until('a stalled cell', async () => (await cellOf('unserved')).health === 'stalled');
  await until("the worker's report", async () => (await cellOf('app/bank'))?.method_errors > 0);
  expect(await cellOf('app/bank')).toMatchObject({ cell: 'north', worker: 'anna', health: 'ok' });
  expect((await json('recipe list unserved')).services).toMatchObject([{ unhealthy_cells: 1, waiting: 2 }]);
  expect((await kvctl('doctor')).stdout).toContain('1 cell of the service "unserved". [cells-unhealthy]');

  const [url, stop] = [`http://127.0.0.1:${(await freePorts(1))[0]}`, new AbortController()];
  const args = ['recipe', 'export', `--listen-metrics-url=${url}`];
  const exporting = run('kvctl', args, { env: env(), signal: stop.signal, isLasting: true });
  const scrape = async (): Promise<string[]> => (await (await fetch(`${url}/metrics`)).text()).split('\n');
  try {
    await until('the exporter', () => scrape().then(Boolean, () => false));
    const lines = await scrape();
    expect(lines.filter((line) => line.includes('{name="app/bank",cell='))).toEqual([]);
    expect(lines).toEqual(
      expect.arrayContaining([
        'hexkeep_service_unhealthy_cells{name="unserved",state="stalled"} 1',
        'hexkeep_service_unhealthy_cells{name="app/bank",state="failing"} 0',
        'hexkeep_service_cell_waiting_calls{name="unserved",cell="north"} 2',
        'hexkeep_service_dead_letters{name="unserved"} 1',
        'hexkeep_service_cell_dead_letters{name="unserved",cell="north"} 1',
        expect.stringMatching(/^hexkeep_service_recent_failures\{name="app\/bank",kind="method"\} [1-9]/),
      ]),
    );
  } finally {
    stop.abort();
    await exporting;
  }
}, 60_000);

test('waiting work of all cells is listed, run and cancelled, and cells are listed and deleted', async () => {
  const service = client.ownership.group('clocks').service({
    state: { ticks: typed<number>() },
    methods: {
      start({ timers }): void {
        timers.set('hourly', { everyMs: 3_600_000 }, this.tick, 1);
      },
      tick: ({ ticks }, count: number) => ticks.put('all', (ticks.get('all') ?? 0) + count),
    },
    changes: { methods: { tick: { formerly: 'beat', version: 2, up: (text: string) => text.length } } },
  });
  const worker = await service.serve();
  for (const cell of ['a', 'b', 'c']) await service.at(cell).start();
  expect((await json('service timers clocks')).timers).toMatchObject(
    Array(3).fill({ id: 'timers/hourly', method: 'tick', repeat: 'every 3600000 ms', input: '1' }),
  );
  expect(await kvctl('service run clocks a timers/hourly')).toMatchObject({ code: 0, stdout: '1 due\n' });
  await until('the tick', async () => (await service.collections('a').ticks.get('all')) === 1);
  expect(await kvctl('service call clocks a tick 5')).toMatchObject({
    stderr: expect.stringContaining('--input-version'),
  });
  expect((await kvctl('service call clocks a beat "abc" --input-version=1')).code).toBe(0);
  expect(await service.collections('a').ticks.get('all')).toBe(4);
  expect(await kvctl('service delete clocks b')).toMatchObject({ code: 0, stdout: '1 deleted\n' });
  expect((await kvctl('service cancel clocks --all-cells --method=start')).stdout).toBe('0 cancelled\n');
  expect((await kvctl('service cancel clocks --all-cells --method=beat')).stdout).toBe('2 cancelled\n');
  expect((await json('service cells clocks')).cells).toEqual([{ cell: 'a' }]);
  expect((await kvctl('service delete clocks --whole-service')).stderr).toContain('stop all its workers first');
  await worker.close();
  expect((await kvctl('service delete clocks --whole-service')).code).toBe(0);
  expect((await client.kv.prefix('clocks/')).kvs).toEqual([]);
});
