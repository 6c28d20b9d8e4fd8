// Leases with keys in several partitions. Each test forces one of the races that rules F1 to F9 prevent.

import { aroundEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { withLimits } from '../../jepsen-lite/sim/tight-limits.js';
import { RoutingTable } from '../../proto/gen/routing.js';
import { PutRequest } from '../../proto/gen/rpc.js';
import type { FakeMember } from '../../test/support/fakes/group.js';
import { testJobs } from '../../test/support/fakes/jobs.js';
import { FakeLeaseGroups } from '../../test/support/fakes/lease-groups.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { PeerMethod } from '../multiraft/group-handle.js';
import { unpackNumbers } from '../multiraft/transport/wire.js';
import { encodeLeaseIds, encodeLeaseLives } from '../mvcc/format/command.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import type { Transactions } from '../txn/coordinator.js';
import { KEEP_ALIVE_FIGURES, UNDECIDED } from './lease-messages.js';
import { createLessor, type Lessor } from './lessor.js';

/** A lease ID that is stored in the first of the three partitions (its home). */
const LEASE = 3n;
const HOME = 1;

let world: FakeLeaseGroups;
let lessors: Lessor[];

beforeEach(() => build(3, 2));

function build(partitions: number, size: number, transactions?: Pick<Transactions, 'endLeases'>): void {
  world = new FakeLeaseGroups(partitions, size);
  lessors = world.nodes.map(({ router, host }) =>
    createLessor({
      router,
      runtime: host.runtime,
      jobs: testJobs(router.system, host.runtime),
      minTtlSeconds: 2,
      transactions,
    }),
  );
}

const leader = (partition: number): FakeMember => world.cluster(partition).leader;
const kinds = (partition: number): CommandKind[] => world.cluster(partition).log.map(({ kind }) => kind);
const has = (key: string): boolean => leader(Number(key[0])).store.current.has(key);

interface Watched<T> {
  value?: T;
  error?: string;
}

function track<T>(promise: Promise<T>): Watched<T> {
  const state: Watched<T> = {};
  promise.then(
    (value) => void Object.assign(state, { value }),
    (error: Error) => void Object.assign(state, { error: error.message }),
  );
  return state;
}

async function now<T>(promise: Promise<T>): Promise<Watched<T>> {
  const state = track(promise);
  await world.scheduler.advance(100);
  return state;
}

function put(key: string, lease = LEASE, node = 1): Promise<string> {
  const group = world.nodes[node]!.router.forKey(Buffer.from(key));
  const payload = PutRequest.encode({ key: Buffer.from(key), lease });
  return lessors[node]!.propose(group, CommandKind.put, payload, [lease]).then(({ error }) => error?.message ?? 'ok');
}

const NOT_FOUND = 'etcdserver: requested lease not found';

/**
 * Holds requests of `method` to a partition's leader, before or after they are handled, until the returned function is
 * called.
 */
function holdCalls(partition: number, method: PeerMethod, when: 'before' | 'after' = 'before'): () => void {
  let open = (): void => {};
  const gate = new Promise<void>((resolve) => {
    open = resolve;
  });
  for (const node of world.nodes) {
    const group = node.member(partition).group as { callLeader: (typeof node.router.system)['callLeader'] };
    const real = group.callLeader;
    group.callLeader = async (asked, ...rest) => {
      if (asked !== method) return real(asked, ...rest);
      if (when === 'before') await gate;
      const answer = await real(asked, ...rest);
      if (when === 'after') await gate;
      return answer;
    };
  }
  return open;
}

/**
 * Queues the requests that tell a partition's leader to delete a lease's keys (cuts). `next` lets the oldest one
 * through.
 */
function queueCuts(partition: number): { readonly cuts: readonly unknown[]; next(): void } {
  const cuts: unknown[] = [];
  const waiting: (() => void)[] = [];
  for (const node of world.nodes) {
    const group = node.member(partition).group as { callLeader: (typeof node.router.system)['callLeader'] };
    const real = group.callLeader;
    group.callLeader = async (asked, ...rest) => {
      if (asked === PeerMethod.leaseCut) {
        cuts.push(rest[0]);
        await new Promise<void>((resolve) => waiting.push(resolve));
      }
      return real(asked, ...rest);
    };
  }
  return { cuts, next: () => waiting.shift()?.() };
}

/** Keeps proposals of `kind` out of a partition's log until the returned function is called. */
function holdProposals(partition: number, kind: CommandKind): () => void {
  let open = (): void => {};
  const gate = new Promise<void>((resolve) => {
    open = resolve;
  });
  const group = leader(partition).group as { propose: (typeof world.nodes)[0]['router']['system']['propose'] };
  const real = group.propose;
  group.propose = async (asked, ...rest) => {
    if (asked === kind) await gate;
    return real(asked, ...rest);
  };
  return open;
}

describe('attaching', () => {
  it('F1: logs the registration where the lease is stored, then a lease stub in the partition of the key, then the put', async () => {
    await now(lessors[0]!.grant(LEASE, 5));
    const release = holdProposals(HOME, CommandKind.leaseRegister);
    const answer = track(put('2/a'));
    await world.scheduler.advance(50);
    expect(kinds(2)).toEqual([]);
    release();
    await world.scheduler.advance(50);
    expect(answer.value).toBe('ok');
    expect(kinds(HOME)).toEqual([CommandKind.leaseGrant, CommandKind.leaseRegister]);
    expect(kinds(2)).toEqual([CommandKind.leaseStub, CommandKind.put]);
    const { partitions, grantIndex } = leader(HOME).store.lease(LEASE)!;
    expect(partitions).toEqual([2]);
    expect(leader(2).store.leaseStub(LEASE)).toBe(grantIndex);
  });

  it('registers once for concurrent puts, and not at all for later puts or puts in the partition that stores the lease', async () => {
    await now(lessors[0]!.grant(LEASE, 5));
    expect(await now(Promise.all([put('2/a'), put('2/b', LEASE, 0), put('1/a')]))).toEqual({
      value: ['ok', 'ok', 'ok'],
    });
    expect(kinds(2).filter((kind) => kind === CommandKind.leaseStub)).toHaveLength(1);
    const calls = (): number => world.nodes.reduce((sum, n) => sum + n.member(1).calls + n.member(2).calls, 0);
    const before = calls();
    expect(await now(Promise.all([put('2/c'), put('1/b')]))).toEqual({ value: ['ok', 'ok'] });
    expect(calls()).toBe(before);
  });

  it('rejects an unknown lease without logging a registration or a stub', async () => {
    expect(await now(put('2/a', 6n))).toEqual({ value: NOT_FOUND });
    expect(kinds(HOME)).toEqual([]);
    expect(kinds(2)).toEqual([CommandKind.put]);
  });

  it('does not reject a put with a response about its lease from before the grant', async () => {
    const open = holdCalls(HOME, PeerMethod.leaseRegister, 'after');
    const early = await now(put('2a'));
    await now(lessors[0]!.grant(LEASE, 60));
    const late = await now(put('2b', LEASE, 0));
    open();
    await world.scheduler.advance(100);
    expect([NOT_FOUND, 'ok']).toContain(early.value);
    expect([late.value, has('2b')]).toEqual(['ok', true]);
  });

  it('registers nothing with a single partition', async () => {
    build(1, 1);
    await now(lessors[0]!.grant(LEASE, 5));
    expect(await now(put('1/a', LEASE, 0))).toEqual({ value: 'ok' });
    expect(kinds(1)).toEqual([CommandKind.leaseGrant, CommandKind.put]);
    expect(leader(1).calls).toBe(0);
  });

  it('F1: rejects a registration that is applied after the revocation', async () => {
    await now(lessors[0]!.grant(LEASE, 5));
    const release = holdProposals(HOME, CommandKind.leaseRegister);
    const answer = track(put('2/a'));
    await world.scheduler.advance(10);
    await now(lessors[1]!.revoke(LEASE));
    release();
    await world.scheduler.advance(100);
    expect(answer.value).toBe(NOT_FOUND);
    expect(kinds(2)).not.toContain(CommandKind.leaseStub);
  });
});

describe('revocation and expiry', () => {
  beforeEach(async () => {
    await now(lessors[0]!.grant(LEASE, 5));
    await now(Promise.all([put('1/a'), put('2/a'), put('3/a')]));
  });

  it('deletes the keys in all partitions first, and the lease last', async () => {
    expect((await now(lessors[0]!.timeToLive(LEASE, true))).value?.keys.map(String)).toEqual(['1/a', '2/a', '3/a']);
    await world.scheduler.advance(5_000);
    expect(['1/a', '2/a', '3/a'].filter(has)).toEqual([]);
    expect(leader(HOME).store.lease(LEASE)).toBeUndefined();
    expect(leader(2).store.leaseStubCount).toBe(0);
    expect(kinds(HOME).slice(-2)).toEqual([CommandKind.leaseDeleteKeys, CommandKind.leaseForget]);
  });

  it('lists a key that moves to an already queried partition while another is being queried', async () => {
    const { groups } = world.nodes[0]!.router;
    const [two, three] = [groups[1]!.reader, groups[2]!.reader];
    const [first, second] = [two.lease.bind(two), three.lease.bind(three)];
    let hasMoved = false;
    const withMoved = async (read: ReturnType<typeof first>, isHere: boolean) => {
      const found = await read;
      return isHere ? { ...found, keys: [...found.keys, Buffer.from('moved')] } : found;
    };
    two.lease = (id) => withMoved(first(id), hasMoved);
    three.lease = (id) => {
      hasMoved = true;
      return withMoved(second(id), false);
    };
    const { value } = await now(lessors[0]!.keys(LEASE));
    expect(value?.map(String).sort()).toEqual(['1/a', '2/a', '3/a', 'moved']);
  });

  it('inspects keys locally only if all replicas are at the same step of a key move', () => {
    const table = { ...RoutingTable.empty(), version: 1, pending: true, moving: true, step: 1 };
    const { groups } = world.nodes[0]!.router;
    const known = (steps: readonly number[]): boolean | undefined => {
      for (const [i, step] of steps.entries())
        Object.assign(groups[i]!.store, { routing: { table: { ...table, step }, refusesLease: () => false } });
      return lessors[0]!.inspectHere(LEASE, [{ start: '1', end: '3' }])?.isPermitted;
    };
    expect(known([1, 1, 1])).toBe(false);
    expect(known([1, 2, 1])).toBeUndefined();
  });

  it('F3, F5: does not report the lease as gone until the last partition has deleted its keys', async () => {
    const release = holdCalls(3, PeerMethod.leaseCut);
    const revoked = track(lessors[1]!.revoke(LEASE));
    await world.scheduler.advance(200);
    expect(['1/a', '2/a', '3/a'].map(has)).toEqual([false, false, true]);
    const kept = track(lessors[0]!.keepAlive(LEASE));
    const late = track(put('2/b'));
    const atHome = track(put('1/b'));
    const elsewhere = track(put('3/b'));
    await world.scheduler.advance(200);
    expect([revoked, kept, late, atHome, elsewhere]).toEqual([{}, {}, {}, {}, { value: 'ok' }]);
    // F7: keep-alives are not acknowledged meanwhile.
    const asked = await now(leader(HOME).callHere(PeerMethod.leaseKeepAlive, encodeLeaseIds([LEASE])));
    expect(unpackNumbers(asked.value!, KEEP_ALIVE_FIGURES)[0]).toBe(UNDECIDED);
    expect((await now(lessors[0]!.timeToLive(LEASE, false))).value?.ttlSeconds).toBe(0);
    expect((await now(lessors[0]!.list())).value).toEqual([LEASE]);
    // F6: the ID cannot be granted again yet.
    expect((await now(lessors[0]!.grant(LEASE, 5))).error).toBe('etcdserver: lease already exists');
    release();
    await world.scheduler.advance(200);
    expect(revoked.value).toBeDefined();
    expect([kept.value, late.value, atHome.value]).toEqual([0, NOT_FOUND, NOT_FOUND]);
    expect(['1/a', '1/b', '2/a', '2/b', '3/a', '3/b'].filter(has)).toEqual([]);
  });

  it('F5: does not report the lease as gone to a cross-partition transaction that it made fail', async () => {
    const release = holdCalls(3, PeerMethod.leaseCut);
    track(lessors[1]!.revoke(LEASE));
    await world.scheduler.advance(100);
    const wanted = [{ group: world.nodes[0]!.member(HOME).group, leases: [LEASE] }];
    const evaluated = track(lessors[0]!.attempt(wanted, 5_000, async () => ({ error: errors.leaseNotFound() })));
    await world.scheduler.advance(200);
    expect(evaluated).toEqual({});
    release();
    await world.scheduler.advance(200);
    expect(evaluated.value?.error.message).toBe(NOT_FOUND);
  });

  it('is retried after a failure, and resumed by a new leader of the partition that stores the lease', async () => {
    const second = world.cluster(HOME).members[1]!;
    const release = holdCalls(2, PeerMethod.leaseCut);
    const revoked = track(lessors[1]!.revoke(LEASE));
    await world.scheduler.advance(100);
    world.cluster(HOME).elect(second);
    await world.scheduler.advance(100);
    expect([revoked, second.store.lease(LEASE)?.revoking]).toEqual([{}, true]);
    release();
    await world.scheduler.advance(200);
    expect(revoked.value).toBeDefined();
    expect(second.store.lease(LEASE)).toBeUndefined();
    expect(['1/a', '2/a', '3/a'].filter(has)).toEqual([]);
  });

  it('F6: ignores messages for an earlier grant after the ID is granted again', async () => {
    const old = { id: LEASE, grantIndex: leader(2).store.leaseStub(LEASE)! };
    await now(lessors[0]!.revoke(LEASE));
    await now(lessors[0]!.grant(LEASE, 60));
    expect(await now(put('2/new'))).toEqual({ value: 'ok' });
    for (const kind of [CommandKind.leaseRevoking, CommandKind.leaseForget]) {
      await now(leader(HOME).group.propose(kind, encodeLeaseLives([old])));
    }
    await now(leader(2).callHere(PeerMethod.leaseCut, encodeLeaseLives([old])));
    expect(has('2/new')).toBe(true);
    expect(leader(HOME).store.lease(LEASE)?.revoking).toBe(false);
  });

  it('F9: removes a stale stub whose lease no longer exists', async () => {
    await now(leader(2).group.propose(CommandKind.leaseStub, encodeLeaseLives([{ id: 6n, grantIndex: 77 }])));
    leader(2).store.put('2/left', '', 6n);
    await world.scheduler.advance(limits.leaseStubCheckIntervalMs + 100);
    expect(has('2/left')).toBe(false);
    expect(leader(2).store.leaseStub(6n)).toBeUndefined();
  });
});

describe('a lease with keys in several partitions', () => {
  /** The partitions of each cross-partition transaction that was requested. */
  let asked: number[][];
  let failure: Error | undefined;

  beforeEach(async () => {
    asked = [];
    failure = undefined;
    build(3, 2, {
      endLeases: async (groups, leases) => {
        asked.push(groups.map(({ id }) => id));
        if (failure !== undefined) throw failure;
        for (const { id } of groups) {
          const kind = id === HOME ? CommandKind.leaseForget : CommandKind.leaseCut;
          await leader(id).group.propose(kind, leases);
        }
      },
    });
    await now(lessors[0]!.grant(LEASE, 5));
  });

  it('is revoked by one transaction over those partitions', async () => {
    await now(Promise.all([put('3/a'), put('2/a')]));
    expect((await now(lessors[1]!.revoke(LEASE))).value).toBeDefined();
    expect(asked).toEqual([[1, 2, 3]]);
    expect(['2/a', '3/a'].filter(has)).toEqual([]);
  });

  it('includes the partition that stores it in the transaction if that partition has keys', async () => {
    await now(Promise.all([put('1/a'), put('2/a')]));
    await world.scheduler.advance(6_000);
    expect(asked).toEqual([[1, 2]]);
    expect(['1/a', '2/a'].filter(has)).toEqual([]);
  });

  it('needs no transaction if one partition has all the keys', async () => {
    await now(put('2/a'));
    expect((await now(lessors[1]!.revoke(LEASE))).value).toBeDefined();
    expect([asked, has('2/a')]).toEqual([[], false]);
  });

  it('F2: starts the transaction only when no stub can still be appended', async () => {
    await now(put('3/a'));
    const release = holdProposals(2, CommandKind.leaseStub);
    track(put('2/a'));
    await world.scheduler.advance(50);
    const revoked = track(lessors[0]!.revoke(LEASE));
    await world.scheduler.advance(100);
    expect([asked, revoked]).toEqual([[], {}]);
    release();
    await world.scheduler.advance(200);
    expect(asked).toEqual([[1, 2, 3]]);
    expect([has('2/a'), leader(2).store.leaseStubCount]).toEqual([false, 0]);
    expect(revoked.value).toBeDefined();
  });

  it('waits only once for a partition that does not tell its number of keys', async () => {
    await now(Promise.all([put('2/a'), put('3/a')]));
    Object.defineProperty(world.nodes[0]!.member(3).group, 'isHere', { value: false });
    holdCalls(3, PeerMethod.leaseSettle);
    track(lessors[0]!.revoke(LEASE));
    await world.scheduler.advance(limits.leasePartitionWaitMs + 100);
    expect([asked, has('2/a')]).toEqual([[], false]);
  });

  it('is revoked per partition if the transaction fails', async () => {
    failure = new Error('a partition has no leader');
    await now(Promise.all([put('1/a'), put('2/a'), put('3/a')]));
    expect((await now(lessors[1]!.revoke(LEASE))).value).toBeDefined();
    expect(['1/a', '2/a', '3/a'].filter(has)).toEqual([]);
    expect(leader(HOME).store.lease(LEASE)).toBeUndefined();
  });
});

describe('the keys of leases in another partition', () => {
  const KEYS = 10;
  const ids = [3n, 6n, 9n, 12n];

  beforeEach(async () => {
    await now(Promise.all(ids.map((id) => lessors[0]!.grant(id, 5))));
    await now(Promise.all(ids.flatMap((id) => Array.from({ length: KEYS }, (_, i) => put(`2/${id}/${i}`, id)))));
  });

  it('are deleted a few leases at a time, if one request names many', () =>
    withLimits({ leaseCutKeysMax: 2 * KEYS }, async () => {
      const lives = encodeLeaseLives(ids.map((id) => leader(HOME).store.lease(id)!));
      const release = holdProposals(2, CommandKind.leaseCut);
      const proposed = vi.spyOn(leader(2).group, 'propose');
      await now(leader(2).callHere(PeerMethod.leaseCut, lives));
      expect(proposed).toHaveBeenCalledTimes(2);
      release();
      await world.scheduler.advance(100);
      expect(leader(2).store.current.size).toBe(0);
    }));

  it('are deleted if its leader fails to count them', async () => {
    Object.defineProperty(world.nodes[0]!.member(2).group, 'isHere', { value: false });
    const settle = vi.fn(() => Buffer.alloc(0));
    leader(2).group.setLeaderHandler(PeerMethod.leaseSettle, settle);
    await world.scheduler.advance(5_000);
    expect([settle.mock.calls.length > 0, leader(2).store.current.size]).toEqual([true, 0]);
  });
});

describe('leases that each need a turn', () => {
  const KEYS = 10;
  const ids = Array.from({ length: 20 }, (_, i) => LEASE * BigInt(i + 1));
  const last = ids.at(-1)!;
  const fill = (partition: number, id: bigint) =>
    Promise.all(Array.from({ length: KEYS }, (_, i) => put(`${partition}/${id}/${i}`, id)));

  aroundEach((test) => withLimits({ leaseTurnKeys: KEYS }, test));

  beforeEach(async () => {
    await now(Promise.all(ids.map((id) => lessors[0]!.grant(id, 5))));
    await now(Promise.all(ids.map((id) => fill(2, id))));
  });

  const LEADERLESS = { term: 2, leader: 0n, isLeader: false, ready: false };
  it.each([
    ['expire', 'leadership', LEADERLESS],
    ['are revoked', 'leadership', LEADERLESS],
    ['expire', 'isHere', false],
  ])('do not wait for each other if they %s while a partition is unavailable (%s)', async (how, property, value) => {
    await now(Promise.all(ids.map((id) => put(`3/${id}`, id))));
    Object.defineProperty(world.nodes[0]!.member(3).group, property, { value });
    holdCalls(3, PeerMethod.leaseCut);
    if (property === 'isHere') holdCalls(3, PeerMethod.leaseSettle);
    if (how === 'expire') await world.scheduler.advance(5_000);
    else for (const id of ids) track(lessors[0]!.revoke(id));
    await world.scheduler.advance(limits.leasePartitionWaitMs + 100);
    expect([leader(2).store.current.size, leader(3).store.current.size]).toEqual([0, ids.length]);
  });

  it('let a session pass that has disconnected', async () => {
    await world.scheduler.advance(3_700);
    const { value } = await now(lessors[0]!.renew(last));
    await world.scheduler.advance(1);
    lessors[0]!.abandon([{ id: last, renewal: value!.renewal, graceMs: 1_000 }]);
    const ended: bigint[] = [];
    const revoked = (id: bigint): void => void ended.push(id);
    leader(HOME).group.store.observeLeases({ granted() {}, revoking() {}, reset() {}, revoked });
    await world.scheduler.advance(2_000);
    expect(ended.length).toBe(ids.length);
    expect(ended.slice(0, 5)).toContain(last);
  });
});

describe('a lease that is being revoked', () => {
  beforeEach(async () => {
    await now(lessors[0]!.grant(LEASE, 60));
  });

  it('F4: waits for a transaction that is prepared in its own partition and may attach keys to it', async () => {
    await now(put('2/a'));
    // The transaction's revision is below the revocation's, so the leader of a prepared group holds the revocation
    // back.
    leader(HOME).store.txns.prepared = { name: { term: 1, number: 1 }, index: 1 };
    const release = holdProposals(HOME, CommandKind.leaseForget);
    const revoked = track(lessors[0]!.revoke(LEASE));
    await world.scheduler.advance(500);
    expect([revoked, has('2/a')]).toEqual([{}, false]);
    leader(HOME).store.put('1/a', 'evaluated before', LEASE);
    release();
    await world.scheduler.advance(200);
    expect([revoked.value !== undefined, has('1/a')]).toEqual([true, false]);
  });

  it('F6: is not deleted because a partition acknowledges the revocation of an earlier grant of the ID', async () => {
    await now(Promise.all([put('2/a'), put('3/a')]));
    const [second, third] = [queueCuts(2), queueCuts(3)];
    const life = leader(HOME).store.lease(LEASE)!;
    track(lessors[0]!.revoke(LEASE));
    await world.scheduler.advance(100);
    second.next();
    // A transaction that was presumed failed revokes the lease after all, and the ID is granted again.
    await now(leader(3).group.propose(CommandKind.leaseCut, encodeLeaseLives([life])));
    await now(leader(HOME).group.propose(CommandKind.leaseForget, encodeLeaseLives([life])));
    await now(lessors[0]!.grant(LEASE, 60));
    await now(Promise.all([put('2/b'), put('3/b')]));
    const revoked = track(lessors[0]!.revoke(LEASE));
    await world.scheduler.advance(100);
    third.next();
    await world.scheduler.advance(100);
    second.next();
    await world.scheduler.advance(100);
    expect([third.cuts.length, revoked, has('3/b')]).toEqual([2, {}, true]);
    third.next();
    await world.scheduler.advance(100);
    expect([revoked.value !== undefined, has('3/b')]).toEqual([true, false]);
  });
});

describe('a revocation that races with a registration', () => {
  beforeEach(async () => {
    await now(lessors[0]!.grant(LEASE, 60));
  });

  it('F2, F3: logs the removal of a stub that does not exist yet, and a late registration response logs no stub', async () => {
    const answerComes = holdCalls(HOME, PeerMethod.leaseRegister, 'after');
    const answer = track(put('2/a'));
    await world.scheduler.advance(50);
    expect(leader(HOME).store.lease(LEASE)?.partitions).toEqual([2]);
    const revoked = track(lessors[0]!.revoke(LEASE));
    await world.scheduler.advance(100);
    expect(revoked.value).toBeDefined();
    expect(kinds(2)).toEqual([CommandKind.leaseCut]);
    answerComes();
    await world.scheduler.advance(200);
    expect(answer.value).toBe(NOT_FOUND);
    expect(kinds(2)).not.toContain(CommandKind.leaseStub);
  });

  it('F2: appends an already proposed stub before the entry that removes it', async () => {
    const release = holdProposals(2, CommandKind.leaseStub);
    const answer = track(put('2/a'));
    await world.scheduler.advance(50);
    const revoked = track(lessors[0]!.revoke(LEASE));
    await world.scheduler.advance(100);
    expect(revoked).toEqual({});
    release();
    await world.scheduler.advance(200);
    expect(kinds(2).slice(0, 2)).toEqual([CommandKind.leaseStub, CommandKind.leaseCut]);
    expect([answer.value, has('2/a'), leader(2).store.leaseStubCount]).toEqual([NOT_FOUND, false, 0]);
    expect(revoked.value).toBeDefined();
  });

  it('F2: ignores a registration response that was meant for the previous leader', async () => {
    const answerComes = holdCalls(HOME, PeerMethod.leaseRegister, 'after');
    const answer = track(put('2/a'));
    await world.scheduler.advance(50);
    const next = world.cluster(2).members[1]!;
    world.cluster(2).elect(next, [next]);
    await now(lessors[0]!.revoke(LEASE));
    answerComes();
    await world.scheduler.advance(500);
    expect(answer.value).toBe(NOT_FOUND);
    expect(kinds(2)).not.toContain(CommandKind.leaseStub);
  });

  it('F2: retries a registration that was canceled by the revocation of an earlier grant of the ID', async () => {
    const release = holdCalls(HOME, PeerMethod.leaseRegister, 'after');
    const answer = track(put('2/a'));
    await world.scheduler.advance(50);
    await now(leader(2).callHere(PeerMethod.leaseCut, encodeLeaseLives([{ id: LEASE, grantIndex: 0 }])));
    release();
    await world.scheduler.advance(200);
    expect(answer.value).toBe('ok');
    expect(has('2/a')).toBe(true);
  });
});
