import { expect, it } from 'vitest';
import type { Link } from '../../src/runtime/ports.js';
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

/** A stream from n1 to n2 that records what happens to it, with the time rounded down to 10 ms. */
async function connected() {
  const world = new SimWorld(1);
  const network = new SimNetwork(world);
  const [n1, n2] = [new SimNode('n1', world, network).runtime(), new SimNode('n2', world, network).runtime()];
  const events: string[] = [];
  const note = (what: string): void => void events.push(`${what} at ${10 * Math.floor(world.nowMs / 10) - 10}`);
  const accepted: Link[] = [];
  await n2.network.listen('n2:2380', (far) => {
    accepted.push(far);
    far.onFrame(({ length }) => note(`${length} bytes`));
  });
  const dial = (): Link => {
    const near = n1.network.dial('n2:2380');
    near.onDrain(() => note('drained'));
    near.onClose(note);
    return near;
  };
  const link = dial();
  await world.advance(10);
  return { world, network, events, dial, link, far: accepted[0] as Link };
}

it('a narrow link delivers at its bandwidth, pays its latency once, and has a buffer in bytes', async () => {
  const { world, network, events, link, far } = await connected();
  network.shape('n1', 'n2', { bytesPerSecond: 100_000, latencyMs: 200, bufferBytes: 15_000 });
  expect([10_000, 10_000, 1].map((bytes) => link.send(Buffer.alloc(bytes)))).toEqual([true, false, false]);
  await world.advance(255);
  expect(far.receivedBytes).toBeCloseTo(5_000, -2);
  await world.advance(1_000);
  expect(events).toEqual(['drained at 130', '10000 bytes at 310', '10000 bytes at 400', '1 bytes at 400']);
  expect(far.receivedBytes).toBe(20_001);
});

it('a lost packet holds up later frames for one to three round trips', async () => {
  const { world, network, link, far } = await connected();
  network.shape('n1', 'n2', { latencyMs: 50, lossShare: 1 });
  link.send(Buffer.alloc(1));
  await world.advance(1);
  network.shape('n1', 'n2', { latencyMs: 50 });
  link.send(Buffer.alloc(2));
  await world.advance(148);
  expect(far.receivedBytes).toBe(0);
  await world.advance(205);
  expect(far.receivedBytes).toBe(3);
});

it.each([
  [5_000, '7 bytes at 3050'],
  [2_500, 'keep-alive timed out at 2500'],
])('a stall of 3 s with a silence timeout of %i ms ends with: %s', async (silenceMs, expected) => {
  const { world, network, events, link, far } = await connected();
  for (const side of [link, far]) side.setSilenceTimeout?.(silenceMs);
  network.shape('n1', 'n2', { latencyMs: 50 });
  link.send(Buffer.alloc(7));
  network.stall('n1', 'n2', 3_000);
  await world.advance(10_000);
  expect(events).toEqual([expected]);
});

it('a blackholed stream stays silent while a new one works', async () => {
  const { world, network, events, link, dial } = await connected();
  network.blackhole('n1', 'n2');
  link.send(Buffer.alloc(1));
  dial().send(Buffer.alloc(2));
  await world.advance(10_000);
  expect(events).toEqual(['2 bytes at 0', 'keep-alive timed out at 2000']);
});

it.each([
  ['n1', 'n2', 'refused', ['connection refused at 0']],
  ['n1', 'n2', 'dropped', ['connection timed out at 1000']],
  ['n2', 'n1', 'refused', ['2 bytes at 0']],
] as const)('n1 dials while dials of %s to %s are %s', async (from, to, block, expected) => {
  const { world, network, events, dial } = await connected();
  network.blockDials(from, to, block);
  dial().send(Buffer.alloc(2));
  await world.advance(10_000);
  expect(events).toEqual(expected);
});
