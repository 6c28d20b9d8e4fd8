import { describe, expect, it, vi } from 'vitest';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, type LeaderHandler, type Leadership, PeerMethod } from '../multiraft/group-handle.js';
import { SeenRevision } from '../multiraft/seen-revision.js';
import { packNumbers, unpackNumbers } from '../multiraft/transport/wire.js';
import { Numbering } from '../mvcc/tables/routing-record.js';
import { StandbyTable } from '../mvcc/tables/standby-table.js';
import { realTimers } from '../runtime/real.js';
import { Revisions, Sequencer, SKIPS_REVISIONS } from './sequencer.js';

const settled = () => new Promise<void>((resolve) => setImmediate(resolve));

/** One node's view of the system group. The test controls who leads and when rounds and entries complete. */
function setup() {
  let handler: LeaderHandler | undefined;
  const listeners: ((l: Leadership) => void)[] = [];
  const failures: string[] = [];
  const group = {
    leadership: { term: 1, leader: 2n, isLeader: false, ready: false } as Leadership,
    store: {
      revisionBound: 1,
      standby: new StandbyTable(),
      routing: { table: { numbering: Numbering.settled as number } },
    },
    confirmations: 0,
    isLeased: false,
    confirm: () => Promise.resolve(),
    commit: () => Promise.resolve(),
  };
  const system = {
    get leadership() {
      return group.leadership;
    },
    store: group.store,
    onLeadership: (fn: (l: Leadership) => void) => void listeners.push(fn),
    setLeaderHandler: (_method: PeerMethod, fn: LeaderHandler) => {
      handler = fn;
    },
    isLeased: () => group.isLeased,
    confirmLeadership: async () => {
      group.confirmations++;
      await group.confirm();
    },
    propose: async (_kind: number, payload: Uint8Array, _timeoutMs: number, onlyInTerm: number) => {
      await group.commit();
      if (onlyInTerm !== group.leadership.term) throw errors.leaderChanged();
      group.store.revisionBound = Math.max(group.store.revisionBound, unpackNumbers(payload, 1)[0] as number);
      return { index: 0, term: onlyInTerm, revision: 1, error: undefined, response: { kind: 'none' } };
    },
    callLeader: async (_method: PeerMethod, body: Uint8Array) => (handler as LeaderHandler)(body),
  } as unknown as GroupHandle;
  const seen = new SeenRevision();
  new Sequencer({ system, first: system, seen, logger: { error: (_, message) => void failures.push(message) } });
  const notify = (leadership: Leadership): void => {
    group.leadership = leadership;
    for (const fn of listeners) fn(leadership);
  };
  const lead = (term: number, ready = true): void => notify({ term, leader: 1n, isLeader: true, ready });
  const follow = (term: number, leader: bigint): void => notify({ term, leader, isLeader: false, ready: false });
  const request = async (count: number, knows = 0): Promise<number> => {
    const response = await system.callLeader(PeerMethod.sequence, packNumbers(knows, count));
    return unpackNumbers(response, 1)[0] as number;
  };
  return { group, system, seen, failures, lead, follow, request };
}

describe('the sequencer', () => {
  it('assigns consecutive, distinct revisions and reports the newest', async () => {
    const { lead, request, seen } = setup();
    lead(3);
    expect(await request(0)).toBe(1);
    expect(await request(1)).toBe(2);
    expect(await Promise.all([request(3), request(1), request(0)])).toEqual([3, 6, 6]);
    expect(seen.revision).toBe(6);
  });

  it('A2: confirms leadership with a quorum for every batch, unless it holds a lease', async () => {
    const { group, lead, request } = setup();
    lead(3);
    expect(await request(1)).toBe(2);
    expect(group.confirmations).toBe(1);
    group.isLeased = true;
    expect(await request(1)).toBe(3);
    expect(group.confirmations).toBe(1);
    group.isLeased = false;
    expect(await request(1)).toBe(4);
    expect(group.confirmations).toBe(2);
  });

  it('A1: starts above the revisions reserved in the log, and only once its own reservation is applied', async () => {
    const { group, lead, request } = setup();
    group.store.revisionBound = 500;
    let commit = (): void => {};
    group.commit = () => new Promise((resolve) => (commit = resolve));
    lead(3);
    const first = request(1);
    let responded = false;
    first.then(() => (responded = true));
    await settled();
    expect(responded).toBe(false);
    commit();
    expect(await first).toBe(501);
    expect(group.store.revisionBound).toBe(500 + limits.revisionStride);
  });

  it('A1: a later term starts above every revision that an earlier term may have assigned', async () => {
    const { lead, request } = setup();
    lead(3);
    await request(5);
    lead(4);
    expect(await request(1)).toBe(1 + limits.revisionStride + 1);
  });

  it('reserves more revisions for a request that exceeds the logged bound', async () => {
    const { group, lead, request } = setup();
    lead(3);
    const first = await request(3 * limits.revisionStride);
    expect(group.store.revisionBound).toBeGreaterThanOrEqual(first + 3 * limits.revisionStride - 1);
  });

  it('I11: assigns nothing before it takes over, and then starts above all revisions of the first partition', async () => {
    const { group, lead, request } = setup();
    group.store.routing.table.numbering = Numbering.first;
    lead(5);
    await settled();
    await expect(request(1)).rejects.toThrow('no leader');
    expect(group.store.revisionBound).toBe(1);
    // The upper bound of assigned revisions is logged before the routing table that enables the sequencer.
    group.store.revisionBound = 7_000;
    group.store.routing.table.numbering = Numbering.settled;
    expect(await request(2, 7_000)).toBe(7_001);
    expect(await request(1)).toBe(7_003);
  });

  it('A2: confirms leadership after the last request of a batch has arrived', async () => {
    const { group, lead, request } = setup();
    lead(3);
    await settled();
    const pending: (() => void)[] = [];
    group.confirm = () => new Promise((resolve) => pending.push(resolve));
    const early = request(1);
    await settled();
    const late = request(1);
    await settled();
    expect(group.confirmations).toBe(1);
    pending.shift()?.();
    await early;
    await settled();
    // The request that arrived during the first round gets its own round.
    expect(group.confirmations).toBe(2);
    pending.shift()?.();
    expect(await late).toBe(3);
  });

  it('A2: assigns nothing if its term ends during the confirmation', async () => {
    const { group, lead, request } = setup();
    lead(3);
    await settled();
    group.confirm = async () => lead(4);
    await expect(request(1)).rejects.toThrow(errors.leaderChanged().message);
    lead(5, false);
    await expect(request(1)).rejects.toThrow(errors.noLeader().message);
  });

  it.each([900, 5 * limits.revisionStride])(
    'A4: continues above revision %i, which a caller reports',
    async (known) => {
      const { group, lead, request, failures } = setup();
      lead(3);
      expect(await request(0, known)).toBe(known);
      expect(group.store.revisionBound).toBeGreaterThanOrEqual(known);
      expect(await request(1)).toBe(known + 1);
      expect(failures).toEqual([SKIPS_REVISIONS]);
    },
  );

  it('A4: skips nothing if it learns of a higher revision during the confirmation', async () => {
    const { group, lead, request, seen, failures } = setup();
    lead(3);
    await settled();
    group.confirm = async () => seen.learn(900);
    expect(await request(1)).toBe(2);
    expect(failures).toEqual([]);
  });
});

describe('the sequencer client', () => {
  function requester() {
    const s = setup();
    const revisions = new Revisions(s.seen, realTimers);
    revisions.connect(s.system);
    return { ...s, revisions };
  }

  it('batches the requests of one event-loop tick into one message', async () => {
    const { lead, group, revisions } = requester();
    lead(3);
    await settled();
    const before = group.confirmations;
    const responses = await Promise.all([revisions.take(2), revisions.current(), revisions.take(1)]);
    expect(responses).toEqual([2, 3, 4]);
    expect(group.confirmations - before).toBe(1);
    expect(await revisions.current()).toBe(4);
    expect(revisions.known).toBe(4);
  });

  it('I11: queries the first partition while it assigns revisions, and the sequencer if that has taken over meanwhile', async () => {
    const { group, lead, seen, revisions } = requester();
    group.store.revisionBound = 9;
    lead(3);
    const table: { numbering: number } = { numbering: Numbering.first };
    const listeners: (() => void)[] = [];
    let closing = async (): Promise<number> => 7;
    const first = { onMoved() {}, reader: { closedRevision: () => closing() } } as unknown as GroupHandle;
    revisions.follow({ routes: { view: { table } }, groups: [first], onChange: (fn) => void listeners.push(fn) });
    expect([await revisions.current(), seen.revision]).toEqual([7, 7]);
    closing = async () => {
      table.numbering = Numbering.settled;
      for (const fn of listeners) fn();
      return 8;
    };
    expect(await revisions.current()).toBe(9);
  });

  it('does not make writers wait for readers, and never serves a request from an earlier batch', async () => {
    const { lead, group, revisions } = requester();
    lead(3);
    await settled();
    const confirmed: (() => void)[] = [];
    group.confirm = () => new Promise((resolve) => confirmed.push(resolve));
    const reads = [revisions.current()];
    await settled();
    reads.push(revisions.current());
    await settled();
    expect(confirmed).toHaveLength(1);
    const write = revisions.take(1);
    await settled();
    expect(confirmed).toHaveLength(2);
    confirmed[1]?.();
    // The second read was batched with the write.
    expect(await Promise.all([write, reads[1]])).toEqual([2, 1]);
    confirmed[0]?.();
    expect(await reads[0]).toBe(1);
  });

  it('retries reads with the next leader, and fails allocations', async () => {
    const { lead, follow, system, revisions } = requester();
    lead(3);
    await settled();
    const { callLeader } = system;
    system.callLeader = () => new Promise(() => {});
    const read = revisions.current();
    await settled();
    const write = revisions.take(1);
    await settled();
    system.callLeader = callLeader;
    follow(4, 2n);
    lead(5);
    await expect(write).rejects.toThrow(errors.leaderChanged().message);
    expect(await read).toBeGreaterThanOrEqual(1);
  });

  it('fails reads while the sequencer is unresponsive, and recovers when it responds', async () => {
    const { lead, system, revisions } = requester();
    lead(3);
    await settled();
    const { callLeader } = system;
    system.callLeader = async () => Promise.reject(errors.timeout());
    expect(revisions.hasSequencer).toBe(true);
    await expect(revisions.current()).rejects.toThrow(errors.timeout().message);
    expect(revisions.hasSequencer).toBe(false);
    // Fails immediately, because an earlier request has already timed out.
    await expect(revisions.current()).rejects.toThrow(errors.noLeader().message);
    system.callLeader = callLeader;
    while (!revisions.hasSequencer) await settled();
    expect(await revisions.current()).toBe(1);
  });

  it('refuses an allocation at a standby for good, and still serves the read in its batch', async () => {
    const { lead, group, system, revisions } = requester();
    vi.spyOn(group.store.standby, 'isReadOnly', 'get').mockReturnValue(true);
    Object.assign(system, { reader: { closedRevision: async () => 7 } });
    lead(3);
    const [write, read] = [revisions.take(1), revisions.current()];
    await expect(write).rejects.toSatisfy(errors.standbyReadOnly.is);
    expect(await read).toBe(7);
  });

  it('does not wait for a node that is no longer the leader', async () => {
    const { lead, follow, group, revisions } = requester();
    lead(3);
    await settled();
    group.confirm = () => new Promise(() => {});
    const lost = revisions.take(1);
    await settled();
    follow(4, 2n);
    await expect(lost).rejects.toThrow(errors.leaderChanged().message);
  });
});
