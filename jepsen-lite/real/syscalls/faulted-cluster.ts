// Three real members under the model's workload, while system calls of one of them fail.
//
// It is the same member in all rounds. A failure can stop a member much later, as when LevelDB reports a failed
// compaction at the next write, so with a second one an outage would prove nothing.

import { cpSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { SMALLEST_BYTES } from '../../../cli/kvd/memory-limit.js';
import { REPAIR_BEGINS } from '../../../src/node/repair/state-repair.js';
import { Dice } from '../../search/model/profile.js';
import { RealCluster } from '../cluster.js';
import type { CallCounts, CallFault, Site } from '../disk/call-sites.js';
import { ShimDisk } from '../disk/shim.js';
import type { NodeDisk } from '../disk/types.js';
import { differences, Observer } from '../observer.js';
import type { Security } from '../security.js';
import { Incidents } from '../soak/incidents.js';
import { waitWhileProgressing } from '../standstill.js';
import { becomes, sleep } from '../wait.js';
import { MemberTarget } from './member-target.js';
import { ModelLoad } from './model-load.js';
import type { FaultPlan, Phase } from './plan.js';

const FAULTED = 'n1';
const HEALTHY = ['n2', 'n3'] as const;
/** A request that a stopped leader had accepted times out after 7 s. Waits for a CPU do not count. */
const OUTAGE_MS_MAX = 10_000;
/** The history is checked when a cluster ends, and grows until then. */
const ROUNDS = 160;
/** A snapshot makes each restart several times as long. */
const ROUNDS_WITH_SHORT_LOG = 40;
const PROBE_EVERY_MS = 500;
/** How long a round under load waits for one of its calls. */
const LOAD_MS = 1_000;
const CALL_MS = 30_000;
const LASTING_MS = [100, 3_000] as const;
/** One restart follows the failure. A process that was starting when the failures ended may need a second. */
const RESTARTS_MAX = 2;
const PHASE_WEIGHTS: Record<Phase, number> = { load: 20, reads: 10, defragmentation: 3, start: 1, stop: 1 };
const READ_ROUNDS = 20;
/** The chance that calls also fail during the restart of a member that has stopped. */
const FAILING_RESTART_CHANCE = 0.7;
const LEAD_CHANCE = 0.2;

/** A fault that has made at least one call fail. */
export interface Injection extends CallFault {
  readonly failed: number;
}

export interface Round {
  readonly phase: Phase;
  readonly injections: readonly Injection[];
  /** How the member's process has ended since the last round, with its last words. */
  readonly exits: readonly string[];
}

export interface Verdict {
  readonly seed: number;
  readonly setup: string;
  /** The number of checked responses. */
  readonly operations: number;
  readonly anomalies: readonly string[];
}

export interface ClusterRun {
  readonly library: string;
  readonly seed: number;
  readonly plan: FaultPlan;
  /** The folder that gets the members' logs and data after an anomaly. */
  readonly keep: string | undefined;
  readonly isOver: () => boolean;
  readonly onRound: (round: Round) => void;
}

export class FaultedCluster {
  readonly #run: ClusterRun;
  readonly #dice: Dice;
  readonly #anomalies: string[] = [];
  /** Those after which the run can go on: a repair although no data was damaged, or a crash. */
  readonly #lesserAnomalies: string[] = [];
  readonly #exits: string[] = [];
  /** The counts at the member's last start, until it serves. */
  #atStart: ((site: Site) => CallCounts) | undefined;
  #cluster!: RealCluster;
  #observer!: Observer;
  #incidents!: Incidents;
  #load!: ModelLoad;

  constructor(run: ClusterRun) {
    this.#run = run;
    this.#dice = new Dice(run.seed);
  }

  async run(): Promise<Verdict> {
    const [{ seed, keep }, dice] = [this.#run, this.#dice];
    const [partitions, encrypts, hasShortLog] = [dice.pick([1, 1, 3]), dice.chance(0.25), dice.chance(0.2)];
    // With a short log, a restarted member needs a snapshot.
    const shortLog = hasShortLog ? ['--snapshot-count=100', '--snapshot-catchup-entries=50'] : [];
    const flags = [`--partitions=${partitions}`, ...shortLog];
    const cluster = await this.#create(flags, encrypts);
    let target: MemberTarget | undefined;
    try {
      const token = await this.#startAndLogIn();
      const loadDice = new Dice(dice.below(2 ** 32));
      target = new MemberTarget({ cluster, dice: loadDice, faulted: FAULTED, token, isOnePartition: partitions === 1 });
      this.#load = new ModelLoad(target, loadDice);
      await this.#load.fill();
      await this.#injectUnderLoad(hasShortLog ? ROUNDS_WITH_SHORT_LOG : ROUNDS);
      const operations = await this.#check();
      this.#anomalies.push(...this.#lesserAnomalies, ...target.finalErrors);
      await Promise.all(cluster.names.map((name) => cluster.kill(name)));
      if (keep !== undefined && this.#anomalies.length > 0) this.#copyTo(join(keep, `${seed}`));
      const files = readdirSync(cluster.dataDir(FAULTED), { recursive: true, encoding: 'utf8' });
      const tables = files.filter((file) => file.endsWith('.ldb')).length;
      const setup = `${flags.join(' ')}${encrypts ? ', encrypted' : ''}, ${tables} tables`;
      return { seed, setup, operations, anomalies: this.#anomalies };
    } finally {
      target?.close();
      await this.#observer.close();
      await cluster.close();
    }
  }

  async #create(flags: readonly string[], encrypts: boolean): Promise<RealCluster> {
    const cluster = await RealCluster.create({
      network: 'proxies',
      isDirect: true,
      secure: true,
      encrypts,
      flags: [...flags, `--memory-limit-bytes=${SMALLEST_BYTES}`, '--auth-token-ttl=86400'],
      disk: (dataDir, file) => new ShimDisk(this.#run.library, dataDir, file),
      onEnded: (name, how, lastLines) => {
        if (name === FAULTED) this.#noteExit(how, lastLines);
        else this.#anomalies.push(`the healthy member ${name} ended with ${how}:\n${lastLines}`);
      },
    });
    this.#cluster = cluster;
    this.#incidents = new Incidents(new Map(cluster.names.map((name) => [name, cluster.logFile(name)])));
    this.#observer = new Observer(
      {
        names: cluster.names,
        security: cluster.security as Security,
        address: (name) => cluster.network.clientAddress(name),
        isRunning: (name) => cluster.isRunning(name),
        isPaused: () => false,
      },
      () => 0,
    );
    return cluster;
  }

  /** The member may stop, but must say why. */
  #noteExit(how: string, lastLines: string): void {
    const reason = lastLines.split('\n').findLast((line) => !line.startsWith('{')) ?? '';
    this.#exits.push(`${how}: ${reason}`);
    if (how !== 'exit code 1' || !reason.startsWith('kvd: ') || reason.includes('internal error'))
      this.#lesserAnomalies.push(`${FAULTED} crashed with ${how}:\n${lastLines}`);
  }

  /** Resolves to a token of root, because the workload also compacts. */
  async #startAndLogIn(): Promise<string> {
    const cluster = this.#cluster;
    await Promise.all(cluster.names.map((name) => cluster.start(name)));
    for (const name of cluster.names) {
      const { kv } = this.#observer.client(name);
      const why = await this.#wait(() => kv.get('start').then(() => true));
      if (why !== undefined) throw new Error(`${name} does not start: ${why}\n${cluster.lastLines(name)}`);
    }
    return (cluster.security as Security).operatorToken(this.#observer.client(FAULTED));
  }

  /** Repeats `probe` until it holds, or resolves to the reason for giving up. The time also runs during a probe. */
  async #wait(probe: () => Promise<boolean>, limitMs?: number): Promise<string | undefined> {
    let [holds, isOver] = [false, false];
    const probing = becomes(() => isOver || probe(), Number.POSITIVE_INFINITY).then(() => {
      holds = true;
    });
    const pids = (): number[] => [process.pid, ...this.#cluster.pids];
    const why = await Promise.race([
      probing.then(() => undefined),
      waitWhileProgressing({ holds: () => holds, pids, ...(limitMs !== undefined && { limitMs }) }),
    ]);
    isOver = true;
    // The model must know the outcome of every request before it checks them.
    await probing;
    return why;
  }

  #isClean(): boolean {
    for (const line of this.#incidents.judge([], 0).damage)
      (line.endsWith(REPAIR_BEGINS) ? this.#lesserAnomalies : this.#anomalies).push(line);
    return this.#anomalies.length + this.#load.workload.anomalies.length === 0;
  }

  async #injectUnderLoad(roundsMax: number): Promise<void> {
    let rounds = 0;
    let isOver = false;
    const background = [
      this.#load.run(FAULTED, () => isOver),
      ...HEALTHY.map((name) => this.#probe(name, () => isOver)),
    ];
    try {
      for (const phase of this.#phases()) {
        if (!this.#isClean() || this.#run.isOver() || ++rounds > roundsMax) break;
        // Writes that are in flight would meet the fault.
        if (phase === 'reads' && !this.#load.onlyReads) await this.#load.endWrites(FAULTED);
        this.#load.onlyReads = phase === 'reads';
        if (phase === 'load' && this.#dice.chance(LEAD_CHANCE)) await this.#moveLeader();
        const injections = await this.#inject(phase);
        await this.#supervise(this.#dice.chance(FAILING_RESTART_CHANCE));
        if (injections.length > 0) this.#run.onRound({ phase, injections, exits: this.#exits.splice(0) });
      }
      if (this.#isClean()) await this.#supervise(false);
    } finally {
      isOver = true;
      await Promise.all(background);
    }
  }

  *#phases(): Generator<Phase> {
    for (;;) {
      const phase = this.#dice.weighted(PHASE_WEIGHTS);
      for (let left = phase === 'reads' ? READ_ROUNDS : 1; left > 0; left--) {
        while (!this.#cluster.isRunning(FAULTED)) yield 'start';
        yield phase;
      }
    }
  }

  async #probe(name: string, isOver: () => boolean): Promise<void> {
    for (; !isOver(); await sleep(PROBE_EVERY_MS)) {
      if ((await this.#wait(() => this.#load.serves(name), OUTAGE_MS_MAX)) === undefined) continue;
      this.#anomalies.push(`the healthy member ${name} did not serve for ${OUTAGE_MS_MAX / 1_000} s`);
      return;
    }
  }

  /** A member that keeps stopping would otherwise never lead. Only the leader accepts the request. */
  async #moveLeader(): Promise<void> {
    const move = async (from: string): Promise<void> => {
      const { header } = await this.#observer.client(FAULTED).maintenance.status();
      await this.#observer.client(from).maintenance.moveLeader(header?.memberId ?? 0n);
    };
    await Promise.allSettled(HEALTHY.map(move));
  }

  async #inject(phase: Phase): Promise<Injection[]> {
    const disk = this.#disk;
    if (phase === 'start') await this.#cluster.kill(FAULTED);
    const faults = this.#run.plan.draw(this.#dice, phase);
    const before = disk.callCounts();
    let now = before;
    const countsOf = (site: Site): CallCounts => ({
      seen: now(site).seen - before(site).seen,
      failed: now(site).failed - before(site).failed,
    });
    const injections = (): Injection[] => {
      now = disk.callCounts();
      return faults.map((fault) => ({ ...fault, failed: countsOf(fault).failed })).filter(({ failed }) => failed > 0);
    };
    const hasExited = (): boolean => !this.#cluster.isRunning(FAULTED);
    disk.failCalls(faults);
    await this.#perform(phase, () => injections().length > 0 || hasExited());
    const lasting = injections().filter(({ every }) => every > 0);
    if (lasting.length > 0) await becomes(hasExited, this.#dice.scale(...LASTING_MS));
    disk.failCalls([]);
    const result = injections();
    this.#run.plan.learn(phase, countsOf);
    return result;
  }

  /** Resolves when the phase is over, or earlier once `hasFailed`. */
  async #perform(phase: Phase, hasFailed: () => boolean): Promise<unknown> {
    if (phase === 'load' || phase === 'reads') return becomes(hasFailed, LOAD_MS);
    // A member may report a failed call through its exit code.
    if (phase === 'stop') return this.#cluster.stop(FAULTED).catch(() => {});
    if (phase === 'start') {
      await this.#start();
      return becomes(() => hasFailed() || this.#load.serves(FAULTED), CALL_MS);
    }
    let isDone = false;
    void Promise.allSettled([this.#observer.client(FAULTED).maintenance.defragment({ timeoutMs: CALL_MS })]).then(
      () => {
        isDone = true;
      },
    );
    return becomes(() => isDone || hasFailed(), CALL_MS);
  }

  get #disk(): NodeDisk {
    return this.#cluster.disk(FAULTED) as NodeDisk;
  }

  #start(): Promise<void> {
    this.#atStart = this.#disk.callCounts();
    return this.#cluster.start(FAULTED);
  }

  /** A round ends at its first failure, so it does not show how many calls a whole start makes. */
  #measureStart(): void {
    const [before, now] = [this.#atStart, this.#disk.callCounts()];
    this.#atStart = undefined;
    if (before) this.#run.plan.learn('start', (site) => ({ seen: now(site).seen - before(site).seen, failed: 0 }));
  }

  /** Waits until the member serves again. It restarts the member as a supervisor does, unless `leavesStopped`. */
  async #supervise(leavesStopped: boolean): Promise<void> {
    const cluster = this.#cluster;
    let restarts = 0;
    const stuck = await this.#wait(async () => {
      if (cluster.isRunning(FAULTED)) return this.#load.serves(FAULTED);
      if (leavesStopped || ++restarts > RESTARTS_MAX) return true;
      await this.#start();
      return false;
    });
    this.#measureStart();
    const why = restarts > RESTARTS_MAX ? `it stopped again after ${RESTARTS_MAX} restarts` : stuck;
    if (why !== undefined)
      this.#anomalies.push(`${FAULTED} does not serve although no call fails: ${why}\n${cluster.lastLines(FAULTED)}`);
  }

  /** Compares the members and checks the history. Resolves to the number of checked responses. */
  async #check(): Promise<number> {
    if (this.#isClean()) {
      const stuck = await this.#wait(async () => {
        await this.#cluster.start(FAULTED);
        const alarms = await this.#observer.client(HEALTHY[0]).maintenance.alarms();
        const difference = await differences(this.#observer, this.#cluster.names);
        if (difference !== undefined) this.#anomalies.push(difference);
        for (const { alarm } of alarms) this.#anomalies.push(`the alarm of type ${alarm} is active`);
        return true;
      });
      if (stuck !== undefined) this.#anomalies.push(`the members cannot be compared: ${stuck}`);
    }
    const { workload } = this.#load;
    // The workload checks its history only while it has no anomaly.
    this.#anomalies.push(...workload.anomalies.splice(0));
    const { operations, anomalies } = await workload.finish();
    this.#anomalies.push(...anomalies, ...this.#incidents.judge([], 0).damage);
    return operations;
  }

  #copyTo(folder: string): void {
    const cluster = this.#cluster;
    cpSync(cluster.dataDir(FAULTED), join(folder, FAULTED), { recursive: true });
    for (const name of cluster.names) cpSync(cluster.logFile(name), join(folder, `${name}.log`));
  }
}
