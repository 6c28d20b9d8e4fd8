// An operator's mistakes with one member of an idle cluster. The process must be refused, and no data may change.

import { ClusterService } from '../../../proto/gen/rpc.js';
import type { NodeConfig } from '../../../src/config.js';
import { ConfigError, errors } from '../../../src/errors.js';
import { type Node, startNode } from '../../../src/node/node.js';
import { MemberChanges } from '../../nemesis/members.js';
import { operated } from '../../nemesis/sim-members.js';
import { peerUrlOf } from '../../sim/cluster.js';
import { simListener } from '../../sim/listener.js';
import type { Scene } from './scene.js';

/** Several attempts to connect, and an election timeout. */
const RUN_MS = 4_000;
const STOP_MS = 30_000;

/** Starts a node of which the simulated cluster knows nothing. */
function startOutside({ cluster }: Scene, name: string, config: NodeConfig): Promise<Node> {
  const runtime = cluster.machine(name).runtime();
  return startNode(config, runtime, { createFront: simListener(runtime), processMetrics: false });
}

/** The node must never serve. It may be cut off at first, so that it cannot query its peers. */
async function expectRefusal(scene: Scene, name: string, config: NodeConfig): Promise<void> {
  const { cluster, dice } = scene;
  const machine = cluster.machine(name);
  if (dice.chance(0.7)) for (const other of cluster.names) if (other !== name) cluster.network.cut(name, other);
  const refused = (error: unknown): undefined => {
    if (!(error instanceof ConfigError)) cluster.failures.push(`the misconfigured ${name} failed: ${error}`);
  };
  const node = await startOutside(scene, name, config).catch(refused);
  void node?.ready.then(
    () => cluster.failures.push(`the misconfigured ${name} serves`),
    () => {},
  );
  void node?.stopped.then(refused);
  cluster.network.healAll();
  await scene.sleep(RUN_MS);
  machine.crash();
}

/** Starts a member on an empty directory, often with settings that are not those of its cluster. */
export async function wrongSettings(scene: Scene): Promise<void> {
  const { cluster, dice } = scene;
  const name = dice.pick(cluster.names);
  const mistakes = [{}, { clusterToken: 'other' }, { partitions: 9, grows: false }, { partitions: 0, grows: true }];
  cluster.crash(name);
  for (const [i, mistake] of mistakes.entries())
    if (dice.chance(0.6))
      await expectRefusal(scene, name, { ...cluster.copyOfConfig(name), dataDir: `/wrong${i}`, ...mistake });
  await cluster.start(name);
}

/** Starts a second process with a member's name, on a copy of its volume. */
export function secondProcess(scene: Scene): Promise<void> {
  const { cluster, dice } = scene;
  const name = dice.pick(cluster.names);
  cluster.machine('copy').disk.restore(cluster.machine(name).disk.snapshot());
  const listens = { listenPeerUrls: [peerUrlOf('copy')], listenClientUrls: ['http://copy:2379'] };
  return expectRefusal(scene, 'copy', { ...cluster.copyOfConfig(name), ...listens });
}

/** Grows a cluster of one, and starts its founder on an empty or older volume, where it is the only voter. It must stop. */
export async function outdatedFounder(scene: Scene): Promise<void> {
  const { cluster, dice } = scene;
  const name = cluster.names[0] as string;
  const machine = cluster.machine(name);
  const older = machine.disk.snapshot();
  const changes = new MemberChanges(operated(cluster), 0);
  changes.grow(3);
  const isGrown = (): boolean => changes.idle && cluster.isPlaced && cluster.names.every((one) => cluster.isReady(one));
  await scene.until('the cluster grows', isGrown).finally(() => changes.close());
  cluster.crash(name);
  const current = machine.disk.snapshot();
  await scene.sleep(RUN_MS);
  machine.disk.restore(older);
  const config = { ...cluster.copyOfConfig(name), ...(dice.chance(0.4) && { dataDir: '/empty' }) };
  const stopped = startOutside(scene, name, config).then(
    (node) => node.stopped,
    (error: unknown) => error,
  );
  const reason = await Promise.race([stopped, scene.sleep(STOP_MS)]);
  scene.expect(`the refusal of the founder (${reason})`, reason instanceof ConfigError, true);
  machine.crash();
  machine.disk.restore(current);
  await cluster.start(name);
}

export async function wrongMemberChanges(scene: Scene): Promise<void> {
  const client = scene.client();
  const before = await client.cluster.members();
  const [one, other] = (await client.call(ClusterService.memberList, {}, 'read')).members;
  if (one === undefined || other === undefined) return;
  const update = (ID: bigint, peerURLs: string[]): Promise<unknown> =>
    client.call(ClusterService.memberUpdate, { ID, peerURLs }, 'write');
  await scene.expectError('the update to a used URL', update(one.ID, other.peerURLs), errors.peerUrlExists);
  await scene.expectError('the update of an unknown member', update(1n, [peerUrlOf('new')]), errors.memberNotFound);
  await scene.expectError(
    'the promotion of a voter',
    client.call(ClusterService.memberPromote, { ID: one.ID }, 'write'),
    errors.memberNotLearner,
  );
  await update(one.ID, one.peerURLs);
  scene.expect('the members', await client.cluster.members(), before);
}
