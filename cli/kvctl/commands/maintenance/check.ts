// `check perf` and `check datascale`: write a fixed load below an unused prefix, report on it, and delete it.

import { randomBytes } from 'node:crypto';
import { KVService, MaintenanceService } from '../../../../proto/gen/rpc.js';
import { pause } from '../../../../src/timer.js';
import { tlsOptions } from '../../connection/identity.js';
import { fetchMetrics } from '../../connection/reach.js';
import type { Context } from '../../context.js';
import { Exit, ExitError, refuse, SilentExit } from '../../exit.js';
import { untilInterrupted } from '../../process/signals.js';
import type { Run } from '../../syntax/command-spec.js';
import { quote } from '../../syntax/go-format.js';
import { keyRange } from '../../syntax/key-range.js';
import { toBytes, write } from '../../text.js';
import { parseMetrics } from '../monitoring/top/sample.js';

interface CheckOptions {
  readonly autoCompact: boolean;
  readonly autoDefrag: boolean;
  /** Milliseconds; `check perf` only. */
  readonly duration: number;
  readonly load: string;
  readonly prefix: string;
}

/** The load sizes of `etcdctl check`, so that results can be compared. */
const LOADS = [
  { names: ['s', 'small'], clients: 50, writesPerSecond: 150, keys: 10_000 },
  { names: ['m', 'medium'], clients: 200, writesPerSecond: 1_000, keys: 100_000 },
  { names: ['l', 'large'], clients: 500, writesPerSecond: 8_000, keys: 1_000_000 },
  { names: ['xl', 'xLarge'], clients: 1_000, writesPerSecond: 15_000, keys: 3_000_000 },
] as const;
type Load = (typeof LOADS)[number];

const THROUGHPUT_SHARE_MIN = 0.9;
const LATENCY_MS_MAX = 500;
const DEVIATION_MS_MAX = 100;

interface Writes {
  readonly clients: number;
  readonly keyBytes: number;
  readonly valueBytes: number;
  readonly count: number;
  /** Milliseconds between the starts of two writes; 0 sends them as fast as possible. */
  readonly intervalMs: number;
  readonly durationMs: number;
}

/** Returns the latency of each write, in milliseconds. The first failure stops the run and is thrown. */
async function writeKeys(context: Context, writes: Writes, interrupted: AbortSignal): Promise<number[]> {
  const client = await context.client({ pipelining: true });
  const prefix = toBytes(context.options<CheckOptions>().prefix);
  const value = Buffer.alloc(writes.valueBytes);
  const latenciesMs: number[] = [];
  const startMs = performance.now();
  let started = 0;
  let failure: unknown;
  const isOver = (): boolean =>
    failure !== undefined || interrupted.aborted || performance.now() - startMs > writes.durationMs;
  const runClient = async (): Promise<void> => {
    while (started < writes.count && !isOver()) {
      const waitMs = startMs + started++ * writes.intervalMs - performance.now();
      if (waitMs > 0) await pause(waitMs);
      const sentMs = performance.now();
      await client.kv.put(Buffer.concat([prefix, randomBytes(writes.keyBytes)]), value);
      latenciesMs.push(performance.now() - sentMs);
    }
  };
  const fail = (error: unknown): void => {
    failure ??= error;
  };
  await Promise.all(Array.from({ length: writes.clients }, () => runClient().catch(fail)));
  if (failure !== undefined) throw new ExitError(Exit.error, await context.reason(failure));
  if (interrupted.aborted) throw new ExitError(Exit.interrupted, 'the check was interrupted');
  return latenciesMs;
}

/** Names the cleanup step in its error, which would otherwise read as a failure of the check. */
const failureOf = (flag: string) => ({ text: (reason: string): string => `${flag} failed: ${reason}` });

/** Runs a check below an empty prefix, and deletes its keys afterwards, also after a failure or an interrupt. */
async function withScratchPrefix(
  context: Context,
  check: (load: Load, interrupted: AbortSignal) => Promise<void>,
): Promise<void> {
  const { load: name, prefix, autoCompact, autoDefrag } = context.options<CheckOptions>();
  const load = LOADS.find(({ names }) => names.some((each) => each === name));
  if (load === undefined) throw new ExitError(Exit.badFeature, `unknown load ${quote(name)}; use s, m, l or xl`);
  if (prefix === '') refuse('--prefix must not be empty, because the check deletes every key below it');
  const range = keyRange(prefix, undefined, { prefix: true, fromKey: false });
  const { kvs } = await context.ask(KVService.range, { ...range, limit: 1, keysOnly: true }, 'read');
  if (kvs.length > 0)
    throw new ExitError(Exit.invalidInput, `${quote(prefix)} already has keys; delete them or use another --prefix`);
  try {
    await check(load, untilInterrupted());
  } finally {
    const text = (reason: string): string => `${reason}; keys of the check may remain below ${quote(prefix)}`;
    const { header } = await context.ask(KVService.deleteRange, range, 'write', { text });
    if (autoCompact) {
      await context.ask(
        KVService.compact,
        { revision: header?.revision, physical: true },
        'write',
        failureOf('--auto-compact'),
      );
      write(`Compacted with revision ${header?.revision}\n`);
    }
    for (const endpoint of autoDefrag ? await context.endpoints() : []) {
      await context.call(
        await context.connection([endpoint]),
        MaintenanceService.defragment,
        {},
        'write',
        failureOf('--auto-defrag'),
      );
      write(`Defragmented ${quote(endpoint)}\n`);
    }
  }
}

/** Returns the lines of the report; the last one is `PASS` or `FAIL`. */
export function judgePerformance(latenciesMs: readonly number[], seconds: number, targetPerSecond: number): string[] {
  const count = Math.max(1, latenciesMs.length);
  const perSecond = latenciesMs.length / seconds;
  const meanMs = latenciesMs.reduce((sum, ms) => sum + ms, 0) / count;
  const slowestMs = latenciesMs.reduce((most, ms) => Math.max(most, ms), 0);
  const deviationMs = Math.sqrt(latenciesMs.reduce((sum, ms) => sum + (ms - meanMs) ** 2, 0) / count);
  const results = [
    [perSecond > THROUGHPUT_SHARE_MIN * targetPerSecond, `Throughput is ${Math.round(perSecond)} writes/s`],
    [slowestMs <= LATENCY_MS_MAX, `Slowest request took ${(slowestMs / 1_000).toFixed(6)}s`],
    [deviationMs <= DEVIATION_MS_MAX, `Stddev is ${(deviationMs / 1_000).toFixed(6)}s`],
  ] as const;
  const verdict = (hasPassed: boolean): string => (hasPassed ? 'PASS' : 'FAIL');
  return [...results.map(([ok, text]) => `${verdict(ok)}: ${text}`), verdict(results.every(([ok]) => ok))];
}

export const perf: Run = async (context) => {
  const { duration: durationMs } = context.options<CheckOptions>();
  if (durationMs < 1_000) refuse('--duration must be 1s or more');
  await withScratchPrefix(context, async ({ clients, writesPerSecond }, interrupted) => {
    const intervalMs = 1_000 / writesPerSecond;
    const count = Math.round(durationMs / intervalMs);
    const writes = { clients, keyBytes: 256, valueBytes: 1_024, count, intervalMs, durationMs };
    const lines = judgePerformance(await writeKeys(context, writes, interrupted), durationMs / 1_000, writesPerSecond);
    write(`${lines.join('\n')}\n`);
    if (lines.at(-1) === 'FAIL') throw new SilentExit(Exit.error);
  });
};

async function residentBytes(context: Context, endpoint: string): Promise<number> {
  const { body } = await fetchMetrics(endpoint, tlsOptions(context.global, [endpoint]));
  const bytes = parseMetrics(body).get('process_resident_memory_bytes');
  if (bytes === undefined) throw new ExitError(Exit.error, `${endpoint} does not report its memory in /metrics`);
  return bytes;
}

export const datascale: Run = (context) =>
  withScratchPrefix(context, async ({ clients, keys }, interrupted) => {
    const [endpoint = ''] = await context.endpoints();
    const before = await residentBytes(context, endpoint);
    const writes = { clients, keyBytes: 512, valueBytes: 512, count: keys, intervalMs: 0, durationMs: Infinity };
    await writeKeys(context, writes, interrupted);
    const grownMb = ((await residentBytes(context, endpoint)) - before) / 2 ** 20;
    write(`PASS: ${keys} keys added about ${grownMb.toFixed(2)} MB to the memory of ${endpoint}\n`);
  });
