// Splits a partition under load, in under a minute. Reports the rate at which keys move and the latency of writes.

import { PartitionsService, RoutingService } from '../../proto/gen/hexkeep.js';
import { KVService, LeaseService } from '../../proto/gen/rpc.js';
import { SlotMap } from '../../proto/slots.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import type { Caller } from '../../test/support/harness/rpc.js';
import { sleep } from '../../test/support/harness/wait.js';
import { benchmark } from '../benchmarks.js';
import { Connection } from '../load/connection.js';
import { processCpuUs, residentBytes } from '../measure/cpu.js';
import { Host, slowWrites } from '../measure/machine.js';

const PARTITIONS = 3;
const VALUE = Buffer.alloc(256, 'v');
const PUTS_PER_TXN = 128;
const TXN_BYTES = 512 * 1024;
const LOADERS = 8;
const LEASE_TTL_SECONDS = 3_600;
/** Writers per partition, for the partition being split and for one other. */
const WRITERS = 8;
/** Number of keys written in the partition that is not split. */
const OTHER_KEYS = 10_000;
const LONG_MS = 100;
/** Puts that get no response within this time after the run ends count as failed. */
const DRAIN_TIMEOUT_MS = 10_000;

const keyOf = (number: number): Buffer => Buffer.from(`split-${number}/value`);

/** Generates keys that belong to one partition. They are not in key order. */
class Keys {
  readonly #slots: SlotMap;
  readonly #partition: number;
  #next = 0;
  /**
   * Only the key numbers are stored. With a million buffers, this process's garbage collection would cause the longest
   * pause.
   */
  readonly #numbers: Uint32Array;
  count = 0;

  constructor(slots: SlotMap, partition: number, countMax: number) {
    this.#slots = slots;
    this.#partition = partition;
    this.#numbers = new Uint32Array(countMax);
  }

  at(position: number): Buffer {
    return keyOf(this.#numbers[position % this.count] as number);
  }

  take(count: number): Buffer[] {
    const taken: Buffer[] = [];
    while (taken.length < count) {
      const key = keyOf(this.#next++);
      if (this.#slots.partitionOf(key) !== this.#partition) continue;
      this.#numbers[this.count++] = this.#next - 1;
      taken.push(key);
    }
    return taken;
  }
}

interface Data {
  readonly count: number;
  readonly value: Buffer;
  /** Each key gets its own lease. */
  readonly hasLeases: boolean;
}

async function fill(callers: readonly Caller[], keys: Keys, { count, value, hasLeases }: Data): Promise<void> {
  const putsMax = Math.min(PUTS_PER_TXN, Math.ceil(TXN_BYTES / value.length));
  const leaseAt = async (caller: Caller): Promise<bigint> =>
    hasLeases ? (await caller.unary(LeaseService.leaseGrant, { TTL: LEASE_TTL_SECONDS }, 60_000)).ID : 0n;
  const worker = async (caller: Caller): Promise<void> => {
    while (keys.count < count) {
      const puts = keys
        .take(Math.min(putsMax, count - keys.count))
        .map(async (key) => ({ requestPut: { key, value, lease: await leaseAt(caller) } }));
      const success = await Promise.all(puts);
      await caller.unary(KVService.txn, { success }, 60_000);
    }
  };
  await Promise.all(Array.from({ length: LOADERS }, (_, i) => worker(callers[i % callers.length] as Caller)));
}

/** Latencies and failures of a group of writers during one phase of the run. */
class Puts {
  readonly #ms: number[] = [];
  readonly #failures = new Map<string, number>();

  took(ms: number): void {
    this.#ms.push(ms);
  }

  failed(why: string): void {
    this.#failures.set(why, (this.#failures.get(why) ?? 0) + 1);
  }

  /**
   * Table cells: puts, failures, p50, p99 and maximum latency in ms, and slow puts. Do not call it during a
   * measurement, because sorting blocks the writers.
   */
  cells(): readonly string[] {
    const sorted = this.#ms.toSorted((a, b) => a - b);
    const failed = [...this.#failures].map(([text, n]) => `${n} × ${text}`).join('; ') || '0';
    const at = (share: number): string => (sorted[Math.floor(sorted.length * share)] ?? 0).toFixed(1);
    const long = sorted.filter((ms) => ms >= LONG_MS).length;
    return [String(sorted.length), failed, at(0.5), at(0.99), (sorted.at(-1) ?? 0).toFixed(0), String(long)];
  }
}

/**
 * Sends puts without retries, so that every failure is counted. It avoids grpc-js, which uses as much CPU as a member
 * and whose garbage collection would be measured as server pauses.
 */
class Writers {
  readonly #everyMs: number;
  readonly #clients: readonly Connection[];
  #puts = new Puts();
  #stopped = false;
  readonly #all: Promise<void>[];

  /** `rate` is the total puts per second of all writers. */
  constructor(endpoints: readonly string[], keys: Keys, rate: number) {
    this.#everyMs = (1_000 * WRITERS) / rate;
    this.#clients = Array.from(
      { length: WRITERS },
      (_, i) => new Connection(endpoints[i % endpoints.length] as string),
    );
    this.#all = this.#clients.map((client, i) => this.#write(client, keys, i));
  }

  async #write(client: Connection, keys: Keys, writer: number): Promise<void> {
    for (let n = writer; !this.#stopped; n += 7_919) {
      const beganMs = performance.now();
      try {
        await client.unary(KVService.put, { key: keys.at(n), value: VALUE });
        this.#puts.took(performance.now() - beganMs);
      } catch (error) {
        this.#puts.failed((error as Error).message);
        await sleep(20);
      }
      const restMs = this.#everyMs - (performance.now() - beganMs);
      if (restMs > 1) await sleep(restMs);
    }
  }

  /** Returns the statistics since the last call and resets them. */
  take(): Puts {
    const puts = this.#puts;
    this.#puts = new Puts();
    return puts;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    const close = (): void => {
      for (const client of this.#clients) client.close();
    };
    const givesUp = setTimeout(close, DRAIN_TIMEOUT_MS);
    await Promise.all(this.#all);
    clearTimeout(givesUp);
    close();
  }
}

/**
 * `parts` maps each phase's name to its puts: first those to the partition being split, then those to the other
 * partition.
 */
function tableOf(parts: Readonly<Record<string, readonly Puts[]>>): string {
  const rows = Object.entries(parts).flatMap(([when, both]) =>
    both.map((puts, i) => `| ${[when, i === 0 ? 'the partition' : 'another one', ...puts.cells()].join(' | ')} |`),
  );
  return [
    `| when | puts to | puts | failed | p50 ms | p99 ms | longest ms | ${LONG_MS} ms and more |`,
    '| --- | --- | ---: | --- | ---: | ---: | ---: | ---: |',
    ...rows,
  ].join('\n');
}

async function main(): Promise<void> {
  const command = benchmark('split')
    .option('--keys <number>', 'number of keys in the partition', '200000')
    .option('--rate <number>', 'puts a second to each of the two partitions', '200')
    .option('--settle <number>', 'seconds after loading in which the disk catches up and V8 compiles', '8')
    .option('--baseline <number>', 'seconds to measure before the split; LevelDB compacts about once a minute', '10')
    .option('--seconds <number>', 'seconds of the split to measure at most', '20')
    .option('--value-bytes <number>', 'size of the stored values; the writers put 256 bytes', '256')
    .option('--leases', 'attach each stored key to its own lease', false)
    .option(
      '--first',
      'measure the first split of a cluster with default settings, which has no other partition',
      false,
    )
    .parse();
  const options = command.opts<
    Record<'keys' | 'rate' | 'settle' | 'baseline' | 'seconds' | 'valueBytes', string> &
      Record<'first' | 'leases', boolean>
  >();
  const { first } = options;
  const count = Number(options.keys);
  const rate = Number(options.rate);
  const secondsMax = Number(options.seconds);
  const cluster = await Cluster.start({ kind: 'hexkeep', size: 3, flags: first ? [] : [`--partitions=${PARTITIONS}`] });
  const callers = cluster.members.map((member) => cluster.caller(member));
  const [caller] = callers as [Caller];
  const slots = new SlotMap(first ? 1 : PARTITIONS);
  const [split, other] = [new Keys(slots, 1, count), new Keys(slots, 2, OTHER_KEYS)];
  // Exclude file-backed pages, which are LevelDB's memory-mapped tables.
  const ownBytes = (pid: number): number => residentBytes(pid) - residentBytes(pid, 'RssFile');
  const memory = (): number => Math.max(...cluster.members.map(({ pid }) => ownBytes(pid ?? 0))) / 2 ** 20;
  const cpuUs = (): number => cluster.members.reduce((sum, { pid }) => sum + processCpuUs(pid ?? 0), 0);
  const writers: Writers[] = [];
  try {
    await fill(callers, split, {
      count,
      value: Buffer.alloc(Number(options.valueBytes), 'v'),
      hasLeases: options.leases,
    });
    if (!first) {
      // Empty partition 3, which is the destination of the split.
      await caller.unary(PartitionsService.merge, { from: 3, into: 2 }, 60_000);
      other.take(OTHER_KEYS);
    }
    for (const keys of first ? [split] : [split, other]) writers.push(new Writers(cluster.endpoints, keys, rate));
    const take = (): Puts[] => writers.map((one) => one.take());
    const slowAtFirst = await slowWrites(cluster.endpoints);
    await sleep(1_000 * Number(options.settle));
    take();
    const host = new Host();
    const firstUs = cpuUs();
    await sleep(1_000 * Number(options.baseline));
    const baseline = take();
    const stolenBefore = host.take();
    const beganMs = performance.now();
    const beganUs = cpuUs();
    let mostMemory = memory();
    const before = mostMemory;
    await caller.unary(PartitionsService.split, { from: 1, to: 3, noWait: true }, 60_000);
    let [moved, isOver] = [0, false];
    while (performance.now() - beganMs < 1_000 * secondsMax) {
      const { pending, keysMoved } = await caller.unary(RoutingService.list, {}, 10_000);
      mostMemory = Math.max(mostMemory, memory());
      isOver = !pending;
      if (isOver) break;
      moved = keysMoved;
      await sleep(200);
    }
    const seconds = (performance.now() - beganMs) / 1_000;
    const moveUs = cpuUs() - beganUs - ((beganUs - firstUs) * seconds) / Number(options.baseline);
    // Wait for in-flight puts, so that puts blocked while the last batch of keys was moving are counted.
    await Promise.all(writers.map((one) => one.stop()));
    process.stdout.write(`${tableOf({ before: baseline, 'during the split': take() })}\n\n`);
    process.stdout.write(
      `${count} keys; at least ${moved} moved in ${seconds.toFixed(1)} s${isOver ? '' : ', and the split was not over'}; memory of a member: ${before.toFixed(0)} MiB before, at most ${mostMemory.toFixed(0)} MiB\n`,
    );
    process.stdout.write(
      `${(moved / seconds).toFixed(0)} keys a second; ${(moveUs / moved).toFixed(0)} µs of CPU for a key, on all members\n`,
    );
    process.stdout.write(`CPU steal time: ${stolenBefore} before, ${host.take()} during the split\n`);
    const slow = (await slowWrites(cluster.endpoints)) - slowAtFirst;
    process.stdout.write(`WAL fsyncs that took more than 128 ms: ${slow}\n`);
  } finally {
    for (const one of writers) await one.stop();
    await cluster.close();
  }
}

await main();
