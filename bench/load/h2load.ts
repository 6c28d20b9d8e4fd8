// Generates load with h2load. It needs only a few µs of CPU per request, which leaves the machine to the servers.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { track } from '../../test/support/harness/cleanup.js';
import { frame } from './grpc-frames.js';

export interface LoadOptions {
  /** `host:port`, or a URL. */
  readonly endpoints: readonly string[];
  /** Full gRPC path. */
  readonly path: string;
  /** Returns the request message for the n-th connection. */
  readonly body: (connection: number) => Uint8Array;
  readonly callers: number;
  readonly metadata?: Readonly<Record<string, string>>;
  readonly seconds: number;
  /** Directory for request bodies and log files. */
  readonly folder: string;
}

export interface LoadResult {
  /** Successful responses received during the run. */
  readonly done: number;
  readonly perSecond: number;
  /** Latency of every request. */
  readonly latenciesMs: number[];
  /** Total DATA bytes of the responses. h2load cannot see gRPC errors, so callers use this to detect them. */
  readonly dataBytes: number;
}

/** Number of connections to each node for the given number of callers. */
function connectionsPerNode(callers: number): number {
  if (callers < 3) return 1;
  return Math.min(8, Math.max(1, Math.round(callers / 32)));
}

/** Returns each connection's endpoint and number of in-flight requests. The numbers add up to `callers`. */
export function plan(endpoints: readonly string[], callers: number): { endpoint: string; inFlight: number }[] {
  const total = callers < endpoints.length ? callers : connectionsPerNode(callers) * endpoints.length;
  return Array.from({ length: total }, (_, i) => ({
    endpoint: endpoints[i % endpoints.length] as string,
    inFlight: Math.floor(callers / total) + (i < callers % total ? 1 : 0),
  }));
}

/**
 * Runs one h2load process per connection, so that each can use its own key. Rejects if a process fails or none of its
 * requests succeeds.
 */
export async function h2load(options: LoadOptions): Promise<LoadResult> {
  const { folder, path, seconds } = options;
  const runs = plan(options.endpoints, options.callers).map(({ endpoint, inFlight }, i) => {
    const body = join(folder, `body-${i}`);
    const log = join(folder, `log-${i}`);
    writeFileSync(body, frame(options.body(i)));
    writeFileSync(log, '');
    const metadata = Object.entries(options.metadata ?? {}).map(([name, value]) => `${name}: ${value}`);
    const headers = ['content-type: application/grpc', 'te: trailers', ...metadata].flatMap((h) => ['-H', h]);
    const load = ['-c1', `-m${inFlight}`, `-D${seconds}`, `-d${body}`, `--log-file=${log}`];
    return runProcess([...load, ...headers, `${endpoint.includes('://') ? '' : 'http://'}${endpoint}${path}`], log);
  });
  const results = await Promise.all(runs);
  const done = results.reduce((sum, r) => sum + r.done, 0);
  return {
    done,
    perSecond: done / seconds,
    latenciesMs: results.flatMap((r) => r.latenciesMs),
    dataBytes: results.reduce((sum, r) => sum + r.dataBytes, 0),
  };
}

async function runProcess(args: string[], log: string): Promise<Omit<LoadResult, 'perSecond'>> {
  const child = spawn('h2load', args, { stdio: ['ignore', 'pipe', 'pipe'] });
  track(child);
  let out = '';
  child.stdout.on('data', (chunk: Buffer) => {
    out += chunk.toString();
  });
  child.stderr.on('data', (chunk: Buffer) => {
    out += chunk.toString();
  });
  const [code] = (await once(child, 'close')) as [number | null];
  const requests = /requests: \d+ total, \d+ started, (\d+) done, (\d+) succeeded, (\d+) failed/.exec(out);
  const data = /traffic: .*\((\d+)\) data$/m.exec(out);
  if (code !== 0 || requests === null || data === null || Number(requests[2]) === 0)
    throw new Error(`h2load ${args.join(' ')}: exit code ${code}\n${out}`);
  return {
    done: Number(requests[2]),
    dataBytes: Number(data[1]),
    latenciesMs: readLog(log),
  };
}

/** Returns the latencies in ms from an h2load log, whose columns are start time (µs), HTTP status and duration (µs). */
function readLog(log: string): number[] {
  const latencies: number[] = [];
  for (const line of readFileSync(log, 'latin1').split('\n')) {
    const [, status, us] = line.split('\t');
    if (status === '200') latencies.push(Number(us) / 1_000);
  }
  return latencies;
}
