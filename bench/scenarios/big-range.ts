// Measures how one 100 MB Range response, over gRPC and as JSON, affects other clients: the latency of small puts and
// gets (on separate connections and on the same one), leader elections, and memory use.

import { randomBytes } from 'node:crypto';
import { request as httpRequest } from 'node:http';
import { KVService } from '../../proto/gen/rpc.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import type { Kind } from '../../test/support/harness/member.js';
import { sleep } from '../../test/support/harness/wait.js';
import { benchmark } from '../benchmarks.js';
import { etcdCaption } from '../clusters/etcd-version.js';
import { Connection } from '../load/connection.js';
import { residentBytes } from '../measure/cpu.js';
import { percentiles } from '../measure/latencies.js';

const PREFIX = 'big/';
const RANGE = { key: Buffer.from(PREFIX), rangeEnd: Buffer.from('big0') };
/** Size of a loading transaction, kept small so that it does not time out on a busy machine. */
const TXN_BYTES = 200_000;
const TXN_OPS = 100;
const CALLS_EVERY_MS = 10;
const MEMORY_EVERY_MS = 20;

/** Reads the whole range and discards it. Resolves to the size of the response in bytes. */
type Reader = () => Promise<number>;

async function load(client: Connection, bytes: number, valueBytes: number): Promise<void> {
  const keys = Math.ceil(bytes / valueBytes);
  const together = Math.max(1, Math.min(TXN_OPS, Math.floor(TXN_BYTES / valueBytes)));
  for (let at = 0; at < keys; at += together) {
    const success = Array.from({ length: Math.min(together, keys - at) }, (_, i) => ({
      requestPut: { key: Buffer.from(PREFIX + String(at + i).padStart(9, '0')), value: randomBytes(valueBytes) },
    }));
    await client.unary(KVService.txn, { success });
  }
}

/** It does not decode the response, which would delay the other callers. */
function readGrpc(connection: Connection): Promise<number> {
  return new Promise((resolve, reject) => {
    let bytes = 0;
    connection.call(KVService.range.path, KVService.range.request.encode(RANGE), {
      onMessage: (message) => {
        bytes = message.length;
      },
      onEnd: (error) => (error === undefined ? resolve(bytes) : reject(error)),
    });
  });
}

function readJson(endpoint: string): Promise<number> {
  return new Promise((resolve, reject) => {
    const body = JSON.stringify({ key: RANGE.key.toString('base64'), range_end: RANGE.rangeEnd.toString('base64') });
    const call = httpRequest(`http://${endpoint}/v3/kv/range`, { method: 'POST' }, (response) => {
      let bytes = 0;
      response.on('data', (chunk: Buffer) => {
        bytes += chunk.length;
      });
      response.on('end', () => resolve(bytes));
      response.on('error', reject);
    });
    call.on('error', reject);
    call.end(body);
  });
}

/** Sends requests at a fixed rate without waiting for responses. Latency is measured from the scheduled send time. */
class Callers {
  readonly #latencies = new Map<string, number[]>();
  readonly #calls: Readonly<Record<string, () => Promise<unknown>>>;
  readonly #running = new Set<Promise<void>>();
  #isOver = false;
  failed = 0;

  constructor(calls: Readonly<Record<string, () => Promise<unknown>>>) {
    this.#calls = calls;
  }

  async run(): Promise<void> {
    const start = performance.now();
    for (let n = 0; !this.#isOver; n++) {
      const due = start + n * CALLS_EVERY_MS;
      await sleep(Math.max(0, due - performance.now()));
      for (const [name, call] of Object.entries(this.#calls)) this.#call(name, call, due);
    }
    await Promise.all(this.#running);
  }

  #call(name: string, call: () => Promise<unknown>, due: number): void {
    const done = (): void => {
      const latencies = this.#latencies.get(name) ?? [];
      latencies.push(performance.now() - due);
      this.#latencies.set(name, latencies);
      this.#running.delete(running);
    };
    const running = call().then(done, () => {
      this.failed++;
      done();
    });
    this.#running.add(running);
  }

  /** Stops sending. Returns the latencies in milliseconds, by kind of request. */
  stop(): Map<string, number[]> {
    this.#isOver = true;
    return this.#latencies;
  }
}

interface Measured {
  readonly rangeMs: number;
  readonly bytes: number;
  readonly latencies: ReadonlyMap<string, number[]>;
  readonly failed: number;
  readonly elections: number;
  readonly peakBytes: number;
}

async function measure(cluster: Cluster, rounds: number, read: (shared: Connection) => Reader): Promise<Measured> {
  const leader = await cluster.leader();
  const clients = [new Connection(leader.endpoint), new Connection(leader.endpoint), new Connection(leader.endpoint)];
  const [puts, gets, shared] = clients as [Connection, Connection, Connection];
  const key = Buffer.from('small/key');
  const put = () => puts.unary(KVService.put, { key, value: Buffer.from('value') });
  const before = await cluster.status(leader);
  const callers = new Callers({
    put,
    get: () => gets.unary(KVService.range, { key }),
    'get on the same connection': () => shared.unary(KVService.range, { key }),
  });
  let peakBytes = 0;
  const memory = setInterval(() => {
    peakBytes = Math.max(peakBytes, residentBytes(leader.pid ?? 0));
  }, MEMORY_EVERY_MS);
  const running = callers.run();
  const reader = read(shared);
  const start = performance.now();
  let bytes = 0;
  for (let i = 0; i < rounds; i++) bytes = await reader();
  const rangeMs = (performance.now() - start) / rounds;
  const latencies = callers.stop();
  await running;
  clearInterval(memory);
  const after = await cluster.status(leader);
  // The reported term does not rise with the election of a partition's leader.
  const elections = Math.max(after.raftTerm - before.raftTerm, after.leader === before.leader ? 0 : 1);
  for (const client of clients) client.close();
  return { rangeMs, bytes, latencies, failed: callers.failed, elections, peakBytes };
}

const options = benchmark('big-range')
  .option('--megabytes <n>', 'size of the response', Number, 100)
  .option('--value-bytes <n>', 'size of each value', Number, 1_000)
  .option('--rounds <n>', 'number of consecutive range requests', Number, 5)
  .option('--partitions <n>', 'partitions of the Hexkeep cluster', Number, 1)
  .option('--peer <name>', "'etcd' or 'none'", 'none')
  .parse()
  .opts<{ megabytes: number; valueBytes: number; rounds: number; partitions: number; peer: string }>();

const ms = (value: number): string => value.toFixed(1);
const mb = (bytes: number): string => String(Math.round(bytes / 1e6));

function print(
  kind: string,
  protocol: string,
  { rangeMs, bytes, latencies, failed, elections, peakBytes }: Measured,
): void {
  const of = [...latencies.values()].map((values) => {
    const { p50, p99 } = percentiles(values);
    return `${ms(p50)}, ${ms(p99)}, ${ms(values.at(-1) ?? Number.NaN)}`;
  });
  const cells = [kind, protocol, mb(bytes), ms(rangeMs), ...of, failed, elections, mb(peakBytes)];
  process.stdout.write(`| ${cells.join(' | ')} |\n`);
}

async function run(kind: Kind): Promise<void> {
  const flags = kind === 'etcd' ? [] : [`--partitions=${options.partitions}`];
  const cluster = await Cluster.start({ kind, size: 3, flags });
  try {
    const leader = await cluster.leader();
    const loader = new Connection(leader.endpoint);
    await load(loader, options.megabytes * 1e6, options.valueBytes);
    loader.close();
    const quiet = await measure(cluster, 1, () => () => sleep(2_000).then(() => 0));
    print(kind, 'none', quiet);
    print(kind, 'gRPC', await measure(cluster, options.rounds, (shared) => () => readGrpc(shared)));
    print(kind, 'JSON', await measure(cluster, options.rounds, () => () => readJson(leader.endpoint)));
  } catch (error) {
    throw new Error(`${(error as Error).message}\n${cluster.logs()}`, { cause: error });
  } finally {
    await cluster.close();
  }
}

if (options.peer === 'etcd') process.stdout.write(etcdCaption());
process.stdout.write(
  '| server | concurrent range | response MB | duration ms | put ms: p50, p99, worst | get | get on the same connection | failed | elections | peak memory MB |\n' +
    '| --- | --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: |\n',
);
for (const kind of options.peer === 'etcd' ? (['hexkeep', 'etcd'] as const) : (['hexkeep'] as const)) await run(kind);
