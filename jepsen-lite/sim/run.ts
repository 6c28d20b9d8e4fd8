// One simulated run: a safety phase with faults, after which everything is healed and the cluster must recover.

import type { Client } from '../../src/client/index.js';
import type { NodeConfig } from '../../src/config.js';
import { sleep } from '../../src/runtime/sleep.js';
import { ClusterAvailability } from '../checking/availability/cluster-availability.js';
import { joiningFor } from '../nemesis/joining.js';
import { MemberChanges } from '../nemesis/members.js';
import { SimNemesis } from '../nemesis/sim.js';
import { operated } from '../nemesis/sim-members.js';
import { DISK_FAULTS, type FaultKind } from '../nemesis/types.js';
import type { NodeChange, NodeRole, RunResult, WorkloadResult } from '../report/types.js';
import { Driver } from '../workloads/driver.js';
import { workloadNamed } from '../workloads/index.js';
import { settled } from '../workloads/operate.js';
import { regions } from '../workloads/regions.js';
import { FINISH_MS } from '../workloads/types.js';
import { ageCluster } from './ageing.js';
import { checkJwts, enableAuthentication, JWT_CONFIG } from './authentication.js';
import { SimCluster } from './cluster.js';
import { surviveLastingFault } from './lasting-fault.js';
import { surviveMinorityFailure, surviveOneFailure } from './outlive.js';
import type { Plan } from './plan.js';
import { watchRegions } from './regions-scene.js';
import { keepRenewing } from './renewals.js';
import { restoreCatchUpSpeed, restoreCheckpointInterval, withDrawnLimits } from './tight-limits.js';
import { Trace, type TraceLine } from './trace.js';
import { finishUpgrade, UNFINISHED_UPGRADE } from './upgrading.js';
import { simWorld } from './world.js';

/** In simulated ms, like the bounds below. */
const START_MS = 20_000;
/** Time to recover after healing, including elections, reconnects and snapshots. */
const HEAL_MS = 20_000;
const LAST_CALLS_MS = 30_000;
const HASH_MS = 20_000;
/** Time to grow to five members or to replace fifteen; each change may wait 5 s for a healthy cluster. */
const CHANGES_MS = 200_000;
const REPLICATION_FACTOR = 3;
const REPLACE_AFTER_MS = 2_500;
const WATCH_ROLES_MS = 25;
const ENCRYPTION_KEY = Buffer.alloc(32, 1);

/** A workload that paces and checks itself. */
export interface Load {
  /** Starts with the faults. It must start no request after the plan's `safetyMs`. */
  run(nemesis: SimNemesis): Promise<void>;
  /** Runs when the cluster has recovered, and advances the world itself. */
  finish(): Promise<void>;
}

export interface RunOptions {
  readonly onTrace?: TraceLine;
  /** Overrides the settings that follow from the plan. */
  readonly config?: Partial<NodeConfig>;
  /** A run with a load has no last fault, so its cluster need not survive one. */
  readonly load?: (cluster: SimCluster) => Promise<Load>;
  /** Runs the availability check. In some seeds, a lasting fault then replaces the last fault. */
  readonly checksAvailability?: boolean;
  /** Called before any node starts. */
  readonly prepare?: (cluster: SimCluster) => void;
}

export async function runPlan(plan: Plan, options: RunOptions = {}): Promise<RunResult> {
  const run = new SimRun(plan, options);
  const onUncaught = (error: unknown): void => run.fail(`uncaught error: ${(error as Error)?.stack ?? error}`);
  process.on('unhandledRejection', onUncaught);
  process.on('uncaughtException', onUncaught);
  try {
    return await withDrawnLimits({ shared: plan.limits ?? {}, members: plan.memberLimits ?? [] }, () => run.run());
  } finally {
    process.off('unhandledRejection', onUncaught);
    process.off('uncaughtException', onUncaught);
  }
}

async function hashAt(client: Client, revision: number): Promise<string> {
  // A linearizable read ensures that the member has applied every acknowledged write.
  await client.kv.get('compare');
  const { hash, compactRevision } = await client.maintenance.hashKv(revision, { withHistory: true });
  return `${hash} above ${compactRevision}`;
}

function configOf(plan: Plan): Partial<NodeConfig> {
  const encryption = plan.encrypted === true && { encryption: { keys: async () => [ENCRYPTION_KEY] } };
  if (plan.defaults === true) return { partitions: 0, grows: true, ...encryption };
  // Old stored plans have no `partitions` field, and use one partition.
  const { snapshotCount, catchUpEntries, partitions = 1 } = plan;
  return {
    snapshotCount,
    catchUpEntries,
    // A fixed replication factor leaves some of five members without a replica, so that replicas can move.
    ...(plan.grows === true ? { partitions: 0, grows: true } : { partitions, replicationFactor: REPLICATION_FACTOR }),
    // Members change faster than is advisable, because data safety must not depend on etcd's strict reconfiguration
    // check.
    strictReconfigCheck: false,
    // In half of the runs, the node that assigns revisions uses a leader lease. That needs bounded clock drift, which
    // `wildDrift` violates.
    sequencerLease: plan.seed % 2 === 0 && !plan.faults.some(({ kind }) => kind === 'wildDrift'),
    gatherLeaders: plan.seed % 5 > 0,
    replaceAfterMs: REPLACE_AFTER_MS,
    // Frequent enough that state hash comparisons overlap with every kind of fault.
    corruptCheckMs: 3_000,
    compactHashCheckMs: 500,
    ...encryption,
  };
}

class SimRun {
  readonly #plan: Plan;
  readonly #options: RunOptions;
  readonly #cluster: SimCluster;
  readonly #trace: Trace | undefined;
  readonly #failures: string[] = [];
  readonly #changes: NodeChange[] = [];
  #beginMs = 0;
  #mayDiverge = false;
  #nemesis: SimNemesis | undefined;

  constructor(plan: Plan, options: RunOptions) {
    this.#plan = plan;
    this.#options = options;
    this.#trace = options.onTrace === undefined ? undefined : new Trace(options.onTrace);
    const founders = plan.grownFromOne === true ? 1 : plan.nodes;
    const config = {
      ...configOf(plan),
      ...(plan.tokens === 'jwt' && JWT_CONFIG),
      ...(plan.upgradeAtMs !== undefined && UNFINISHED_UPGRADE),
      ...options.config,
    };
    this.#cluster = new SimCluster(plan.seed, founders, config, this.#trace?.clusterEvents);
    this.#cluster.world.epochMs = plan.epochMs ?? 0;
    this.#cluster.world.uptimeMs = plan.age?.uptimeMs ?? 0;
    this.#cluster.followsReplacements = plan.faults.some(({ kind }) => kind === 'replaceChain' || kind === 'emptyDisk');
    this.#cluster.pipelining = plan.pipelining ?? false;
    this.#cluster.routing = plan.routing ?? false;
    // Reported load determines leader placement: leaders gather on a few nodes, stay where they are, or avoid a busy
    // node.
    this.#cluster.names.forEach((name, i) => {
      this.#cluster.machine(name).workload.busy = [0, 0.5, i === 0 ? 0.9 : 0.1][plan.seed % 3] ?? 0;
    });
    if (plan.workloads.includes(regions.name)) watchRegions(this.#cluster, (why) => this.fail(why));
    this.#trace?.attach(this.#cluster);
    options.prepare?.(this.#cluster);
  }

  fail(why: string): void {
    if (!this.#failures.includes(why)) this.#failures.push(why);
  }

  async run(): Promise<RunResult> {
    const realBegin = performance.now();
    let workloads: WorkloadResult[] = [];
    try {
      workloads = await this.#phases();
    } catch (error) {
      this.fail((error as Error).message);
    }
    this.#cluster.closeClients();
    return this.#result(workloads, performance.now() - realBegin);
  }

  async #phases(): Promise<WorkloadResult[]> {
    const { world } = this.#cluster;
    const joining = joiningFor(this.#cluster, this.#plan.seed, this.#plan.faults);
    for (const name of this.#cluster.names) void this.#cluster.start(name);
    if (joining !== undefined) await joining.disturbFounding();
    await world.until('the cluster starts', START_MS, () => this.#isWhole());
    if (this.#plan.age !== undefined) {
      await ageCluster(this.#cluster, this.#plan.age);
      await world.until('the aged cluster starts', START_MS, () => this.#isWhole());
    }
    if (this.#plan.tokens !== undefined) await enableAuthentication(this.#cluster);
    if (this.#plan.grownFromOne === true) await this.#grow();
    this.#beginMs = world.nowMs;
    this.#watchRoles();
    const availability = this.#options.checksAvailability ? new ClusterAvailability(this.#cluster) : undefined;
    const running = await this.#prepare();
    const load = await this.#options.load?.(this.#cluster);
    this.#nemesis = new SimNemesis(this.#cluster, (band, begins) => this.#trace?.fault(band, begins), joining);
    this.#nemesis.schedule(this.#plan.faults);
    if (this.#plan.upgradeAtMs !== undefined) finishUpgrade(this.#cluster, this.#plan.upgradeAtMs);
    for (const driver of running) driver.start();
    const loaded = load?.run(this.#nemesis);
    await world.advance(this.#plan.safetyMs);
    this.#nemesis.heal();
    restoreCatchUpSpeed();
    // JWTs need correct clocks. In other runs, a `clockJump` stays in effect.
    if (this.#plan.tokens === 'jwt') for (const { clock } of this.#cluster.nodes.values()) clock.wallOffsetMs = 0;
    if (this.#cluster.followsReplacements) {
      await this.#bounded('every replacement ends', CHANGES_MS, () => this.#nemesis?.idle === true);
    }
    const isDone = (): boolean => this.#nemesis?.idle === true && this.#isWhole();
    await this.#bounded('every node serves again after healing', HEAL_MS, isDone);
    await this.#bounded('every replica is placed', HEAL_MS, () => this.#cluster.isPlaced);
    await this.#bounded('every removed member stops', HEAL_MS, () => this.#cluster.leftBehind.length === 0);
    if (this.#plan.tokens === 'jwt') await checkJwts(this.#cluster).catch((error: Error) => this.fail(error.message));
    await this.#ends('the last operations', LAST_CALLS_MS, Promise.all([loaded, ...running.map((one) => one.stop())]));
    await this.#ends('the last reads', FINISH_MS, Promise.all(running.map(({ run }) => run.finish())));
    await load?.finish();
    await this.#compareMembers();
    this.#cluster.closeClients();
    if (!(await this.#lastingFault(availability)) && load === undefined)
      await this.#lastFault(this.#nemesis).catch((error: Error) => this.fail(error.message));
    return running.map((driver) => driver.judge((why) => this.fail(why)));
  }

  async #grow(): Promise<void> {
    const changes = new MemberChanges(operated(this.#cluster), 0);
    changes.grow(this.#plan.nodes);
    const isGrown = (): boolean => changes.idle && this.#isWhole() && this.#cluster.isPlaced;
    await this.#cluster.world.until('the cluster grows', CHANGES_MS, isGrown).finally(() => changes.close());
  }

  /** Resolves to whether the run has had one. */
  async #lastingFault(availability: ClusterAvailability | undefined): Promise<boolean> {
    if (availability === undefined || this.#failures.length > 0) return false;
    this.#mayDiverge = true;
    this.#mayDiverge = await surviveLastingFault(availability, this.#options.onTrace);
    return this.#mayDiverge;
  }

  async #lastFault(nemesis: SimNemesis): Promise<void> {
    if (await nemesis.finish()) return;
    if (this.#plan.faults.some(({ kind }) => DISK_FAULTS.includes(kind))) return keepRenewing(this.#cluster);
    restoreCheckpointInterval();
    await (this.#plan.defaults === true ? surviveMinorityFailure : surviveOneFailure)(this.#cluster);
  }

  async #prepare(): Promise<Driver[]> {
    const kinds: ReadonlySet<FaultKind> = new Set(this.#plan.faults.map((f) => f.kind));
    const running = this.#plan.workloads.map((name) => {
      const world = simWorld(this.#cluster, name, kinds, (event) => this.#trace?.operation(name, event));
      return new Driver(workloadNamed(name), world, this.#plan.pauseMs);
    });
    await this.#ends('preparing', START_MS, Promise.all(running.map(({ run }) => run.prepare())));
    return running;
  }

  #isWhole(): boolean {
    return this.#cluster.leader !== undefined && this.#cluster.names.every((name) => this.#cluster.serves(name));
  }

  /** Records a failure if `holds` does not become true within `limitMs`. */
  async #bounded(what: string, limitMs: number, holds: () => boolean): Promise<void> {
    await this.#cluster.world.until(what, limitMs, holds).catch((error: Error) => this.fail(error.message));
  }

  async #ends(what: string, limitMs: number, promise: Promise<unknown>): Promise<void> {
    let settled = false;
    promise.then(
      () => {
        settled = true;
      },
      (error: Error) => {
        settled = true;
        this.fail(`${what}: ${error.message}`);
      },
    );
    await this.#bounded(`${what} end`, limitMs, () => settled);
  }

  /** Checks that all members have the same history and state, however far their physical compaction has progressed. */
  async #compareMembers(): Promise<void> {
    const { names } = this.#cluster;
    const clients = names.map((name) => this.#cluster.client(`hash-${name}`, { endpoints: [`${name}:2379`] }));
    let found: readonly string[] | undefined;
    const comparing = this.#changeAndCompact(clients[0] as Client).then(async (revision) => {
      found = await Promise.all(clients.map((client) => hashAt(client, revision)));
      await this.#cluster.checks.now();
    });
    await this.#ends('comparing the members', HASH_MS, comparing);
    for (const machine of this.#cluster.nodes.values()) machine.disk.slowness = 1;
    if (found !== undefined && new Set(found).size > 1) {
      this.fail(`members differ: ${names.map((n, i) => `${n} ${found?.[i]}`).join(', ')}`);
    }
  }

  /**
   * Puts and deletes a key, checks that the hash changes, and compacts while disks differ in speed. Resolves to the
   * revision at which to compare the members.
   */
  async #changeAndCompact(client: Client): Promise<number> {
    const { world, nodes } = this.#cluster;
    const pause = { sleep: (ms: number) => sleep(world, ms) };
    const put = await settled(pause, () => client.kv.put('compare', '1'));
    const before = await hashAt(client, put.revision);
    const { revision } = await settled(pause, () => client.kv.delete('compare'));
    // A delete that is retried after an unknown outcome may find nothing to delete.
    if (revision > put.revision && (await hashAt(client, revision)) === before) {
      this.fail(`the hash is the same at revisions ${put.revision} and ${revision}, with a deletion between them`);
    }
    const random = world.randomOf('comparing');
    for (const machine of nodes.values()) machine.disk.slowness = 1 + random.below(100);
    // Ignore the error: an earlier attempt with an unknown outcome may already have compacted.
    await settled(pause, () => client.kv.compact(put.revision)).catch(() => {});
    return revision;
  }

  #watchRoles(): void {
    const last = new Map<string, string>();
    const poll = (): void => {
      for (const name of this.#cluster.names) {
        const [role, term] = this.#roleOf(name);
        if (last.get(name) === `${role} ${term}`) continue;
        last.set(name, `${role} ${term}`);
        this.#changes.push({ atMs: this.#cluster.world.nowMs - this.#beginMs, node: name, role, term });
      }
      const wrong = this.#cluster.emptyVoter;
      if (wrong !== undefined) this.fail(wrong);
      if (this.#mayDiverge) return;
      const corrupt = this.#cluster.corruptMember;
      if (corrupt !== undefined) this.fail(`a CORRUPT alarm was raised for member ${corrupt.toString(16)}`);
      if (this.#cluster.refusesWrites) this.fail('replicas refused a logged write because of its revision');
      this.#cluster.world.after(WATCH_ROLES_MS, poll);
    };
    poll();
  }

  #roleOf(name: string): [NodeRole, number] {
    const status = this.#cluster.status(name);
    if (status === undefined) return ['down', 0];
    if (this.#cluster.machine(name).isFrozen) return ['frozen', status.term];
    const { role, term } = status;
    return [role === 'leader' || role === 'follower' ? role : 'candidate', term];
  }

  #result(workloads: WorkloadResult[], realMs: number): RunResult {
    const failures = [...this.#cluster.failures, ...this.#failures];
    const verdicts = workloads.flatMap((w) => w.verdicts);
    return {
      mode: 'sim',
      title: `seed ${this.#plan.seed}`,
      seed: this.#plan.seed,
      nodes: this.#cluster.names,
      workloads,
      faults: this.#nemesis?.bands ?? [],
      nodeChanges: this.#changes,
      failures,
      runMs: this.#cluster.world.nowMs,
      realMs,
      valid: failures.length === 0 && verdicts.every((v) => v.valid === true),
      again: `npx jepsen-lite replay ${this.#plan.seed}`,
    };
  }
}
