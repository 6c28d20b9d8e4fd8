import { expect, it } from 'vitest';
import { SimNetwork } from './sim-network.js';
import { SimNode } from './sim-node.js';
import { SimWorld } from './sim-world.js';

it('a listener of a crashed process cannot close that of its successor', async () => {
  const world = new SimWorld(1);
  const machine = new SimNode('n1', world, new SimNetwork(world));
  const listen = () => machine.runtime().network.listen('n1:2380', () => {});
  const old = await listen();
  machine.crash();
  await listen();
  await old.close();
  await expect(listen()).rejects.toThrow('in use');
});
