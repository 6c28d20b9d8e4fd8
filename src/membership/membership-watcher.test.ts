import { describe, expect, it } from 'vitest';
import { MemberQuery, PeerLineage } from '../../proto/gen/peer.js';
import { Member } from '../../proto/gen/rpc.js';
import { Scheduler } from '../../test/support/fakes/scheduler.js';
import { errors } from '../errors.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import type { PeerAddress, Transport } from '../multiraft/transport/transport.js';
import { RoutingRecord } from '../mvcc/tables/routing-record.js';
import { NO_CONF } from '../raft/conf-change.js';
import type { Runtime } from '../runtime/ports.js';
import { MembershipWatcher } from './membership-watcher.js';

const CLUSTER = 0xc1n;
const url = (n: number): string => `http://n${n}:2380`;

function scene(initial: readonly PeerAddress[] = [], readIndex = async (): Promise<number> => 0) {
  const member = (n: number, name = `n${n}`) => ({ ...Member.empty(), ID: BigInt(n), name, peerURLs: [url(n)] });
  const table = {
    members: new Map([member(1), member(2), member(4, '')].map((m) => [m.ID, m])),
    leaving: new Set<bigint>(),
    removed: new Set([3n]),
    zones: new Map<bigint, string>(),
    version: 1,
  };
  const routing = new RoutingRecord();
  const store = { memberTable: table, confState: { ...NO_CONF, voters: [1n, 2n, 9n] }, routing };
  const updates: PeerAddress[][] = [];
  const leadership = { leader: 1n };
  const admission = { fits: ({ incarnationId }: PeerLineage) => incarnationId === 0n };
  const scheduler = new Scheduler();
  // With every peer connected, the watcher contacts none.
  const peers = { get: () => ({ up: true }) };
  let removals = 0;
  let changes = 0;
  const following = new MembershipWatcher({
    clusterId: CLUSTER,
    self: 1n,
    partitions: 4,
    grows: false,
    system: { store, readIndex, leadership } as unknown as GroupHandle,
    transport: { admission, peers, update: (all: PeerAddress[]) => void updates.push(all) } as unknown as Transport,
    runtime: scheduler.host().runtime as Runtime,
    initial,
    electionMs: 1_000,
    onLeaving: () => {},
    onChanged: () => void changes++,
    onRemoved: () => void removals++,
  });
  const sendQuery = (query: object) =>
    following.answer({
      clusterId: 0n,
      memberId: 0n,
      peerUrls: [],
      partitions: 0,
      hasRoutingRules: false,
      routingRules: [],
      knowsGrowing: true,
      join: undefined,
      repair: undefined,
      toMemberId: 0n,
      challenge: undefined,
      loginRevision: 0,
      ...query,
    });
  return {
    following,
    scheduler,
    leadership,
    table,
    updates,
    sendQuery,
    removals: () => removals,
    changes: () => changes,
  };
}

describe('a node that queries a member', () => {
  it('gets its own ID and the member list', () => {
    expect(scene().sendQuery({ peerUrls: [url(4)] })).toEqual({
      clusterId: CLUSTER,
      memberId: 4n,
      partitions: 4,
      grows: false,
      members: [1, 2, 4].map((n) => ({ memberId: BigInt(n), peerUrls: [url(n)] })),
    });
    expect(scene().sendQuery({ peerUrls: [url(4)], partitions: 4 })).toMatchObject({ memberId: 4n });
  });

  it.each([
    ['of another cluster', { clusterId: 5n, memberId: 4n }, 'cluster ID mismatch'],
    ['that has not been added', { peerUrls: [url(5)] }, 'kvctl member add NAME --peer-urls=http://n5:2380'],
    ['with only some of its URLs', { peerUrls: [url(4), url(5)] }, 'no member of the cluster has the peer URLs'],
    ['with the URLs of the queried member', { peerUrls: [url(1)] }, 'no member of the cluster'],
    [
      'with other routing rules',
      { peerUrls: [url(4)], hasRoutingRules: true, routingRules: ['cells/ +1'] },
      'are none, not "cells/ +1": start this node without --routing-rules',
    ],
    [
      'with a different number of partitions',
      { peerUrls: [url(4)], partitions: 2 },
      'start this node without --partitions 2',
    ],
    ['that ran before and has lost its data', { peerUrls: [url(2)] }, 'run "kvctl member remove 2" and add it again'],
  ])('%s is refused', (_, query, why) => {
    expect(scene().sendQuery(query).refused).toContain(why);
  });

  it('learns whether it has been removed', () => {
    expect(scene().sendQuery({ clusterId: CLUSTER, memberId: 3n }).removed).toBe(true);
    expect(scene().sendQuery({ clusterId: CLUSTER, memberId: 2n }).removed).toBe(false);
  });
});

describe('a report that this member was removed', () => {
  it.each([
    ['is ignored from one peer while a quorum serves the member', [2n, 2n], true, 0],
    ['counts from two peers', [2n, 4n], true, 1],
    ['counts from one peer if no quorum responds', [2n], false, 1],
  ])('%s', async (_, reporters, hasQuorum, expected) => {
    const { following, removals } = scene([], () =>
      hasQuorum ? Promise.resolve(0) : Promise.reject(errors.timeout()),
    );
    for (const id of reporters) following.toldRemoved(id);
    await new Promise(setImmediate);
    expect(removals()).toBe(expected);
  });
});

describe('a node that watches the member table', () => {
  const first = [2, 3, 9, 8].map((n) => ({ id: BigInt(n), addresses: [`first${n}:1`] }));

  it('uses the members and addresses in the table as its peers', () => {
    const { following } = scene(first);
    expect(following.peers()).toEqual([
      { id: 2n, addresses: ['n2:2380'] },
      // A voter that has not published itself keeps its initial address.
      { id: 9n, addresses: ['first9:1'] },
      { id: 4n, addresses: ['n4:2380'] },
    ]);
  });

  it('detects when the table differs from its bootstrap flags', () => {
    const founders = [1, 2, 4].map((n) => ({ id: BigInt(n), addresses: [`n${n}:2380`] }));
    const same = scene(founders);
    same.table.removed.clear();
    same.following.follow();
    expect(same.changes()).toBe(0);
    for (const peers of [founders.slice(1), founders.map((p) => ({ ...p, addresses: ['x:1'] }))]) {
      const { following, table, changes } = scene(peers);
      table.removed.clear();
      following.follow();
      table.version++;
      following.follow();
      expect(changes()).toBe(1);
    }
    const one = scene(founders);
    one.following.follow();
    expect(one.changes()).toBe(1);
  });

  it('updates the transport when the table changes, and reports its own removal once', () => {
    const { following, table, updates, removals } = scene();
    following.follow();
    following.follow();
    expect(updates).toHaveLength(1);
    table.version++;
    table.removed.add(1n);
    following.follow();
    table.version++;
    following.follow();
    expect(updates).toHaveLength(3);
    expect(removals()).toBe(1);
  });
});

describe('a node that another member contacts', () => {
  function contact(following: MembershipWatcher, query: Partial<MemberQuery>, lineage: Partial<PeerLineage> = {}) {
    following.contacted(
      { ...MemberQuery.empty(), clusterId: CLUSTER, memberId: 5n, peerUrls: [url(5)], ...query },
      { ...PeerLineage.empty(), toMemberId: 1n, ...lineage },
    );
  }

  it('adds the addresses to those that it knows, while it has no leader', () => {
    const { following, leadership, updates } = scene();
    contact(following, { memberId: 6n });
    leadership.leader = 0n;
    contact(following, {});
    for (const n of [7, 8, 2, 8]) contact(following, { memberId: 2n, peerUrls: [url(n)] });
    contact(following, { memberId: 4n, peerUrls: [url(9)] });
    expect(updates.at(-1)).toEqual([
      { id: 2n, addresses: ['n2:2380', 'n7:2380', 'n8:2380'] },
      { id: 4n, addresses: ['n4:2380', 'n9:2380'] },
      { id: 5n, addresses: ['n5:2380'] },
    ]);
  });

  it('keeps the addresses until it has a leader and its table lists the member', async () => {
    const { following, scheduler, leadership, updates } = scene();
    const dialed = () => updates.at(-1)?.flatMap(({ addresses }) => addresses);
    following.start();
    leadership.leader = 0n;
    contact(following, {});
    contact(following, { memberId: 2n, peerUrls: [url(7)] });
    await scheduler.advance(2_000);
    expect(dialed()).toEqual(['n2:2380', 'n7:2380', 'n4:2380', 'n5:2380']);
    leadership.leader = 5n;
    await scheduler.advance(2_000);
    expect(dialed()).toEqual(['n2:2380', 'n4:2380', 'n5:2380']);
  });

  it.each([
    ['belongs to another cluster', { clusterId: 5n }, {}],
    ['belongs to another incarnation', {}, { incarnationId: 7n }],
    ['expects another member at this address', {}, { toMemberId: 3n }],
    ['has been removed', { memberId: 3n }, {}],
    ['sends no URLs, as earlier releases do', { peerUrls: [] }, {}],
  ])('ignores one that %s', (_, query, lineage) => {
    const { following, leadership } = scene();
    leadership.leader = 0n;
    contact(following, query, lineage);
    expect(following.peers().map(({ id }) => id)).toEqual([2n, 4n]);
  });
});
