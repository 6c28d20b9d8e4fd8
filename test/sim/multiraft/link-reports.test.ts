// What members report about links that fail only in part (docs/guide/operating.md).

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { ClusterService } from '../../../proto/gen/rpc.js';

async function start(logged: RegExp) {
  const lines: string[] = [];
  const cluster = new SimCluster(
    1,
    3,
    {},
    {
      log(node, level, message) {
        if (level !== 'debug' && logged.test(message)) lines.push(`${node} ${message.split(';')[0]}`);
      },
    },
  );
  // The name `alias` resolves to n1.
  const portOf = cluster.network.of.bind(cluster.network);
  cluster.network.of = (machine) => {
    const port = portOf(machine);
    return { ...port, dial: (address) => port.dial(address.replace('alias', 'n1')) };
  };
  const during = async (ms: number): Promise<string[]> => {
    await cluster.world.advance(ms);
    return lines.splice(0).sort();
  };
  await cluster.startAll();
  expect((await during(6_000)).filter((line) => !line.includes('established'))).toEqual([]);
  const services = (name: string) => (cluster.node(name) ?? expect.unreachable()).services;
  return { cluster, network: cluster.network, during, services };
}

const both = (message: string): string[] => [`n1 ${message}`, `n2 ${message}`];

it('members notice a firewall that spares their open connection, and its removal', async () => {
  const { network, during } = await start(/dial/);
  network.blockDials('n1', 'n2', 'refused');
  network.blockDials('n2', 'n1', 'refused');
  expect(await during(60_000)).toEqual(both('cannot dial a connected peer'));
  network.healAll();
  expect(await during(6_000)).toEqual(both('can dial a peer again'));
});

it('members notice a new peer URL that leads to another member', async () => {
  const { cluster, during, services } = await start(/dial/);
  const { memberId } = services('n3');
  const request = { ID: memberId, peerURLs: ['http://alias:2380'] };
  await cluster.world.wait(cluster.client('admin').call(ClusterService.memberUpdate, request, 'write'), 5_000);
  expect(await during(2_000)).toEqual(both('cannot dial a connected peer'));
  expect(services('n2').peer(memberId)?.dialError).toContain(`leads to member ${services('n1').memberId.toString(16)}`);
});

it('members log the first of several resets, and the end of a short stall', async () => {
  const { network, during } = await start(/to a peer|with remote peer/);
  for (const expected of [both('reconnecting to a peer'), []]) {
    network.reset('n1', 'n2');
    expect(await during(2_000)).toEqual(expected);
  }
  network.stall('n1', 'n2', 2_000);
  expect(await during(1_900)).toEqual(both('lost the stream to a peer'));
  expect(await during(1_000)).toEqual(both('established TCP streaming connection with remote peer'));
});
