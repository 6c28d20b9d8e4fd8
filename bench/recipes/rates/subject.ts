// What the benchmark of the recipes measures in each library.

import { median } from '../../measure/latencies.js';

export const CONCURRENCY = 32;
const LONE_JOBS = 40;
/** Lets the worker become idle again after a lone job. */
const IDLE_MS = 15;

/** A queue or an outbox. */
export interface Channel {
  add(value: number): Promise<unknown>;
  /** Starts consuming. The returned function stops, and resolves once all that was handled is acknowledged. */
  consume(concurrency: number, handler: (value: number) => void): () => Promise<unknown>;
}

export interface Subject extends AsyncDisposable {
  queue(name: string): Channel;
  outbox?(name: string): Channel;
}

async function rateOf(count: number, action: () => Promise<unknown>): Promise<number> {
  const beginMs = performance.now();
  await action();
  return (1_000 * count) / (performance.now() - beginMs);
}

/** Resolves to the values added per second. */
export function fill(channel: Channel, count: number): Promise<number> {
  let next = 0;
  const produce = async (): Promise<void> => {
    while (next < count) await channel.add(next++);
  };
  return rateOf(count, () => Promise.all(Array.from({ length: CONCURRENCY }, produce)));
}

/** Resolves to the distinct values that are handled and acknowledged per second. */
export function drain(channel: Channel, count: number): Promise<number> {
  const seen = new Set<number>();
  const consume = (resolve: (stopped: unknown) => void): void => {
    const stop = channel.consume(CONCURRENCY, (value) => seen.add(value).size === count && resolve(stop()));
  };
  return rateOf(count, () => new Promise(consume));
}

/** The median time from the call that adds a job until an idle worker's handler has it. */
export async function loneJobMs(channel: Channel): Promise<number> {
  let onHandled = (_atMs: number): void => {};
  const stop = channel.consume(1, () => onHandled(performance.now()));
  const times: number[] = [];
  for (let job = 0; job < LONE_JOBS; job++) {
    await new Promise((resolve) => setTimeout(resolve, IDLE_MS));
    const handled = new Promise<number>((resolve) => {
      onHandled = resolve;
    });
    const beginMs = performance.now();
    await channel.add(job);
    times.push((await handled) - beginMs);
  }
  await stop();
  return median(times);
}
