import { expect, it, vi } from 'vitest';
import { withLimits } from '../../jepsen-lite/sim/tight-limits.js';
import { FakeCluster } from '../../test/support/fakes/group.js';
import { testJobs } from '../../test/support/fakes/jobs.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { checkpointChange, encodeCheckpoints } from '../mvcc/format/lease-checkpoints.js';
import { decodeLease, encodeLease } from '../mvcc/format/lease-records.js';
import { CommandKind, type LeaseRecord } from '../mvcc/state-machine-types.js';
import { createLessor, type Lessor } from './lessor.js';

const MINUTE_MS = 60_000;
const ID = 7n;

/** Three members. Those in `disabled` have checkpoints turned off. */
class Scene {
  readonly cluster = new FakeCluster(3);
  readonly lessor: Lessor;

  constructor(disabled: readonly number[] = []) {
    const lessors = this.cluster.members.map(({ router, host }, i) => {
      return createLessor({
        router,
        runtime: host.runtime,
        jobs: testJobs(router.system, host.runtime),
        minTtlSeconds: 2,
        leaseCheckpoints: !disabled.includes(i),
      });
    });
    this.lessor = lessors[2] as Lessor;
  }

  async wait<T>(promise: Promise<T>): Promise<T> {
    await this.cluster.scheduler.advance(50);
    return promise;
  }

  pass(minutes: number): Promise<void> {
    return this.cluster.scheduler.advance(minutes * MINUTE_MS);
  }

  elect(member: number): void {
    this.cluster.elect(this.cluster.members[member]!);
  }

  async minutesLeft(): Promise<number> {
    return Math.round((await this.wait(this.lessor.timeToLive(ID, false))).ttlSeconds / 60);
  }

  get record(): LeaseRecord | undefined {
    return this.cluster.leader.store.lease(ID);
  }

  get entries(): number {
    return this.cluster.log.filter(({ kind }) => kind === CommandKind.leaseCheckpoint).length;
  }

  /** Appends a checkpoint that was proposed when the lease's record was `record`. */
  appendLate(record: LeaseRecord): Promise<unknown> {
    const payload = encodeCheckpoints([checkpointChange(record, 1)]);
    return this.wait(this.cluster.leader.group.propose(CommandKind.leaseCheckpoint, payload));
  }

  async granted(ttlSeconds = 3_600): Promise<this> {
    await this.wait(this.lessor.grant(ID, ttlSeconds));
    return this;
  }
}

it('an hour-long lease expires although the leader changes every 11.5 minutes, and not early', async () => {
  const scene = await new Scene().granted();
  for (const [election, minutes] of [50, 39, 28, 17, 6].entries()) {
    await scene.pass(11.5);
    scene.elect((election + 1) % 3);
    expect(await scene.minutesLeft()).toBe(minutes);
  }
  await scene.pass(5.9);
  expect(scene.record).toBeDefined();
  await scene.pass(0.2);
  expect(scene.record).toBeUndefined();
});

it('a lease expires although the leader changes every two minutes', async () => {
  const scene = await new Scene().granted(600);
  let minutes = 0;
  for (; scene.record !== undefined && minutes < 60; minutes += 2) {
    scene.elect((minutes + 1) % 3);
    await scene.pass(2);
  }
  // Each term records its first minute, and the last term counts in full.
  expect(minutes).toBeGreaterThanOrEqual(18);
  expect(minutes).toBeLessThanOrEqual(20);
});

it('a long lease expires although every term is shorter than the grace period', async () => {
  const scene = await new Scene().granted(600);
  let terms = 0;
  for (; scene.record !== undefined && terms < 200; terms++) {
    await scene.pass(0.25);
    scene.elect(terms % 3);
  }
  expect(terms * 15).toBeGreaterThanOrEqual(600);
  expect(terms * 15).toBeLessThanOrEqual(900);
});

it('checkpoints inherited leases in bounded entries, and leaves out the renewed ones', () =>
  withLimits({ leaseCheckpointsPerEntryMax: 2 }, async () => {
    const scene = new Scene();
    const ids = [1n, 2n, 3n, 4n, 5n, 6n];
    await scene.wait(Promise.all(ids.map((id) => scene.lessor.grant(id, 60))));
    await scene.cluster.scheduler.advance(3_950);
    scene.elect(1);
    await scene.wait(scene.lessor.keepAlive(3n));
    await scene.cluster.scheduler.advance(900);
    for (const entries of [0, 1, 2, 3, 3]) {
      expect(scene.entries).toBe(entries);
      await scene.cluster.scheduler.advance(limits.leaseCheckpointPauseMs);
    }
    expect(ids.filter((id) => scene.cluster.leader.store.lease(id)?.checkpoint === undefined)).toEqual([3n]);
  }));

it('acknowledges a keep-alive only after the checkpoint is cleared, and lets other leases pass', async () => {
  const scene = await new Scene().granted();
  await scene.pass(31);
  await scene.wait(scene.lessor.grant(8n, 10));
  const { leader } = scene.cluster;
  // The leader confirms its state, but does not apply the entry that clears the checkpoint.
  Object.assign(leader.group, { confirmLeadership: () => Promise.resolve() });
  leader.applyPaused = true;
  let isAcknowledged = false;
  const renewal = scene.lessor.keepAlive(ID).finally(() => {
    isAcknowledged = true;
  });
  expect([await scene.wait(scene.lessor.keepAlive(8n)), isAcknowledged]).toEqual([10, false]);
  leader.applyPaused = false;
  expect(await scene.wait(renewal)).toBe(3_600);
  scene.elect(1);
  expect(await scene.minutesLeft()).toBe(60);
});

it('clears the checkpoint again if the first attempt fails, so that the renewal survives an election', async () => {
  const scene = await new Scene().granted();
  await scene.pass(31);
  vi.spyOn(scene.cluster.leader.group, 'propose').mockRejectedValueOnce(errors.timeout());
  const renewal = scene.lessor.keepAlive(ID);
  await scene.cluster.scheduler.advance(1_000);
  expect(await renewal).toBe(3_600);
  scene.elect(1);
  expect(await scene.minutesLeft()).toBe(60);
});

it('ignores a checkpoint that reaches the log after a renewal, or after the ID was granted again', async () => {
  const scene = await new Scene().granted();
  await scene.pass(6);
  const old = scene.record!;
  await scene.wait(scene.lessor.keepAlive(ID));
  await scene.appendLate(old);
  expect(scene.record?.checkpoint).toEqual({ remainingMs: 0, version: 1 });
  await scene.wait(scene.lessor.revoke(ID));
  await scene.granted();
  await scene.appendLate(old);
  expect(scene.record?.checkpoint).toBeUndefined();
});

it('a deposed leader writes no checkpoint', async () => {
  const scene = await new Scene().granted();
  const [, second, third] = scene.cluster.members;
  scene.cluster.elect(second!, [second!, third!]);
  await scene.wait(scene.lessor.keepAlive(ID));
  const entries = scene.entries;
  await scene.pass(20);
  expect(scene.entries).toBe(entries);
});

it.each([
  ['a short lease', 300, 0],
  ['a lease that is renewed at a third of its TTL', 3_600, 20],
  ['a lease that is renewed at half of its TTL', 3_600, 30],
])('%s costs no log entry', async (_, ttlSeconds, everyMinutes) => {
  const scene = await new Scene().granted(ttlSeconds);
  for (let i = 0; i < 4 && everyMinutes > 0; i++) {
    expect(await scene.wait(scene.lessor.keepAlive(ID))).toBe(ttlSeconds);
    await scene.pass(everyMinutes);
  }
  if (everyMinutes === 0) await scene.pass(10);
  expect(scene.entries).toBe(0);
});

it('checkpoints a lease whose renewals have stopped', async () => {
  const scene = await new Scene().granted();
  await scene.wait(scene.lessor.keepAlive(ID));
  await scene.pass(42);
  scene.elect(1);
  expect(await scene.minutesLeft()).toBe(19);
});

it('gives a holder time to reconnect after an election', async () => {
  const scene = await new Scene().granted(305);
  await scene.pass(5.05);
  scene.elect(1);
  await scene.cluster.scheduler.advance(limits.leaseCheckpointGraceMs - 1);
  expect(await scene.wait(scene.lessor.keepAlive(ID))).toBe(305);
});

it('a leader with checkpoints turned off gives a full TTL, and still clears them', async () => {
  const scene = await new Scene([1]).granted();
  await scene.pass(31);
  scene.elect(1);
  expect(await scene.minutesLeft()).toBe(60);
  await scene.wait(scene.lessor.keepAlive(ID));
  await scene.pass(50);
  scene.elect(0);
  expect(await scene.minutesLeft()).toBe(60);
});

it('checkpoints 1,000 leases per second', async () => {
  const scene = new Scene();
  await scene.wait(Promise.all(Array.from({ length: 2_500 }, (_, i) => scene.lessor.grant(BigInt(i + 1), 3_600))));
  await scene.pass(5);
  for (const entries of [1, 2, 3, 3]) {
    expect(scene.entries).toBe(entries);
    await scene.cluster.scheduler.advance(1_000);
  }
  expect([...scene.cluster.leader.store.leases()].every(({ checkpoint }) => checkpoint !== undefined)).toBe(true);
});

it('collects the checkpoints of half a minute in one entry', async () => {
  const scene = new Scene();
  for (let id = 1n; id <= 20n; id++) {
    await scene.wait(scene.lessor.grant(id, 3_600));
    await scene.cluster.scheduler.advance(1_000);
  }
  await scene.pass(6);
  expect(scene.entries).toBe(2);
  expect([...scene.cluster.leader.store.leases()].filter(({ checkpoint }) => checkpoint)).toHaveLength(20);
});

it('examines a bounded number of leases at a time, and goes on a second later', () =>
  withLimits({ leasesExaminedMax: 10 }, async () => {
    const scene = new Scene();
    const ids = Array.from({ length: 30 }, (_, i) => BigInt(100 + i));
    await scene.wait(Promise.all(ids.map((id) => scene.lessor.grant(id, 3_600))));
    await scene.wait(Promise.all(ids.map((id) => scene.lessor.keepAlive(id))));
    await scene.granted();
    // The renewed leases need no checkpoint, but are due before the abandoned one.
    await scene.cluster.scheduler.advance(limits.leaseCheckpointIntervalMs + 2_500);
    expect(scene.entries).toBe(0);
    await scene.cluster.scheduler.advance(1_000);
    expect(scene.entries).toBe(1);
  }));

it('stores a checkpoint beside the owner and the partitions', () => {
  const plain = { id: ID, ttlSeconds: 9, grantIndex: 4, revoking: false, partitions: [2, 3] };
  const checkpoint = { remainingMs: 1_234, version: 2 };
  for (const extension of [{}, { owner: { name: 'anna', revision: 3 }, reopened: 1 }]) {
    const record = { ...plain, ...extension, checkpoint };
    expect(decodeLease(ID, encodeLease(record))).toEqual(record);
  }
});
