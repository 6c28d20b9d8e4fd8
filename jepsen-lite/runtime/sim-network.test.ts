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

it.each([
  ['is refused', false],
  ['would be accepted', true],
])('a crashed process hears nothing of a dial that %s', async (_, isListening) => {
  const world = new SimWorld(1);
  const network = new SimNetwork(world);
  const [caller, server] = [new SimNode('n1', world, network), new SimNode('n2', world, network)];
  const events: string[] = [];
  if (isListening) await server.runtime().network.listen('n2:2380', () => events.push('accepted'));
  const link = caller.runtime().network.dial('n2:2380');
  link.onClose((reason) => events.push(reason));
  caller.crash();
  caller.runtime();
  await world.advance(10);
  expect(events).toEqual([]);
});
