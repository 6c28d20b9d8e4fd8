// Ends a run with a procedure of the recovery and upgrade guides, on whatever state the workload and the faults have left.
// The cluster is idle, so the procedure may lose nothing that a surviving replica has.

import {
  type PartitionRecoverRequestInit,
  type PartitionRecoverResponse,
  PartitionsService,
  RecoveryPhase,
} from '../../../proto/gen/hexkeep.js';
import type { KeyValue } from '../../../proto/gen/kv.js';
import { UpgradeService } from '../../../proto/gen/upgrade.js';
import { EtcdSnapshot } from '../../../src/backup/etcd/etcd-snapshot.js';
import { SnapshotReader } from '../../../src/backup/snapshot-file.js';
import type { SnapshotSource } from '../../../src/backup/snapshot-source.js';
import { limits } from '../../../src/limits.js';
import { shuffled } from '../../nemesis/partitions.js';
import { writeDowngradedDirectory } from '../../old-formats/downgraded-directory.js';
import { peerUrlOf } from '../../sim/cluster.js';
import { restoreInPlace } from '../../sim/restore-in-place.js';
import { outdatedFounder, secondProcess, wrongMemberChanges, wrongSettings } from './mistakes.js';
import { rescue } from './rescue.js';
import type { Scene } from './scene.js';

/** Time for all replicas to apply the last entries. */
const APPLY_MS = 500;
/** Time for the survivors to notice a loss, and to elect a leader. */
const NOTICE_MS = 5_000;
const PAGE_KEYS = 20;

function lose({ cluster }: Scene, names: readonly string[]): void {
  for (const name of names) {
    cluster.retire(name);
    cluster.forget(name);
  }
}

async function saveSnapshot(scene: Scene, name?: string): Promise<Uint8Array[]> {
  const file: Uint8Array[] = [];
  for await (const piece of scene.client(scene.cluster, name).maintenance.snapshot()) file.push(piece);
  return file;
}

async function restore(scene: Scene): Promise<void> {
  const file = await saveSnapshot(scene);
  async function* pieces(): AsyncGenerator<Uint8Array> {
    yield* file;
  }
  await restoreFrom(scene, () => new SnapshotReader('the snapshot', pieces()));
}

async function restoreEtcdFormat(scene: Scene): Promise<void> {
  const { cluster, dice } = scene;
  const name = dice.pick(cluster.names);
  cluster.reconfigure({ snapshotFormat: 'etcd' });
  await scene.stop(name);
  await cluster.start(name);
  await scene.until(`${name} is ready with etcd's snapshot format`, () => cluster.isReady(name));
  await scene.read(scene.client(cluster, name));
  const file = Buffer.concat(await saveSnapshot(scene, name));
  const read = async (at: number, length: number): Promise<Buffer> => Buffer.from(file.subarray(at, at + length));
  await restoreFrom(scene, () => new EtcdSnapshot({ path: 'the snapshot', size: file.length, read }));
}

async function restoreFrom({ cluster, dice }: Scene, open: () => SnapshotSource): Promise<void> {
  const partitions = dice.below(4);
  const initialCluster = cluster.names.map((name) => ({ name, peerUrls: [peerUrlOf(name)] }));
  cluster.reconfigure({ initialCluster, ...(partitions > 0 && { partitions, grows: false }) });
  await restoreInPlace(cluster, open, {
    partitions,
    bumpRevision: dice.pick([0, 1_000]),
  });
}

async function forceNewCluster(scene: Scene): Promise<void> {
  const { cluster, dice } = scene;
  const [survivor, ...others] = shuffled(cluster.names, dice) as [string, ...string[]];
  lose(scene, others);
  cluster.crash(survivor);
  cluster.reconfigure({ forceNewCluster: true, forceBumpRevision: dice.pick([0, 1_000_000]) });
  await cluster.start(survivor);
  const [former] = others;
  if (former === undefined) return;
  // A former member that returns must not disturb the new cluster. Its data is not compared.
  cluster.reconfigure({ forceNewCluster: false, forceBumpRevision: 0 });
  cluster.sick.add(former);
  cluster.reinstate(former);
  await scene.sleep(NOTICE_MS);
  cluster.retire(former);
}

/** Gives the data an old format, which the members have to migrate. */
async function downgrade(scene: Scene): Promise<void> {
  const { cluster, dice } = scene;
  const format = dice.pick([2, 4] as const);
  await Promise.all(cluster.names.map((name) => scene.stop(name)));
  for (const name of cluster.names) await writeDowngradedDirectory(`/${name}`, cluster.machine(name).runtime(), format);
  for (const name of cluster.names) void cluster.start(name);
}

/** Waits until the idempotency records have expired. */
async function idle(scene: Scene): Promise<void> {
  await scene.sleep(limits.idempotencyRetentionMs);
  await scene.until('the idempotency records expire', () =>
    scene.router().inUse.every(({ store }) => !store.idempotency.hasIdleSince(store.appliedIndex)),
  );
}

/** Loses a minority of the members. A partition without another replica starts empty, or with the keys of the model. */
async function recoverPartitions(scene: Scene, lost: string[]): Promise<void> {
  const { cluster, dice } = scene;
  const endpoints = cluster.names.filter((name) => !lost.includes(name)).map((name) => `${name}:2379`);
  const { watch } = cluster.client('watcher', { endpoints });
  let watchEnd: unknown;
  void watch
    .prefix('')
    [Symbol.asyncIterator]()
    .next()
    .then(() => 'an event', String)
    .then((end) => {
      watchEnd = end;
    });
  await scene.sleep(APPLY_MS);
  lose(scene, lost);
  await scene.sleep(NOTICE_MS);
  const [client, restores, router] = [scene.client(), dice.chance(0.6), scene.router()];
  const recover = (fields: PartitionRecoverRequestInit): Promise<PartitionRecoverResponse> =>
    client.call(PartitionsService.recover, { lost, restores, ...fields }, 'write');
  const { plan: confirm, partitions } = await recover({});
  await recover({ confirm });
  const recreated = partitions.filter(({ founder }) => founder !== undefined).map(({ partition }) => partition);
  for (const partition of restores ? recreated : []) {
    const left = scene.keysAt().filter(({ key, lease }) => lease === 0n && router.forKey(key).id === partition);
    for (let page = 0; page === 0 || left.length > 0; page++)
      await recover({
        confirm,
        keys: { partition, upload: 1, page, kvs: left.splice(0, PAGE_KEYS), last: left.length === 0 },
      });
  }
  await scene.until(
    'the recovery ends',
    () => router.system.store.placement.recovery?.phase === RecoveryPhase.RECOVERED && cluster.isPlaced,
  );
  // After a merge, a partition may have only leases and history.
  if (partitions.some(({ slots }) => slots.length > 0)) {
    await scene.until('the watch of all keys ends', () => watchEnd !== undefined);
    scene.expect(`the compaction in "${watchEnd}"`, /compacted/.test(`${watchEnd}`), true);
  }
  const isOrphan = ({ lease }: KeyValue): boolean => lease !== 0n && recreated.includes(router.forLease(lease).id);
  const isKept = (kv: KeyValue): boolean =>
    recreated.includes(router.forKey(kv.key).id) ? restores && kv.lease === 0n : !isOrphan(kv);
  await scene.until('the keys of lost leases are deleted', async () => !(await scene.read(client)).some(isOrphan));
  const kept = scene.keysAt().filter(isKept);
  scene.expect('after the recovery: keys', await scene.read(client), kept);
  await scene.expectRevocations('after the recovery', client, kept);
}

/** A minority of the members without which a partition has no quorum, if there is one. */
function criticalMinority(scene: Scene): string[] | undefined {
  const { cluster, dice } = scene;
  const voters = cluster.confOf(dice.pick(scene.router().inUse).id)?.voters ?? [];
  const holders = cluster.names.filter((name) => voters.includes(cluster.node(name)?.services.memberId ?? 0n));
  const lost = shuffled(holders, dice).slice(0, Math.ceil(voters.length / 2));
  return lost.length > 0 && 2 * lost.length < cluster.names.length ? lost : undefined;
}

export async function runProcedure(scene: Scene): Promise<void> {
  const { cluster, dice } = scene;
  const { grows, encrypted, faults } = scene.scenario.plan;
  if (dice.chance(0.3)) return;
  await scene.untilMovesEnd();
  await scene.sleep(APPLY_MS);
  const lost = criticalMinority(scene);
  if (lost !== undefined && dice.chance(0.7)) {
    scene.trace?.(`procedure: recover the partitions of ${lost}`);
    return recoverPartitions(scene, lost);
  }
  // A flipped bit may remain in data that nothing reads, and the simulated disk cannot salvage the blocks after it.
  if (!faults.some(({ kind }) => kind === 'flipBit') && !encrypted && dice.chance(0.2)) {
    scene.trace?.('procedure: rescue');
    return rescue(scene);
  }
  const haveAllKeys = cluster.names.every((name) => scene.router(name).inUse.every(({ isHere }) => isHere));
  const procedure = dice.pick([
    restore,
    restoreEtcdFormat,
    ...(cluster.names.length === 1 ? [outdatedFounder, outdatedFounder] : []),
    ...(cluster.names.length >= 3 ? [wrongSettings, dice.pick([secondProcess, wrongMemberChanges])] : [idle]),
    ...(haveAllKeys ? [forceNewCluster] : []),
    ...(grows || encrypted ? [] : [downgrade]),
  ]);
  scene.trace?.(`procedure: ${procedure.name}`);
  const what = `after ${procedure.name}`;
  const leases = await scene.leases(scene.client());
  // A survivor cannot tell whether a partition has been idle since its last write, or has lost later ones.
  const endsAt = (name: string): number[] => scene.router(name).inUse.map(({ store }) => store.revision);
  const complete = procedure === forceNewCluster ? Math.min(...cluster.names.flatMap(endsAt)) : undefined;
  await procedure(scene);
  await scene.until(`the members are ready ${what}`, () => cluster.names.every((name) => cluster.isReady(name)));
  const client = scene.client();
  await scene.expectHistory(what, client, scene.history.revision, complete);
  scene.expect(`${what}: leases`, await scene.leases(client), leases);
  await scene.expectRevocations(what, client);
  if (procedure === downgrade) await client.call(UpgradeService.finish, {}, 'read');
}
