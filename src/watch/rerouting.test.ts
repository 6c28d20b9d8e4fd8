// Watches whose keys move to another partition must have no gaps or duplicates.

import { beforeEach, describe, expect, it } from 'vitest';
import { type FakePartition, FakePartitions } from '../../test/support/fakes/partitions.js';
import { seeded } from '../../test/support/fakes/scheduler.js';
import { WatchClient } from '../../test/support/fakes/watch-client.js';
import { seeds } from '../../test/support/seeds.js';
import { limits } from '../limits.js';
import type { Routes } from '../placement/routing/router-types.js';
import { createWatchHub, type WatchHub } from './hub.js';

/** A cluster in which the test decides which partitions hold the watched range. */
class Moving {
  readonly cluster = new FakePartitions(3);
  readonly hub: WatchHub;
  readonly client: WatchClient;
  /** IDs of the partitions that hold the range now. */
  #now: readonly number[] = [1];
  /** Up to this revision the range may be in any partition. */
  #past = 0;
  readonly #listeners: (() => void)[] = [];

  constructor() {
    const { router } = this.cluster;
    const moving = this;
    const forRange: Routes['forRange'] = (_key, _end, revision = 0) =>
      revision > 0 && revision <= this.#past ? router.groups : this.#now.map((n) => router.groups[n - 1] as never);
    const watched = {
      ...router,
      onChange: (fn: () => void) => void this.#listeners.push(fn),
      get routes() {
        return { ...router.routes, forRange, now: moving.#now };
      },
    };
    const { runtime } = this.cluster.host;
    this.hub = createWatchHub({ router: watched, runtime, known: () => this.cluster.known });
    this.client = new WatchClient(this.hub);
  }

  lie(now: readonly number[], past = this.#past): void {
    this.#now = now;
    this.#past = past;
    for (const fn of this.#listeners) fn();
  }

  partition(number: number): FakePartition {
    return this.cluster.partitions[number - 1] as FakePartition;
  }

  async events(): Promise<string[]> {
    await this.cluster.scheduler.settle();
    return this.client.received
      .splice(0)
      .flatMap((r) => r.events.map((e) => `${Buffer.from(e.kv?.key ?? [])}@${e.kv?.modRevision}`));
  }

  /**
   * Runs a whole routing change, first pending and then final. This node learns that it is final after `late` has run.
   */
  async move(to: number, late: () => void = () => {}): Promise<void> {
    const from = this.#now[0] as number;
    this.lie(from === to ? [from] : [from, to].sort());
    await this.cluster.scheduler.settle();
    const { known } = this.cluster;
    late();
    await this.cluster.scheduler.settle();
    this.lie([to], known);
  }
}

let moving: Moving;
beforeEach(() => {
  moving = new Moving();
});

describe('a watch whose keys move', () => {
  it('gets each write to the new partition once', async () => {
    moving.client.create('a', { end: 'b' });
    moving.partition(1).put('a1');
    expect(await moving.events()).toEqual(['a1@2']);
    await moving.move(2);
    moving.partition(2).put('a2');
    moving.partition(2).put('a3');
    expect(await moving.events()).toEqual(['a2@3', 'a3@4']);
  });

  it('leaves its partition while the change is pending, since its position there may pass writes elsewhere', async () => {
    moving.client.create('a', { end: 'b' });
    await moving.events();
    moving.lie([1, 2]);
    // The routing change has taken effect, but this node does not know yet.
    moving.partition(2).put('a2');
    moving.partition(1).put('x');
    expect(await moving.events()).toEqual(['a2@2']);
    moving.lie([2], 1);
    moving.partition(2).put('a3');
    expect(await moving.events()).toEqual(['a3@4']);
  });

  it('returns to a single partition once it is past the change', async () => {
    moving.client.create('a', { end: 'b' });
    await moving.events();
    await moving.move(2);
    await moving.cluster.scheduler.advance(2 * limits.watchReplayCheckMs);
    const [first, second, third] = moving.cluster.partitions;
    const claims = [first, third].map((p) => p?.claims);
    second?.put('a2');
    expect(await moving.events()).toEqual(['a2@2']);
    expect([first, third].map((p) => p?.claims)).toEqual(claims);
  });

  it('and that starts in the past gets the old events, then follows its partition', async () => {
    moving.partition(1).put('a1');
    moving.partition(1).put('a2');
    await moving.move(3);
    moving.partition(3).put('a3');
    moving.client.create('a', { end: 'b', startRevision: 2 });
    expect(await moving.events()).toEqual(['a1@2', 'a2@3', 'a3@4']);
    await moving.cluster.scheduler.advance(2 * limits.watchReplayCheckMs);
    const claims = moving.partition(1).claims;
    moving.partition(3).put('a4');
    expect(await moving.events()).toEqual(['a4@5']);
    expect(moving.partition(1).claims).toBe(claims);
  });

  it('is cancelled if the snapshot that brings the routing change has compacted its events', async () => {
    const { client, cluster } = moving;
    const { store } = moving.partition(1);
    client.create('a', { end: 'b' });
    moving.lie([1, 2]);
    await moving.events();
    cluster.known = 3;
    // A store announces the routing table of a snapshot before it announces the reset.
    store.installSnapshot(() => {
      store.commit([{ put: 'a1', value: '' }]);
      store.commit([{ put: 'a2', value: '' }]);
      store.compactRevision = 3;
      moving.lie([1]);
    }, 3);
    await cluster.scheduler.settle();
    expect(client.received).toMatchObject([{ canceled: true, compactRevision: 3 }]);
  });

  it('never reports progress beyond undelivered events', async () => {
    moving.client.create('a', { end: 'b' });
    await moving.events();
    moving.lie([1, 2]);
    moving.partition(2).number([{ put: 'a2', value: '' }]);
    moving.client.progress();
    await moving.cluster.scheduler.settle();
    expect(moving.client.take()).toEqual([]);
    moving.partition(2).apply();
    await moving.cluster.scheduler.settle();
    expect(moving.client.take()).toEqual(['0@2 +a2=', '-1@2']);
  });
});

it('gets every event once and in order, wherever its keys move', async () => {
  for (const seed of seeds(60)) {
    const random = seeded(seed);
    moving = new Moving();
    const { client, cluster } = moving;
    const expected: string[] = [];
    client.create('a', { end: 'c' });
    let place = 1;
    let seen: string[] = [];
    for (let step = 0; step < 60; step++) {
      const dice = random.float();
      if (dice < 0.5) expected.push(`a${step}@${moving.partition(place).put(`a${step}`)}`);
      else if (dice < 0.6) moving.partition(1 + random.below(3)).put('x');
      else if (dice < 0.7) client.drain(random.below(3) === 0 ? Number.POSITIVE_INFINITY : 1);
      else if (dice < 0.8) {
        const before = moving.partition(place);
        place = 1 + random.below(3);
        await moving.move(place, () => {
          if (random.float() < 0.5) return;
          expected.push(`b${step}@${moving.partition(place).put(`b${step}`)}`);
          before.put('x');
        });
      } else if (dice < 0.9) await cluster.scheduler.advance(random.below(2) * limits.watchReplayCheckMs);
      else seen = seen.concat(await moving.events());
    }
    client.drain(Number.POSITIVE_INFINITY);
    await cluster.scheduler.advance(1_000);
    seen = seen.concat(await moving.events());
    expect(seen, `seed ${seed}`).toEqual(expected);
    moving.hub.close();
  }
});
