// Automatic membership beside a release that is too old.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { SIM_JOIN_TOKEN, StatefulSet } from '../../../jepsen-lite/sim/stateful-set.js';
import { Frame, type JoinRequest, type JoinResponseInit } from '../../../proto/gen/peer.js';
import { identityFileIn } from '../../../src/data-directory/member-identity.js';
import { JoinChannel } from '../../../src/membership/automatic/channel.js';

/** Longer than a founding takes. */
const WAIT_MS = 8_000;

it('a node asks to join only once it knows the cluster version, and exits if that is too old', async () => {
  let waitReason: unknown;
  const cluster = new SimCluster(
    1,
    1,
    {},
    {
      log: (_node, _level, message, { reason }) => {
        if (message === 'waiting to join a cluster') waitReason = reason;
      },
    },
  );
  const set = new StatefulSet(cluster, true);
  set.overrides.set('n1', { seeds: async () => ({ addresses: ['old:2380'] }) });
  const runtime = cluster.machine('old').runtime();
  const channel = new JoinChannel(runtime, () => [SIM_JOIN_TOKEN]);
  const [clusterId, memberId, incarnationId] = [7n, 8n, 9n];
  const wanted = new Set<bigint | undefined>();
  const respond = ({ candidate }: JoinRequest): JoinResponseInit => {
    wanted.add(candidate?.clusterId);
    return { member: { clusterId, memberId, incarnationId, partitions: 1 } };
  };
  const answer = { clusterId, dataFormat: 9, lineage: { memberId, incarnationId, clusterVersion: 9 } };
  let reportsVersion = false;
  await runtime.network.listen('old:2380', (link) => {
    link.onClose(() => {});
    link.onFrame((bytes) => {
      const join = Frame.decode(bytes).query?.join;
      if (join !== undefined) link.send(Frame.encode({ answer: channel.respond(join, respond) }));
      else if (reportsVersion) link.send(Frame.encode({ answer }));
    });
  });
  void cluster.start('n1');
  await cluster.world.advance(WAIT_MS);
  expect(waitReason).toBe('waiting for a member of cluster 7 to report its version');
  reportsVersion = true;
  await cluster.world.until('n1 exits', WAIT_MS, () => cluster.failures.length > 0);
  expect(cluster.failures).toEqual([expect.stringContaining('this release needs cluster version')]);
  expect([[...wanted], await cluster.machine('n1').disk.exists(identityFileIn('/n1'))]).toEqual([[0n], false]);
});
