// Tests the commands for recipes against a real member. The tests run in order, and the later ones change the sample.

import { afterAll, beforeAll, expect, test } from 'vitest';
import { Client } from '../../src/client/index.js';
import { freePorts } from '../../src/net/free-ports.js';
import { Cluster } from '../support/harness/cluster.js';
import { until } from '../support/harness/wait.js';
import { createSample } from './recipe-sample.js';
import { type Outcome, ResidentKvctl, requireKvctl, run } from './run.js';

let cluster: Cluster;
let resident: ResidentKvctl;
let client: Client;

const env = () => ({ KVCTL_ENDPOINTS: cluster.endpoints[0] ?? '' });
const kvctl = (line: string): Promise<Outcome> => resident.run(line.split(' '), { env: env() });
const json = async (line: string) => JSON.parse((await kvctl(`${line} -w json`)).stdout);

beforeAll(async () => {
  requireKvctl();
  resident = new ResidentKvctl();
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
  client = new Client({ endpoints: cluster.endpoints });
  await createSample(client, 'no\x1b[2J\nmail');
});

afterAll(async () => {
  client.close();
  resident.close();
  await cluster.close();
});

test('recipe list finds each recipe, with its main figures', async () => {
  expect(await json('recipe list')).toMatchObject({
    groups: [{ group: 'app/cells', workers: 2, resources: 5, unowned: 1, imbalance: 1 }],
    queues: [{ queue: 'app/receipts', ready: 1, dead: 3 }],
    outboxes: [{ outbox: 'app/events', messages: 2 }],
    sagas: [{ saga: 'app/billing', stuck: 1, finished: 1 }],
  });
  expect((await kvctl('recipe list other/')).stdout).toBe('No recipes were found.\n');
});

test('the doctor reports their trouble, without any stored text', async () => {
  const { code, stdout } = await kvctl('doctor');
  expect(code).toBe(7);
  expect(stdout).toContain('CRITICAL  The ownership group "app/cells" has 1 resource without an owner.');
  expect(stdout).toContain('WARNING   The queue "app/receipts" has 3 dead letters. [dead-letters]');
  expect(stdout).toContain('WARNING   1 saga of "app/billing" could not be compensated. [sagas-stuck]');
  expect(stdout).toContain('[outbox-lagging]\n  Cause:  It has no consumer.');
  expect(stdout).not.toMatch(/mail|bank/);
  expect((await json('doctor --skip-recipes')).checks).not.toContain('dead-letters');
});

test('the status commands show workers, unowned resources, dead letters and stuck sagas', async () => {
  expect(await json('ownership status app/cells/')).toMatchObject({
    workers: ['anna', 'bert'].map((worker) => ({ worker, state: 'active', load: 20, address: `${worker}:80` })),
    unowned: [{ resource: 'foreign', state: 'blocked' }],
  });
  const { name, token } = (await client.ownership.group('app/cells').ownerOf('c1')) ?? {};
  expect((await json('ownership owners app/cells c1')).resources).toEqual([
    { resource: 'c1', state: 'owned', worker: name, token, load: 10 },
  ]);
  expect((await json('ownership owners app/cells --unowned')).resources).toMatchObject([{ resource: 'foreign' }]);
  const { stdout, stderr } = await kvctl('queue dead app/receipts --limit=1');
  expect(stdout).toMatch(/^ID +ATTEMPTS +ERROR +VALUE\n\S+ +1 +no\\u001b\[2J\\u000amail +\{"trip":1\}\n$/);
  expect(stderr).toContain('the list ends after 1');
  const stuck = [
    { id: 't1', state: 'stuck', step: 'charge', error: 'refused', compensation_error: 'the bank is down' },
  ];
  expect((await json('saga status app/billing')).stuck).toEqual(stuck);
  expect((await json('saga list app/billing --state=stuck')).sagas).toEqual(stuck);
});

test('recipe export serves metrics that follow the recipes', async () => {
  const [url, stop] = [`http://127.0.0.1:${(await freePorts(1))[0]}`, new AbortController()];
  const args = ['recipe', 'export', 'app/', `--listen-metrics-url=${url}`];
  const exporting = run('kvctl', args, { env: env(), signal: stop.signal, isLasting: true });
  const scrape = async (): Promise<string[]> => (await (await fetch(`${url}/metrics`)).text()).split('\n');
  try {
    await until('the exporter', () =>
      scrape().then(
        () => true,
        () => false,
      ),
    );
    await client.queue.open('app/receipts').enqueue('new');
    expect(await scrape()).toEqual(
      expect.arrayContaining([
        'hexkeep_ownership_resources{name="app/cells",state="blocked"} 1',
        'hexkeep_ownership_worker_load{name="app/cells",worker="anna"} 20',
        'hexkeep_queue_jobs{name="app/receipts",state="ready"} 2',
        'hexkeep_queue_jobs{name="app/receipts",state="dead"} 3',
        expect.stringMatching(/^hexkeep_outbox_lag_seconds\{name="app\/events"\} \d/),
        'hexkeep_sagas{name="app/billing",state="stuck"} 1',
      ]),
    );
  } finally {
    stop.abort();
  }
  expect(await exporting).toMatchObject({ code: 0, stderr: '' });
}, 30_000);

test.each([
  ['queue status', 128, 'the name is missing'],
  ['queue discard app/receipts', 128, 'give IDs or --all'],
  ['queue discard app/receipts x --all', 128, 'but not both'],
  ['queue retry app/receipts x', 1, 'do not name a dead letter of "app/receipts": x'],
  ['saga discard app/billing --state=running', 128, '--state must be one of'],
  ['saga retry app/billing t2', 1, 'do not name a stuck saga'],
  ['ownership status app/none', 1, 'there is no ownership group'],
  ['ownership drain app/cells carl', 1, 'has no worker "carl"'],
  ['ownership undrain app/cells anna', 1, 'is not drained'],
])('%s is refused', async (line, code, message) => {
  expect(await kvctl(line)).toMatchObject({ code, stderr: expect.stringContaining(message) });
});

const noKeys = (kind: string, name: string): string =>
  `Warning: there are no keys under "${name}/": the ${kind} is empty, or its name is wrong; "kvctl recipe list" shows the names in use\n`;

// Each name is the beginning of one that has keys.
test.each([
  ['queue status app/receipt', 0, expect.stringContaining('app/receipt')],
  ['queue dead app/receipt', 0, 'No dead letters.\n'],
  ['queue retry app/receipt --all', 0, '0 retried\n'],
  ['queue discard app/receipt x', 1, '0 discarded\n'],
  ['outbox status app/event', 0, expect.stringContaining('app/event')],
  ['outbox discard app/event x', 1, '0 discarded\n'],
  ['saga status app/bill', 0, expect.stringContaining('app/bill')],
  ['saga list app/bill', 0, 'No sagas.\n'],
  ['saga retry app/bill --all', 0, '0 retried\n'],
  ['saga discard app/bill --state=completed', 0, '0 discarded\n'],
])('%s warns that the name has no keys', async (line, code, stdout) => {
  const [kind = '', , name = ''] = line.split(' ');
  const outcome = await kvctl(line);
  expect(outcome).toMatchObject({ code, stdout });
  expect(outcome.stderr.replace(/^Error: skipped .*\n/m, '')).toBe(noKeys(kind, name));
});

test('a queue gets that warning only after its last job has gone', async () => {
  const queue = client.queue.open('drained');
  const session = await client.lease.session(600);
  for (const value of [1, 2]) await queue.enqueue(value);
  await (await queue.claim(session)).ack();
  await (await queue.claim(session)).fail('no', { retry: false });
  expect(await kvctl('queue status drained')).toMatchObject({ code: 0, stderr: '' });
  expect(await kvctl('queue discard drained --all')).toEqual({ code: 0, stdout: '1 discarded\n', stderr: '' });
  expect(await kvctl('queue status drained')).toMatchObject({ code: 0, stderr: noKeys('queue', 'drained') });
});

test('retry and discard change what they name, and nothing else', async () => {
  const [{ id }] = (await json('queue dead app/receipts')).dead_letters;
  expect((await kvctl(`queue discard app/receipts ${id}`)).stdout).toBe('1 discarded\n');
  expect((await kvctl('queue retry app/receipts --all')).stdout).toBe('2 retried\n');
  expect(await client.queue.open('app/receipts').counts()).toMatchObject({ ready: 4, dead: 0 });
  const [{ oldest }] = (await json('outbox status app/events')).outboxes;
  await kvctl(`outbox discard app/events ${oldest}`);
  expect(await client.outbox.open('app/events').count()).toBe(1);
  await kvctl('saga retry app/billing --all');
  await kvctl('saga discard app/billing --state=completed');
  expect((await json('saga list app/billing')).sagas).toMatchObject([{ id: 't1', state: 'compensating' }]);
});

test('drain waits until the worker is empty, and undrain reverses it', async () => {
  const { workers } = await json('ownership drain app/cells bert');
  expect([workers[0].state, workers[0].resources]).toEqual(['draining', undefined]);
  expect((await json('ownership undrain app/cells bert')).workers).toMatchObject([{ state: 'active' }]);
});
