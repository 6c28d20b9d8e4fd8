// What the activities beside the workload share: the cluster, the model, and ways to compare them.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { KVService, LeaseService } from '../../../proto/gen/rpc.js';
import type { Client } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import { limits } from '../../../src/limits.js';
import type { Router } from '../../../src/placement/routing/router-types.js';
import { sleep } from '../../../src/runtime/sleep.js';
import type { SimNemesis } from '../../nemesis/sim.js';
import type { SimCluster } from '../../sim/cluster.js';
import { difference } from '../model/difference.js';
import { EVERYTHING, type History, spanOf } from '../model/history.js';
import type { Dice } from '../model/profile.js';
import type { Call, Request } from '../model/target.js';
import { Timeline } from '../model/timeline.js';
import type { Workload } from '../model/workload.js';
import type { ClusterTarget } from './cluster-target.js';
import type { Scenario } from './scenario.js';

/** The first folders of the workload's keys. */
export const PREFIXES = ['a/', 'b/', 'c/'];
/** How long a cluster without faults may take for a step. */
const STEP_MS = 120_000;
const POLL_MS = 100;
/** The workload's leases last either a few seconds or longer than any run. */
const SHORT_TTL_SECONDS_MAX = 100;
const COMPARED_REVISIONS = 6;

export interface Activity {
  /** Runs beside the workload and the faults. */
  run?(nemesis: SimNemesis): Promise<void>;
  /** Runs when the cluster has recovered, before the last requests of the workload. */
  settle?(): Promise<void>;
  /** Runs when the cluster has recovered, the model is complete, and no key changes any more. */
  check?(): Promise<void>;
}

interface SceneParts {
  readonly cluster: SimCluster;
  readonly scenario: Scenario;
  readonly dice: Dice;
  readonly workload: Workload;
  readonly target: ClusterTarget;
  readonly result: { operations: number; readonly anomalies: string[] };
  readonly trace: ((line: string) => void) | undefined;
}

export class Scene {
  readonly cluster: SimCluster;
  readonly scenario: Scenario;
  readonly dice: Dice;
  readonly history: History;
  readonly target: ClusterTarget;
  readonly trace: SceneParts['trace'];
  readonly #parts: SceneParts;
  readonly #endMs: number;

  constructor(parts: SceneParts) {
    ({ cluster: this.cluster, scenario: this.scenario, dice: this.dice, trace: this.trace } = parts);
    this.history = parts.workload.history;
    this.target = parts.target;
    this.#parts = parts;
    this.#endMs = this.cluster.world.nowMs + this.scenario.plan.safetyMs;
  }

  /** The finished requests of the workload. */
  get calls(): readonly Call[] {
    return this.#parts.workload.calls;
  }

  /** Reports an anomaly unless `actual` has the fields of `expected`. */
  expect(what: string, actual: unknown, expected: unknown): void {
    const problem = difference(actual, expected);
    this.#parts.result.operations++;
    if (problem !== undefined) this.#parts.result.anomalies.push(`${what}${problem}`);
  }

  async expectError(what: string, request: Promise<unknown>, expected: () => Error): Promise<void> {
    this.expect(
      `the error of ${what}`,
      await request.then(
        () => undefined,
        ({ message }: Error) => message,
      ),
      expected().message,
    );
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.cluster.world, ms);
  }

  /** Sends a request as a part of the workload, and resolves to whether it succeeded. */
  async send(request: Request): Promise<boolean> {
    return (await this.#parts.workload.send(request)).response !== undefined;
  }

  /** Waits for the model first. Its watch would otherwise be cancelled if it had to reconnect, as in etcd. */
  async compact(revision: number): Promise<boolean> {
    await this.until(`the watch of all keys reaches revision ${revision}`, () =>
      this.#parts.workload.hasObserved(revision),
    );
    return this.send({ method: 'compact', request: { revision, physical: false } });
  }

  get haveFaultsEnded(): boolean {
    return this.cluster.world.nowMs >= this.#endMs;
  }

  /** Repeats `step` with random pauses until the faults end. */
  async repeat(pauseMsMax: number, step: () => unknown): Promise<void> {
    while (!this.haveFaultsEnded) {
      await step();
      await this.sleep(this.dice.scale(pauseMsMax / 100, pauseMsMax));
    }
  }

  async until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    const { world } = this.cluster;
    for (const endMs = world.nowMs + STEP_MS; !(await holds()); await this.sleep(POLL_MS))
      if (world.nowMs > endMs) throw new Error(`not within ${STEP_MS} ms of simulated time: ${what}`);
  }

  /** A client of one member, for the time after the faults. */
  client(cluster = this.cluster, name = this.dice.pick(cluster.names)): Client {
    const endpoints = [`${name}:2379`];
    return this.cluster.client('inspector', { endpoints, callTimeoutMs: STEP_MS });
  }

  /** Stops a member as SIGTERM does, unless a fault crashes it first. */
  async stop(name: string): Promise<void> {
    const machine = this.cluster.machine(name);
    const { life } = machine;
    const node = this.cluster.node(name);
    if (node === undefined) return;
    machine.run(() => void node.stop().then(() => machine.life === life && this.cluster.crash(name, false)));
    await this.until(`${name} stops`, () => machine.life !== life);
  }

  router(name = this.cluster.names[0] as string): Router {
    const node = this.cluster.node(name);
    if (node === undefined) throw new Error(`${name} is down`);
    return node.services.router;
  }

  untilMovesEnd(): Promise<void> {
    return this.until(
      'keys and replicas have moved',
      () => this.cluster.isPlaced && !this.router().system.store.routing.table.pending,
    );
  }

  untilShortLeasesExpire(): Promise<void> {
    const client = this.client();
    return this.until('the short leases expire', async () =>
      (await this.leases(client)).every(({ grantedTTL }) => grantedTTL > SHORT_TTL_SECONDS_MAX),
    );
  }

  /**
   * A write that has timed out may still be queued on a slow link, and take effect later. The model must see that before its
   * history ends, so this waits until nothing has been written for a whole request timeout.
   */
  async untilLateWritesEnd(): Promise<void> {
    if (this.#parts.workload.calls.every(({ end }) => Number.isFinite(end))) return;
    for (let seen = 0; seen !== this.history.revision; await this.sleep(limits.requestTimeoutMs))
      seen = this.history.revision;
  }

  /** The leases that a cluster reports, in the order of their IDs. */
  async leases(client: Client): Promise<{ ID: bigint; grantedTTL: number }[]> {
    const { leases } = await client.call(LeaseService.leaseLeases, {}, 'read');
    const all = await Promise.all(leases.map(({ ID }) => client.call(LeaseService.leaseTimeToLive, { ID }, 'read')));
    return all.map(({ ID, grantedTTL }) => ({ ID, grantedTTL })).sort((a, b) => Number(a.ID - b.ID));
  }

  /** The keys of the model. */
  keysAt(revision = this.history.revision): KeyValue[] {
    return this.history.range(spanOf(EVERYTHING), revision);
  }

  async read(client: Client, revision = 0): Promise<KeyValue[]> {
    return (await client.call(KVService.range, { ...EVERYTHING, revision }, 'read')).kvs;
  }

  /** Whether the workload may have compacted at or above the revision. */
  mayBeCompactedAt(revision: number): boolean {
    return new Timeline(this.#parts.workload.calls).mayBeCompactedAt(revision, { end: Infinity });
  }

  /**
   * Compares a cluster, which has the model's history up to `last`, with the model now and at earlier revisions. A
   * recovery may have abandoned those after `complete`.
   */
  async expectHistory(what: string, client: Client, last = this.history.revision, complete = last): Promise<void> {
    this.expect(`${what}: keys`, await this.read(client), this.keysAt(last));
    const all = this.history.between(1, last);
    for (let i = 0; i < COMPARED_REVISIONS; i++) {
      const revision = all.at(-this.dice.scale(1, all.length + 1))?.revision ?? 1;
      const found = await this.read(client, revision).catch((error: unknown) => {
        const mayBeRefused = revision > complete || this.mayBeCompactedAt(revision + 1);
        if (!errors.compacted.is(error) || !mayBeRefused) throw error;
      });
      if (found !== undefined) this.expect(`${what}: keys at revision ${revision}`, found, this.keysAt(revision));
    }
  }

  /** Revokes all leases, which must delete exactly their keys. */
  async expectRevocations(what: string, client: Client, keys = this.keysAt()): Promise<void> {
    await Promise.all(
      (await this.leases(client)).map(({ ID }) => client.call(LeaseService.leaseRevoke, { ID }, 'write')),
    );
    const left = keys.filter(({ lease }) => lease === 0n);
    this.expect(`${what}: keys without a lease`, await this.read(client), left);
  }
}
