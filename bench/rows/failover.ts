// Measures how long writes are unavailable after the leader is killed.

import { KVService } from '../../proto/gen/rpc.js';
import type { Cluster } from '../../test/support/harness/cluster.js';
import { sleep, until } from '../../test/support/harness/wait.js';
import { Connection } from '../load/connection.js';
import { percentiles } from '../measure/latencies.js';
import type { Row, RowContext, Sample } from './row.js';

const ROUNDS = 10;
const PUT_EVERY_MS = 10;
const GAP_MS_MAX = 20_000;

/**
 * Returns the milliseconds from the kill until a surviving member first acknowledges a put that was sent after the
 * kill.
 */
async function oneGap(cluster: Cluster): Promise<number> {
  const leader = await cluster.leader();
  const clients = cluster.members.filter((m) => m !== leader).map((m) => new Connection(m.endpoint));
  const value = Buffer.alloc(256, 'v');
  let killedAt = Number.POSITIVE_INFINITY;
  let firstAfter: number | undefined;
  let succeededBeforeKill = 0;
  let sent = 0;
  const send = (): void => {
    const sentAt = performance.now();
    const client = clients[sent % clients.length] as Connection;
    client.unary(KVService.put, { key: Buffer.from(`bench-gap-${sent++ % 64}`), value }).then(
      () => {
        if (sentAt > killedAt) firstAfter ??= performance.now();
        else succeededBeforeKill++;
      },
      // Failures are expected during the gap; the timer sends the next put.
      () => undefined,
    );
  };
  const timer = setInterval(send, PUT_EVERY_MS);
  try {
    await until('a put to succeed before the kill', () => succeededBeforeKill > 0 || undefined, GAP_MS_MAX);
    await sleep(500);
    killedAt = performance.now();
    const gone = leader.kill();
    while (firstAfter === undefined) {
      if (performance.now() - killedAt > GAP_MS_MAX) throw new Error(`no put succeeded for ${GAP_MS_MAX} ms`);
      await sleep(1);
    }
    await gone;
    return firstAfter - killedAt;
  } finally {
    clearInterval(timer);
    for (const client of clients) client.close();
    await cluster.startAll();
    await sleep(1_000);
  }
}

async function gaps({ cluster }: RowContext): Promise<Sample> {
  const found: number[] = [];
  for (let i = 0; i < ROUNDS; i++) found.push(await oneGap(cluster));
  const { p50, p99 } = percentiles(found);
  return { p50Ms: p50, p99Ms: p99, operations: 0 };
}

export const gapRow: Row = {
  name: 'gap',
  title: 'no writes after kill -9 of the leader, 100 puts/s (median and worst of 10)',
  disruptive: true,
  run: gaps,
};
