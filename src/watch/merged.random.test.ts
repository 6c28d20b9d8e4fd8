// Checks that each watch gets the full history of its range, as whole revisions in order. Meanwhile partitions are
// slow, cannot close revisions, move between nodes, get snapshots or are compacted, and clients read at any speed.

import { describe, expect, it } from 'vitest';
import { type FakePartition, FakePartitions } from '../../test/support/fakes/partitions.js';
import { seeded, turn } from '../../test/support/fakes/scheduler.js';
import type { FakeChange } from '../../test/support/fakes/store.js';
import { checkProgress, checkWatch, type ExpectedWatch } from '../../test/support/fakes/watch-check.js';
import { WatchClient } from '../../test/support/fakes/watch-client.js';
import { seeds } from '../../test/support/seeds.js';
import type { MvccEvent } from '../mvcc/state-machine-types.js';
import type { Random } from '../runtime/ports.js';
import { createWatchHub } from './hub.js';

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
/** Large enough to overflow the stream buffers. */
const VALUE = Buffer.alloc(90 * 1024, 'v');

/** Live events read their previous version only when they are sent. That fails once their segments have been replaced. */
class LazyPrevious {
  replacements = 0;
  failedReads = 0;

  constructor({ store }: FakePartition) {
    const onEvents = store.onEvents.bind(store);
    store.onEvents = (listener) =>
      onEvents((batch) => listener({ ...batch, events: batch.events.map((event) => this.#lazy(event)) }));
  }

  #lazy(event: MvccEvent): MvccEvent {
    const { replacements } = this;
    const isPrevLost = (): boolean => replacements !== this.replacements;
    const readPrev = () => (isPrevLost() ? void this.failedReads++ : event.prev);
    return event.prev === undefined ? event : { ...event, isPrevLost, readPrev };
  }
}

class Run {
  readonly cluster = new FakePartitions(3);
  readonly previous = this.cluster.partitions.map((partition) => new LazyPrevious(partition));
  readonly hub = createWatchHub({
    router: this.cluster.router,
    runtime: this.cluster.host.runtime,
    known: () => this.cluster.known,
    progressIntervalMs: 50,
  });
  readonly clients: { client: WatchClient; watches: ExpectedWatch[]; open: Set<number>; nextId: number }[] = [];
  readonly random: Random;

  constructor(seed: number) {
    this.random = seeded(seed);
    for (const { store } of this.cluster.partitions) {
      store.historyDelay = async () => {
        for (let i = this.random.below(3); i > 0; i--) await turn();
        if (this.random.below(3) === 0) this.write();
      };
    }
    this.connect();
  }

  connect(): void {
    for (let i = 0; i < 3; i++) {
      this.clients.push({ client: new WatchClient(this.hub), watches: [], open: new Set(), nextId: 1 });
    }
  }

  pick<T>(from: readonly T[]): T {
    return from[this.random.below(from.length)] as T;
  }

  get partition(): FakePartition {
    return this.pick(this.cluster.partitions);
  }

  /** Writes keys in one partition, or in several with one transaction. */
  write(): void {
    const changes: [FakePartition, FakeChange[]][] = [];
    const spread = this.random.below(3) === 0;
    const { partition } = this;
    for (let i = this.random.below(4); i >= 0; i--) {
      const to = spread ? this.partition : partition;
      const own = KEYS.filter((_, at) => this.cluster.partitions[at % 3] === to);
      const [key, value] = [this.pick(own), this.random.below(4) === 0 ? VALUE : 'small'];
      changes.push([to, [this.random.below(4) === 0 ? { del: key } : { put: key, value }]]);
    }
    this.cluster.transaction(changes);
    if (this.random.below(3) > 0) for (const [to] of changes) to.apply();
  }

  watch(): void {
    const to = this.pick(this.clients);
    const { known } = this.cluster;
    const key = this.pick(KEYS);
    // The first client's watches follow different partitions, and nothing else delays its progress responses.
    const isPlain = to === this.clients[0];
    const end = isPlain ? undefined : this.pick([undefined, '\0', 'd', 'z']);
    const start = isPlain ? 0 : this.pick([0, 1 + this.random.below(known), known + this.random.below(10)]);
    const watch: ExpectedWatch = {
      id: to.nextId++,
      key,
      end: end === 'd' && key >= 'd' ? 'z' : end,
      start,
      prevKv: this.random.below(2) === 0,
      fragment: this.random.below(2) === 0,
      filters: [],
    };
    const { id, end: rangeEnd, prevKv, fragment } = watch;
    const options = { watchId: id, startRevision: watch.start, prevKv, fragment, progressNotify: true };
    to.client.create(key, rangeEnd === undefined ? options : { ...options, end: rangeEnd });
    to.watches.push({ ...watch, start: watch.start === 0 ? known + 1 : watch.start });
    to.open.add(id);
  }

  async step(): Promise<void> {
    const c = this.pick(this.clients);
    const { partition } = this;
    const dice = this.random.below(100);
    if (dice % 4 === 0) this.clients[0]?.client.progress();
    if (dice % 25 === 1) this.pick(this.previous).replacements++;
    if (dice < 38) this.write();
    else if (dice < 50) this.watch();
    else if (dice < 60) partition.apply(1 + this.random.below(3));
    else if (dice < 67) c.client.drain(1 + this.random.below(6));
    else if (dice < 70) c.client.room = Math.min(c.client.room, 1 + this.random.below(3));
    else if (dice < 74) this.cancel(c);
    else if (dice < 77) c.client.progress();
    else if (dice < 79) this.compact();
    else if (dice < 81) partition.installSnapshot();
    else if (dice < 84) partition.failure = partition.failure === undefined ? new Error('no leader') : undefined;
    else if (dice < 87) partition.move();
    else if (dice < 90) partition.tell();
    else if (dice < 93) await turn();
    else await this.cluster.scheduler.advance(this.random.below(60));
  }

  /** Cancels one watch, or occasionally all of them, so that there are briefly no watchers. */
  cancel(c: Run['clients'][number]): void {
    const all = this.random.below(8) === 0;
    for (const { client, open } of all ? this.clients : [c]) {
      for (const id of all ? [...open] : [...open].slice(0, 1)) {
        client.cancel(id);
        open.delete(id);
      }
    }
  }

  get compactRevision(): number {
    return Math.max(...this.cluster.partitions.map(({ store }) => store.compactRevision));
  }

  compact(): void {
    const { compactRevision } = this;
    const to = compactRevision + 1 + this.random.below(Math.max(1, this.cluster.known - compactRevision));
    if (to > this.cluster.known) return;
    for (const { store } of this.cluster.partitions) store.compact(to);
  }

  /** Applies all writes, lets every partition confirm that its events are complete, and lets every client read. */
  async finish(): Promise<void> {
    for (const { store } of this.cluster.partitions) store.historyDelay = () => Promise.resolve();
    // A read in progress may still write. If that write were never applied, it would hold back every later revision.
    await this.cluster.scheduler.settle();
    for (const partition of this.cluster.partitions) {
      partition.failure = undefined;
      partition.apply();
    }
    for (const { client } of this.clients) client.drain(Number.POSITIVE_INFINITY);
    await this.cluster.scheduler.advance(500);
  }
}

describe('every watch over several partitions gets the history of its range', () => {
  it.each(seeds(60, { regressions: [42] }))('seed %i', async (seed) => {
    const run = new Run(seed);
    for (let i = 0; i < 250; i++) await run.step();
    await run.finish();
    expect(run.hub.slowWatchers).toBe(0);
    expect(
      run.previous.map(({ failedReads }) => failedReads),
      `seed ${seed}`,
    ).toEqual([0, 0, 0]);
    const { log } = run.cluster;
    for (const { client, watches } of run.clients) {
      for (const w of watches) checkWatch({ log, compactRevision: run.compactRevision }, w, client.received);
      checkProgress(watches, client.received);
    }
    run.hub.close();
    expect(run.hub.watchers).toBe(0);
  });
});
