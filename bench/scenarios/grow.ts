// Grows a cluster from three members to five and shrinks it again under load. Reports how many replicas move, how long
// that takes, and the failures and pauses that clients see.

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { type PartitionRingResponse, PartitionsService } from '../../proto/gen/hexkeep.js';
import { ClusterService, KVService } from '../../proto/gen/rpc.js';
import { freePorts } from '../../src/net/free-ports.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import { Member } from '../../test/support/harness/member.js';
import { ROOT } from '../../test/support/harness/paths.js';
import { CallError, type Caller } from '../../test/support/harness/rpc.js';
import { sleep, until } from '../../test/support/harness/wait.js';
import { benchmark } from '../benchmarks.js';

const PARTITIONS = 8;
const KEYS = 2_000;
const WRITERS = 16;
const SETTLE_MS = 120_000;
/** As in etcd, members must have been connected for 5 s before the membership can change again. */
const HEALTHY_MS = 6_000;

interface LoadStats {
  done: number;
  /** Number of failed puts, by error message. */
  readonly failures: Map<string, number>;
  longestGapMs: number;
}

/** Sends puts without retries, so that every failure is counted. */
class Load {
  #stats: LoadStats = fresh();
  #lastMs = performance.now();
  #stopped = false;
  readonly #writers: Promise<void>[];

  constructor(callers: readonly Caller[]) {
    this.#writers = Array.from({ length: WRITERS }, (_, i) => this.#write(callers[i % callers.length] as Caller, i));
  }

  async #write(caller: Caller, writer: number): Promise<void> {
    const value = Buffer.alloc(256, 'v');
    for (let n = 0; !this.#stopped; n++) {
      const key = Buffer.from(`grow-${(writer * 131 + n * 17) % KEYS}/value`);
      try {
        await caller.unary(KVService.put, { key, value }, 10_000);
        this.#stats.done++;
        const now = performance.now();
        this.#stats.longestGapMs = Math.max(this.#stats.longestGapMs, now - this.#lastMs);
        this.#lastMs = now;
      } catch (error) {
        const what = error instanceof CallError ? error.message : String(error);
        this.#stats.failures.set(what, (this.#stats.failures.get(what) ?? 0) + 1);
        await sleep(20);
      }
    }
  }

  /** Returns the statistics since the last call and resets them. */
  take(): LoadStats {
    const stats = this.#stats;
    this.#stats = fresh();
    return stats;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#writers);
  }
}

const fresh = (): LoadStats => ({ done: 0, failures: new Map(), longestGapMs: 0 });
const same = (a: readonly bigint[], b: readonly bigint[]): boolean => [...a].sort().join() === [...b].sort().join();

async function settled(caller: Caller, members: number): Promise<PartitionRingResponse> {
  return until(
    `all replicas to be placed on ${members} members`,
    async () => {
      const ring = await caller.unary(PartitionsService.ring, {}, 2_000).catch(() => undefined);
      if (ring === undefined || ring.members.length !== members) return undefined;
      return ring.partitions.every((p) => same(p.voters, p.wanted) && same(p.wanted, p.target)) && ring;
    },
    SETTLE_MS,
  );
}

/** Counts the replicas that are on a different member in `after` than in `before`. */
function moved(before: PartitionRingResponse, after: PartitionRingResponse): number {
  const old = new Map(before.partitions.map((p) => [p.number, p.voters]));
  return after.partitions.reduce((n, p) => n + p.voters.filter((id) => !old.get(p.number)?.includes(id)).length, 0);
}

const picture = (endpoint: string): string =>
  execFileSync(
    process.execPath,
    [join(ROOT, 'dist', 'cli', 'kvctl.js'), `--endpoints=${endpoint}`, 'partition', 'ring'],
    { encoding: 'utf8' },
  );

async function main(): Promise<void> {
  const cluster = await Cluster.start({
    kind: 'hexkeep',
    size: 3,
    flags: [`--partitions=${PARTITIONS}`, '--replication-factor=3'],
  });
  const [first] = cluster.members as [Member, ...Member[]];
  const caller = cluster.caller(first);
  const joined: Member[] = [];
  const rows = [
    '| change | replicas that moved | seconds | puts | failed | longest pause ms |',
    '| --- | ---: | ---: | ---: | --- | ---: |',
  ];
  const load = new Load(cluster.members.map((m) => cluster.caller(m)));
  try {
    let ring = await settled(caller, 3);
    const pictures = [picture(first.endpoint)];
    const step = async (what: string, change: () => Promise<void>, members: number): Promise<void> => {
      await sleep(HEALTHY_MS);
      load.take();
      const begin = performance.now();
      await change();
      const next = await settled(caller, members);
      const seconds = (performance.now() - begin) / 1_000;
      const { done, failures, longestGapMs } = load.take();
      const failed = [...failures].map(([text, n]) => `${n} × ${text}`).join('; ') || '0';
      const figures = [moved(ring, next), seconds.toFixed(1), done, failed, Math.round(longestGapMs)];
      rows.push(`| ${what} | ${figures.join(' | ')} |`);
      process.stderr.write(`${rows.at(-1)}\n`);
      ring = next;
    };
    for (const name of ['n4', 'n5']) {
      await step(
        `${name} joins`,
        async () => void joined.push(await addMember(cluster, caller, name, joined)),
        ring.members.length + 1,
      );
      pictures.push(picture(first.endpoint));
    }
    for (const member of [...joined].reverse()) {
      const id = ring.members.find((m) => m.name === member.name)?.memberId ?? 0n;
      const leave = async (): Promise<void> =>
        void (await caller.unary(ClusterService.memberRemove, { ID: id }, 20_000));
      await step(`${member.name} is removed`, leave, ring.members.length - 1);
    }
    process.stdout.write(`${rows.join('\n')}\n\n${pictures.join('\n')}`);
  } finally {
    await load.stop();
    for (const member of joined) await member.kill();
    await cluster.close();
  }
}

async function addMember(cluster: Cluster, caller: Caller, name: string, joined: readonly Member[]): Promise<Member> {
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const url = `http://127.0.0.1:${peerPort}`;
  await caller.unary(ClusterService.memberAdd, { peerURLs: [url] }, 20_000);
  const { options } = cluster.members[0] as Member;
  const others = joined.map((m) => `,${m.name}=http://127.0.0.1:${m.options.peerPort}`).join('');
  const member = new Member({
    ...options,
    name,
    clientPort,
    peerPort,
    dataDir: join(cluster.folder, name),
    initialCluster: `${options.initialCluster}${others},${name}=${url}`,
    flags: ['--initial-cluster-state=existing'],
  });
  member.start();
  await member.ready();
  return member;
}

benchmark('grow').parse();
await main();
