// The ways in which a cluster goes back in time or is replaced, each with the procedure that the guides give for it.

import { buffer } from 'node:stream/consumers';
import { remoteSource } from '../../../cli/changes/remote-source.js';
import { sourceControl } from '../../../cli/changes/source-control.js';
import { PartitionsService, RecoveryPhase } from '../../../proto/gen/hexkeep.js';
import { type StandbyPromoteRequestInit, StandbyService } from '../../../proto/gen/standby.js';
import { automaticContinuation, REVISION_MARGIN } from '../../../src/backup/continuation.js';
import { SnapshotReader } from '../../../src/backup/snapshot-file.js';
import type { Client } from '../../../src/client/index.js';
import { SimDisk } from '../../runtime/sim-disk.js';
import type { SimCluster } from '../../sim/cluster.js';
import { simEnvironment } from '../../sim/environment.js';
import { restoreInPlace } from '../../sim/restore-in-place.js';
import type { Scene } from '../library/scene.js';

export interface Way {
  readonly name: string;
  /** `nothing`: no write is lost. `nothing, unnoticed`: nor does one fail. `tokens`: they are issued again too. */
  readonly loses: 'nothing' | 'nothing, unnoticed' | 'writes' | 'tokens';
  run(): Promise<void>;
}

const operatorOf = (cluster: SimCluster): Client => cluster.client('operator', { callTimeoutMs: 60_000 });

async function startAll(scene: Scene, cluster: SimCluster): Promise<void> {
  for (const name of cluster.names) void cluster.start(name);
  await scene.until(() => cluster.names.every((name) => cluster.isReady(name)));
}

/** Saves a snapshot and a copy of all volumes. Each way returns to that point, however often it has been used. */
export async function waysBack(scene: Scene): Promise<Way[]> {
  const { cluster } = scene;
  const file = await buffer(operatorOf(cluster).maintenance.snapshot());
  const { revision } = await operatorOf(cluster).kv.put('saved', '');
  const wallMs = (): number => cluster.machine('operator').runtime().clock.wallMs();
  const timeMs = wallMs();
  const volumes = cluster.names.map((name) => [name, cluster.machine(name).disk.snapshot()] as const);
  const rollBack = async (forceNewCluster: boolean): Promise<void> => {
    for (const name of cluster.names) cluster.crash(name);
    for (const [name, volume] of volumes) cluster.machine(name).disk.restore(volume);
    cluster.reconfigure({ forceNewCluster, forceBumpRevision: REVISION_MARGIN, forceBumpsByClock: true });
    await startAll(scene, cluster);
    cluster.reconfigure({ forceNewCluster: false });
  };
  async function* pieces(): AsyncGenerator<Uint8Array> {
    yield file;
  }
  const restore = async (): Promise<void> => {
    // The record of earlier restores is lost with the machines.
    const { revision: continueAt } = automaticContinuation({ revision, timeMs }, wallMs(), String);
    await restoreInPlace(cluster, () => new SnapshotReader('file', pieces()), { continueAt });
    await startAll(scene, cluster);
  };
  const forced: Way = { name: 'a forced cluster on older volumes', loses: 'writes', run: () => rollBack(true) };
  return [
    { name: 'a rollback of all volumes', loses: 'tokens', run: () => rollBack(false) },
    { name: 'a restore', loses: 'writes', run: restore },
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

/** Empties `cluster`, and starts it as a standby of `source`. */
export async function startStandby(scene: Scene, cluster: SimCluster, source: SimCluster): Promise<void> {
  const { startNode } = cluster;
  cluster.reconfigure({ partitions: 1 });
  cluster.startNode = (config, runtime, deps) => {
    const environment = simEnvironment(cluster.machine(config.name).runtime());
    const options = { ...source.connectionOptions('operator'), environment };
    const control = async (id: bigint) => sourceControl(options, id);
    const standbyOf = { urls: [], open: async () => remoteSource(options), control };
    return startNode(config, runtime, { ...deps, standbyOf });
  };
  for (const name of cluster.names) {
    cluster.crash(name);
    cluster.machine(name).disk.restore(new SimDisk(cluster.world, (fn) => fn(), 'empty').snapshot());
  }
  await startAll(scene, cluster);
  const operator = operatorOf(cluster);
  await scene.until(async () => (await operator.call(StandbyService.status, {}, 'read')).state === 'following');
}

/** Two clusters that take turns in being the standby of the other. */
export class Sites {
  readonly #scene: Scene;
  #active: SimCluster;
  #standby: SimCluster;

  constructor(scene: Scene, standby: SimCluster) {
    this.#scene = scene;
    this.#active = scene.cluster;
    this.#standby = standby;
  }

  /** Empties the cluster that is not in use, and starts it as a standby. */
  async prepare(): Promise<void> {
    await startStandby(this.#scene, this.#standby, this.#active);
    // Clients reconnect to it meanwhile.
    await this.#scene.sleep(3_000);
  }

  get ways(): Way[] {
    const scene = this.#scene;
    const [source, standby] = [this.#active, this.#standby];
    const operator = operatorOf(standby);
    const promote = async (request: StandbyPromoteRequestInit): Promise<void> => {
      await operator.call(StandbyService.promote, request, 'read');
      [this.#active, this.#standby] = [standby, source];
    };
    const switchOver = (): Promise<void> => promote({ switchover: true });
    const interrupted = async (): Promise<void> => {
      const first = switchOver().catch(() => {});
      await scene.sleep(scene.random.float() * scene.pick([10, 40, 200]));
      const cluster = scene.pick([source, standby]);
      const victim = scene.chance(0.7) ? (cluster.leader ?? '') : scene.pick(cluster.names);
      cluster.crash(victim);
      await scene.sleep(scene.random.below(1_500));
      await startAll(scene, cluster);
      await first;
      await scene.until(() =>
        switchOver().then(
          () => true,
          () => false,
        ),
      );
    };
    const forced = async (): Promise<void> => {
      const { network } = source;
      for (const one of source.names) for (const other of standby.names) network.cut(one, other);
      await scene.sleep(scene.random.below(1_000));
      for (const name of source.names) source.crash(name);
      network.healAll();
      await promote({
        force: true,
        bumpRevision: REVISION_MARGIN,
        bumpByClock: true,
        markCompacted: scene.chance(0.5),
      });
    };
    return [
      { name: 'a switchover, run twice', loses: 'nothing, unnoticed', run: () => switchOver().then(switchOver) },
      { name: 'an interrupted switchover', loses: 'nothing', run: interrupted },
      { name: 'a forced promotion', loses: 'writes', run: forced },
    ];
  }
}
