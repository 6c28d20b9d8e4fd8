// Loads a million 256 B values into a single member of Hexkeep and of etcd. Reports load time, time from a restart to
// the first linearizable read, memory use and disk use.
// `npm run bench:million -- [--keys N] [--peer etcd|none]`

import { Command } from 'commander';
import { KVService } from '../../proto/gen/rpc.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import type { Kind, Member } from '../../test/support/harness/member.js';
import { etcdCaption } from '../clusters/etcd-version.js';
import { WireClient } from '../load/wire-client.js';
import { residentBytes } from '../measure/cpu.js';
import { diskBytes } from '../measure/disk.js';

const VALUE_BYTES = 256;
/** etcd's limit of operations in a transaction. */
const PUTS_PER_TXN = 128;
const IN_FLIGHT = 16;
const SAMPLES = 1_000;

interface Memory {
  readonly bytes: number;
  /** The file-backed part of `bytes`. */
  readonly fileBytes: number;
}

const memoryOf = ({ pid = 0 }: Member): Memory => ({
  bytes: residentBytes(pid),
  fileBytes: residentBytes(pid, 'RssFile'),
});

interface Report {
  readonly kind: Kind;
  readonly loadSeconds: number;
  readonly loaded: Memory;
  readonly diskBytes: number;
  readonly restartSeconds: number;
  readonly crashRestartSeconds: number;
  readonly restarted: Memory;
  readonly countSeconds: number;
  /** Time to count all keys right after the last restart. */
  readonly firstCountSeconds: number;
}

const keyOf = (n: number): Buffer => Buffer.from(`million/${String(n).padStart(9, '0')}`);

/** Returns a deterministic, incompressible value that differs for every key. */
function valueFor(n: number): Buffer {
  const value = Buffer.allocUnsafe(VALUE_BYTES);
  let x = (n + 1) * 2_654_435_761;
  for (let i = 0; i < VALUE_BYTES; i += 4) {
    // xorshift32
    x ^= x << 13;
    x ^= x >>> 17;
    x ^= x << 5;
    value.writeInt32LE(x | 0, i);
  }
  return value;
}

async function load(client: WireClient, keys: number): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < keys) {
      const from = next;
      next = Math.min(keys, from + PUTS_PER_TXN);
      const success = Array.from({ length: next - from }, (_, i) => ({
        requestPut: { key: keyOf(from + i), value: valueFor(from + i) },
      }));
      await client.unary(KVService.txn, { success });
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, worker));
}

/** Starts the member and returns the seconds until it serves a linearizable read. Throws if the value is wrong. */
async function restart(member: Member, keys: number): Promise<number> {
  const start = performance.now();
  member.start();
  await member.ready(120_000);
  const client = new WireClient(member.endpoint);
  const n = Math.floor(keys / 2);
  const response = await client.unary(KVService.range, { key: keyOf(n) });
  const seconds = (performance.now() - start) / 1_000;
  client.close();
  if (!valueFor(n).equals(response.kvs[0]?.value ?? Buffer.alloc(0))) throw new Error(`key ${n} is wrong`);
  return seconds;
}

async function verify(client: WireClient, keys: number): Promise<void> {
  for (let i = 0; i < SAMPLES; i++) {
    const n = Math.floor((i * keys) / SAMPLES);
    const { kvs } = await client.unary(KVService.range, { key: keyOf(n) });
    if (!valueFor(n).equals(kvs[0]?.value ?? Buffer.alloc(0))) throw new Error(`key ${n} is wrong`);
  }
}

async function count(client: WireClient, keys: number): Promise<number> {
  const start = performance.now();
  const range = { key: Buffer.from('million/'), rangeEnd: Buffer.from('million0'), countOnly: true };
  const { count } = await client.unary(KVService.range, range);
  if (count !== keys) throw new Error(`found ${count} of ${keys} keys`);
  return (performance.now() - start) / 1_000;
}

async function measure(kind: Kind, keys: number): Promise<Report> {
  const cluster = await Cluster.start({ kind, size: 1 });
  try {
    const member = cluster.members[0] as Member;
    const loader = new WireClient(member.endpoint);
    const start = performance.now();
    await load(loader, keys);
    const loadSeconds = (performance.now() - start) / 1_000;
    const loaded = memoryOf(member);
    const countSeconds = await count(loader, keys);
    loader.close();
    await member.stop();
    const onDisk = diskBytes(member.options.dataDir);
    const restartSeconds = await restart(member, keys);
    await member.kill();
    const crashRestartSeconds = await restart(member, keys);
    const client = new WireClient(member.endpoint);
    const firstCountSeconds = await count(client, keys);
    await verify(client, keys);
    client.close();
    const restarted = memoryOf(member);
    return {
      kind,
      loadSeconds,
      loaded,
      diskBytes: onDisk,
      restartSeconds,
      crashRestartSeconds,
      restarted,
      countSeconds,
      firstCountSeconds,
    };
  } catch (error) {
    throw new Error(`${(error as Error).message}\n${cluster.logs()}`, { cause: error });
  } finally {
    await cluster.close();
  }
}

const mb = (bytes: number): string => Math.round(bytes / 1e6).toLocaleString('en-US');

const memory = ({ bytes, fileBytes }: Memory): string => `${mb(bytes)} (${mb(fileBytes)})`;

const options = new Command('million')
  .option('--keys <n>', 'number of keys', Number, 1_000_000)
  .option('--peer <name>', "'etcd' or 'none'", 'etcd')
  .parse()
  .opts<{ keys: number; peer: string }>();

if (options.peer === 'etcd') process.stdout.write(etcdCaption());
process.stdout.write(
  '| server | load s | memory after load MB (file-backed) | disk MB | restart s | restart after kill -9 s | memory after restart and 1,000 reads MB (file-backed) | count of all keys s | right after a restart s |\n' +
    '| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: |\n',
);
for (const kind of options.peer === 'etcd' ? (['hexkeep', 'etcd'] as const) : (['hexkeep'] as const)) {
  const r = await measure(kind, options.keys);
  const cells = [
    r.loadSeconds.toFixed(1),
    memory(r.loaded),
    mb(r.diskBytes),
    r.restartSeconds.toFixed(2),
    r.crashRestartSeconds.toFixed(2),
    memory(r.restarted),
    r.countSeconds.toFixed(3),
    r.firstCountSeconds.toFixed(2),
  ];
  process.stdout.write(`| ${r.kind} | ${cells.join(' | ')} |\n`);
}
