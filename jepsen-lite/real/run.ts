// One run against real processes: a fault phase, after which the cluster is healed and must work again.

import { AlarmType } from '../../proto/gen/rpc.js';
import type { FaultKind } from '../nemesis/types.js';
import type { RunResult, WorkloadResult } from '../report/types.js';
import { SimRandom } from '../runtime/random.js';
import { Driver } from '../workloads/driver.js';
import { FINISH_MS, type Workload } from '../workloads/types.js';
import { type ComposeOptions, runningTarget } from './compose.js';
import { type PlannedFault, REAL_FAULTS, type RealFaultKind } from './faults.js';
import { localTarget } from './local-target.js';
import { Membership } from './membership.js';
import { Nemesis } from './nemesis.js';
import type { NetworkKind } from './network/types.js';
import { differences, Observer } from './observer.js';
import { schedule } from './schedule.js';
import { waitWhileProgressing } from './standstill.js';
import { possibleFaults, type Target } from './target.js';
import { becomes, sleep, within } from './wait.js';
import { Clients, realWorld } from './world.js';

const START_MS = 30_000;
/** Time limit for the last operations, counting only time in which no process was starved of CPU. */
const LAST_CALLS_MS = 30_000;
const PROBE_MS = 1_000;
const PROGRESS_EVERY_MS = 250;
const FAULT_PAUSE_MS = 1_500;

export type Phase = 'start' | 'faults' | 'heal' | 'finish' | 'check';

interface RealProgress {
  readonly phase: Phase;
  /** Elapsed time and total length of the fault phase. */
  readonly atMs: number;
  readonly lengthMs: number;
  /** Invoked so far, over all workloads. */
  readonly operations: number;
  readonly faults: number;
  readonly failures: number;
}

/** Mean pauses, which determine the load of a run. */
interface Pace {
  /** Between two operations of a worker. */
  readonly operationMs: number;
  readonly faultMs: number;
  /** Between two requests for a node's status. */
  readonly statusMs: number;
}

interface RoundOptions {
  /** Length of the fault phase. */
  readonly seconds: number;
  /** The first part of the fault phase, which has only faults that must cause no election. */
  readonly calmMs?: number;
  /** Delays faults until the cluster has recovered from earlier ones, and extends the fault phase to match. */
  readonly completesSchedule?: boolean;
  readonly workloads: readonly Workload[];
  /** Determines the fault schedule and the workloads' choices. Real processes remain nondeterministic. */
  readonly seed: number;
  /** `compose` means an already running cluster at `endpoints`. */
  readonly clusterKind: 'processes' | 'compose';
  /** Time limit for all nodes to become ready. Default 30 s. */
  readonly startMs?: number;
  readonly pace?: Pace;
  /** A node that no fault ends or defragments. */
  readonly spared?: string | undefined;
  /** Called at the moment from which the times of the result count. */
  readonly onBegin?: () => void;
  readonly onProgress?: (progress: RealProgress) => void;
}

export interface RealRunOptions extends RoundOptions {
  /** Number of processes. Default 3. */
  readonly nodes?: number;
  /** Number of partitions; for a running cluster, the number that it has. Default 1. */
  readonly partitions?: number;
  /** For `processes`: starts with one partition, which faults split into up to `partitions`. */
  readonly grows?: boolean;
  /** Default: every kind that the target supports. */
  readonly faults?: readonly RealFaultKind[];
  /** For `processes`. Default: namespaces if available, else proxies. */
  readonly network?: NetworkKind;
  /** For `processes`: enables TLS, authentication and encryption at rest. */
  readonly secure?: boolean;
  /** For `compose`: `host:port` of each node. */
  readonly endpoints?: readonly string[];
  /**
   * For `compose`: the services behind the endpoints, in the same order. Without them, nodes cannot be killed or
   * paused.
   */
  readonly services?: readonly string[];
  readonly compose?: ComposeOptions;
  /** Called before the run with the reasons why some faults are unavailable, if there are any. */
  readonly onLimits?: (limits: readonly string[]) => void;
}

/** The already running cluster cannot be reached. */
class Unreachable extends Error {}

/** Rejects if the run is not possible on this machine. Misbehaviour of the cluster is reported in the result. */
export async function runReal(options: RealRunOptions): Promise<RunResult> {
  const target = await makeTarget(options);
  const possible = possibleFaults(target);
  const impossible = (options.faults ?? []).filter((kind) => !possible.includes(kind));
  if (impossible.length > 0) {
    await target.close();
    throw new Error(`these faults are not possible: ${impossible.join(', ')} (${target.limits.join('; ')})`);
  }
  if (target.limits.length > 0) options.onLimits?.(target.limits);
  return new RealRun(options, target, options.faults ?? possible).run(() => target.close());
}

/** Runs one of several rounds on the same cluster. It starts the cluster if necessary, and leaves it running. */
export const runRound = (options: RoundOptions, target: Target, faults: readonly RealFaultKind[]): Promise<RunResult> =>
  new RealRun(options, target, faults).run(async () => {});

function makeTarget(options: RealRunOptions): Promise<Target> {
  const {
    clusterKind,
    endpoints = [],
    services,
    compose,
    nodes = 3,
    partitions = 1,
    grows = false,
    network,
    secure = false,
  } = options;
  if (clusterKind === 'processes')
    return localTarget({ nodes, partitions, grows, secure, ...(network !== undefined && { network }) });
  return runningTarget({ endpoints, partitions, ...(services && { services }), ...(compose && { compose }) });
}

class RealRun {
  readonly #options: RoundOptions;
  readonly #target: Target;
  readonly #kinds: readonly RealFaultKind[];
  readonly #failures: string[] = [];
  readonly #clients: Clients;
  readonly #observer: Observer;
  readonly #membership: Membership | undefined;
  readonly #nemesis: Nemesis;
  readonly #founders: readonly string[];
  readonly #createdMs = performance.now();
  /** When the workloads began, by the clock of this process. */
  #beginMs = 0;
  #phase: Phase = 'start';
  #operations = 0;
  /** Workloads whose `finish` has not been called yet. */
  #unfinished: readonly Driver[] = [];

  constructor(options: RoundOptions, target: Target, kinds: readonly RealFaultKind[]) {
    this.#options = options;
    this.#target = target;
    this.#kinds = kinds;
    this.#clients = new Clients(target);
    this.#observer = new Observer(target, () => Math.max(0, this.#nowMs()), options.pace?.statusMs);
    this.#founders = target.names;
    this.#membership = target.machines && new Membership(target, this.#observer, target.machines);
    this.#nemesis = new Nemesis({
      target,
      membership: this.#membership,
      observer: this.#observer,
      spared: options.spared,
      nowMs: () => this.#nowMs(),
      machines: () => this.#clients.machines,
      onFailure: (why) => this.#fail(why),
    });
  }

  #nowMs(): number {
    return performance.now() - (this.#beginMs || performance.now());
  }

  #fail(why: string): void {
    if (!this.#failures.includes(why)) this.#failures.push(why);
  }

  async run(closeTarget: () => Promise<void>): Promise<RunResult> {
    const progress = setInterval(() => this.#reportProgress(), PROGRESS_EVERY_MS);
    let workloads: WorkloadResult[] = [];
    let runMs = 0;
    try {
      const running = await this.#phases();
      runMs = this.#nowMs();
      this.#phase = 'check';
      this.#reportProgress();
      workloads = running.map((driver) => driver.judge((why) => this.#fail(why)));
    } catch (error) {
      if (error instanceof Unreachable) throw error;
      this.#fail((error as Error).message);
    } finally {
      clearInterval(progress);
      await this.#close();
      await closeTarget().catch((error: Error) => this.#fail(error.message));
    }
    return this.#result(workloads, runMs);
  }

  async #phases(): Promise<Driver[]> {
    await this.#target.start();
    this.#observer.start();
    const { clusterKind, startMs = START_MS } = this.#options;
    if (!(await becomes(() => this.#allServe(), startMs))) {
      // For a cluster that this run started, this is a test failure. An external cluster may simply not exist.
      const Failure = clusterKind === 'compose' ? Unreachable : Error;
      throw new Failure(`not every node serves within ${startMs / 1_000} s: ${this.#describeRoles()}`);
    }
    const [first = ''] = this.#target.names;
    await this.#target.security?.enableUsers(this.#observer.client(first));
    const running = await this.#prepare();
    this.#phase = 'faults';
    const lengthMs = this.#options.seconds * 1_000;
    const faults: PlannedFault[] = schedule({
      seed: this.#options.seed,
      lengthMs,
      calmMs: this.#options.calmMs,
      kinds: this.#kinds,
      pauseMs: this.#options.pace?.faultMs ?? FAULT_PAUSE_MS,
    });
    for (const driver of running) driver.start();
    const { completesSchedule = false } = this.#options;
    const injected = completesSchedule
      ? this.#nemesis.runAll(faults, () => this.#untilAllServe())
      : this.#nemesis.run(faults);
    if (completesSchedule) await injected;
    while (this.#nowMs() < lengthMs) await sleep(Math.min(100, lengthMs - this.#nowMs() + 1));
    this.#phase = 'heal';
    await this.#heal();
    await injected;
    this.#phase = 'finish';
    await this.#waitForEnd('the last operations', LAST_CALLS_MS, Promise.all(running.map((driver) => driver.stop())));
    this.#unfinished = [];
    await this.#waitForEnd('the last reads', FINISH_MS, Promise.all(running.map(({ run }) => run.finish())));
    await this.#compare();
    return running;
  }

  async #prepare(): Promise<Driver[]> {
    const faults: ReadonlySet<FaultKind> = new Set(this.#kinds.map((kind) => REAL_FAULTS[kind].like));
    const random = new SimRandom(this.#options.seed);
    this.#options.onBegin?.();
    this.#beginMs = performance.now();
    const onEvent = (event: { readonly type: string }): void => {
      if (event.type === 'invoke') this.#operations++;
    };
    const running = this.#options.workloads.map((workload) => {
      const world = realWorld({
        clients: this.#clients,
        workload: workload.name,
        partitions: this.#target.partitions,
        random: random.fork(),
        faults,
        nowMs: () => this.#nowMs(),
        onEvent,
      });
      return new Driver(workload, world, this.#options.pace?.operationMs);
    });
    this.#unfinished = running;
    await within('preparing', START_MS, Promise.all(running.map(({ run }) => run.prepare())));
    return running;
  }

  async #heal(): Promise<void> {
    await this.#nemesis.heal();
    await this.#untilAllServe();
    if (this.#membership !== undefined) await this.#settle(this.#membership);
  }

  #untilAllServe(): Promise<void> {
    return this.#waitUntil(
      () => this.#allServe(),
      () => `not every node serves (${this.#describeRoles()})`,
    );
  }

  /** Waits for pending membership changes to finish, and checks that the cluster is back at its original size. */
  async #settle(membership: Membership): Promise<void> {
    await this.#waitUntil(
      async () => {
        const { idle } = membership;
        return (await membership.isSettled()) && idle;
      },
      () => 'membership or placement has not settled',
      () => membership.state,
    );
    await this.#waitUntil(
      () => membership.isRouted(),
      () => 'routing rules cannot be removed, or a key move does not finish',
      () => membership.state,
    );
    for (const name of membership.servedEmpty) this.#fail(`${name} served although its disk was emptied`);
    const { names } = this.#target;
    if (names.length !== this.#founders.length) this.#fail(`the cluster ends with ${names.length} nodes`);
    await this.#waitUntil(
      () => this.#allServe(),
      () => `a new node does not serve (${this.#describeRoles()})`,
    );
    const running = (): string => [...membership.gone].filter((name) => this.#target.isRunning(name)).join(', ');
    await this.#waitUntil(
      () => running() === '',
      () => `removed, and still running: ${running()}`,
      running,
    );
  }

  /**
   * IDs of the processes whose CPU starvation extends timeouts: the local nodes, and this process, which runs the
   * clients.
   */
  get #pids(): number[] {
    return [process.pid, ...(this.#target.pids ?? [])];
  }

  /** Records a failure if the condition does not become true after healing. Changes of `state` count as progress. */
  async #waitUntil(holds: () => boolean | Promise<boolean>, lacks: () => string, state?: () => string): Promise<void> {
    const why = await waitWhileProgressing({ holds, pids: () => this.#pids, ...(state && { state }) });
    if (why !== undefined) this.#fail(`after healing ${lacks()}; ${why}`);
  }

  /** Checks that every node serves a linearizable read, so it has a leader and has caught up. */
  async #allServe(): Promise<boolean> {
    const { names } = this.#target;
    await Promise.all(names.map((n) => this.#observer.client(n).kv.get('probe', { timeoutMs: PROBE_MS })));
    return true;
  }

  #describeRoles(): string {
    const role = (node: string): string => this.#observer.changes.findLast((c) => c.node === node)?.role ?? 'unknown';
    return this.#target.names.map((n) => `${n} ${role(n)}`).join(', ');
  }

  async #compare(): Promise<void> {
    let found: string | undefined = 'members do not return their hashes';
    const agree = async (): Promise<boolean> => {
      found = await differences(this.#observer, this.#target.names);
      return found === undefined;
    };
    await this.#waitUntil(agree, () => found ?? '');
    const listsAlarms = async (): Promise<boolean> => {
      const { maintenance } = this.#observer.client(this.#target.names[0] as string);
      for (const { alarm, memberID } of await maintenance.alarms({ timeoutMs: PROBE_MS })) {
        if (alarm === AlarmType.CORRUPT) this.#fail(`a CORRUPT alarm was raised for member ${memberID.toString(16)}`);
      }
      return true;
    };
    await this.#waitUntil(listsAlarms, () => 'the alarms cannot be listed');
  }

  /**
   * Records a failure if `promise` rejects or takes too long. Any successful unary request counts as progress,
   * because a workload that waits for a backoff or an expiry records no operations.
   */
  async #waitForEnd(what: string, limitMs: number, promise: Promise<unknown>): Promise<void> {
    let isOver = false;
    void promise
      .catch((error: Error) => this.#fail(`${what}: ${error.message}`))
      .finally(() => {
        isOver = true;
      });
    const why = await waitWhileProgressing({
      holds: () => isOver,
      state: () => `${this.#clients.responses}`,
      pids: () => this.#pids,
      limitMs,
    });
    if (why !== undefined) this.#fail(`${what} do not finish; ${why}`);
  }

  async #close(): Promise<void> {
    this.#clients.close();
    // After a failure, the workloads' background tasks would otherwise keep this process alive forever.
    for (const driver of this.#unfinished) void driver.stop().then(() => driver.run.finish().catch(() => {}));
    this.#membership?.close();
    await this.#observer.close();
  }

  #reportProgress(): void {
    this.#options.onProgress?.({
      phase: this.#phase,
      atMs: this.#nowMs(),
      lengthMs: this.#options.seconds * 1_000,
      operations: this.#operations,
      faults: this.#nemesis.bands.length,
      failures: this.#failures.length,
    });
  }

  #result(workloads: WorkloadResult[], runMs: number): RunResult {
    const { seed, seconds } = this.#options;
    const verdicts = workloads.flatMap((w) => w.verdicts);
    return {
      mode: 'real',
      title: `${new Date().toISOString().slice(0, 19).replace('T', ' ')}: ${this.#target.description}`,
      seed,
      nodes: [...new Set([...this.#founders, ...this.#observer.changes.map((change) => change.node)])],
      workloads,
      faults: this.#nemesis.bands,
      nodeChanges: this.#observer.changes,
      failures: this.#failures,
      runMs,
      realMs: performance.now() - this.#createdMs,
      valid: this.#failures.length === 0 && verdicts.every((v) => v.valid === true),
      again: `npx jepsen-lite run --seed ${seed} --seconds ${seconds}`,
    };
  }
}
