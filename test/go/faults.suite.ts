// Runs worker.py, worker.go and consumer.py, with their store.py, through lost responses, an outage and kills, and checks the
// store's history. test/docs/faults does the same for the TypeScript programs.

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { Client } from '../../src/client/index.js';
import { BLOCKS } from '../docs/blocks.js';
import { History } from '../docs/faults/history.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { sleep, until } from '../support/harness/wait.js';
import { COMMANDS, CONSUMER, Example, PYTHON } from './examples.js';

const CELLS = ['c0', 'c1', 'c2', 'c3'];
/** Longer than the programs retry a write, and than the TTL. */
const FAULT_MS = 13_000;
/** The time for the member to apply a write whose response is discarded. */
const APPLY_MS = 200;

let cluster: Cluster;
let client: Client;
let history: History;

beforeEach(async () => {
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
  client = new Client({ endpoints: cluster.endpoints });
  history = History.follow(client, () => performance.now());
});

afterEach(async () => {
  client.close();
  await cluster.close();
});

/** Forwards to the member. While `isLosing` is set, a connection that names one of the programs' own keys gets no more bytes. */
async function startRelay(): Promise<{ readonly endpoint: string; isLosing: boolean }> {
  const port = Number(cluster.endpoints[0]?.split(':')[1]);
  const server = createServer((inbound) => {
    const outbound = connect(port, '127.0.0.1');
    const end = (): void => {
      inbound.destroy();
      outbound.destroy();
    };
    for (const socket of [inbound, outbound]) socket.on('error', end).on('close', end);
    inbound.pipe(outbound).pipe(inbound);
    inbound.on('data', (chunk: Buffer) => {
      if (!relay.isLosing || !/work\/c|printed\/|rides\/7/.test(chunk.toString('latin1'))) return;
      outbound.unpipe(inbound);
      setTimeout(end, APPLY_MS);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const relay = { endpoint: `127.0.0.1:${(server.address() as AddressInfo).port}`, isLosing: false };
  return relay;
}

it('the workers write only to their own cells, and no job is lost', async () => {
  const relay = await startRelay();
  const queue = client.queue.open('receipts');
  const start = (): Example[] => [
    ...(['python', 'go'] as const).map((name) => new Example([...COMMANDS[name], relay.endpoint, name, '--ttl=3'])),
    new Example([...CONSUMER, relay.endpoint, '--ttl=3']),
  ];
  const texts = new Map<string, string>();
  const enqueue = async (when: string): Promise<string> => {
    for (const text of [`${when} 1`, `${when} 2`, when]) texts.set(await queue.enqueue({ text }), text);
    return [...texts.keys()].at(-1) as string;
  };
  const working = async (when: string): Promise<void> => {
    const id = await enqueue(when);
    const { revision } = await client.kv.put('mark', when);
    const isWritten = (cell: string): boolean => (history.of(`work/${cell}`).at(-1)?.revision ?? 0) > revision;
    const areShared = (): boolean => programs.slice(0, 2).every(({ running }) => running.size === CELLS.length / 2);
    const works = (): boolean => areShared() && CELLS.every(isWritten) && history.at().has(`printed/${id}`);
    await until(`the programs work ${when}`, works);
  };
  await client.ownership.group('cells').add(CELLS);
  let programs = start();
  await working('at the start');

  relay.isLosing = true;
  const unconfirmed = await enqueue('while responses are lost');
  await sleep(FAULT_MS);
  relay.isLosing = false;
  await working('after lost responses');
  expect(history.of(`printed/${unconfirmed}`).length, 'the writes of one job').toBeGreaterThan(1);

  const [member] = cluster.members as [Member];
  await enqueue('before the outage');
  await member.kill();
  await sleep(FAULT_MS);
  await cluster.startAll();
  await working('after the outage');

  // The programs die between a write and its response.
  relay.isLosing = true;
  const interrupted = await enqueue('before the kill');
  await until('the job is written', () => history.at().has(`printed/${interrupted}`));
  await Promise.all(programs.map((program) => program.kill()));
  relay.isLosing = false;
  programs = start();
  await working('after the kill');

  const isDone = async (): Promise<boolean> => {
    const { ready, delayed, active } = await queue.counts();
    return ready + delayed + active === 0;
  };
  await until('all jobs are done', isDone);
  expect(new Map([...history.under('printed/').at()].map(([id, { value }]) => [id, value]))).toEqual(texts);
  for (const { key, value, revision } of history.under('work/').changes)
    expect(Number(value), `the token in ${key}`).toBe(history.at(revision).get(`cells/${key}/owner`)?.revision);
});

it('languages.md#guard-every-write reports no false outcome', async () => {
  const relay = await startRelay();
  const { code } = BLOCKS.find(({ id }) => id.endsWith('languages.md#guard-every-write')) ?? expect.fail('no block');
  const { revision: token } = await client.kv.put('owner', '');
  const program = `import etcd3, sys
etcd = etcd3.client(*sys.argv[1].split(":"), timeout=5)
task = {"key": "owner", "token": ${token}}
${code}
print(succeeded)`;
  /** Resolves to what the program has printed, and the number of writes so far. */
  const attempt = async (): Promise<[string, number | undefined]> => {
    const printed = await promisify(execFile)(PYTHON, ['-c', program, relay.endpoint]).then(
      ({ stdout }) => stdout.trim(),
      () => 'an error',
    );
    return [printed, (await client.kv.get('rides/7'))?.version];
  };
  expect(await attempt()).toEqual(['True', 1]);
  relay.isLosing = true;
  expect(await attempt()).toEqual(['an error', 2]);
  relay.isLosing = false;
  await cluster.members[0]?.kill();
  await cluster.startAll();
  await client.kv.delete('owner');
  await client.kv.put('owner', '');
  expect(await attempt()).toEqual(['False', 2]);
});
