// BullMQ on a Redis that syncs every write, as a member does. Neither is a dependency of this project.

import { spawn } from 'node:child_process';
import { on, once } from 'node:events';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { freePorts, releasePorts } from '../../../src/net/free-ports.js';
import { removeFolder, temporaryFolder, track } from '../../../test/support/harness/cleanup.js';
import type { Subject } from './subject.js';

const START_MS_MAX = 10_000;

interface Closable {
  close(): Promise<void>;
}

interface BullMq {
  Queue: new (
    name: string,
    options: object,
  ) => Closable & { add(name: string, data: object, options: object): Promise<unknown> };
  Worker: new (name: string, handler: (job: { data: { value: number } }) => Promise<void>, options: object) => Closable;
}

/** `installedIn` is a folder whose node_modules has BullMQ. */
export async function startBullMq(installedIn: string): Promise<Subject> {
  const { Queue, Worker } = createRequire(resolve(installedIn, 'package.json'))('bullmq') as BullMq;
  const [folder, ports] = [temporaryFolder('redis'), await freePorts(1)];
  const connection = { host: '127.0.0.1', port: ports[0] };
  const settings = {
    bind: connection.host,
    port: connection.port,
    dir: folder,
    appendonly: 'yes',
    appendfsync: 'always',
    save: '',
  };
  const redis = spawn(
    'redis-server',
    Object.entries(settings).flatMap(([name, value]) => [`--${name}`, String(value)]),
  );
  track(redis);
  const lines = on(createInterface(redis.stdout), 'line', { signal: AbortSignal.timeout(START_MS_MAX) });
  for await (const [line] of lines) if (line.includes('Ready to accept connections')) break;
  const queues: Closable[] = [];
  return {
    queue(name) {
      const queue = new Queue(name, { connection });
      queues.push(queue);
      return {
        add: (value) => queue.add('job', { value }, { removeOnComplete: true }),
        consume(concurrency, handler) {
          const worker = new Worker(name, async ({ data }) => void handler(data.value), { connection, concurrency });
          return () => worker.close();
        },
      };
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(queues.map((queue) => queue.close()));
      redis.kill();
      await once(redis, 'exit');
      releasePorts(ports);
      removeFolder(folder);
    },
  };
}
