import { describe, expect, it, onTestFinished } from 'vitest';
import { NEVER, scene } from '../../../test/support/fakes/backup-scene.js';
import { seeds } from '../../../test/support/seeds.js';
import { limits } from '../../limits.js';
import { StoreError } from '../../runtime/object-store.js';
import { sleep } from '../../runtime/sleep.js';
import { catalogOf } from '../repository/catalog.js';
import { verifyHistory } from '../repository/verify.js';
import { backupLimits } from './settings.js';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

describe('the backup runner', () => {
  it('stays less than a second behind, also while a full snapshot is written', async () => {
    const { world, runtime, cluster, start, restore } = scene(100);
    cluster.baseMs = 5_000;
    const { stats } = start();
    for (let i = 0; i < 40; i++) {
      await world.advance(110);
      expect(stats.lagMs(runtime.clock)).toBeLessThan(1_000);
    }
    await expect(restore({})).rejects.toThrow('no full snapshot yet');
    await world.advance(2_000);
    expect((await restore({})).revision).toBeGreaterThan(cluster.revision - 10);
  });

  it('writes only heartbeats for an idle cluster', async () => {
    const { world, runtime, cluster, start, catalog } = scene();
    cluster.isIdle = true;
    const { stats } = start();
    await world.advance(25_000);
    expect((await catalog()).logObjects.length).toBeLessThan(5);
    expect(stats.lagMs(runtime.clock)).toBeLessThan(1_000);
  });

  it('backs off from a full target, shows its lag, and resumes without a gap or a new snapshot', async () => {
    const { world, runtime, store, start, catalog, restore, full } = scene();
    const { stats } = start();
    await world.advance(5_000);
    store.before = full;
    await world.advance(2 * MINUTE);
    expect(stats.failures.log).toBeGreaterThan(3);
    expect(stats.failures.log).toBeLessThan(12);
    expect(stats.lagMs(runtime.clock)).toBeGreaterThan(2 * MINUTE - 1_000);
    store.before = () => {};
    await world.advance(MINUTE);
    expect(await catalog()).toMatchObject({ gaps: [], ranges: [expect.anything()] });
    expect((await restore({})).revision).toBeGreaterThan(900);
  });

  it('retries a failed full snapshot in the next round, and then after two and four rounds', async () => {
    const { world, runtime, store, start } = scene(2_000);
    const startMs = runtime.clock.monotonicMs();
    const rounds: number[] = [];
    store.before = async (operation, key) => {
      if (operation !== 'put' || !key.includes('/full/')) return;
      rounds.push(Math.floor((runtime.clock.monotonicMs() - startMs) / backupLimits.roundMs));
      await sleep(runtime.timers, 1_000);
      throw new StoreError('the upload failed');
    };
    start();
    await world.advance(6 * MINUTE);
    expect(rounds).toEqual([0, 1, 3, 7]);
  });

  it('takes full snapshots and merges log objects although the target refuses deletions', async () => {
    const { world, cluster, store, start, catalog, restore } = scene(2_000);
    store.before = (operation) => {
      if (operation === 'remove') throw new StoreError('access denied');
    };
    const { stats } = start({ fullIntervalMs: 5 * MINUTE, retentionMs: MINUTE });
    await world.advance(18 * MINUTE);
    const { ranges, log } = await catalog();
    expect(ranges).toHaveLength(4);
    expect(log.length).toBeLessThan(cluster.revision / 4);
    expect(stats.failures).toEqual({ log: 0, full: 0, maintenance: expect.toSatisfy((count: number) => count > 0) });
    expect((await restore({})).revision).toBeGreaterThan(cluster.revision - 3);
  });

  it('records compacted history as a gap, and continues from a new snapshot', async () => {
    const { world, cluster, start, catalog, restore } = scene();
    const first = start();
    await world.advance(5_000);
    first.stop();
    await world.advance(10_000);
    cluster.compacted = 60;
    const { stats } = start();
    await world.advance(10_000);
    expect(stats.gaps).toBe(1);
    expect((await catalog()).gaps).toMatchObject([{ cause: 'compacted', from: { revision: first.stats.revision } }]);
    await expect(restore({ revision: 50 })).rejects.toThrow(/gap .* compacted before it was copied/);
    await restore({ revision: first.stats.revision });
    await restore({ revision: 100 });
  });

  it('lets the newer of two writers work, and the older one take over when it stops', async () => {
    const { world, start, catalog, restore } = scene();
    const older = start();
    await world.advance(5_000);
    const newer = start();
    await world.advance(2 * MINUTE);
    expect([older.stats.isActive, newer.stats.isActive]).toEqual([false, true]);
    newer.stop();
    await world.advance(1.5 * MINUTE);
    expect([older.stats.isActive, (await catalog()).gaps]).toEqual([true, []]);
    expect((await restore({})).revision).toBeGreaterThan(1_050);
  });

  it('continues from the first snapshot if its writer has stored no log', async () => {
    const { world, store, start, catalog, restore } = scene();
    store.before = (operation, key) => {
      if (operation === 'put' && key.endsWith('.log')) throw new StoreError('no space left');
    };
    start();
    await world.advance(5_000);
    store.before = () => {};
    await world.advance(20_000);
    expect(await catalog()).toMatchObject({ gaps: [], ranges: { length: 1 } });
    await restore({ revision: 3 });
  });

  it('has no gap after writers have begun and stopped at random times', async () => {
    for (const seed of seeds(20)) {
      const { world, runtime, cluster, store, start, catalog, restore } = scene(500, seed);
      const { random, timers } = runtime;
      cluster.baseMs = random.below(2_000);
      store.before = () => sleep(timers, random.below(2_000));
      for (let i = 0; i < 3; i++)
        timers.after(random.below(3_000), () => timers.after(random.below(9_000), start().stop));
      timers.after(random.below(6_000), () => start());
      await world.advance(15_000);
      store.before = () => {};
      await world.advance(30_000);
      expect((await catalog()).gaps, `seed ${seed}`).toEqual([]);
      expect((await restore({})).revision).toBeGreaterThan(cluster.revision - 4);
    }
  });

  it('merges log objects, and keeps every point of the retention period', async () => {
    const { world, start, store, catalog, restore, nowMs } = scene(5_000);
    const beganMs = nowMs();
    start({ fullIntervalMs: HOUR, retentionMs: 2 * HOUR });
    await world.advance(5.5 * HOUR);
    // 3,960 log objects were written.
    expect(store.objects.size).toBeLessThan(100);
    expect(await catalog()).toMatchObject({ gaps: [], ranges: { length: 3 } });
    for (let agoMs = 2 * HOUR; agoMs > 0; agoMs -= 10 * MINUTE) {
      expect(nowMs() - agoMs - (await restore({ timeMs: nowMs() - agoMs })).timeMs).toBeLessThanOrEqual(5_001);
    }
    await expect(restore({ timeMs: beganMs + HOUR })).rejects.toThrow('the backup begins at');
  });

  it('keeps everything with a retention of 0', async () => {
    const { world, start, catalog, restore, cluster } = scene(5_000);
    // The default is shortened, so that taking 0 for "not set" would also remove something.
    const usual = { ...backupLimits };
    onTestFinished(() => void Object.assign(backupLimits, usual));
    Object.assign(backupLimits, { retentionMsDefault: MINUTE });
    start({ fullIntervalMs: 5 * MINUTE, retentionMs: 0 });
    await world.advance(20 * MINUTE);
    expect((await catalog()).ranges.length).toBeGreaterThanOrEqual(3);
    for (let revision = 1; revision < cluster.revision - 5; revision += 20)
      expect((await restore({ revision })).revision).toBe(revision);
  });

  it.each(['damaged', 'missing'])('takes a new snapshot if a log object is %s', async (how) => {
    const { world, start, store, repository, catalog, restore } = scene();
    start();
    await world.advance(5_000);
    const key = (await catalog()).log[3]?.object.key as string;
    if (how === 'missing') store.objects.delete(key);
    else store.objects.get(key)?.fill(1, 20, 24);
    const problems = await verifyHistory(repository, await catalog(), () => {}, NEVER);
    expect(problems).toEqual(how === 'missing' ? [] : [expect.stringContaining(`${key} at offset`)]);
    await world.advance(3 * MINUTE);
    expect((await catalog()).ranges).toHaveLength(2);
    await expect(restore({ revision: 20 })).rejects.toThrow(/objects are missing|checksum does not match/);
    expect((await restore({})).revision).toBeGreaterThan(900);
  });

  it('keeps another incarnation apart', async () => {
    const { world, cluster, start, store, restore } = scene();
    const first = start();
    await world.advance(10_000);
    first.stop();
    const objects = [...store.objects.keys()];
    Object.assign(cluster, { revision: 1, incarnation: 2n });
    start();
    await world.advance(6_000);
    expect([...store.objects.keys()].filter((key) => key.startsWith('v1-1-1/'))).toEqual(objects);
    await restore({ history: 'v1-1-2', revision: 25 });
  });

  it.each([
    ['is behind', 20, 0],
    ['has caught up, with one other change', 70, 0],
    ['has caught up and compacted', 70, 25],
  ])('starts a new history for a cluster that went back and %s', async (_, revision, compacted) => {
    const { world, cluster, values, start, store, repository, restore } = scene();
    const first = start();
    await world.advance(10_000);
    first.stop();
    const objects = [...store.objects.keys()];
    Object.assign(cluster, { revision, compacted });
    values.set(40, 'other');
    const second = start();
    await world.advance(20_000);
    second.stop();
    expect([second.failures, second.stats.divergences]).toEqual([[], 1]);
    const old = () => [...store.objects.keys()].filter((key) => key.startsWith('v1-1-1/'));
    expect(old()).toEqual([...objects, 'v1-1-1/diverged/1']);
    await restore({ history: 'v1-1-1', revision: 45 });
    // The next writer continues the new history, also after the old one has been deleted.
    for (const key of old()) store.objects.delete(key);
    start();
    await world.advance(10_000);
    expect(await repository.catalogs(NEVER)).toMatchObject([{ history: 'v1-1-00000000000000010001', gaps: [] }]);
    expect((await restore({})).revision).toBeGreaterThan(cluster.revision - 5);
  });

  it('continues without a failure when its stream reconnects to the same timeline', async () => {
    const { world, cluster, start, restore } = scene();
    const { failures } = start();
    await world.advance(2_000);
    cluster.reconnects = true;
    await world.advance(3_000);
    expect(failures).toEqual([]);
    expect((await restore({})).revision).toBeGreaterThan(cluster.revision - 5);
  });

  it.each([0, 1, 3])('compares the full snapshot if the log has only %i changes', async (changes) => {
    const { world, cluster, values, start } = scene();
    Object.assign(cluster, { revision: 9, isIdle: true });
    const first = start();
    await world.advance(5_000);
    cluster.revision += changes;
    await world.advance(2_000);
    first.stop();
    values.set(7, 'other');
    const { stats } = start();
    await world.advance(5_000);
    expect(stats.divergences).toBe(1);
    expect(stats.lastDivergenceMs).toBeGreaterThan(first.stats.lastWriteMs);
  });

  it('takes a full snapshot if the cluster has compacted all that could be compared', async () => {
    const { world, cluster, start, catalog } = scene();
    const first = start();
    await world.advance(5_000);
    cluster.isIdle = true;
    await world.advance(1_000);
    first.stop();
    cluster.compacted = cluster.revision;
    start();
    await world.advance(2 * MINUTE);
    expect(await catalog()).toMatchObject({ gaps: [], hasDiverged: false, ranges: { length: 2 } });
  });

  it('appends to an encrypted backup only with its key, which may be a previous one', async () => {
    const { world, start, store } = scene();
    const [oldKey, newKey] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];
    const first = start({}, [oldKey]);
    await world.advance(2_000);
    first.stop();
    const { size } = store.objects;
    const [plain, wrong] = [start(), start({}, [newKey])];
    await world.advance(100);
    expect([plain.failures[0], wrong.failures[0], store.objects.size]).toEqual([
      expect.stringContaining('is encrypted'),
      expect.stringContaining('wrong encryption key'),
      size,
    ]);
    const rotated = start({}, [newKey, oldKey]);
    await world.advance(2_000);
    expect([rotated.failures, rotated.stats.revision > first.stats.revision]).toEqual([[], true]);
  });

  it.each(seeds(6))('has no gap after overlapping writers and a slow, failing target (seed %i)', async (seed) => {
    const { world, runtime, cluster, start, store, repository, catalog, restore, nowMs } = scene(1_000, seed);
    const { random, timers } = runtime;
    const schedule = { fullIntervalMs: 2 * MINUTE, retentionMs: 10 * MINUTE };
    cluster.baseMs = 8_000;
    store.before = async () => {
      await sleep(timers, random.below(50) === 0 ? random.below(20_000) : random.below(50));
      if (random.below(100) === 0) throw new StoreError('unreachable');
    };
    const writers = [start(schedule)];
    for (let i = 0; i < 30; i++) {
      await world.advance(random.below(1.5 * MINUTE));
      if (writers.length < 3 && random.below(3) > 0) writers.push(start(schedule));
      if (writers.length > 1 && random.below(2) === 0) writers.splice(random.below(writers.length), 1)[0]?.stop();
    }
    store.before = () => {};
    await world.advance(2 * MINUTE);
    expect((await catalog()).gaps).toEqual([]);
    expect(await verifyHistory(repository, await catalog(), () => {}, NEVER)).toEqual([]);
    for (let back = 5; back < 590; back += 39) await restore({ revision: cluster.revision - back });
    await restore({ timeMs: nowMs() - schedule.retentionMs });
    for (const { stop } of writers) stop();
    await world.wait(Promise.all(writers.map(({ ended }) => ended)), MINUTE);
  });
});

describe('a backup to a slow target', () => {
  const schedule = { fullIntervalMs: 2 * MINUTE, retentionMs: 6 * MINUTE };
  /** A snapshot waits for the next round and its listing, but for no merge or removal. */
  const expectTimely = (snapshotAgeMs: number, latencyMs: number): void =>
    expect(snapshotAgeMs).toBeLessThan(schedule.fullIntervalMs + backupLimits.roundMs + 5 * latencyMs + 1_000);

  it('keeps up at 300 ms a request, and restores with several requests at once', async () => {
    const { world, runtime, store, start, restore, nowMs } = scene();
    store.before = () => sleep(runtime.timers, 300);
    const { stats, warnings } = start(schedule);
    for (let i = 0; i < 60; i++) {
      await world.advance(15_000);
      // The log stores 150 objects a minute.
      expect(store.objects.size).toBeLessThan(400);
      expectTimely(nowMs() - stats.lastFullMs, 300);
      expect(stats.lagMs(runtime.clock)).toBeLessThan(1_000);
    }
    expect([warnings, stats.backlogObjects]).toEqual([[], 0]);
    await world.wait(restore({}), 10_000);
  });

  it('warns while it is behind, still takes snapshots and expires them, and catches up', async () => {
    const { world, runtime, store, start, catalog, nowMs } = scene();
    store.concurrency = 1;
    store.before = (operation) => sleep(runtime.timers, operation === 'put' ? 300 : 1_000);
    const { stats, warnings } = start(schedule);
    for (let i = 0; i < 60; i++) {
      await world.advance(15_000);
      expectTimely(nowMs() - stats.lastFullMs, 1_000);
    }
    expect(stats.backlogObjects).toBeGreaterThan(150);
    expect(new Set(warnings)).toEqual(new Set([expect.stringContaining('removing old objects is behind')]));
    expect((await world.wait(catalog(), MINUTE)).ranges[0]?.full.revision).toBeGreaterThan(1);
    store.before = () => {};
    await world.advance(2 * MINUTE);
    expect([stats.backlogObjects, store.objects.size < 400]).toEqual([0, true]);
  });

  it.each(seeds(6))('never shows a gap, and keeps up or warns (seed %i)', async (seed) => {
    const { world, runtime, cluster, store, repository, start, catalog, restore, nowMs } = scene(500, seed);
    const { random, timers } = runtime;
    const { backupReadAheadBytesMax, backupRetentionStepMsMax } = limits;
    onTestFinished(() => void Object.assign(limits, { backupReadAheadBytesMax, backupRetentionStepMsMax }));
    Object.assign(limits, {
      backupReadAheadBytesMax: 200 + random.below(5_000),
      backupRetentionStepMsMax: 100 + random.below(20_000),
    });
    const latencyMs = 100 + random.below(1_000);
    store.concurrency = 1 + random.below(16);
    let reads = 0;
    store.before = async (operation) => {
      reads += Number(operation === 'get');
      await sleep(timers, random.below(latencyMs));
      expect(reads).toBeLessThanOrEqual(store.concurrency);
      reads -= Number(operation === 'get');
      if (operation === 'remove' && random.below(500) === 0) throw new StoreError('unreachable');
    };
    const { stats, failures, warnings, stop, ended } = start(schedule);
    await world.advance(10_000);
    for (let i = 0; i < 80; i++) {
      await world.advance(random.below(20_000));
      const objects = [...store.objects].map(([key, { length }]) => ({ key, bytes: length }));
      // A slow target may get a snapshot before the log that leads to it.
      expect(catalogOf('v1-1-1', objects).gaps.filter(({ cause }) => cause !== 'behind')).toEqual([]);
      expectTimely(nowMs() - stats.lastFullMs, latencyMs);
      expect(objects.length < 600 || warnings.length > 0).toBe(true);
    }
    stop();
    await world.wait(ended, MINUTE);
    expect(failures.filter((failure) => !failure.includes('unreachable'))).toEqual([]);
    store.before = () => {};
    expect(await verifyHistory(repository, await catalog(), () => {}, NEVER)).toEqual([]);
    for (let back = 10; back < 700; back += 230) await restore({ revision: cluster.revision - back });
  });
});

describe('a backup whose clock steps', () => {
  const DAY = 24 * HOUR;
  function stepping() {
    const all = scene(10_000);
    all.world.epochMs = 1_000 * DAY;
    const runFor = async (ms: number, offsetMs: number): Promise<{ timeMs: number; revision: number }> => {
      all.machine.clock.wallOffsetMs = offsetMs;
      await all.world.advance(ms);
      return { timeMs: all.nowMs(), revision: all.cluster.revision };
    };
    return { ...all, runFor };
  }

  it.each([30 * DAY, -30 * DAY])('keeps its retention and its schedule (%i ms)', async (offsetMs) => {
    const { start, runFor, catalog, restore, cluster } = stepping();
    await runFor(0, offsetMs);
    start({ fullIntervalMs: 10 * MINUTE, retentionMs: 30 * MINUTE });
    for (const each of [offsetMs, 0, offsetMs, 0]) await runFor(5 * MINUTE, each);
    await restore({ revision: 2 });
    await runFor(HOUR, 0);
    const { ranges, gaps } = await catalog();
    expect([ranges.length >= 3 && ranges.length <= 5, gaps]).toEqual([true, []]);
    await restore({ revision: cluster.revision - 180 });
    await expect(restore({ revision: cluster.revision - 270 })).rejects.toThrow('the backup begins at');
  });

  it('restores the times around a clock that was a day ahead, and refuses those in between', async () => {
    const { start, runFor, restore } = stepping();
    start();
    const before = await runFor(65_000, 0);
    const last = await runFor(MINUTE, 0);
    const during = await runFor(2 * MINUTE, DAY);
    const ambiguous = `choose revision ${last.revision} or ${during.revision}`;
    await expect(restore({ timeMs: last.timeMs + MINUTE })).rejects.toThrow(ambiguous);
    const after = await runFor(2 * MINUTE, 0);
    const end = await runFor(3 * MINUTE, 0);
    for (const { timeMs, revision } of [before, after]) expect((await restore({ timeMs })).revision).toBe(revision);
    await expect(restore({ timeMs: last.timeMs + MINUTE })).rejects.toThrow(ambiguous);
    await expect(restore({ timeMs: end.timeMs + MINUTE })).rejects.toThrow('the backup ends at');
    expect((await restore({})).revision).toBe(end.revision);
  });

  it('names both revisions of a time that has occurred twice', async () => {
    const { start, runFor, restore } = stepping();
    start();
    const first = await runFor(5 * MINUTE + 5_000, 0);
    await runFor(2 * MINUTE, 0);
    await runFor(9 * MINUTE, -3 * MINUTE);
    await expect(restore({ timeMs: first.timeMs })).rejects.toThrow(
      `choose revision ${first.revision} or ${first.revision + 18}`,
    );
  });

  it('shows its lag, and leaves the work to one writer', async () => {
    const { start, runFor, store, full, runtime } = stepping();
    const older = start();
    await runFor(MINUTE, DAY);
    const newer = start();
    await runFor(3 * MINUTE, 0);
    expect([older.stats.isActive, newer.stats.isActive]).toEqual([false, true]);
    store.before = full;
    await runFor(MINUTE, -DAY);
    expect(Math.round(newer.stats.lagMs(runtime.clock) / MINUTE)).toBe(1);
  });
});
