// Lets the leases of a million keys end together. Meanwhile it measures unrelated requests at every member, and how soon
// the keys of a session that nobody renews are deleted. Fails if a read or a takeover misses its target.

import { randomUUID } from 'node:crypto';
import { SessionsService } from '../../proto/gen/hexkeep.js';
import { KVService, LeaseService, WatchService } from '../../proto/gen/rpc.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import { sleep } from '../../test/support/harness/wait.js';
import { benchmark } from '../benchmarks.js';
import { Connection } from '../load/connection.js';
import { measureCpu } from '../measure/cpu.js';
import { percentiles } from '../measure/latencies.js';
import { note } from '../note.js';

const READ_MS_MAX = 100;
const TAKEOVER_MS_MAX = 1_000;
const TTL_SECONDS = 30;
const SESSION_TTL_MS = 2_000;
const PUTS_PER_TXN = 125;
const WRITERS = 8;
const PROBE_PAUSE_MS = 20;
/** The keys of a very large lease are removed from disk after the lease is gone. */
const SWEEP_MS_PER_KEY = 0.03;
const VALUE = Buffer.from('0000000000abcd-3abc-1234567890a');

const options = benchmark('lease-expiry')
  .option('--keys <n>', 'number of keys', Number, 1_000_000)
  .option('--keys-per-lease <n>', 'keys that share a lease', Number, 1_000)
  .option('--prefixes <n>', "prefixes of each lease's keys, which may be in different partitions", Number, 1)
  .option('--cells <n>', 'keys of each session that ends meanwhile', Number, 100)
  .option('--members <n>', 'number of members', Number, 3)
  .option('--partitions <n>', 'number of partitions', Number, 1)
  .option('--revoke', 'revoke all leases at once, instead of letting them expire', false)
  .parse()
  .opts<
    Record<'keys' | 'keysPerLease' | 'prefixes' | 'cells' | 'members' | 'partitions', number> & { revoke: boolean }
  >();

async function attach(client: Connection, lease: bigint, count: number, keyOf: (i: number) => string): Promise<void> {
  for (let first = 0; first < count; first += PUTS_PER_TXN) {
    const success = Array.from({ length: Math.min(PUTS_PER_TXN, count - first) }, (_, i) => ({
      requestPut: { key: Buffer.from(keyOf(first + i)), value: VALUE, lease },
    }));
    await client.unary(KVService.txn, { success });
  }
}

/** Writes the keys, and renews all leases at one moment, as a restore does. Returns the leases. */
async function fill(client: Connection): Promise<bigint[]> {
  const leases: bigint[] = [];
  const keepAlives = client.stream(LeaseService.leaseKeepAlive, () => {});
  const renewAll = (): void => {
    for (const ID of leases) keepAlives.send({ ID });
  };
  const renewing = setInterval(renewAll, (TTL_SECONDS * 1_000) / 4);
  let left = options.keys;
  const write = async (): Promise<void> => {
    while (left > 0) {
      const count = Math.min(left, options.keysPerLease);
      left -= count;
      const { ID } = await client.unary(LeaseService.leaseGrant, { TTL: options.revoke ? 3_600 : TTL_SECONDS });
      leases.push(ID);
      const prefixOf = (i: number): number => Math.floor((i * options.prefixes) / count);
      await attach(client, ID, count, (i) => `ids${prefixOf(i)}/${randomUUID()}`);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write)).finally(() => clearInterval(renewing));
  renewAll();
  return leases;
}

/** Starts a session with cells, and returns the time from its deadline until a watch reports their deletion. */
async function takeover(client: Connection): Promise<number> {
  const prefix = `cells/${randomUUID()}/`;
  const { lease, header } = await client.unary(SessionsService.grant, { ttlMs: SESSION_TTL_MS });
  const deadlineMs = performance.now() + SESSION_TTL_MS;
  await attach(client, lease, options.cells, (i) => `${prefix}${i}`);
  return new Promise((resolve, reject) => {
    const watch = client.stream(
      WatchService.watch,
      ({ events }) => {
        if (!events.some(({ kv }) => kv?.version === 0)) return;
        watch.cancel();
        resolve(performance.now() - deadlineMs);
      },
      reject,
    );
    watch.send({ createRequest: { key: Buffer.from(`${prefix}0`), startRevision: header?.revision ?? 0 } });
  });
}

async function timed(request: Promise<unknown>): Promise<number> {
  const began = performance.now();
  await request;
  return performance.now() - began;
}

/** Resolves when the leases are gone. */
async function ended(clients: readonly Connection[], leases: readonly bigint[]): Promise<void> {
  const clientOf = (i: number): Connection => clients[i % clients.length] as Connection;
  if (options.revoke) await Promise.all(leases.map((ID, i) => clientOf(i).unary(LeaseService.leaseRevoke, { ID })));
  for (const ID of leases)
    while ((await clientOf(0).unary(LeaseService.leaseTimeToLive, { ID })).TTL >= 0) await sleep(PROBE_PAUSE_MS);
}

function summary(times: number[]): string {
  const { p50, p99 } = percentiles(times);
  return `p50 ${p50.toFixed(0)} ms, p99 ${p99.toFixed(0)} ms, at worst ${Math.max(...times).toFixed(0)} ms`;
}

async function measure(cluster: Cluster): Promise<void> {
  const clients = cluster.endpoints.map((endpoint) => new Connection(endpoint));
  const first = clients[0] as Connection;
  const leases = await fill(first);
  note('the keys are written');
  if (!options.revoke) await sleep(TTL_SECONDS * 1_000 - SESSION_TTL_MS);
  let isOver = false;
  const repeat = async (probe: () => Promise<number>): Promise<number[]> => {
    const times: number[] = [];
    for (; !isOver; await sleep(PROBE_PAUSE_MS)) times.push(await probe());
    return times;
  };
  const key = Buffer.from('ids0/unrelated');
  const probes = Promise.all([
    Promise.all(clients.map((client) => repeat(() => timed(client.unary(KVService.range, { key }))))),
    repeat(() => timed(first.unary(KVService.put, { key: Buffer.from('ids0/written'), value: VALUE }))),
    repeat(() => takeover(first)),
  ]);
  await Promise.race([probes, sleep(SESSION_TTL_MS)]);
  const stop = measureCpu(cluster.pids);
  const endedMs = await timed(
    ended(options.revoke ? cluster.endpoints.map((one) => new Connection(one)) : [first], leases),
  );
  note('the leases are gone');
  await sleep(Math.min(options.keys, options.keysPerLease) * SWEEP_MS_PER_KEY);
  const { serversUs, otherCores } = stop();
  isOver = true;
  const [reads, writes, takeovers] = await probes;
  const lines = [
    ['keys', `${options.keys.toLocaleString('en-US')} in ${leases.length.toLocaleString('en-US')} leases`],
    ['deleted in', `${(endedMs / 1_000).toFixed(1)} s`],
    ['CPU per key on each member', `${(serversUs / options.members / options.keys).toFixed(1)} µs`],
    ['unrelated linearizable read', summary(reads.flat())],
    ['unrelated put', summary(writes)],
    ["from a session's deadline to the deletion of its cells", summary(takeovers)],
    ['CPU of other processes', `${otherCores.toFixed(2)} cores`],
  ];
  process.stdout.write(`${lines.map(([what, value]) => `| ${what} | ${value} |`).join('\n')}\n`);
  process.exitCode = Math.max(...reads.flat()) > READ_MS_MAX || Math.max(...takeovers) > TAKEOVER_MS_MAX ? 1 : 0;
}

const cluster = await Cluster.start({
  kind: 'hexkeep',
  size: options.members,
  flags: [`--partitions=${options.partitions}`],
});
try {
  await measure(cluster);
} catch (error) {
  throw new Error(`${(error as Error).message}\n${cluster.logs()}`, { cause: error });
} finally {
  await cluster.close();
}
process.exit();
