import { describe, expect, it } from 'vitest';
import { Frame, type PeerCall } from '../../../proto/gen/peer.js';
import { Scheduler } from '../../../test/support/fakes/scheduler.js';
import { errors } from '../../errors.js';
import { message } from '../../raft/message.js';
import { MessageType } from '../../raft/raft-types.js';
import type { Link } from '../../runtime/ports.js';
import { Peer, type PeerEvents } from './peer.js';
import { decodeFrame, type GroupMessage } from './wire.js';

class FakeLink implements Link {
  readonly sent: Frame[] = [];
  send(bytes: Uint8Array): boolean {
    this.sent.push(Frame.decode(bytes));
    return true;
  }
  onFrame(): void {}
  onDrain(): void {}
  onClose(): void {}
  close(): void {}
}

function setup(): { peer: Peer; calls: PeerCall[]; beats: GroupMessage[] } {
  const calls: PeerCall[] = [];
  const beats: GroupMessage[] = [];
  const events: PeerEvents = {
    raft: (beat: GroupMessage) => void beats.push(beat),
    call: (_: bigint, call: PeerCall) => void calls.push(call),
    beatFor: (liveness) => liveness.beat(3, false),
    wantsFlush: () => {},
  };
  return { peer: new Peer(2n, 1n, 40, events), calls, beats };
}

const TIMING = { clock: new Scheduler().host().runtime.clock, silenceMs: 1_000 };
const body = Buffer.from('x');
const frameWith = (call: { id: number }): Frame =>
  Frame.decode(Frame.encode({ calls: [{ ...call, group: 1, method: 1, term: 1, body }] }));

describe('requests between two nodes', () => {
  it('get their response on the stream on which they arrived', () => {
    const { peer, calls } = setup();
    const link = new FakeLink();
    peer.attach(link, TIMING);
    peer.receive(frameWith({ id: 5 }), 1);
    peer.replier(calls[0]?.id ?? 0)(undefined, body);
    peer.flush();
    expect(link.sent[0]?.replies).toMatchObject([{ id: 5, code: 0 }]);
  });

  it('get no response on a later stream, where a restarted peer may reuse the request ID', () => {
    const { peer } = setup();
    peer.attach(new FakeLink(), TIMING);
    peer.receive(frameWith({ id: 5 }), 1);
    const reply = peer.replier(5);
    peer.detach();
    const next = new FakeLink();
    peer.attach(next, TIMING);
    reply(undefined, body);
    peer.flush();
    expect(next.sent).toEqual([]);
  });

  it('report errors under the names that release 0.6.0 acts on', () => {
    const { peer } = setup();
    const link = new FakeLink();
    peer.attach(link, TIMING);
    peer.replier(5)(errors.replicaGone());
    peer.flush();
    expect(link.sent[0]?.replies).toMatchObject([
      { error: 'hexkeep: this member holds no copy of the partition: ask again' },
    ]);
  });

  it('fail with connectionLost when their stream ends', () => {
    const { peer } = setup();
    peer.attach(new FakeLink(), TIMING);
    const responses: unknown[] = [];
    peer.call(1, 1, 1, body, (error) => responses.push(error));
    peer.detach();
    expect(responses).toEqual([errors.connectionLost()]);
  });
});

describe('heartbeats between two nodes', () => {
  it('share one frame for all groups, with a node heartbeat that reflects the state after them', () => {
    const { peer, beats } = setup();
    const link = new FakeLink();
    peer.attach(link, TIMING);
    peer.beat();
    for (const group of [1, 2, 3]) {
      peer.sendRaft(group, message(MessageType.heartbeat, 2n, 5, { commit: 9, context: 4 }), 0);
      peer.sendRaft(group, message(MessageType.heartbeatResponse, 2n, 6, { context: 8 }), 7);
    }
    peer.liveness.leads.add({ id: 1, unconfirmed: () => {} }, 5);
    peer.flush();
    expect(link.sent.length).toBe(1);
    const [frame] = link.sent as [Frame];
    expect(frame.raft).toEqual([]);
    expect(frame.beat).toMatchObject({ leading: 3, leadsCount: 1 });
    peer.receive(frame, 1);
    expect(beats.map(({ group, quiet }) => [group, quiet])).toEqual(
      [1, 2, 3].map((g) => [g, 0]).concat([1, 2, 3].map((g) => [g, 7])),
    );
    expect(beats[0]?.message).toMatchObject({
      type: MessageType.heartbeat,
      from: 2n,
      to: 1n,
      term: 5,
      commit: 9,
      context: 4,
    });
    expect(beats[3]?.message).toMatchObject({ type: MessageType.heartbeatResponse, term: 6, context: 8 });
  });

  it('wait briefly for another frame if they are not urgent', () => {
    const { peer } = setup();
    const link = new FakeLink();
    peer.attach(link, TIMING);
    const sent = (): boolean[] => link.sent.splice(0).map((frame) => frame.beat !== undefined);
    peer.beat(true);
    peer.replier(5)(undefined, body, true);
    peer.flush();
    expect(sent()).toEqual([]);
    peer.call(1, 1, 1, body, () => {});
    peer.flush();
    expect(sent()).toEqual([true]);
    peer.beat(true);
    peer.tick();
    peer.flush();
    expect(sent()).toEqual([]);
    peer.tick();
    peer.flush();
    expect(sent()).toEqual([true]);
  });

  it.each([
    ['heartbeats', { heartbeats: [1, 2, 3, 4] }],
    ['acknowledgements', { heartbeatAcks: [1, 2, 3, 4, 5] }],
  ])('are rejected if truncated: %s', (_, frame) => {
    expect(() => decodeFrame(Frame.encode(frame))).toThrow(RangeError);
  });
});
