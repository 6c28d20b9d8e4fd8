// Measures the time from sending a put until its watcher receives the event.

import { KVService, type WatchResponse, WatchService } from '../../proto/gen/rpc.js';
import { sleep, until } from '../../test/support/harness/wait.js';
import type { Connection } from '../load/connection.js';
import { BENCH_KEYS, randomBelow, randomValue } from '../load/data.js';
import { percentiles } from '../measure/latencies.js';
import { fillKeys, withConnections } from './connections.js';
import type { Row, RowContext, Sample } from './row.js';

const WATCHERS = 1_000;
const STREAMS = 30;
const PUTS_PER_SECOND = 500;

/** Each watcher has one key. The watched keys are spread evenly over the filled keys. */
async function watchLatency({ seconds, keys }: RowContext, connections: readonly Connection[]): Promise<Sample> {
  const keyOf = (watcher: number): Buffer => BENCH_KEYS.at(watcher * Math.floor(keys / WATCHERS));
  const latencies: number[] = [];
  let created = 0;
  let failure: Error | undefined;
  const fail = (error: Error | undefined): void => {
    failure ??= error ?? new Error('a watch ended');
  };
  const waitFor = (what: string, isDone: () => boolean): Promise<unknown> =>
    until(what, () => (failure === undefined ? isDone() : Promise.reject(failure)));
  const onResponse = (response: WatchResponse): void => {
    if (response.created) created++;
    const now = performance.now();
    for (const { kv } of response.events) latencies.push(now - Buffer.from(kv?.value ?? []).readDoubleLE(0));
  };
  // A watch starts at its member's revision, so each member must first apply the writes of the previous run.
  await Promise.all(connections.map((connection) => connection.unary(KVService.range, { key: keyOf(0) })));
  const streams = connections.map((connection) => connection.stream(WatchService.watch, onResponse, fail));
  for (let i = 0; i < WATCHERS; i++) streams[i % STREAMS]?.send({ createRequest: { key: keyOf(i) } });
  await waitFor('all watches to be created', () => created === WATCHERS);
  const start = performance.now();
  let sent = 0;
  const puts: Promise<unknown>[] = [];
  while (performance.now() - start < seconds * 1_000) {
    const due = Math.floor(((performance.now() - start) / 1_000) * PUTS_PER_SECOND);
    for (; sent < due; sent++) {
      const value = Buffer.from(randomValue());
      value.writeDoubleLE(performance.now(), 0);
      const connection = connections[randomBelow(STREAMS)] as Connection;
      puts.push(connection.unary(KVService.put, { key: keyOf(randomBelow(WATCHERS)), value }).catch(fail));
    }
    await sleep(2);
  }
  await Promise.all(puts);
  await waitFor('the events of all puts', () => latencies.length >= sent);
  if (latencies.length !== sent) throw new Error(`${sent} puts, but ${latencies.length} events`);
  const { p50, p99 } = percentiles(latencies);
  return { perSecond: sent / seconds, p50Ms: p50, p99Ms: p99, operations: sent };
}

export const watchRow: Row = {
  name: 'watch',
  title: 'watch latency, 1,000 watchers, 500 puts/s',
  fill: fillKeys,
  run: (context) => withConnections(context, STREAMS, (connections) => watchLatency(context, connections)),
};
