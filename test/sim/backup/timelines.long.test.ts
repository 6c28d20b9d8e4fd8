// A backup and a standby whose source returns to an earlier copy of its volumes, and one that only seems to.

import { expect, it, vi } from 'vitest';
import { RoutingEdit } from '../../../proto/gen/routing.js';
import { KVService } from '../../../proto/gen/rpc.js';
import { memberSource } from '../../../src/backup/changes/member-source.js';
import { BackupRunner } from '../../../src/backup/continuous/runner.js';
import { MemoryStore } from '../../../src/backup/repository/memory-store.js';
import { Repository } from '../../../src/backup/repository/repository.js';
import { openBackup } from '../../../src/backup/repository/restore-point.js';
import { verifyHistory } from '../../../src/backup/repository/verify.js';
import type { NodeConfig } from '../../../src/config.js';
import { errors } from '../../../src/errors.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';
import { remoteSource } from '../../../src/remote-cluster/remote-source.js';
import { AUTO, STANDBYS, StandbyScene } from './standby-scene.js';

const { signal: NEVER } = new AbortController();

async function started(sourceConfig?: Partial<NodeConfig>) {
  const scene = new StandbyScene(1, AUTO, sourceConfig);
  const { source } = scene;
  await source.startAll();
  const runtime = source.machine('backup').runtime();
  const repository = new Repository(new MemoryStore(), { random: runtime.random });
  const backUp = () => {
    const stop = new AbortController();
    const runner = new BackupRunner({
      source: remoteSource(source.connectionOptions('backup', {})),
      repository,
      runtime,
    });
    void runner.run(stop.signal);
    return { stats: runner.stats, stop: () => stop.abort() };
  };
  const write = async (...keys: string[]): Promise<number> => {
    let revision = 0;
    for (const key of keys) ({ revision } = await scene.wait(scene.writer.kv.put(key, '')));
    return revision;
  };
  const compact = (revision: number) => scene.wait(scene.writer.call(KVService.compact, { revision }, 'once'));
  /** Returns a function that rolls the source back to this moment. */
  const copyVolumes = (): (() => Promise<void>) => {
    const copies = source.names.map((name) => ({ name, disk: source.machine(name).disk.snapshot() }));
    return async () => {
      for (const { name } of copies) source.crash(name);
      for (const { name, disk } of copies) source.machine(name).disk.restore(disk);
      await source.startAll();
    };
  };
  return { scene, world: source.world, repository, backUp, write, compact, copyVolumes };
}

it.each(['are stopped', 'reconnect'])('never joins two timelines if the consumers %s', async (how) => {
  const { scene, world, repository, backUp, write, compact, copyVolumes } = await started();
  // Hold back the consumers that reconnect, until the source has caught up.
  let resume = (): void => {};
  const paused = new Promise<void>((resolve) => {
    resume = resolve;
  });
  let isPaused = false;
  scene.wrap = (real) => ({
    status: (signal) => real.status(signal),
    base: (signal) => real.base(signal),
    close: () => real.close(),
    follow: (after, signal, check) =>
      real.follow(after, signal, async () => (isPaused ? paused.then(check) : check?.())),
  });
  await scene.startAll();
  const first = backUp();
  await write('common');
  await world.advance(2_000);
  const rollBack = copyVolumes();
  const revision = await write('abandoned', 'beat', 'beat', 'beat');
  await scene.reaches(revision);
  await world.advance(2_000);
  isPaused = true;
  if (how === 'are stopped') {
    first.stop();
    scene.crash(...STANDBYS);
  }
  await rollBack();
  const newest = await write('live', 'beat', 'beat', 'beat', 'beat');
  resume();
  const { stats } = how === 'are stopped' ? backUp() : first;
  if (how === 'are stopped') await scene.startAll();
  await world.advance(20_000);

  expect(stats.divergences).toBe(1);
  const restored: string[][] = [];
  for (const { history } of await repository.catalogs(NEVER)) {
    const keys = new Set<string>();
    for await (const { events } of (await openBackup(repository, { history }, NEVER)).source.blocks())
      for (const { kv } of events) keys.add(String(kv?.key));
    restored.push([...keys]);
  }
  expect(restored.sort()).toEqual([
    ['common', 'abandoned', 'beat'],
    ['common', 'live', 'beat'],
  ]);
  expect(await scene.status()).toMatchObject({ revision, problem: expect.stringContaining('was rolled back') });

  // The standby remembers it when the evidence is gone.
  await compact(newest);
  scene.crash(...STANDBYS);
  await scene.startAll();
  await world.advance(5_000);
  expect(await scene.status()).toMatchObject({ revision, problem: expect.stringContaining('was rolled back') });
  await expect(scene.promote()).rejects.toThrow('has changes that the source lost');
  expect((await scene.promote({ force: true })).warning).toContain('has changes that the source lost');
});

it('takes neither migrated keys nor compacted deletions for another timeline', async () => {
  const { scene, world, repository, backUp, write, compact } = await started();
  const { system } = (scene.source.node('n1') ?? expect.unreachable()).services.router;
  await write(...Array.from({ length: 12 }, (_, i) => `k${i}`));
  const steps = [
    () => scene.wait(system.callLeader(PeerMethod.routingChange, RoutingEdit.encode({ slots: { from: 1, to: 2 } }))),
    () => write('k1', 'k2', 'k3'),
    async () => compact((await scene.wait(scene.writer.kv.delete('k4'))).revision),
    () => write('k4'),
  ];
  for (const step of [...steps, async () => {}]) {
    await step();
    await world.advance(3_000);
    await scene.startAll();
    const { stats, stop } = backUp();
    await world.advance(3_000);
    expect([stats.divergences, (await scene.status()).problem]).toEqual([0, '']);
    stop();
    scene.crash(...STANDBYS);
  }
  const [catalog = expect.unreachable(), other] = await repository.catalogs(NEVER);
  expect([other, await verifyHistory(repository, catalog, () => {}, NEVER)]).toEqual([undefined, []]);
});

/** A source with two partitions, whose sequencer skips revisions whenever its leader changes. */
async function sequenced() {
  const all = await started({ partitions: 2 });
  const { source } = all.scene;
  const restartSource = async (): Promise<void> => {
    for (const name of source.names) source.crash(name);
    await source.startAll();
  };
  const statusOfSource = () => all.scene.wait(remoteSource(source.connectionOptions('probe', {})).status(NEVER));
  /** Resolves to a revision that is far above the last change, once the standby has it. */
  const skipRevisions = async (): Promise<number> => {
    await restartSource();
    const { revision } = await statusOfSource();
    await all.scene.reaches(revision);
    return revision;
  };
  await all.scene.startAll();
  return { ...all, restartSource, skipRevisions };
}

it('does not take a source without a sequencer for one that has gone back', async () => {
  const { scene, world, write, restartSource, skipRevisions } = await sequenced();
  await write('a', 'b');
  const revision = await skipRevisions();
  scene.crash(...STANDBYS);
  await restartSource();
  // The partitions know only the revisions of their own changes.
  const outages = scene.source.names.map((name) => {
    const { revisions } = (scene.source.node(name) ?? expect.unreachable()).services;
    return vi.spyOn(revisions ?? expect.unreachable(), 'current').mockRejectedValue(errors.noLeader());
  });
  const { services } = scene.source.node('n1') ?? expect.unreachable();
  const stream = memberSource(services).follow(revision, NEVER);
  await expect(scene.wait(stream.next())).rejects.toSatisfy(errors.noLeader.is);
  await scene.startAll();
  await world.advance(3_000);
  for (const outage of outages) outage.mockRestore();
  await scene.reaches(await write('c'));
  expect((await scene.status()).problem).toBe('');
});

it('compares the changes before revisions that the source has skipped', async () => {
  const { scene, world, write, copyVolumes, restartSource, skipRevisions } = await sequenced();
  await write('common');
  await world.advance(2_000);
  const rollBack = copyVolumes();
  const abandoned = await write('abandoned');
  const revision = await skipRevisions();
  scene.crash(...STANDBYS);
  await rollBack();
  await restartSource();
  expect(await write('live')).toBeGreaterThan(revision);
  await scene.startAll();
  await world.advance(5_000);
  const problem = expect.stringContaining(`other changes at revision ${abandoned}`);
  expect(await scene.status()).toMatchObject({ revision, problem });
});
