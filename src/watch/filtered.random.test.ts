// Checks that each watch gets the full history of its range from replicas that filter events. Watches start and stop while
// polls are in flight, requests and responses are delayed or lost, and leaders and replicas change.

import { afterEach, expect, it } from 'vitest';
import { FollowedRanges } from '../../proto/gen/remote.js';
import { FilterType } from '../../proto/gen/rpc.js';
import { type FakePartition, FakePartitions } from '../../test/support/fakes/partitions.js';
import { seeded } from '../../test/support/fakes/scheduler.js';
import { checkProgress, checkWatch, type ExpectedWatch } from '../../test/support/fakes/watch-check.js';
import { WatchClient } from '../../test/support/fakes/watch-client.js';
import { ALL_SEEDS, seeds } from '../../test/support/seeds.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { PeerMethod } from '../multiraft/group-handle.js';
import type { Random } from '../runtime/ports.js';
import { sleep } from '../runtime/sleep.js';
import { createWatchHub } from './hub.js';

const KEYS = [...'abcdefghijkl'];
const production = { ...limits };
afterEach(() => void Object.assign(limits, production));

class Run {
  readonly cluster = new FakePartitions(2);
  readonly hub = createWatchHub({
    router: this.cluster.router,
    runtime: this.cluster.host.runtime,
    known: () => this.cluster.known,
    progressIntervalMs: 200,
  });
  readonly client = new WatchClient(this.hub);
  readonly watches: ExpectedWatch[] = [];
  readonly open: number[] = [];
  readonly random: Random;
  losesMessages = true;
  filteredResponses = 0;

  constructor(seed: number) {
    this.random = seeded(seed);
    for (const partition of this.cluster.partitions) {
      this.#delayCalls(partition);
      partition.move();
    }
  }

  #delayCalls({ group }: FakePartition): void {
    const { callLeader } = group;
    const travel = async (): Promise<void> => {
      await sleep(this.cluster.host.runtime.timers, 1 + this.random.below(4));
      if (this.losesMessages && this.random.below(40) === 0) throw errors.timeout();
    };
    group.callLeader = async (method, body) => {
      await travel();
      const response = await callLeader(method, body);
      if (method === PeerMethod.followRanges && FollowedRanges.decode(response).filteredUpTo > 0)
        this.filteredResponses++;
      await travel();
      return response;
    };
  }

  pick<T>(from: readonly T[]): T {
    return from[this.random.below(from.length)] as T;
  }

  write(): void {
    const { partitions } = this.cluster;
    this.cluster.transaction(
      Array.from({ length: 1 + this.random.below(3) }, () => {
        const at = this.random.below(KEYS.length);
        const key = KEYS[at] as string;
        return [partitions[at % 2] as FakePartition, [this.random.below(4) === 0 ? { del: key } : { put: key }]];
      }),
    );
    for (const partition of partitions) if (this.random.below(5) > 0) partition.apply();
  }

  watch(): void {
    const { known } = this.cluster;
    const key = this.pick(KEYS);
    const watch: ExpectedWatch = {
      id: this.watches.length + 1,
      key,
      end: this.pick([undefined, `${key}z`]),
      start: Math.max(1, known + 2 - this.random.below(this.pick([3, 10, 30]))),
      prevKv: this.random.below(3) === 0,
      fragment: false,
      filters: this.pick([[], [], [FilterType.NOPUT], [FilterType.NODELETE]]),
    };
    const { id, end, start, prevKv, filters } = watch;
    const options = { watchId: id, startRevision: start, prevKv, filters, progressNotify: true };
    this.client.create(key, end === undefined ? options : { ...options, end });
    this.watches.push(watch);
    this.open.push(id);
  }

  async step(): Promise<void> {
    const partition = this.pick(this.cluster.partitions);
    const dice = this.random.below(200);
    if (dice < 90) this.write();
    else if (dice < 110) this.watch();
    else if (dice < 128)
      for (const id of this.open.splice(this.random.below(this.open.length), 1)) this.client.cancel(id);
    else if (dice < 131) this.client.progress();
    else if (dice < 133) partition.changeLeader();
    else if (dice < 134) partition.move();
    else await this.cluster.scheduler.advance(1 + this.random.below(this.pick([3, 3, 20])));
  }

  async finish(): Promise<void> {
    this.losesMessages = false;
    for (const partition of this.cluster.partitions) partition.apply();
    await this.cluster.scheduler.advance(400);
  }

  checkPrevious({ id, prevKv }: ExpectedWatch): void {
    const events = this.client.received.flatMap(({ watchId, events }) => (watchId === id ? events : []));
    // Only a put that creates its key replaces nothing.
    for (const event of events) expect(event.prevKv !== undefined).toBe(prevKv && event.kv?.version !== 1);
  }
}

it('every watch gets the history of its range from filtering replicas', async () => {
  let filteredResponses = 0;
  for (const seed of seeds(45)) {
    const run = new Run(seed);
    const tight = {
      watchFilterBytesMax: 1_500,
      watchReplicaFiltersBytesMax: 1_500,
      watchReplicaPauseMs: 20,
      watchFilteredLagMs: 5,
      watchCatchUpEvents: 5,
      remoteResponseBytesMax: 100,
      remoteFollowBytesMax: 300,
    };
    Object.assign(
      limits,
      production,
      Object.fromEntries(Object.entries(tight).filter(() => run.random.below(5) === 0)),
    );
    for (let i = 0; i < 400; i++) await run.step();
    await run.finish();
    expect(run.hub.slowWatchers, `seed ${seed}`).toBe(0);
    const history = { log: run.cluster.log, compactRevision: 0 };
    for (const watch of run.watches) {
      checkWatch(history, watch, run.client.received);
      run.checkPrevious(watch);
    }
    checkProgress(run.watches, run.client.received);
    run.hub.close();
    filteredResponses += run.filteredResponses;
  }
  if (ALL_SEEDS) expect(filteredResponses).toBeGreaterThan(600);
});

it('a new range in every millisecond does not starve an existing watch', async () => {
  const run = new Run(1);
  run.losesMessages = false;
  const { client, cluster } = run;
  client.create('a', { watchId: 1 });
  await cluster.scheduler.advance(50);
  for (let i = 0; i < 200; i++) {
    client.create(`c${i}`);
    cluster.partitions[0]?.put('e');
    cluster.partitions[0]?.put('a');
    await cluster.scheduler.advance(1);
    expect(client.received.flatMap(({ events }) => events).length).toBeGreaterThan(i - 30);
  }
  run.hub.close();
});
