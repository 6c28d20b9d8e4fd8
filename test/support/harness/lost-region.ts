// A simulated cluster in which one member has the only replica of a placement rule's partition.

import type { RegionsScene } from '../../../jepsen-lite/sim/regions-scene.js';
import {
  type PartitionRecoverRequestInit,
  type PartitionRecoverResponse,
  PartitionsService,
  RecoveryPhase,
} from '../../../proto/gen/hexkeep.js';
import { memberSource } from '../../../src/backup/changes/member-source.js';
import type { ChangeSource } from '../../../src/backup/changes/source.js';
import { BackupRunner } from '../../../src/backup/continuous/runner.js';
import type { BackupStats } from '../../../src/backup/continuous/settings.js';
import { MemoryStore } from '../../../src/backup/repository/memory-store.js';
import { Repository } from '../../../src/backup/repository/repository.js';
import type { Client } from '../../../src/client/index.js';
import { VIENNA } from './regions-test.js';

/** The regions of three members, of which n3 is in eu. */
export const LOSABLE = ['us', 'us', 'eu'];

/** Places VIENNA on n3, and pins all other keys to a member in us. Resolves to a client in us. */
export async function placeInEu(scene: RegionsScene): Promise<Client> {
  const client = scene.client('us');
  const { cluster } = scene;
  const id = (name: string): bigint => scene.services(name).memberId;
  await scene.wait(client.call(PartitionsService.balance, { replicationFactor: 1 }, 'write'));
  await scene.until('there is one replica', () => cluster.isPlaced && cluster.confOf(1)?.voters.length === 1);
  await scene.wait(client.placement.set(VIENNA, { regions: ['eu'] }));
  await scene.until('the replicas are placed', () => cluster.isPlaced);
  const [from = 0n] = cluster.confOf(1)?.voters ?? [];
  const to = from === id('n1') ? id('n2') : id('n1');
  await scene.wait(client.call(PartitionsService.move, { partition: 1, fromMember: from, toMember: to }, 'write'));
  await scene.until('the replica has moved', () => cluster.isPlaced && cluster.confOf(1)?.voters.join() === `${to}`);
  return client;
}

export async function loseEu({ cluster }: RegionsScene): Promise<void> {
  cluster.crash('n3');
  await cluster.world.advance(5_000);
}

/** Sends a request of `kvctl partition recover --lost=n3`. */
export const recoverEu = (
  scene: RegionsScene,
  fields: PartitionRecoverRequestInit = {},
): Promise<PartitionRecoverResponse> =>
  scene.wait(scene.client('us').call(PartitionsService.recover, { lost: ['n3'], ...fields }, 'write'));

export async function untilRecovered(scene: RegionsScene): Promise<void> {
  scene.cluster.forget('n3');
  await scene.until('the recovery ends', () => scene.store.placement.recovery?.phase === RecoveryPhase.RECOVERED);
}

/** Starts a continuous backup through n1, by default into a new target. `source` replaces n1's. */
export function startBackup(
  scene: RegionsScene,
  target?: Repository,
  source: ChangeSource = memberSource(scene.services(), { skipsUnreachable: true }),
): { repository: Repository; stats: BackupStats; stop(): void } {
  const runtime = scene.cluster.machine('backup').runtime();
  const repository = target ?? new Repository(new MemoryStore(), { random: runtime.random });
  const runner = new BackupRunner({ source, repository, runtime });
  const running = new AbortController();
  void runner.run(running.signal);
  return { repository, stats: runner.stats, stop: () => running.abort() };
}
