// Key moves between partitions, with concurrent writes (section I of docs/design/rules.md).

import { afterEach, describe, expect, it, vi } from 'vitest';
import { AlarmAction, AlarmRequest, AlarmType, CompactionRequest, LeaseGrantRequest } from '../../proto/gen/rpc.js';
import { TxnName, TxnOutcome, TxnState } from '../../proto/gen/txn.js';
import { homeOfLease, SlotMap } from '../../proto/slots.js';
import { MovingCluster, PARTITIONS } from '../../test/support/fakes/moving-cluster.js';
import { track } from '../../test/support/fakes/txn-cluster.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { PeerMethod } from '../multiraft/group-handle.js';
import { encodeLeaseLives } from '../mvcc/format/command.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { parseRule } from '../placement/routing/routing-rules.js';
import { sleep } from '../runtime/sleep.js';

const bytes = (text: string): Buffer => Buffer.from(text);
const even = new SlotMap(PARTITIONS);
const MISROUTED = errors.misrouted().message;
const LONG_MS = 60_000;

let cluster: MovingCluster;
afterEach(() => cluster.close());

/**
 * Starts a cluster and writes `count` keys to partition 1. Each key is hashed in full, so they can move independently.
 */
async function start(count: number): Promise<string[]> {
  cluster = await MovingCluster.start();
  return cluster.fill(count);
}

const ownerOf = (key: string): number =>
  new SlotMap(PARTITIONS, [], cluster.system.store.routing.table.slots).partitionOf(bytes(key));

/** Collects the number of keys in each page but the last. */
function pagesMoved(): readonly number[] {
  const { routing } = cluster.system.store;
  const pages: number[] = [];
  let before = 0;
  routing.onChange(() => {
    if (routing.table.step > 0) pages.push(routing.table.keysMoved - before);
    before = routing.table.keysMoved;
  });
  return pages;
}

describe('a split', () => {
  it.each([
    ['small', 10, [32, 64, 128], 4],
    ['large', 5_000, [1, 3, 6], 10],
  ])('doubles its pages while they are fast, with %s values', async (_, valueBytes, firstPages, pagesMax) => {
    for (const key of await start(600)) await cluster.put(1, key, 'v'.repeat(valueBytes));
    const moved = pagesMoved();
    cluster.edit({ slots: { from: 1, to: 3, all: true } });
    await cluster.scheduler.advance(LONG_MS);
    expect(cluster.partition(3).store.keyCount).toBe(600);
    expect(moved.slice(0, 3)).toEqual(firstPages);
    expect(moved.length).toBeLessThanOrEqual(pagesMax);
  });

  it('doubles its pages for a new rule too, although only one of the sources has keys to move', async () => {
    await start(0);
    for (let i = 0; i < 300; i++) await cluster.put(even.partitionOf(bytes('cells/')), `cells/${i}/x`);
    const moved = pagesMoved();
    cluster.edit({ add: parseRule('cells/ +1') });
    await cluster.scheduler.advance(LONG_MS);
    expect(moved.slice(0, 3)).toEqual([1, 2, 4].map((factor) => factor * Math.ceil(32 / PARTITIONS)));
  });

  it('moves half of the slots to another partition, with their keys unchanged', async () => {
    const keys = await start(1_200);
    const before = keys.map((key) => cluster.partition(1).store.current(key)?.kv);
    const split = cluster.edit({ slots: { from: 1, to: 3 } });
    await cluster.scheduler.advance(LONG_MS);
    expect(split.value?.table).toMatchObject({ pending: true, moving: true });
    for (const { store } of [cluster.system, ...cluster.groups]) {
      expect(store.routing.table).toMatchObject({ version: 1, pending: false, moving: false });
    }
    expect(keys.filter((key) => `${cluster.placesOf(key)}` !== `${ownerOf(key)}`)).toEqual([]);
    const moved = keys.filter((key) => ownerOf(key) === 3);
    expect(moved.length).toBeGreaterThan(500);
    expect(moved.length).toBeLessThan(700);
    expect(keys.map((key) => cluster.partition(ownerOf(key)).store.current(key)?.kv)).toEqual(before);
    expect([await cluster.put(1, moved[0] as string), await cluster.put(3, moved[0] as string)]).toEqual([
      MISROUTED,
      undefined,
    ]);
    expect(cluster.partition(3).store.current(moved[0] as string)?.kv).toMatchObject({ version: 2 });
  });

  it.each([1, 3])('keeps its pages small if partition %i is slow to apply them', async (id) => {
    await start(600);
    const { timers } = cluster.scheduler.host().runtime;
    const group = cluster.partition(id);
    const propose = group.propose.bind(group);
    group.propose = async (kind, payload, ...rest) => {
      if (kind === CommandKind.txnCommit) await sleep(timers, payload.length / 100);
      return propose(kind, payload, ...rest);
    };
    const moved = pagesMoved();
    cluster.edit({ slots: { from: 1, to: 3, all: true } });
    await cluster.scheduler.advance(LONG_MS);
    expect(cluster.partition(3).store.keyCount).toBe(600);
    expect(Math.max(...moved)).toBe(limits.movePageBaseKeys);
  });

  it('reads no keys to learn that a page is applied, because finding one that leaves may take a long scan', async () => {
    await start(600);
    const group = cluster.partition(1);
    const callLeader = group.callLeader.bind(group);
    let requests = 0;
    group.callLeader = (method, ...rest) => {
      if (method === PeerMethod.txnMove) requests++;
      return callLeader(method, ...rest);
    };
    const moved = pagesMoved();
    cluster.edit({ slots: { from: 1, to: 3, all: true } });
    await cluster.scheduler.advance(LONG_MS);
    // For each page, one request reads ahead and one fetches the keys.
    expect(requests).toBe(2 * (moved.length + 1));
  });

  it('reports whether anything else was written between two pages', async () => {
    const keys = await start(10);
    const { transactions } = cluster;
    const movePage = transactions.movePage.bind(transactions);
    const alone: boolean[] = [];
    transactions.movePage = async (plan) => {
      if (alone.length === 2) await cluster.put(1, keys.at(-1) as string);
      return movePage({ ...plan, keysMax: 2, onApplied: ({ isAlone }) => void alone.push(isAlone) });
    };
    cluster.edit({ slots: { from: 1, to: 3, all: true } });
    await cluster.scheduler.advance(LONG_MS);
    expect(alone).toEqual([false, true, false, true]);
  });

  it('I2: writes a key to its old partition until it has moved, and to its new one afterwards', async () => {
    const keys = await start(1_200);
    cluster.edit({ slots: { from: 1, to: 3, all: true } });
    await cluster.scheduler.settle();
    const { table } = cluster.system.store.routing;
    expect(table).toMatchObject({ pending: true, step: 1 });
    const [first, last] = [keys[0], keys.at(-1)] as [string, string];
    expect([await cluster.put(1, first), await cluster.put(3, first)]).toEqual([MISROUTED, undefined]);
    expect([await cluster.put(3, last), await cluster.put(1, last)]).toEqual([MISROUTED, undefined]);
    expect([first, last].map((key) => cluster.router.routes.forPut(bytes(key)).id)).toEqual([3, 1]);
    expect(cluster.router.routes.forRange(bytes(first), Buffer.alloc(0)).map(({ id }) => id)).toEqual([1, 3]);
    await cluster.scheduler.advance(LONG_MS);
    expect(keys.map((key) => cluster.placesOf(key))).toEqual(keys.map(() => [3]));
    expect(cluster.partition(1).store.keyCount).toBe(0);
  });

  it('I5: can be canceled only before the first key has moved', async () => {
    const keys = await start(10);
    cluster.partition(2).cutOff = true;
    const split = cluster.edit({ slots: { from: 1, to: 3, all: true } });
    await cluster.scheduler.advance(limits.allPartitionsTimeoutMs);
    expect(split.error).toBe(errors.routingCheckTimedOut().message);
    expect(cluster.system.store.routing.table).toMatchObject({ pending: false, slots: [] });
    await cluster.partition(2).heal();
    await cluster.scheduler.advance(LONG_MS);
    expect(keys.map((key) => cluster.placesOf(key))).toEqual(keys.map(() => [1]));
    expect(await cluster.put(1, keys[0] as string)).toBeUndefined();
  });

  it('I5: is canceled if a partition does not log it, even right after another split', async () => {
    const keys = await start(10);
    cluster.edit({ slots: { from: 1, to: 3, all: true } });
    await cluster.scheduler.settle();
    expect(cluster.system.store.routing.table).toMatchObject({ pending: false, version: 1 });
    // This partition reports its conflicting keys, but never learns that the change has started.
    const silent = cluster.partition(2);
    const callLeader = silent.callLeader.bind(silent);
    let asked = 0;
    silent.callLeader = (method, body) =>
      method === PeerMethod.routingFollow && ++asked > 1 ? new Promise(() => {}) : callLeader(method, body);
    const back = cluster.edit({ slots: { from: 3, to: 1, all: true } });
    await cluster.scheduler.advance(limits.allPartitionsTimeoutMs);
    expect(back.error).toBe(errors.routingCheckTimedOut().message);
    expect(keys.map((key) => cluster.placesOf(key))).toEqual(keys.map(() => [3]));
    expect(keys.map(ownerOf)).toEqual(keys.map(() => 3));
  });

  it('H6: records past slot assignments until they are compacted, and then only the partitions that had keys', async () => {
    await start(1);
    const move = async (from: number, to: number) => {
      cluster.edit({ slots: { from, to, all: true } });
      await cluster.scheduler.advance(LONG_MS);
      return cluster.system.store.routing.table.past;
    };
    const compact = async (revision: number): Promise<void> => {
      const payload = CompactionRequest.encode({ revision });
      for (const group of cluster.groups) await group.propose(CommandKind.compact, payload);
    };
    const [first] = await move(1, 3);
    const until = first?.until ?? 0;
    await compact(until);
    expect(await move(3, 2)).toMatchObject([first, {}]);
    await compact(until + 1);
    const past = await move(2, 3);
    expect(past).toMatchObject([{ until, slots: [], partitions: first?.partitions }, {}, {}]);
    expect(first?.slots).not.toEqual([]);
    // Compacted assignments are merged into one entry, which lasts until the latest of them ended.
    const last = past.at(-1)?.until ?? 0;
    await compact(last + 1);
    expect(await move(3, 1)).toMatchObject([{ until: last, slots: [], partitions: [1, 3, 2] }, {}]);
  });

  it('does not start during an alarm, and is canceled if an alarm is raised before the first keys move', async () => {
    const keys = await start(10);
    const alarm = (action: AlarmAction) =>
      cluster.system.propose(
        CommandKind.alarm,
        AlarmRequest.encode({ action, memberID: 1n, alarm: AlarmType.CORRUPT }),
      );
    await alarm(AlarmAction.ACTIVATE);
    const refused = cluster.edit({ slots: { from: 1, to: 3 } });
    await cluster.scheduler.settle();
    expect(refused.error).toBe(errors.moveBlockedByAlarm().message);
    await alarm(AlarmAction.DEACTIVATE);
    cluster.partition(3).lost.add(PeerMethod.txnMove);
    cluster.edit({ slots: { from: 1, to: 3 } });
    await cluster.scheduler.advance(1_000);
    expect(cluster.system.store.routing.table).toMatchObject({ moving: true, step: 0 });
    await alarm(AlarmAction.ACTIVATE);
    await cluster.scheduler.advance(LONG_MS);
    for (const { store } of [cluster.system, ...cluster.groups]) {
      expect(store.routing.table).toMatchObject({ pending: false, moving: false, slots: [] });
    }
    expect(keys.map((key) => cluster.placesOf(key))).toEqual(keys.map(() => [1]));
  });

  it('waits for an alarm to clear if it is raised after the first keys have moved', async () => {
    const keys = await start(300);
    cluster.edit({ slots: { from: 1, to: 3, all: true } });
    await cluster.scheduler.settle();
    const alarm = (action: AlarmAction) =>
      cluster.system.propose(CommandKind.alarm, AlarmRequest.encode({ action, alarm: AlarmType.CORRUPT }));
    await alarm(AlarmAction.ACTIVATE);
    await cluster.scheduler.advance(LONG_MS);
    expect(cluster.system.store.routing.table).toMatchObject({ moving: true, step: 1 });
    await alarm(AlarmAction.DEACTIVATE);
    await cluster.scheduler.advance(LONG_MS);
    expect(keys.map((key) => cluster.placesOf(key))).toEqual(keys.map(() => [3]));
  });

  it('I5: continues under the next leader, even if a partition does not respond to that leader', async () => {
    const keys = await start(1_200);
    cluster.edit({ slots: { from: 1, to: 3, all: true } });
    await cluster.scheduler.settle();
    const page = vi.spyOn(cluster.transactions, 'leasesToMove');
    cluster.system.depose(false);
    await cluster.scheduler.advance(5_000);
    expect(page, 'of one who leads no more').not.toHaveBeenCalled();
    expect(cluster.placesOf(keys.at(-1) as string)).toEqual([1]);
    cluster.partition(2).lost.add(PeerMethod.routingFollow);
    await cluster.system.lead();
    await cluster.scheduler.advance(LONG_MS);
    expect(keys.map((key) => cluster.placesOf(key))).toEqual(keys.map(() => [3]));
  });
});

describe('a rule', () => {
  it('moves the affected keys when it is added and when it is removed', async () => {
    await start(0);
    const home = even.partitionOf(bytes('cells/x'));
    const keys = Array.from({ length: 20 }, (_, i) => `cells/c${i}/x`);
    for (const key of keys) await cluster.put(home, key);
    cluster.edit({ add: parseRule('cells/ +1') });
    await cluster.scheduler.advance(LONG_MS);
    const ruled = new SlotMap(PARTITIONS, [parseRule('cells/ +1')]);
    expect(keys.map((key) => cluster.placesOf(key))).toEqual(keys.map((key) => [ruled.partitionOf(bytes(key))]));
    cluster.edit({ remove: bytes('cells/') });
    await cluster.scheduler.advance(LONG_MS);
    expect(keys.map((key) => cluster.placesOf(key))).toEqual(keys.map(() => [home]));
  });
});

it('limits a batch of moved keys to the size limit plus one value, however many source partitions there are', async () => {
  await start(0);
  const size = 200 * 1024;
  const rule = parseRule('cells/ +1');
  cluster.edit({ add: rule });
  await cluster.scheduler.advance(LONG_MS);
  const ruled = new SlotMap(PARTITIONS, [rule]);
  const keys = Array.from({ length: 18 }, (_, i) => `cells/c${i}/x`);
  for (const key of keys) await cluster.put(ruled.partitionOf(bytes(key)), key, 'v'.repeat(size));
  const pages: number[] = [];
  const { propose } = cluster.system;
  cluster.system.propose = (kind, payload, ...rest) => {
    if (kind === CommandKind.txnDecide) pages.push(payload.length);
    return propose.call(cluster.system, kind, payload, ...rest);
  };
  cluster.edit({ remove: rule.prefix });
  await cluster.scheduler.advance(LONG_MS);
  expect(keys.map((key) => cluster.placesOf(key))).toEqual(keys.map(() => [even.partitionOf(bytes('cells/'))]));
  expect(pages.length).toBeGreaterThan(5);
  expect(Math.max(...pages)).toBeLessThan(limits.movePageBytes + size + 10_000);
});

describe('leases', () => {
  it('I3: a batch of moved keys stops before the first of several keys whose lease the destination does not know', async () => {
    const keys = await start(3);
    await cluster.partition(1).propose(CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID: 9n, TTL: 60 }));
    for (const key of keys.slice(1)) await cluster.put(1, key, 'leased', 9n);
    cluster.edit({ slots: { from: 1, to: 3, all: true } });
    await cluster.scheduler.advance(5_000);
    expect(keys.map((key) => cluster.placesOf(key))).toEqual([[3], [1], [1]]);
  });

  it('I3: a key stays until its new partition knows its lease', async () => {
    const [key = ''] = await start(1);
    const ID = 9n;
    expect(homeOfLease(ID, PARTITIONS)).toBe(1);
    await cluster.partition(1).propose(CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID, TTL: 60 }));
    await cluster.put(1, key, 'leased', ID);
    const { grantIndex = 0 } = cluster.partition(1).store.lease(ID) ?? {};
    cluster.edit({ slots: { from: 1, to: 3, all: true } });
    await cluster.scheduler.advance(5_000);
    expect(cluster.placesOf(key)).toEqual([1]);
    const ahead = track(cluster.transactions.leasesToMove(cluster.plan));
    await cluster.scheduler.settle();
    expect(ahead.value?.map(({ group, leases }) => [group.id, leases])).toEqual([[3, [ID]]]);
    await cluster.partition(3).propose(CommandKind.leaseStub, encodeLeaseLives([{ id: ID, grantIndex }]));
    await cluster.scheduler.advance(5_000);
    expect(cluster.placesOf(key)).toEqual([3]);
    expect(cluster.partition(3).store.leaseKeys(ID).map(String)).toEqual([key]);
    expect(cluster.partition(1).store.leaseKeys(ID)).toEqual([]);
  });
});

it('I3: a key whose lease is gone is not attached to a later lease with that ID, however often it moves', async () => {
  await start(0);
  const key = Array.from({ length: 20 }, (_, i) => `loose${i}`).find((k) => even.partitionOf(bytes(k)) === 1) ?? '';
  const [ID, name] = [9n, { term: 0, number: 1 }];
  const home = cluster.partition(1);
  const revision = await cluster.take(1);
  const came = { createRevision: 2, modRevision: 2, version: 1, isLoose: true };
  const changes = [{ key: bytes(key), lease: ID, came }];
  await home.propose(CommandKind.txnPrepare, TxnName.encode(name));
  const outcome = TxnOutcome.encode({ name, state: TxnState.COMMITTED, revision, changes });
  await home.propose(CommandKind.txnCommit, outcome, LONG_MS, 0, { revision });
  await home.propose(CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID, TTL: 60 }));
  cluster.edit({ slots: { from: 1, to: 3, all: true } });
  await cluster.scheduler.advance(LONG_MS);
  expect([cluster.placesOf(key), cluster.partition(3).store.leaseKeys(ID)]).toEqual([[3], []]);
});
