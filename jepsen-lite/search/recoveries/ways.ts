// The ways in which a cluster goes back in time or is replaced, each with the procedure that the guides give for it.

import { PartitionsService, RecoveryPhase } from '../../../proto/gen/hexkeep.js';
import { LeaseService } from '../../../proto/gen/rpc.js';
import { automaticContinuation, REVISION_MARGIN } from '../../../src/backup/continuation.js';
import type { Client } from '../../../src/client/index.js';
import type { SimCluster } from '../../sim/cluster.js';
import { outage } from '../../sim/large-shape.js';
import { restoreInPlace } from '../../sim/restore-in-place.js';
import { type OpenSaved, saveSnapshot } from '../../sim/saved-data.js';
import type { Scene } from '../library/scene.js';
import { difference } from '../model/difference.js';
import { RIDES } from './rides.js';

/** A key whose lease nobody renews. */
export const ABANDONED = 'abandoned';

export interface Way {
  readonly name: string;
  /** `nothing`: no write is lost. `nothing, unnoticed`: nor does one fail. `tokens`: they are issued again too. */
  readonly loses: 'nothing' | 'nothing, unnoticed' | 'writes' | 'tokens';
  /** It changes only the cluster that is not in use. */
  readonly isAtStandby?: boolean;
  run(): Promise<void>;
}

export const operatorOf = (cluster: SimCluster): Client => cluster.client('operator', { callTimeoutMs: 60_000 });

export async function startAll(scene: Scene, cluster: SimCluster): Promise<void> {
  for (const name of cluster.names) void cluster.start(name);
  await scene.until(() => cluster.names.every((name) => cluster.isReady(name)));
}

/** Saves a snapshot, a backup and a copy of all volumes. Each way returns to its point, however often it has been used. */
export async function waysBack(scene: Scene, finishBackup: () => Promise<OpenSaved>): Promise<Way[]> {
  const { cluster } = scene;
  const operator = operatorOf(cluster);
  const { ID } = await operator.call(LeaseService.leaseGrant, { TTL: 3 }, 'write');
  await operator.kv.put(ABANDONED, '', { lease: ID });
  const [snapshot, backup] = await Promise.all([saveSnapshot(cluster), finishBackup()]);
  const { revision } = await operator.kv.put('saved', '');
  const { kvs: rides } = await operator.kv.prefix(RIDES);
  const wallMs = (): number => cluster.machine('operator').runtime().clock.wallMs();
  const timeMs = wallMs();
  const volumes = cluster.names.map((name) => [name, cluster.machine(name).disk.snapshot()] as const);
  const rollBack = async (forceNewCluster: boolean): Promise<void> => {
    for (const name of cluster.names) cluster.crash(name);
    for (const [name, volume] of volumes) cluster.machine(name).disk.restore(volume);
    cluster.reconfigure({ forceNewCluster, forceBumpRevision: REVISION_MARGIN, forceBumpsByClock: true });
    await startAll(scene, cluster);
    if (!forceNewCluster) return;
    // Until the member has started without the flag, it treats the flag as forgotten and ignores it.
    cluster.reconfigure({ forceNewCluster: false });
    for (const name of cluster.names) cluster.crash(name);
    await startAll(scene, cluster);
  };
  const restore = async (open: OpenSaved): Promise<void> => {
    // The record of earlier restores is lost with the machines.
    const { revision: continueAt } = automaticContinuation({ revision, timeMs }, wallMs(), String);
    await restoreInPlace(cluster, open, { continueAt });
    await startAll(scene, cluster);
    const restored = (await operator.kv.prefix(RIDES)).kvs.filter(({ modRevision }) => modRevision <= continueAt);
    const found = difference(restored, rides);
    scene.expect(found === undefined, `the restored rides${found}`);
  };
  const forced: Way = { name: 'a forced cluster on older volumes', loses: 'writes', run: () => rollBack(true) };
  return [
    { name: 'a rollback of all volumes', loses: 'tokens', run: () => rollBack(false) },
    { name: 'a restore of a snapshot', loses: 'writes', run: () => restore(snapshot) },
    { name: 'a restore of a backup', loses: 'writes', run: () => restore(backup) },
    ...(cluster.names.length === 1 ? [forced] : []),
  ];
}

/** Loses a member that has the only replica of a partition. */
export function partitionRecovery(scene: Scene): Way {
  const { cluster } = scene;
  const run = async (): Promise<void> => {
    await scene.until(() => cluster.isPlaced);
    const [voter] = cluster.confOf(1 + scene.random.below(cluster.partitions))?.voters ?? [];
    const lost = cluster.names.find((name) => cluster.node(name)?.services.memberId === voter) as string;
    cluster.retire(lost);
    cluster.forget(lost);
    await scene.sleep(5_000);
    const operator = operatorOf(cluster);
    const recover = (confirm: string) => operator.call(PartitionsService.recover, { lost: [lost], confirm }, 'write');
    const { plan } = await recover('');
    await scene.until(async () => (await recover(plan)).phase === RecoveryPhase.RECOVERED);
  };
  return { name: 'a partition recovery', loses: 'writes', run };
}

export function memberOutage(scene: Scene, cluster: SimCluster): Way {
  const run = (): Promise<void> => outage(cluster, scene.random, scene.trace).then(() => startAll(scene, cluster));
  return { name: 'the loss of a member or a zone', loses: 'nothing', run };
}
