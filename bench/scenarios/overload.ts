// One client sends several times the load that the cluster can handle. Reports how many puts still succeed in time, and
// the effect on other clients, which keep leases alive and read a key.

import { getPriority, setPriority } from 'node:os';
import { KVService, type LeaseKeepAliveResponse, LeaseService } from '../../proto/gen/rpc.js';
import { removeFolder, temporaryFolder } from '../../test/support/harness/cleanup.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import type { Kind } from '../../test/support/harness/member.js';
import { sleep } from '../../test/support/harness/wait.js';
import { benchmark } from '../benchmarks.js';
import { CpuShares } from '../clusters/cgroup.js';
import { etcdCaption } from '../clusters/etcd-version.js';
import { Connection } from '../load/connection.js';
import { Flood, type Outcome } from '../load/flood.js';
import { measureCpu, residentBytes } from '../measure/cpu.js';
import { percentiles } from '../measure/latencies.js';
import { profilingOptions, summarizeProfiles } from '../measure/profile.js';
import { positive, serverIn } from '../options.js';

const TTL_SECONDS = 3;
const RENEWED_EVERY_MS = 1_000;
const READS_EVERY_MS = 20;
/** Deadline of each put. */
const TIMEOUT_MS = 2_000;
const IN_FLIGHT = 1_000;
const WARM_UP_SECONDS = 15;

interface Options {
  readonly seconds: number;
  readonly peakSeconds: number;
  readonly times: number;
  readonly leases: number;
  /** Percent of one core for each member; undefined: members and client share the machine without limits. */
  readonly share?: number;
  readonly nice: number;
  readonly peer: 'etcd' | 'none';
  readonly against?: string;
  readonly profile: boolean;
}

/** The well-behaved clients: lease holders and one reader. */
class Others {
  renewals: number[] = [];
  reads: number[] = [];
  lost = 0;
  /** Number of failed reads. */
  failed = 0;
  readonly #renewer: Connection;
  readonly #client: Connection;
  #isOver = false;
  #running: Promise<unknown> = Promise.resolve();

  constructor(endpoint: string) {
    this.#renewer = new Connection(endpoint);
    this.#client = new Connection(endpoint);
  }

  async start(leases: number): Promise<void> {
    const grant = async (): Promise<bigint> =>
      (await this.#client.unary(LeaseService.leaseGrant, { TTL: TTL_SECONDS })).ID;
    const ids = await Promise.all(Array.from({ length: leases }, grant));
    this.#running = Promise.all([this.#renew(ids), this.#read()]);
  }

  /** Renews each lease once per second, spread evenly over the second. */
  async #renew(ids: readonly bigint[]): Promise<void> {
    const sentMs = new Map<bigint, number>();
    const gone = new Set<bigint>();
    const onResponse = ({ ID, TTL }: LeaseKeepAliveResponse): void => {
      this.renewals.push(performance.now() - (sentMs.get(ID) ?? 0));
      sentMs.delete(ID);
      if (TTL <= 0) this.lost = gone.add(ID).size;
    };
    // The stream ends when the member loses its leader, so reopen it.
    const open = () =>
      this.#renewer.stream(LeaseService.leaseKeepAlive, onResponse, () => {
        if (this.#isOver) return;
        sentMs.clear();
        stream = open();
      });
    let stream = open();
    const began = performance.now();
    for (let n = 0; !this.#isOver; n++) {
      await sleep(Math.max(0, began + (n * RENEWED_EVERY_MS) / ids.length - performance.now()));
      const ID = ids[n % ids.length] as bigint;
      // Skip a lease whose previous renewal is still in flight.
      if (sentMs.has(ID)) continue;
      sentMs.set(ID, performance.now());
      stream.send({ ID });
    }
  }

  async #read(): Promise<void> {
    while (!this.#isOver) {
      const began = performance.now();
      await this.#client.unary(KVService.range, { key: Buffer.from('some/key') }).catch(() => this.failed++);
      this.reads.push(performance.now() - began);
      await sleep(READS_EVERY_MS);
    }
  }

  /** Formats the latencies since the last call, and resets them. */
  take(): string {
    const [renewals, reads] = [this.renewals, this.reads];
    [this.renewals, this.reads] = [[], []];
    const show = (times: number[]): string => {
      const { p50, p99 } = percentiles(times);
      return `p50 ${p50.toFixed(1)}, p99 ${p99.toFixed(1)} ms`;
    };
    return `${show(renewals)} | ${show(reads)}, ${this.failed} failed`;
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#running;
    this.#renewer.close();
    this.#client.close();
  }
}

/**
 * Raises this thread's priority, so that the measured latencies come from the servers and not from waiting for a CPU.
 * Needs root.
 */
function raisePriority(): void {
  try {
    setPriority(-10);
  } catch {
    process.stderr.write('not running as root: latencies of the other clients include their own waits for a CPU\n');
  }
}

const rate = ({ good, seconds }: Outcome): number => good / seconds;

async function measure(kind: Kind, options: Options, kvd?: string): Promise<readonly string[]> {
  const priority = getPriority();
  const shares = options.share === undefined ? undefined : new CpuShares(options.share / 100);
  const profiles = options.profile && kind === 'hexkeep' ? temporaryFolder('profiles') : undefined;
  const cluster = await Cluster.start({
    kind,
    ...(kvd !== undefined && { kvd }),
    ...(profiles !== undefined && { nodeOptions: profilingOptions(profiles) }),
  });
  try {
    const { endpoint } = await cluster.leader();
    const memory = (): string => cluster.pids.map((pid) => (residentBytes(pid) / 1024 ** 2).toFixed(0)).join(', ');
    const others = new Others(endpoint);
    await others.start(options.leases);
    const lines: string[] = [];
    const note = (what: string, outcome: Outcome | undefined, otherCores: number): void => {
      const figures =
        outcome === undefined
          ? '- | - | - | -'
          : [
              Math.round(outcome.offered / outcome.seconds),
              Math.round(rate(outcome)),
              Math.round(outcome.refused / outcome.seconds),
              percentiles([...outcome.latencies]).p99.toFixed(0),
            ].join(' | ');
      const line = `| ${kind}, ${what} | ${figures} | ${others.take()} | ${others.lost} | ${memory()} | ${otherCores.toFixed(1)} |`;
      process.stderr.write(`${line}\n`);
      lines.push(line);
    };
    const phase = async (what: string, run: () => Promise<Outcome | undefined>): Promise<Outcome | undefined> => {
      const stop = measureCpu(cluster.pids);
      const outcome = await run();
      note(what, outcome, stop().otherCores);
      return outcome;
    };
    const flood = new Flood(endpoint, TIMEOUT_MS, options.nice);
    await flood.keep(IN_FLIGHT, WARM_UP_SECONDS);
    for (const pid of cluster.pids) shares?.limit(pid);
    // Raise the priority only now, because the servers and the worker thread would have inherited it.
    raisePriority();
    await sleep(1_000);
    others.take();
    await phase('no load', async () => void (await sleep(options.peakSeconds * 1_000)));
    const peak = await phase('peak', () => flood.keep(IN_FLIGHT, options.peakSeconds));
    const perSecond = rate(peak as Outcome) * options.times;
    const parts = Math.max(1, Math.round(options.seconds / 60));
    for (let i = 0; i < parts; i++)
      await phase(`${options.times} times the peak`, () => flood.offer(perSecond, options.seconds / parts));
    await phase('peak again', () => flood.keep(IN_FLIGHT, options.peakSeconds));
    await flood.close();
    await others.stop();
    if (profiles !== undefined) {
      for (const pid of cluster.pids) shares?.free(pid);
      await Promise.all(cluster.members.map((member) => member.stop()));
      process.stderr.write(summarizeProfiles(profiles));
      removeFolder(profiles);
    }
    return lines;
  } catch (error) {
    throw new Error(`${(error as Error).message}\n${cluster.logs()}`, { cause: error });
  } finally {
    setPriority(priority);
    await cluster.close();
    await shares?.close();
  }
}

const options = benchmark('overload')
  .option('--seconds <n>', 'duration of the overload', positive, 300)
  .option('--peak-seconds <n>', 'how long the peak is measured', positive, 10)
  .option('--times <n>', 'offered load, as a multiple of the peak throughput', positive, 3)
  .option('--leases <n>', 'leases that the other clients keep alive', positive, 500)
  .option('--share <percent>', 'limit each member to this share of one core, leaving the rest to the client', positive)
  .option('--nice <n>', 'niceness of the overloading client; above 0 the servers get the CPU first', Number, 0)
  .option('--peer <name>', "'etcd' compares, 'none' measures only Hexkeep", 'etcd')
  .option('--profile', 'record and summarize CPU profiles of the Hexkeep servers', false)
  .option('--against <folder>', 'measure the build in this folder before this one', serverIn)
  .parse()
  .opts<Options>();
if (options.peer === 'etcd') process.stdout.write(etcdCaption());
const kinds: readonly Kind[] = options.peer === 'etcd' ? ['hexkeep', 'etcd'] : ['hexkeep'];
const table = [
  '| | offered/s | succeeded in time/s | rejected/s | p99 ms | renewals of others | reads of others | leases lost | memory, MiB | cores of other programs |',
  `|${' --- |'.repeat(10)}`,
];
if (options.against !== undefined) table.push(...(await measure('hexkeep', options, options.against)));
for (const kind of kinds) table.push(...(await measure(kind, options)));
process.stdout.write(`${table.join('\n')}\n`);
process.exit();
