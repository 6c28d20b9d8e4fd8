// Tests the commands for cell services against a real member.

import { afterAll, beforeAll, expect, test } from 'vitest';
import { Client, typed } from '../../src/client/index.js';
import { freePorts } from '../../src/net/free-ports.js';
import { Cluster } from '../support/harness/cluster.js';
import { until } from '../support/harness/wait.js';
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
  });
  await service.serve({ name: 'anna', session: () => client.lease.session(600) });
  await client.ownership.group('unserved').add(['north']);
}, 40_000);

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
  ['call app/bnak north echo', 1, 'there is no ownership group'],
  ['state app/bnak north', 1, 'there is no ownership group'],
  ['waiting app/bnak north', 1, 'there is no ownership group'],
])('service %s fails', async (line, code, message) => {
  expect(await kvctl(`service ${line}`)).toMatchObject({ code, stderr: expect.stringContaining(message) });
});

test('waiting calls and failures appear in the status, the doctor and the metrics', async () => {
  await client.kv.put('unserved/north/owner/calls/pay/z', '{"input":1,"traceparent":""}');
  await client.kv.put('unserved/north/owner/calls/pay/a', 'broken');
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
        expect.stringMatching(/^hexkeep_service_recent_failures\{name="app\/bank",kind="method"\} [1-9]/),
      ]),
    );
  } finally {
    stop.abort();
    await exporting;
  }
}, 60_000);
