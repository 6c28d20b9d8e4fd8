// Measures how long a lock stays held after its holder is killed or paused.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { Client } from '../../src/client/index.js';
import { track } from '../../test/support/harness/cleanup.js';
import { sleep } from '../../test/support/harness/wait.js';
import { percentiles } from '../measure/latencies.js';
import type { Row, RowContext, Sample } from './row.js';
import { briefSession } from './short-session.js';

const HOLDER = fileURLToPath(new URL('./lock-holder.js', import.meta.url));
const ROUNDS = 30;
/** Time for the waiter to join the lock's queue. */
const QUEUE_MS = 100;

interface Holder {
  readonly signal: 'SIGKILL' | 'SIGSTOP';
  readonly ttlSeconds: number;
  readonly graceMs: number;
}

/** Returns the milliseconds from signalling the holder until the waiter acquires the lock. */
async function oneTakeover(
  client: Client,
  endpoints: readonly string[],
  name: string,
  holder: Holder,
): Promise<number> {
  const { signal, ttlSeconds, graceMs } = holder;
  const child = fork(HOLDER, [endpoints.join(','), name, String(ttlSeconds), String(graceMs)]);
  track(child);
  try {
    const ended = once(child, 'exit').then(() =>
      Promise.reject(new Error('the holder exited before it acquired the lock')),
    );
    await Promise.race([once(child, 'message'), ended]);
    ended.catch(() => {});
    const session = await briefSession(client, 5, 1_000);
    const next = client.lock.acquire(name, session, { timeoutMs: 30_000 });
    await sleep(QUEUE_MS);
    const began = performance.now();
    child.kill(signal);
    await next;
    const tookMs = performance.now() - began;
    await session.close();
    return tookMs;
  } finally {
    child.kill('SIGKILL');
  }
}

async function takeovers({ cluster, run }: RowContext, holder: Holder): Promise<Sample> {
  const { endpoints } = cluster;
  const client = new Client({ endpoints });
  try {
    const found: number[] = [];
    for (let i = 0; i < ROUNDS; i++) {
      found.push(await oneTakeover(client, endpoints, `takeover-${run}-${i}`, holder));
    }
    const { p50, p99 } = percentiles(found);
    return { p50Ms: p50, p99Ms: p99, operations: 0 };
  } finally {
    client.close();
  }
}

export const takeoverRows: readonly Row[] = [
  {
    name: 'crash',
    title: 'lock takeover after the holder is killed (grace 50 ms; 30 times)',
    disruptive: true,
    run: (c) => takeovers(c, { signal: 'SIGKILL', ttlSeconds: 1, graceMs: 50 }),
  },
  {
    name: 'silent',
    title: 'lock takeover after the holder is paused (TTL 300 ms; 30 times)',
    disruptive: true,
    run: (c) => takeovers(c, { signal: 'SIGSTOP', ttlSeconds: 0.3, graceMs: 50 }),
  },
];
