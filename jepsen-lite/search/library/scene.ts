// What the activities of one seed share: random choices, the model, and the anomalies.

import { AuthService } from '../../../proto/gen/auth.js';
import type { Client, Credentials } from '../../../src/client/index.js';
import { sleep } from '../../../src/runtime/sleep.js';
import type { SimRandom } from '../../runtime/random.js';
import { APPLICATION } from '../../sim/authentication.js';
import type { SimCluster } from '../../sim/cluster.js';
import type { SeedResult } from '../types.js';
import { History } from './history.js';
import { withUnstoredFrames } from './stacks.js';

/** The prefix of the keys that reads, writes, transactions, watches and caches share. */
export const DATA = 'data';

export class Scene {
  readonly cluster: SimCluster;
  readonly random: SimRandom;
  readonly history = new History();
  readonly anomalies: string[] = [];
  readonly hasFaults: boolean;
  /** The share of calls that get a short timeout or are aborted. */
  readonly impatience: number;
  /** The timeout of each request of a call with a chosen ID. The default one outlasts every fault. */
  chosenIdTimeoutMs: number | undefined;
  /** The namespace of all applications; empty for none. */
  readonly namespace: string;
  /** In key order. They may lie in different partitions. */
  readonly dataKeys: readonly string[];
  readonly trace: ((line: string) => void) | undefined;
  operations = 0;
  /** What a client gets from its source of credentials. It may be ahead of the cluster, or behind. */
  credentials: Credentials = APPLICATION;
  /** Until then, those have differed from the cluster's. */
  passwordChangedMs = Number.NEGATIVE_INFINITY;
  /** The part of the run that is in progress, and when it last advanced. */
  progress = { phase: 'setup', atMs: 0 };
  /** The highest revision whose compaction has been requested. */
  compacted = 0;
  /** Leases that outlast the run. */
  readonly leases: bigint[] = [];
  readonly #checks: (() => void)[] = [];
  #observer: Client | undefined;
  #acknowledged = 0;
  #ids = 0;

  constructor(cluster: SimCluster, hasFaults: boolean, trace?: (line: string) => void) {
    this.cluster = cluster;
    this.random = cluster.world.randomOf('applications');
    cluster.hasLeaselessRanges = cluster.world.randomOf('keys-only ranges').float() < 0.5;
    this.hasFaults = hasFaults;
    this.impatience = this.pick([0, 0.03, 0.2]);
    this.namespace = this.pick(['', 'app-', 'app/']);
    this.dataKeys = Array.from({ length: this.pick([2, 4, 10]) }, (_, i) => `${DATA}${i}/x`);
    this.trace = trace && ((line) => trace(`${this.nowMs.toFixed(2)} ${line}`));
  }

  get nowMs(): number {
    return this.cluster.world.nowMs;
  }

  get hasUsers(): boolean {
    return this.cluster.credentials !== undefined;
  }

  /** A client that may do everything. Its machine has no faults. */
  get observer(): Client {
    this.#observer ??= this.cluster.client('observer', { retryWrites: true, callTimeoutMs: 30_000 });
    return this.#observer;
  }

  /** Issues a token, as a service does that knows the password. */
  async token(): Promise<{ readonly token: string }> {
    const { username: name, password } = this.credentials;
    return { token: (await this.observer.call(AuthService.authenticate, { name, password }, 'read')).token };
  }

  enter(phase: string): void {
    this.progress = { phase, atMs: this.nowMs };
  }

  /** `revision` must be in the history already. */
  async compact(revision: number): Promise<void> {
    this.compacted = revision;
    this.trace?.(`compact ${revision}`);
    await this.observer.kv.compact(revision);
  }

  /** A linearizable read that starts now must reflect this revision. */
  get floor(): number {
    return Math.max(this.#acknowledged, this.history.revision);
  }

  acknowledge(revision: number): void {
    this.#acknowledged = Math.max(this.#acknowledged, revision);
  }

  /** Returns a higher number each time, so it also orders events. */
  nextId(): number {
    return ++this.#ids;
  }

  chance(probability: number): boolean {
    return this.random.float() < probability;
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.random.below(choices.length)] as T;
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.cluster.world, ms);
  }

  /** Waits for a few microtasks, for part of a round trip, or for several round trips. */
  async delay(): Promise<void> {
    const msMax = this.pick([0, 0, 1, 3, 15]);
    if (msMax > 0) return this.sleep(this.random.float() * msMax);
    for (let ticks = this.random.below(12); ticks > 0; ticks--) await undefined;
  }

  /** Starts `action` between 1 and `countMax` times at once. */
  overlapping<T>(countMax: number, action: () => Promise<T>): Promise<T[]> {
    return Promise.all(Array.from({ length: 1 + this.random.below(countMax) }, action));
  }

  /** Polls until `holds`. The run's time limit reports a condition that never does. */
  async until(holds: () => boolean | Promise<boolean>): Promise<void> {
    while (!(await holds())) await this.sleep(200);
  }

  readonly report = (error: unknown): void => {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.trace?.(`anomaly: ${text}`);
    this.anomalies.push(text);
  };

  /** Advances the simulation until `run` ends, has an anomaly, or stays in one phase for `stuckMs`. */
  async drive(run: Promise<void>, stuckMs: number): Promise<SeedResult> {
    run.then(() => this.enter('done'), this.report);
    await withUnstoredFrames(async () => {
      while (this.progress.phase !== 'done' && this.anomalies.length === 0) {
        await this.cluster.world.advance(100);
        this.expect(this.nowMs - this.progress.atMs < stuckMs, `no progress in ${this.progress.phase}`);
      }
    });
    return { operations: this.operations, anomalies: [...this.cluster.failures, ...this.anomalies] };
  }

  /** An assertion for callbacks whose exceptions the library would catch. */
  expect(holds: boolean, anomaly: string): void {
    if (!holds) this.report(anomaly);
  }

  /** Runs `check` when the history is complete. */
  later(check: () => void): void {
    this.#checks.push(check);
  }

  runChecks(): void {
    for (const check of this.#checks) check();
  }
}
