import { describe, expect, it } from 'vitest';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { type ApplyResult, CommandKind } from '../../mvcc/state-machine-types.js';
import { type Pending, Proposals } from './proposals.js';
import { Proposer, type ProposerHost } from './propose.js';

const result: ApplyResult = { index: 7, term: 2, revision: 3, error: undefined, response: { kind: 'none' } };

function setup(drawn = 0.5, now = () => 0) {
  const proposals = new Proposals(1n, { float: () => drawn, below: () => 0, uint64: () => 0n }, now);
  const add = (deadlineMs = 1_000, onlyInTerm = 0, kind: CommandKind = CommandKind.put) => {
    const outcome: { value?: ApplyResult; error?: Error } = {};
    proposals.add(kind, Buffer.from('x'), deadlineMs, onlyInTerm).then(
      (value) => Object.assign(outcome, { value }),
      (error) => Object.assign(outcome, { error }),
    );
    return outcome;
  };
  return { proposals, add };
}

const settled = () => new Promise<void>((resolve) => queueMicrotask(() => queueMicrotask(resolve)));

describe('proposals', () => {
  it('resolves a command when it is applied', async () => {
    const { proposals, add } = setup();
    const outcome = add();
    const [pending] = proposals.takeUnplaced(0);
    proposals.placed([pending!], 2);
    proposals.completed(pending!.request, result);
    await settled();
    expect(outcome.value).toBe(result);
    expect(proposals.size).toBe(0);
  });

  it('resends a command once a later term is applied, and only then', () => {
    const { proposals, add } = setup();
    add();
    const first = proposals.takeUnplaced(0);
    proposals.placed(first, 2);
    proposals.termApplied(2);
    expect(proposals.hasUnplaced).toBe(false);
    proposals.termApplied(3);
    expect(proposals.takeUnplaced(0).map((p) => p.request)).toEqual(first.map((p) => p.request));
  });

  it.each<[what: string, receive: (proposals: Proposals, batch: readonly Pending[]) => void]>([
    ['that refused the writes', (proposals, batch) => proposals.refused(batch, 2)],
    ['of a later term', (proposals) => proposals.termApplied(3)],
  ])(
    'rejects a write behind a long queue, but not a lease command, and not after waiting for a leader %s',
    async (_, receive) => {
      let nowMs = 0;
      const { proposals, add } = setup(0.5, () => nowMs);
      for (let i = 0; i < 2 * limits.proposalsQueueMin; i++) add();
      const batch = proposals.takeUnplaced(0);
      proposals.placed(batch, 2);
      for (const { request } of batch.slice(0, limits.proposalsQueueMin)) {
        nowMs++;
        proposals.completed(request, result);
      }
      const late = add(nowMs + 100);
      const lease = add(nowMs + 100, 0, CommandKind.leaseGrant);
      await settled();
      expect(lease).toEqual({});
      expect(late.error?.message).toMatch(/^hexkeep: the limit of this member's capacity is reached/);
      receive(proposals, batch);
      const next = add(nowMs + 100);
      await settled();
      expect(next).toEqual({});
    },
  );

  it('limits the writes in flight, but sends lease commands at once', () => {
    const { proposals, add } = setup();
    const max = limits.proposalWindowMin;
    const kinds = [CommandKind.put, CommandKind.deleteRange, CommandKind.txn, CommandKind.once];
    for (let i = 0; i < max + 10; i++) add(1_000, 0, kinds[i % kinds.length]);
    add(1_000, 0, CommandKind.leaseGrant);
    const batch = proposals.takeUnplaced(0);
    expect(batch).toHaveLength(max + 1);
    proposals.placed(batch, 2);
    add();
    expect(proposals.hasUnplaced).toBe(false);
    for (const { request } of batch.slice(0, 3)) proposals.completed(request, result);
    expect(proposals.hasUnplaced).toBe(true);
    // A slot is free, but earlier writes go first.
    add();
    const next = proposals.takeUnplaced(0);
    expect(next.map((p) => p.request - batch[0]!.request)).toEqual([max, max + 1]);
    proposals.placed(next, 2);
    // The writes sent in term 2 can no longer be applied and are resent; those beyond the in-flight limit keep waiting.
    proposals.termApplied(3);
    expect(proposals.takeUnplaced(0)).toHaveLength(max - 1 + 1);
  });

  it('allows more writes in flight when the round-trip time is long', () => {
    let nowMs = 0;
    const { proposals, add } = setup(0.5, () => nowMs);
    const sizes = [];
    // The first write never completes.
    add(1);
    proposals.placed(proposals.takeUnplaced(0), 2);
    proposals.expire(1, errors.timeout);
    for (let i = 0; i < 4; i++) {
      for (let n = 0; n < 10_000; n++) add(1e6);
      const batch = proposals.takeUnplaced(0);
      proposals.placed(batch, 2);
      nowMs += 200;
      for (const { request } of batch) proposals.completed(request, result);
      sizes.push(batch.length);
    }
    expect(sizes[0]).toBe(limits.proposalWindowMin);
    expect(sizes[3]).toBeGreaterThan(3 * limits.proposalWindowMin);
  });

  it('measures the round-trip time again under a new leader', () => {
    let nowMs = 0;
    const { proposals, add } = setup(0.5, () => nowMs);
    const round = (term: number, writes: number, roundTripMs: number): number => {
      for (let n = 0; n < writes; n++) add(1e6);
      const batch = proposals.takeUnplaced(0);
      proposals.placed(batch, term);
      nowMs += roundTripMs;
      for (const { request } of batch) proposals.completed(request, result);
      return batch.length;
    };
    round(2, 1, 1);
    proposals.termApplied(3);
    for (let i = 0; i < 3; i++) round(3, 10_000, 200);
    expect(round(3, 10_000, 200)).toBeGreaterThan(3 * limits.proposalWindowMin);
  });

  it('ignores a late refusal of a command that has been resent', async () => {
    const { proposals, add } = setup();
    const outcome = add();
    const batch = proposals.takeUnplaced(0);
    proposals.placed(batch, 2);
    proposals.termApplied(3);
    proposals.refused(batch, 2);
    expect(proposals.takeUnplaced(0)).toEqual(batch);
    proposals.placed(batch, 3);
    proposals.refused(batch, 2);
    proposals.failed(batch, 2, errors.tooManyRequests);
    await settled();
    expect([proposals.hasUnplaced, proposals.size, outcome]).toEqual([false, 1, {}]);
    proposals.refused(batch, 3);
    expect(proposals.takeUnplaced(0)).toEqual(batch);
  });

  it('does not retry a command that was applied before the later term began', () => {
    const { proposals, add } = setup();
    add();
    add();
    const [one, two] = proposals.takeUnplaced(0);
    proposals.placed([one!, two!], 2);
    proposals.completed(one!.request, result);
    proposals.termApplied(3);
    expect(proposals.takeUnplaced(0)).toEqual([two]);
  });

  it('fails commands in flight with an unknown outcome when a snapshot replaces the log', async () => {
    const { proposals, add } = setup();
    const placed = add();
    proposals.placed(proposals.takeUnplaced(0), 2);
    const waiting = add();
    proposals.superseded(errors.timeoutConnectionLost);
    proposals.termApplied(3);
    await settled();
    expect(placed.error).toMatchObject({ message: errors.timeoutConnectionLost().message, retryable: false });
    expect(waiting).toEqual({});
    expect(proposals.takeUnplaced(0)).toHaveLength(1);
  });

  it('does not requeue a command that is already queued', () => {
    const { proposals, add } = setup();
    add();
    const batch = proposals.takeUnplaced(0);
    proposals.placed(batch, 2);
    proposals.refused(batch, 2);
    proposals.termApplied(3);
    expect(proposals.takeUnplaced(0)).toHaveLength(1);
  });

  it('ignores an applied command from before a restart', async () => {
    const { proposals, add } = setup();
    const outcome = add();
    const [pending] = proposals.takeUnplaced(0);
    proposals.completed(pending!.request - 1, result);
    await settled();
    expect(outcome.value).toBeUndefined();
    expect(proposals.size).toBe(1);
  });

  it('uses request IDs that differ from those before a restart', () => {
    const numbers = [0.25, 0.75].flatMap((drawn) => {
      const { proposals, add } = setup(drawn);
      for (let i = 0; i < 100; i++) add();
      return proposals.takeUnplaced(0).map(({ request }) => request);
    });
    expect(new Set(numbers).size).toBe(200);
  });

  it('appends a command that is restricted to a term only in that term', async () => {
    const { proposals, add } = setup();
    const bound = add(1_000, 4);
    const free = add();
    expect(proposals.takeUnplaced(4)).toHaveLength(2);
    const again = add(1_000, 4);
    expect(proposals.takeUnplaced(5)).toHaveLength(0);
    await settled();
    expect(again.error?.message).toBe('etcdserver: leader changed');
    expect([bound.error, free.error]).toEqual([undefined, undefined]);
  });

  it('does not forward or retry a command that is bound to a term', async () => {
    const { proposals, add } = setup();
    const outcome = add(1_000, 4);
    proposals.placed(proposals.takeUnplaced(4), 4);
    proposals.termApplied(5);
    expect(proposals.takeUnplaced(0)).toHaveLength(0);
    await settled();
    expect(outcome.error?.message).toBe('etcdserver: leader changed');
  });

  it('fails and removes a command whose deadline has passed', async () => {
    const { proposals, add } = setup();
    const late = add(100);
    const alive = add(500);
    proposals.expire(100, errors.timeout);
    await settled();
    expect(late.error?.message).toBe('etcdserver: request timed out');
    expect(alive.error).toBeUndefined();
    expect(proposals.takeUnplaced(0)).toHaveLength(1);
    expect(proposals.failures).toBe(1);
  });

  it('does not send a queued write whose deadline has passed', () => {
    const { proposals, add } = setup();
    for (let i = 0; i < limits.proposalWindowMin; i++) add();
    const batch = proposals.takeUnplaced(0);
    proposals.placed(batch, 2);
    add(100);
    proposals.expire(100, errors.timeout);
    proposals.completed(batch[0]!.request, result);
    expect(proposals.takeUnplaced(0)).toEqual([]);
  });

  it('rejects commands beyond the pending limit at once', async () => {
    const { proposals, add } = setup();
    for (let i = 0; i < limits.proposalsPendingMax; i++) add();
    const refused = add();
    await settled();
    expect(refused.error?.message).toBe('etcdserver: too many requests');
    expect(proposals.size).toBe(limits.proposalsPendingMax);
  });
});

it.each([
  ['a local replica', true],
  ['none', false],
])('queued writes proceed when earlier ones fail at the leader: with %s', (_, isHere) => {
  const { proposals, add } = setup();
  for (let i = 0; i < limits.proposalWindowMin + 5; i++) add();
  const calls: ((error: Error) => void)[] = [];
  const peer = { clusterVersion: 6, call: (...args: unknown[]) => void calls.push(args[4] as () => void) };
  let turns = 0;
  const host = {
    raft: { role: 'follower', term: 2 },
    proposals,
    leader: { followed: peer, peer },
    store: { routing: { numbersItself: true } },
    isHere: () => isHere,
    now: () => 0,
    schedule: () => turns++,
  };
  const proposer = new Proposer(host as unknown as ProposerHost);
  proposer.place();
  expect([calls.length, proposals.hasUnplaced, turns]).toEqual([1, false, 0]);
  calls[0]?.(errors.tooManyRequests());
  expect(turns).toBe(1);
  expect(proposals.takeUnplaced(0)).toHaveLength(5);
});

it.each([
  ['client writes wait for a round', [CommandKind.put, CommandKind.txn], false, 0],
  ['writes do not wait if a single partition assigns its own revisions', [CommandKind.put], true, 1],
  [
    'a lease revocation does not wait, and takes queued writes along',
    [CommandKind.put, CommandKind.leaseRevoke],
    false,
    1,
  ],
])('when sent to a busy leader, %s', (_, kinds, numbersItself, sentAtOnce) => {
  const { proposals, add } = setup();
  for (const kind of kinds) add(1_000, 0, kind);
  let calls = 0;
  let isOpen = false;
  const peer = { clusterVersion: 6, call: () => calls++, liveness: { busy: 0.9 } };
  const schedule = (): void => {};
  const admits = (wake: () => void, busy: number): boolean => {
    expect([wake, busy]).toEqual([schedule, 0.9]);
    return isOpen;
  };
  const host = {
    raft: { role: 'follower', term: 2 },
    proposals,
    leader: { followed: peer, peer },
    assigner: {},
    store: { routing: { numbersItself }, standby: { isReadOnly: false } },
    rounds: { admits },
    isHere: () => true,
    schedule,
  };
  const proposer = new Proposer(host as unknown as ProposerHost);
  proposer.place();
  expect(calls).toBe(sentAtOnce);
  isOpen = true;
  proposer.place();
  expect([calls, proposals.hasUnplaced]).toEqual([1, false]);
});
