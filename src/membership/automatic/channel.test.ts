import { expect, it } from 'vitest';
import { SimNetwork } from '../../../jepsen-lite/runtime/sim-network.js';
import { SimNode } from '../../../jepsen-lite/runtime/sim-node.js';
import { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import { Frame, type MemberAnswerInit, type SignedMessage } from '../../../proto/gen/peer.js';
import { JoinChannel } from './channel.js';

/** Sends two requests. `alter` may replace the genuine responses. */
async function exchange(
  ours: string[],
  theirs: string[],
  alter = (answer: MemberAnswerInit) => answer,
  address = 'https://b:1',
) {
  const world = new SimWorld(1);
  const network = new SimNetwork(world);
  const [a, b] = [new SimNode('a', world, network).runtime(), new SimNode('b', world, network).runtime()];
  const frames: Buffer[] = [];
  network.onFrame = (_, __, frame) => frames.push(Buffer.from(frame));
  let handled = 0;
  const responder = new JoinChannel(b, () => theirs);
  await b.network.listen(address, (link) =>
    link.onFrame((bytes) => {
      const answer = responder.respond(Frame.decode(bytes).query?.join as SignedMessage, () => ({
        knowsCluster: ++handled > 0,
      }));
      link.send(Frame.encode({ answer: alter(answer) }));
    }),
  );
  const requester = new JoinChannel(a, () => ours);
  const send = async (): Promise<string> => {
    const response = await world.wait(requester.request(address, {}), 5_000);
    return typeof response === 'string' ? response : 'accepted';
  };
  const outcomes = [await send(), await send()];
  return { outcomes, handled, traffic: Buffer.concat(frames) };
}

it.each([
  [['old secret', 'new secret'], ['new secret'], 'accepted', 2],
  [[], [], 'accepted', 2],
  [['old secret'], ['new secret'], 'wrong token', 0],
  [[], ['new secret'], 'wrong token', 0],
  [['new secret'], [], 'wrong token', 2],
])('a request with the tokens %j to a node with %j: %s', async (ours, theirs, outcome, handled) => {
  const result = await exchange(ours, theirs);
  expect(result).toMatchObject({ outcomes: [outcome, outcome], handled });
  expect(result.traffic.includes('secret')).toBe(false);
});

it('sends nothing to an address without TLS unless it has a token', async () => {
  expect(await exchange([], [], undefined, 'b:1')).toMatchObject({ outcomes: ['insecure', 'insecure'], handled: 0 });
  expect((await exchange(['secret'], ['secret'], undefined, 'b:1')).outcomes).toEqual(['accepted', 'accepted']);
});

it('does not accept the response to an earlier request', async () => {
  let first: MemberAnswerInit | undefined;
  const { outcomes } = await exchange(['secret'], ['secret'], (answer) => {
    first ??= answer;
    return first;
  });
  expect(outcomes).toEqual(['accepted', 'wrong token']);
});

it('recognizes a member without automatic membership', async () => {
  const { outcomes } = await exchange(['secret'], [], () => ({
    refused: 'no member of the cluster has the peer URLs',
  }));
  expect(outcomes).toEqual(['unmanaged', 'unmanaged']);
});
