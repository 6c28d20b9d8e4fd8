import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { expect, it, onTestFinished } from 'vitest';
import { Client } from '../../src/client/index.js';
import { track } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import { until } from '../support/harness/wait.js';
import { KVCTL } from './run.js';

const WAIT_MS = 20_000;

it('tells a program the owners of a group, their changes, and when it is stale', { timeout: 60_000 }, async () => {
  const cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
  const client = new Client({ endpoints: cluster.endpoints });
  onTestFinished(async () => {
    client.close();
    await cluster.close();
  });
  const child = spawn(process.execPath, [KVCTL, `--endpoints=${cluster.endpoints[0]}`, 'agent', 'directory', 'cells']);
  track(child);
  const exited = once(child, 'exit');
  const messages: Record<string, unknown>[] = [];
  createInterface({ input: child.stdout }).on('line', (line) => messages.push(JSON.parse(line)));
  const send = (message: object): boolean => child.stdin.write(`${JSON.stringify(message)}\n`);
  const received = (field: string, value: unknown) =>
    until(`a message has ${field} ${value}`, () => messages.find((message) => message[field] === value), WAIT_MS);

  send({ type: 'lookup', request: 1, id: 'north' });
  send({ type: 'lookup', request: 2, id: 'north', timeoutMs: 10 });
  expect(await received('request', 2)).toMatchObject({ error: expect.stringContaining('"north" got no owner') });
  const group = client.ownership.group('cells');
  await group.add(['north']);
  const worker = await group.join({ name: 'a', address: 'a:80', session: () => client.lease.session() }, () => {});
  const { value } = await received('request', 1);
  expect(value).toEqual({ name: 'a', address: 'a:80', token: worker.get('north')?.token });
  expect(await received('type', 'owner')).toEqual({ type: 'owner', id: 'north', owner: value });
  await worker.leave();
  await received('owner', null);

  send({ type: 'lookup', request: 3, id: 'north' });
  await cluster.close();
  await received('state', 'stale');
  send({ type: 'leave' });
  expect([(await exited)[0], await received('request', 3)]).toMatchObject([0, { error: expect.any(String) }]);
});
