// Real members whose clocks are stopped, and which count their work (member/probe.ts).

import { readFileSync, rmSync } from 'node:fs';
import { PartitionsService } from '../../proto/gen/hexkeep.js';
import { MaintenanceService } from '../../proto/gen/rpc.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import type { Member } from '../../test/support/harness/member.js';
import { until } from '../../test/support/harness/wait.js';
import { enableAuthentication } from '../clusters/access-control.js';
import type { Counts, Role } from './counts.js';
import { FunctionNames } from './function-names.js';
import { untilAsleep } from './idle.js';
import {
  LIMITS_VARIABLE,
  READING_FILE_VARIABLE,
  READING_SIGNAL,
  type Reading,
  STOP_CLOCK_SIGNAL,
} from './member/reading.js';

const NODE_OPTIONS = [
  `--import=${new URL('./member/probe.js', import.meta.url).href}`,
  // Optimised code allocates less, and the moment at which it is ready depends on the scheduler.
  '--no-opt',
  '--no-maglev',
  // Memory must be freed only in the pauses that the probe observes.
  '--single-threaded-gc',
  '--no-incremental-marking',
  // Otherwise a collection would make V8 compile functions again.
  '--no-flush-bytecode',
  '--min-semi-space-size=16',
  // V8's helper threads have almost nothing left to do, and `untilAsleep` has to check each.
  '--v8-pool-size=1',
];

/** Loading the probe starts libuv's thread pool before kvd can set its size. */
const ENVIRONMENT = { UV_THREADPOOL_SIZE: '16' };

/** A loaded machine must not cause an election before the clocks stop. */
const FLAGS = ['--election-timeout=3000', '--heartbeat-interval=300'];
const WAIT_MS_MAX = 120_000;

const readingFile = (member: Member): string => `${member.options.dataDir}.reading`;

function takeReading(member: Member): Reading {
  const reading = JSON.parse(readFileSync(readingFile(member), 'utf8')) as Reading;
  rmSync(readingFile(member));
  return reading;
}

/** Whether `leader` leads every group, and all members know it and use the newest cluster version. */
async function isSettled(cluster: Cluster, leader: Member): Promise<boolean> {
  const statuses = await Promise.all(cluster.members.map((member) => cluster.status(member, WAIT_MS_MAX)));
  const id = statuses[cluster.members.indexOf(leader)]?.header?.memberId;
  const { partitions } = await cluster.caller(leader).unary(PartitionsService.list, {}, WAIT_MS_MAX);
  return (
    statuses.every(
      ({ leader, details }) => leader === id && details?.clusterVersion === details?.newestClusterVersion,
    ) &&
    // Reserved partitions have no replicas.
    partitions.every(({ voters, leaderMemberId }) => voters.length === 0 || leaderMemberId === id)
  );
}

async function makeLeader(cluster: Cluster, member: Member): Promise<void> {
  const elected = await cluster.leader(WAIT_MS_MAX);
  const targetID = (await cluster.status(member, WAIT_MS_MAX)).header?.memberId ?? 0n;
  if (elected !== member) await cluster.caller(elected).unary(MaintenanceService.moveLeader, { targetID }, WAIT_MS_MAX);
  await until(`${member.name} to lead every group`, () => isSettled(cluster, member), WAIT_MS_MAX, 200);
}

export interface Shape {
  /** Default 3. */
  readonly size?: 1 | 3;
  readonly flags?: readonly string[];
  /** Values that replace those of `src/limits.ts`. */
  readonly limits?: Readonly<Record<string, number>>;
}

export class ProbedCluster {
  /** A third member is another follower, whose work is not counted. A single member has both roles. */
  readonly members: Readonly<Record<Role, Member>>;
  readonly #cluster: Cluster;
  readonly #names = new FunctionNames();

  private constructor(cluster: Cluster) {
    const [leader, follower = leader] = cluster.members as [Member, Member?];
    this.#cluster = cluster;
    this.members = { leader, follower };
  }

  static async start(kvd: string, { size = 3, flags = [], limits }: Shape = {}): Promise<ProbedCluster> {
    const cluster = await Cluster.create({
      kind: 'hexkeep',
      kvd,
      size,
      flags: [...FLAGS, ...flags],
      nodeOptions: NODE_OPTIONS,
    });
    const probed = new ProbedCluster(cluster);
    const environment = { ...ENVIRONMENT, ...(limits && { [LIMITS_VARIABLE]: JSON.stringify(limits) }) };
    for (const member of cluster.members) member.environment = environment;
    for (const member of Object.values(probed.members))
      member.environment = { ...environment, [READING_FILE_VARIABLE]: readingFile(member) };
    try {
      await cluster.startAll(WAIT_MS_MAX);
      await makeLeader(cluster, probed.members.leader);
      await probed.#signal(cluster.members, STOP_CLOCK_SIGNAL);
      if (!(await isSettled(cluster, probed.members.leader)))
        throw new Error('the leader changed as the clocks stopped');
      return probed;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /** Resolves when no member has work left. */
  idle(): Promise<void> {
    return untilAsleep(this.#cluster.pids);
  }

  /** Runs `request` for 0 to `count - 1`, in rounds of `width` concurrent calls. */
  readonly inRounds = async (count: number, width: number, request: (n: number) => Promise<unknown>): Promise<void> => {
    for (let first = 0; first < count; first += width) {
      await Promise.all(Array.from({ length: Math.min(width, count - first) }, (_, i) => request(first + i)));
      await this.idle();
    }
  };

  /** Resolves to the tokens of root and of an ordinary user. */
  enableAuthentication(): Promise<{ root: string; load: string }> {
    return enableAuthentication(this.#cluster);
  }

  startCounting(): Promise<void> {
    return this.#signal(Object.values(this.members), READING_SIGNAL);
  }

  /** Ends the counting, and resolves to the work since `startCounting`. */
  async counts(): Promise<Record<Role, Counts>> {
    await this.#signal(Object.values(this.members), READING_SIGNAL);
    const countsOf = (role: Role): Counts => this.#names.countsOf(takeReading(this.members[role]));
    const leader = countsOf('leader');
    return { leader, follower: this.members.follower === this.members.leader ? leader : countsOf('follower') };
  }

  /** Resolves when the members have handled the signal. */
  #signal(members: readonly Member[], signal: NodeJS.Signals): Promise<void> {
    for (const member of new Set(members)) member.signal(signal);
    return this.idle();
  }

  logs(): string {
    return this.#cluster.logs(1_500);
  }

  close(): Promise<void> {
    return this.#cluster.close();
  }
}
