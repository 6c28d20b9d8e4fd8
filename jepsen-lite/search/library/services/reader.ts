// What one process reads without a call: its queries, and the values that it follows.

import { Code, RpcError } from '../../../../src/client/index.js';
import type { Scene } from '../scene.js';
import { coinsOf, itemsOf } from './keys.js';
import type { defineService } from './method.js';
import { COINS, type Follower, type Records, UNUSED_CELL } from './records.js';

const FOLLOWERS_MAX = 2;
const OUTAGES: readonly Code[] = [Code.unavailable, Code.deadlineExceeded];

export class Reader {
  /** Those that have not ended. */
  readonly followers = new Set<Follower>();
  readonly #scene: Scene;
  readonly #records: Records;
  readonly #service: ReturnType<typeof defineService>;
  readonly #name: string;
  readonly #stop = new AbortController();

  constructor(scene: Scene, records: Records, service: ReturnType<typeof defineService>, name: string) {
    this.#scene = scene;
    this.#records = records;
    this.#service = service;
    this.#name = name;
  }

  /** Makes a random query, or follows a value until `stopFollowing`. */
  step(): Promise<void> {
    const [scene, { cells }] = [this.#scene, this.#records];
    if (this.followers.size < FOLLOWERS_MAX && scene.chance(0.4)) return this.#follow(scene.pick(cells));
    return this.query(scene.chance(0.1) ? UNUSED_CELL : scene.pick(cells));
  }

  #isOutage(error: unknown): boolean {
    return this.#scene.hasFaults && error instanceof RpcError && OUTAGES.includes(error.code);
  }

  async query(cell: string, demand?: 'must succeed'): Promise<void> {
    const [scene, { queries, revision: startRevision, era }] = [this.#scene, this.#records];
    const start = scene.nextId();
    scene.trace?.(`${this.#name} starts query ${start}: ${cell}`);
    try {
      const pairs = await this.#service.at(cell).look();
      const seen = new Map(pairs.map(([key, value]) => [key, value ?? undefined]));
      scene.trace?.(`query ${start} has seen ${JSON.stringify(Object.fromEntries(seen))}`);
      queries.push({ cell, start, end: scene.nextId(), startRevision, era, seen });
      scene.operations++;
    } catch (error) {
      scene.trace?.(`query ${start} fails: ${error}`);
      scene.expect(
        demand === undefined && this.#isOutage(error),
        `query ${start} has failed without a reason: ${error}`,
      );
    }
  }

  async #follow(cell: string): Promise<void> {
    const [scene, { followers, ids, revision: startRevision, era }] = [this.#scene, this.#records];
    const { items, coins } = this.#service.collections(cell);
    const [collection, prefix, id] = scene.chance(0.7)
      ? [items, itemsOf(cell), scene.pick(ids)]
      : [coins, coinsOf(cell), scene.pick(COINS)];
    const follower: Follower = { key: prefix + id, start: scene.nextId(), startRevision, era, values: [] };
    const what = `follower ${follower.start} of ${follower.key} in ${this.#name}`;
    const { signal } = this.#stop;
    followers.push(follower);
    this.followers.add(follower);
    try {
      for await (const value of collection.follow(id, { signal })) {
        scene.trace?.(`${what} yields ${value}`);
        follower.values.push(value);
        if (scene.chance(0.2)) await scene.sleep(scene.random.float() * 100);
      }
      scene.expect(signal.aborted, `${what} has ended`);
    } catch (error) {
      scene.report(`${what} has failed: ${error}`);
    }
    this.followers.delete(follower);
  }

  stopFollowing(): void {
    this.#stop.abort();
  }
}
