// A removed member learns of its removal, even if it was cut off at the time.

import { expect, it } from 'vitest';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { Frame, SnapshotChunk } from '../../../proto/gen/peer.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';

const CALL_MS = 20_000;

/** Whether the frame contains the last chunk of a snapshot. */
const endsSnapshot = (frame: Uint8Array): boolean =>
  Frame.decode(frame).calls.some(
    ({ method, body }) => method === PeerMethod.snapshotChunk && SnapshotChunk.decode(body).last,
  );

/**
 * Starts a cluster whose new member has the highest ID: that member dials no peer, and no peer dials it once it is
 * removed.
 */
async function clusterWithNewMember(): Promise<{ cluster: SimCluster; id: bigint }> {
  for (let seed = 1; ; seed++) {
    const cluster = new SimCluster(seed, 3, { strictReconfigCheck: false });
    await cluster.startAll();
    const { cluster: operator } = cluster.client('operator', { callTimeoutMs: CALL_MS });
    const added = await cluster.world.wait(operator.add([peerUrlOf('n4')]), CALL_MS);
    const members = await cluster.world.wait(operator.members(), CALL_MS);
    cluster.addNode('n4');
    if (added !== undefined && members.every(({ ID }) => ID <= added.ID)) return { cluster, id: added.ID };
    cluster.closeClients();
  }
}

it('a member learns of its removal even if it lost its leader while installing a snapshot', async () => {
  const { cluster, id } = await clusterWithNewMember();
  const { world, network, names } = cluster;
  const others = names.filter((name) => name !== 'n4');
  let hasState = false;
  network.onFrame = (_, to, frame) => {
    hasState ||= to === 'n4' && endsSnapshot(frame);
  };
  cluster.machine('n4').disk.slowness = 100;
  void cluster.start('n4');
  await world.until('the state is sent', 10_000, () => hasState);
  for (const name of others) {
    network.cut(name, 'n4');
    network.reset(name, 'n4');
  }
  cluster.forget('n4');
  await world.wait(cluster.client('c', { callTimeoutMs: CALL_MS }).cluster.remove(id), CALL_MS);
  // The installed snapshot names a leader that the member is not connected to.
  await world.until('the state is installed', 10_000, () => {
    return (cluster.node('n4')?.services.router.system.store.confState.voters.length ?? 0) > 0;
  });
  network.healAll();
  await world.until('it ends', 20_000, () => !cluster.runs('n4'));
  cluster.closeClients();
  expect(cluster.failures).toEqual([]);
});
