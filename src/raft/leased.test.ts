import { describe, expect, it } from 'vitest';
import { firstOfThree } from '../../test/support/three-raft-members.js';
import { LeasedRaft } from './leased.js';
import { message } from './message.js';
import { EntryType, type Message, MessageType } from './raft-types.js';

const HELD_MS = 100;
const PROMISED_MS = 110;

function setup({ isKeptBy = () => true }: { isKeptBy?: () => boolean } = {}) {
  const time = { nowMs: 0 };
  const { log, config } = firstOfThree();
  const lease = { nowMs: () => time.nowMs, heldMs: HELD_MS, promisedMs: PROMISED_MS, rateErrorMax: 0.02, isKeptBy };
  const raft = new LeasedRaft(config, lease);
  /** Writes and sends everything that is due. */
  const pump = (): Message[] => {
    const sent: Message[] = [];
    while (raft.hasReady()) {
      const rd = raft.ready();
      sent.push(...rd.messages, ...rd.messagesAfterPersist);
      log.append(rd.entries);
      log.flush();
      if (rd.entries.length > 0 || rd.hardState !== undefined) raft.persisted(raft.term, log.lastIndex);
      for (const entry of rd.committed) if (entry.type === EntryType.confChange) raft.applyConfChange(entry);
      if (rd.committed.length > 0) raft.applied(rd.committed.at(-1)?.index ?? 0);
    }
    return sent;
  };
  const step = (type: MessageType, from: bigint, term: number, fields: Partial<Message> = {}): Message[] => {
    raft.step(message(type, 1n, term, { from, ...fields }));
    return pump();
  };
  const types = (sent: readonly Message[]): MessageType[] => sent.map(({ type }) => type);
  return { raft, time, pump, step, types };
}

describe('a voter that has promised not to vote by acknowledging a ReadIndex round (A3)', () => {
  it('responds to a vote request only after its promise has expired', () => {
    const { raft, time, pump, step, types } = setup();
    time.nowMs = 1_000;
    step(MessageType.heartbeat, 2n, 1, { context: 7 });
    raft.peerLost(2n, 50);
    expect(step(MessageType.vote, 3n, 2)).toEqual([]);
    time.nowMs += PROMISED_MS - 1;
    raft.tick();
    expect(pump()).toEqual([]);
    time.nowMs++;
    raft.tick();
    expect(types(pump())).toEqual([MessageType.voteResponse]);
  });

  it('does not campaign before its promise has expired', () => {
    const { raft, time, pump, step, types } = setup();
    time.nowMs = 1_000;
    step(MessageType.heartbeat, 2n, 1, { context: 7 });
    raft.peerLost(2n, 1);
    raft.campaign();
    for (let i = 0; i < 50; i++) raft.tick();
    expect(pump()).toEqual([]);
    time.nowMs += PROMISED_MS;
    raft.tick();
    expect(types(pump())).toEqual([MessageType.preVote, MessageType.preVote]);
  });

  it('campaigns no earlier than voters that acknowledged a later round', () => {
    const { raft, time, pump, step, types } = setup();
    time.nowMs = 1_000;
    step(MessageType.heartbeat, 2n, 1, { context: 7 });
    time.nowMs += 150;
    raft.peerLost(2n, 1);
    time.nowMs += PROMISED_MS - 1;
    raft.tick();
    expect(pump()).toEqual([]);
    time.nowMs++;
    raft.tick();
    expect(types(pump())).toEqual([MessageType.preVote, MessageType.preVote]);
  });

  it('campaigns immediately if the last round was long ago', () => {
    const { raft, time, pump, step, types } = setup();
    step(MessageType.heartbeat, 2n, 1, { context: 7 });
    time.nowMs = 1_000;
    raft.peerLost(2n, 1);
    raft.tick();
    expect(types(pump())).toEqual([MessageType.preVote, MessageType.preVote]);
  });

  it('cancels a deferred campaign when it hears from a leader', () => {
    const { raft, time, pump, step } = setup();
    raft.campaign();
    step(MessageType.heartbeat, 2n, 1);
    time.nowMs = 1_000;
    step(MessageType.vote, 3n, 2, { force: true });
    raft.tick();
    expect(pump()).toEqual([]);
  });

  it('votes immediately in a leadership transfer', () => {
    const { time, step, types } = setup();
    time.nowMs = 1_000;
    step(MessageType.heartbeat, 2n, 1, { context: 7 });
    expect(types(step(MessageType.vote, 3n, 2, { force: true }))).toEqual([MessageType.voteResponse]);
  });

  it('also withholds its vote after a restart', () => {
    const { time, step, types } = setup();
    expect(step(MessageType.vote, 3n, 2)).toEqual([]);
    time.nowMs = PROMISED_MS;
    expect(types(step(MessageType.vote, 2n, 2))).toEqual([MessageType.voteResponse]);
  });
});

describe('the only voter', () => {
  it.each([
    ['campaigns immediately after a restart', EntryType.normal, false],
    ['waits after a restart if voters may have been added', EntryType.confChange, true],
  ])('%s', (_, type, isStill) => {
    const { log, config } = firstOfThree();
    log.append([{ index: 1, term: 1, type, data: new Uint8Array() }]);
    log.flush();
    const alone = { confState: { ...config.confState, voters: [1n] }, hardState: { term: 1, vote: 1n, commit: 0 } };
    const lease = {
      nowMs: () => 0,
      heldMs: HELD_MS,
      promisedMs: PROMISED_MS,
      rateErrorMax: 0.02,
      isKeptBy: () => true,
    };
    const raft = new LeasedRaft({ ...config, ...alone }, lease);
    raft.campaign();
    expect(raft.role === 'follower').toBe(isStill);
  });
});

describe('a leader (A3)', () => {
  function leading(options?: Parameters<typeof setup>[0]) {
    const all = setup(options);
    const { raft, time, pump, step } = all;
    time.nowMs = 1_000;
    raft.campaign();
    pump();
    step(MessageType.preVoteResponse, 2n, 1);
    step(MessageType.voteResponse, 2n, 1);
    step(MessageType.appendResponse, 2n, 1, { index: 1 });
    expect(raft.leaderReady).toBe(true);
    /** Starts a round and returns its number. */
    const begin = (): number => {
      raft.readIndex(time.nowMs);
      return pump().find(({ type }) => type === MessageType.heartbeat)?.context ?? 0;
    };
    return { ...all, begin };
  }

  it('has a lease that counts from the start of the round that a quorum acknowledged', () => {
    const { raft, time, step, begin } = leading();
    const context = begin();
    time.nowMs += 30;
    expect(raft.leaseLeftMs).toBe(0);
    step(MessageType.heartbeatResponse, 3n, 1, { context });
    expect(raft.leaseLeftMs).toBe(HELD_MS - 30);
    time.nowMs += HELD_MS - 30;
    expect(raft.leaseLeftMs).toBe(0);
  });

  it('counts from the first heartbeat of a round, also when later ones repeat its number', () => {
    const { raft, time, pump, step, begin } = leading();
    const context = begin();
    time.nowMs += 30;
    for (let i = 0; i < 4; i++) raft.tick();
    expect(pump()).toContainEqual(expect.objectContaining({ type: MessageType.heartbeat, context }));
    // The response may be to the first heartbeat, so the voter's promise not to vote may count from then.
    step(MessageType.heartbeatResponse, 3n, 1, { context });
    expect(raft.leaseLeftMs).toBe(HELD_MS - 30);
  });

  it('gets no lease from members that do not promise to withhold their votes', () => {
    const { raft, step, begin } = leading({ isKeptBy: () => false });
    step(MessageType.heartbeatResponse, 3n, 1, { context: begin() });
    expect(raft.leaseLeftMs).toBe(0);
  });

  it.each([
    ['has no lease during a configuration change, and gets one again afterwards', 3n, HELD_MS],
    ['loses its lease as soon as it proposes its own removal', 1n, 0],
  ])('%s', (_, node, afterwardsMs) => {
    const { raft, step, begin, pump } = leading();
    const acknowledgeRound = (): void => {
      const context = begin();
      for (const from of [2n, 3n]) step(MessageType.heartbeatResponse, from, 1, { context });
    };
    acknowledgeRound();
    expect(raft.proposeConfChange([{ type: 'remove', node }]).ok).toBe(true);
    expect(raft.leaseLeftMs).toBe(0);
    acknowledgeRound();
    expect(raft.leaseLeftMs).toBe(0);
    for (let index = 2; index <= raft.status().lastIndex; index++) {
      for (const from of [2n, 3n]) step(MessageType.appendResponse, from, 1, { index });
      pump();
    }
    acknowledgeRound();
    expect(raft.leaseLeftMs).toBe(afterwardsMs);
  });

  it('has no lease for the rest of a term in which it started a leadership transfer', () => {
    const { raft, step, begin, pump } = leading();
    step(MessageType.heartbeatResponse, 2n, 1, { context: begin() });
    expect(raft.leaseLeftMs).toBe(HELD_MS);
    raft.transferLeadership(2n);
    pump();
    expect(raft.leaseLeftMs).toBe(0);
    for (let i = 0; i < 10; i++) raft.tick();
    step(MessageType.heartbeatResponse, 2n, 1, { context: begin() });
    expect([raft.role, raft.leaseLeftMs]).toEqual(['leader', 0]);
  });
});
