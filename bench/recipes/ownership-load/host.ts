// A child process that runs workers, each with its own client and TCP listener. A request is a line with the ID of a
// cell, and its response is one byte: 1 if the worker has served it, and 0 if it is not the owner.

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { Client, type JoinOptions, type OwnedResource, type OwnershipWorker } from '../../../src/client/index.js';
import { sleep } from '../../../test/support/harness/wait.js';

export interface WorkerSetup extends Pick<JoinOptions, 'name' | 'resourcesMax' | 'restartDelayMs' | 'joinDelayMs'> {
  readonly prepareMs?: number;
}

export type Command =
  | { readonly kind: 'join'; readonly workers: readonly WorkerSetup[] }
  | { readonly kind: 'leave' | 'abandon' | 'terms' };

/** One acquisition, from the start of its handler until its signal aborts. All processes read the same monotonic clock. */
export interface Term {
  readonly id: string;
  readonly startMs: number;
  endMs?: number;
}

/** A session must not expire just because the machine is busy. */
const TTL_SECONDS = 60;

const [endpoints = '', group = ''] = process.argv.slice(2);
const running: { client: Client; worker: OwnershipWorker }[] = [];
const terms: Term[] = [];
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;

function record({ id, signal }: OwnedResource): void {
  const term: Term = { id, startMs: nowMs() };
  terms.push(term);
  signal.addEventListener('abort', () => {
    term.endMs = nowMs();
  });
}

async function join({ prepareMs, ...options }: WorkerSetup): Promise<void> {
  let worker: OwnershipWorker | undefined;
  const server = createServer({ noDelay: true }, (socket) => {
    const requests = createInterface({ input: socket }).on('error', () => socket.destroy());
    requests.on('line', (id) => {
      const cell = worker?.get(id);
      cell?.countLoad();
      socket.write(Uint8Array.of(cell === undefined ? 0 : 1));
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = new Client({ endpoints: endpoints.split(',') });
  const session = () => client.lease.session(TTL_SECONDS);
  const preparing = prepareMs !== undefined && { prepare: () => sleep(prepareMs) };
  worker = await client.ownership.group(group).join({ ...options, ...preparing, address, session }, record);
  running.push({ client, worker });
}

process.on('message', async (command: Command) => {
  if (command.kind === 'join') await Promise.all(command.workers.map(join));
  if (command.kind === 'leave') await Promise.all(running.splice(0).map(({ worker }) => worker.leave()));
  if (command.kind === 'abandon') for (const { client } of running.splice(0)) client.close();
  process.send?.(command.kind === 'terms' ? terms : []);
});
process.on('disconnect', () => process.exit());
