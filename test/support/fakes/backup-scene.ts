// Backup runners with a fake cluster and a target in memory, in simulated time.

import { expect } from 'vitest';
import { SimNetwork } from '../../../jepsen-lite/runtime/sim-network.js';
import { SimNode } from '../../../jepsen-lite/runtime/sim-node.js';
import { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import { ChangeBatch } from '../../../proto/gen/changes.js';
import { KeyValue } from '../../../proto/gen/kv.js';
import { SnapshotBlock, SnapshotChange, SnapshotHead } from '../../../proto/gen/snapshot.js';
import type { ChangeSource } from '../../../src/backup/changes/source.js';
import { BackupRunner } from '../../../src/backup/continuous/runner.js';
import type { BackupSchedule } from '../../../src/backup/continuous/settings.js';
import { MemoryStore } from '../../../src/backup/repository/memory-store.js';
import { type MemberKeys, Repository } from '../../../src/backup/repository/repository.js';
import { type BackupTarget, openBackup } from '../../../src/backup/repository/restore-point.js';
import { errors } from '../../../src/errors.js';
import { StoreError } from '../../../src/runtime/object-store.js';
import { sleep } from '../../../src/runtime/sleep.js';

export const NEVER: AbortSignal = new AbortController().signal;

/** The revisions in (`after`, `upTo`]. */
const between = (after: number, upTo: number): number[] =>
  Array.from({ length: upTo - after }, (_, i) => after + 1 + i);

/** A cluster that writes one revision every `writeMs`, and a target. */
export function scene(writeMs = 200, seed = 1) {
  const world = new SimWorld(seed);
  const machine = new SimNode('backup', world, new SimNetwork(world));
  const runtime = machine.runtime();
  const nowMs = (): number => Math.ceil(runtime.clock.wallMs());
  const cluster = {
    clusterId: 1n,
    incarnation: 1n,
    revision: 1,
    compacted: 0,
    baseMs: 0,
    isIdle: false,
    reconnects: false,
  };
  runtime.timers.every(writeMs, () => {
    if (!cluster.isIdle) cluster.revision++;
  });
  /** The value that a revision wrote, unless it is empty. */
  const values = new Map<number, string>();
  const eventsOf = (revisions: readonly number[]): SnapshotChange[] =>
    revisions.map((modRevision) => ({
      ...SnapshotChange.empty(),
      kv: { ...KeyValue.empty(), modRevision, version: modRevision, value: Buffer.from(values.get(modRevision) ?? '') },
    }));
  const source: ChangeSource = {
    status: async () => ({ ...cluster }),
    async *base() {
      const { revision } = cluster;
      yield { ...SnapshotBlock.empty(), head: { ...SnapshotHead.empty(), revision, timeMs: nowMs() } };
      await sleep(runtime.timers, cluster.baseMs);
      yield { ...SnapshotBlock.empty(), events: eventsOf(between(0, revision)) };
    },
    async *follow(from, signal, beforeResume) {
      for (let after = from; !signal.aborted; await sleep(runtime.timers, writeMs)) {
        if (cluster.reconnects) await beforeResume?.();
        if (after < cluster.compacted) throw errors.compacted();
        const { revision } = cluster;
        yield { ...ChangeBatch.empty(), after, revision, timeMs: nowMs(), events: eventsOf(between(after, revision)) };
        after = revision;
      }
    },
    close: async () => {},
  };
  const store = new MemoryStore();
  const repository = new Repository(store, { random: runtime.random });
  const start = (schedule: BackupSchedule = {}, keys?: Uint8Array[], member?: MemberKeys) => {
    const stop = new AbortController();
    const failures: string[] = [];
    const own = new Repository(store, { keys, member, random: runtime.random });
    const onFailure = (error: unknown): void => void failures.push(String(error));
    const warnings: string[] = [];
    const warn = (_: unknown, message?: string): void => void warnings.push(String(message));
    const logged = { ...runtime, logger: Object.create(runtime.logger, { warn: { value: warn } }) };
    const runner = new BackupRunner({ ...schedule, source, repository: own, runtime: logged, onFailure });
    const ended = runner.run(stop.signal);
    return { stats: runner.stats, failures, warnings, ended, stop: () => stop.abort() };
  };
  const catalog = () => repository.catalog('v1-1-1', NEVER);
  /** Checks that the restored history has no hole, and returns its head. */
  const restore = async (target: BackupTarget, keys?: Uint8Array[]): Promise<SnapshotHead> => {
    const reader = new Repository(store, { keys, random: runtime.random });
    const blocks: SnapshotBlock[] = [];
    for await (const block of (await openBackup(reader, target, NEVER)).source.blocks()) blocks.push(block);
    const head = blocks[0]?.head as SnapshotHead;
    expect(blocks.flatMap(({ events }) => events.map(({ kv }) => kv?.modRevision))).toEqual(between(0, head.revision));
    if (target.revision !== undefined) expect(head.revision).toBe(target.revision);
    return head;
  };
  const full = (operation: string): void => {
    if (operation === 'put') throw new StoreError('no space left');
  };
  return { world, machine, runtime, values, cluster, store, repository, start, catalog, restore, nowMs, full };
}
