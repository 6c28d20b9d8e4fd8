// Good and bad deploys of an ownership group with default timeouts, on a healthy cluster. One healthy worker always has
// room, so a planned move must leave no gap, and no resource may stay unserved for longer than the documented bound.

import type { Client, OwnedResource, OwnershipWorker } from '../../../src/client/index.js';
import type { Activity } from './application.js';
import { checkOwnFailures } from './own-failures.js';
import { withoutLoops } from './request-loops.js';
import type { Scene } from './scene.js';

const TTL_SECONDS = 4;
/** Time for a few round trips, and for the rounds in which moves finish. */
const SLACK_MS = 1_500;
const EXPIRY_MS = TTL_SECONDS * 1_000 + SLACK_MS;
/** The bound of docs/reference/ownership.md, which is deliberately not computed from the library's constants. */
const unservedMsMax = (prepareMs: number): number => 10_000 + 2 * prepareMs + SLACK_MS;
/** The bound does not hold if this many bad workers can be tried before a healthy one that has not prepared anything yet. */
const BAD_IN_A_ROW = 3;
const PREPARE_TIMEOUT_MS = 60_000;
const STEPS = 6;
const POLL_MS = 250;

type Condition = 'healthy' | 'hangs' | 'throws' | 'throws late';

interface Process {
  readonly name: string;
  readonly client: Client;
  condition: Condition;
  hasServed?: true;
  worker?: OwnershipWorker;
}

class Deploy {
  readonly #scene: Scene;
  readonly #prepareMs: number;
  readonly #ids: readonly string[];
  readonly #clients: Client[] = [];
  readonly #running = new Set<Process>();
  readonly #unservedSinceMs = new Map<string, number>();
  #leaving = 0;
  /** When the session of the last crashed worker has certainly ended. The start counts as a crash. */
  #expiredMs: number;
  /** When a healthy worker last stopped or broke, which may have ended a preparation. */
  #lostMs = 0;
  /** When a step last left the group with enough bad workers for that. */
  #exposedMs = Number.NEGATIVE_INFINITY;

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#prepareMs = scene.pick([1, 2_000, 15_000]);
    this.#ids = Array.from({ length: scene.pick([2, 5, 12]) }, (_, i) => `cell-${i}`);
    this.#expiredMs = scene.nowMs;
    for (const id of this.#ids) this.#unservedSinceMs.set(id, scene.nowMs);
  }

  async run(): Promise<void> {
    const scene = this.#scene;
    await this.#join('healthy');
    await this.#join('healthy');
    await this.#settle();
    for (let step = 0; step < STEPS; step++) {
      await this.#step();
      this.#noteExposure();
      const untilMs = scene.nowMs + scene.random.float() * scene.pick([100, 8_000]);
      await (scene.chance(0.4) ? this.#settle() : this.#checkWhile(() => scene.nowMs < untilMs));
    }
    await this.#settle();
    for (const client of this.#clients) client.close();
  }

  async #step(): Promise<void> {
    const scene = this.#scene;
    scene.enter('a deploy');
    const process = scene.pick([...this.#running]);
    const isSpare = [...this.#running].some((other) => other !== process && other.condition === 'healthy');
    if (!isSpare || scene.chance(0.4))
      return this.#join(scene.pick(['healthy', 'healthy', 'hangs', 'hangs', 'throws', 'throws late']));
    const action = scene.pick(['leaves', 'leaves', 'crashes', 'crashes', 'breaks']);
    scene.trace?.(`${process.name} ${action}`);
    if (process.condition === 'healthy') this.#lostMs = scene.nowMs;
    if (action === 'breaks') {
      process.condition = 'hangs';
      return;
    }
    this.#running.delete(process);
    if (action === 'crashes') {
      this.#expiredMs = scene.nowMs + EXPIRY_MS;
      process.client.close();
    } else {
      this.#leaving++;
      process.worker?.leave().then(() => this.#leaving--, scene.report);
    }
  }

  async #join(condition: Condition): Promise<void> {
    const scene = this.#scene;
    const name = `deployed-${this.#clients.length}`;
    scene.trace?.(`${name} joins: ${condition}, with a preparation of ${this.#prepareMs} ms`);
    const client = scene.cluster.client(name, { environment: withoutLoops(scene, name) });
    const process: Process = { name, client, condition };
    this.#clients.push(client);
    this.#running.add(process);
    const group = client.ownership.group(`${scene.namespace}deployed`);
    await group.add(this.#ids);
    const options = {
      name,
      session: () => client.lease.session(TTL_SECONDS),
      prepare: () => this.#prepare(process.condition),
      joinDelayMs: this.#clients.length > 2 ? scene.pick([0, 5_000]) : 0,
      onError: () => {},
    };
    process.worker = await group.join(options, (resource) => {
      process.hasServed = true;
      this.#serve(resource);
    });
  }

  async #prepare(condition: Condition): Promise<void> {
    if (condition === 'healthy') return this.#scene.sleep(this.#prepareMs);
    if (condition === 'hangs') await new Promise(() => {});
    if (condition === 'throws late') await this.#scene.sleep(8_000);
    throw new Error('the preparation has failed');
  }

  #serve({ id, signal }: OwnedResource): void {
    if (signal.aborted) return;
    this.#scene.operations++;
    this.#unservedSinceMs.delete(id);
    signal.addEventListener('abort', () => this.#unservedSinceMs.set(id, this.#scene.nowMs));
  }

  /** Workers that have prepared before are tried first, so only a group without a healthy one of those may wait for a timeout. */
  #noteExposure(): void {
    const running = [...this.#running];
    const bad = running.filter(({ condition }) => condition !== 'healthy');
    const hasProven = running.some(({ condition, hasServed }) => condition === 'healthy' && hasServed);
    if (bad.length >= BAD_IN_A_ROW && !hasProven) this.#exposedMs = this.#scene.nowMs;
  }

  #settle(): Promise<void> {
    return this.#checkWhile(() => this.#leaving > 0 || this.#unservedSinceMs.size > 0);
  }

  async #checkWhile(continues: () => boolean): Promise<void> {
    const scene = this.#scene;
    while (continues()) {
      await scene.sleep(POLL_MS);
      for (const [id, sinceMs] of this.#unservedSinceMs) {
        const isPlanned = sinceMs > this.#expiredMs;
        const dueMs = isPlanned
          ? sinceMs + SLACK_MS
          : Math.max(this.#expiredMs, this.#lostMs, this.#exposedMs + PREPARE_TIMEOUT_MS) +
            unservedMsMax(this.#prepareMs);
        if (scene.nowMs <= dueMs) continue;
        const cause = isPlanned ? 'a planned move' : 'a crash';
        throw new Error(
          `${id} is unserved ${Math.round(scene.nowMs - sinceMs)} ms after ${cause}, beside a healthy worker`,
        );
      }
    }
  }
}

export const deploys = (scene: Scene): Activity => ({
  steps: [],
  finish: async () => {
    await new Deploy(scene).run();
    await checkOwnFailures(scene);
  },
});
