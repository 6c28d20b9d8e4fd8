// Tests each step of a routing change, with failures and writes between the steps.

import { afterEach, describe, expect, it, vi } from 'vitest';
import {
  RoutingEdit,
  RoutingEdited,
  type RoutingEditInit,
  RoutingFollow,
  RoutingTable,
  type SlotMoveInit,
} from '../../../proto/gen/routing.js';
import { AlarmAction, AlarmRequest, AlarmType, DeleteRangeRequest, PutRequest } from '../../../proto/gen/rpc.js';
import { SlotMap } from '../../../proto/slots.js';
import { testJobs } from '../../../test/support/fakes/jobs.js';
import { MovingCluster } from '../../../test/support/fakes/moving-cluster.js';
import { Scheduler } from '../../../test/support/fakes/scheduler.js';
import { FakeTxnGroup } from '../../../test/support/fakes/txn-group.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { PeerMethod } from '../../multiraft/group-handle.js';
import { type ApplyResult, CommandKind } from '../../mvcc/state-machine-types.js';
import { firstTable, Numbering } from '../../mvcc/tables/routing-record.js';
import { formatRule, parseRule } from '../routing/routing-rules.js';
import { RoutingView } from '../routing/routing-view.js';
import { followRules } from './follow-rules.js';
import { RuleChanges } from './rule-changes.js';

const P = 3;
const RULE = parseRule('cells/ +1');
const ADD = { add: RULE };
const REMOVE = { remove: RULE.prefix };
const bytes = (text: string): Buffer => Buffer.from(text);
const [before, after] = [new SlotMap(P), new SlotMap(P, [RULE])];
/** The partition of all keys under `cells/` when there is no rule. */
const OLD = before.partitionOf(bytes('cells/a'));
/** A key that the rule moves. NEW is its new partition. */
const KEY =
  Array.from({ length: 20 }, (_, i) => `cells/c${i}/x`).find((k) => after.partitionOf(bytes(k)) !== OLD) ?? '';
const NEW = after.partitionOf(bytes(KEY));

interface Tracked {
  value?: RoutingEdited;
  error?: string;
}

class World {
  readonly scheduler: Scheduler;
  readonly system: FakeTxnGroup;
  readonly groups: readonly FakeTxnGroup[];
  readonly changes: RuleChanges;

  static async start(moves = false): Promise<World> {
    const scheduler = new Scheduler();
    const { runtime } = scheduler.host();
    let revision = 10;
    const take = async (count: number): Promise<number> => {
      revision += count;
      return revision - count + 1;
    };
    const open = (id: number): Promise<FakeTxnGroup> =>
      FakeTxnGroup.open({
        id,
        take,
        timers: runtime.timers,
        keyOwnershipOf: (table) => (id === 0 ? undefined : new RoutingView(P, table).belongingTo(id)),
      });
    const [system, ...groups] = await Promise.all(Array.from({ length: P + 1 }, (_, id) => open(id)));
    for (const group of groups) followRules(group, P);
    const world = new World(scheduler, system as FakeTxnGroup, groups, runtime, moves);
    for (const group of [system as FakeTxnGroup, ...groups]) await group.lead();
    return world;
  }

  private constructor(
    scheduler: Scheduler,
    system: FakeTxnGroup,
    groups: readonly FakeTxnGroup[],
    runtime: ConstructorParameters<typeof RuleChanges>[0]['runtime'],
    moves: boolean,
  ) {
    this.scheduler = scheduler;
    this.system = system;
    this.groups = groups;
    const mover = { movePage: async () => 'stuck' as const };
    this.changes = new RuleChanges({
      groups,
      system,
      runtime,
      jobs: testJobs(system, runtime),
      mover: moves ? mover : undefined,
    });
  }

  edit(request: RoutingEditInit): Tracked {
    const outcome: Tracked = {};
    this.system.callLeader(PeerMethod.routingChange, RoutingEdit.encode(request)).then(
      (body) => {
        outcome.value = RoutingEdited.decode(body);
      },
      (error: Error) => {
        outcome.error = error.message;
      },
    );
    return outcome;
  }

  partition(number: number): FakeTxnGroup {
    return this.groups[number - 1] as FakeTxnGroup;
  }

  /** Resolves to the error message, or undefined on success. */
  async put(partition: number, key: string): Promise<string | undefined> {
    const payload = PutRequest.encode({ key: bytes(key), value: bytes('1') });
    const { error } = await this.partition(partition).propose(CommandKind.put, payload);
    return error?.message;
  }

  /** For every group: the version of its table, `?` if it is pending, and its rules. */
  get tables(): string[] {
    const all = [this.system, ...this.groups].map(({ store }) => store.routing.table);
    return all.map((t) => `${t.version}${t.pending ? '?' : ''} ${t.rules.map(formatRule).join()}`.trim());
  }
}

let world: World;
const start = async (moves = false): Promise<World> => {
  world = await World.start(moves);
  return world;
};
afterEach(() => world.changes.close());

const everywhere = (table: string): string[] => Array.from({ length: P + 1 }, () => table);
const MISROUTED = errors.misrouted().message;

describe('a change of the rules', () => {
  it('H2, I11: gets no response from a replica that was discarded while another leader logged the change', async () => {
    await start();
    const group = world.partition(OLD);
    vi.spyOn(group, 'propose').mockResolvedValue({ error: undefined } as ApplyResult);
    const body = RoutingFollow.encode({ table: { version: 1, pending: true, next: [RULE] } });
    await expect(group.callLeader(PeerMethod.routingFollow, body)).rejects.toThrow(errors.leaderChanged().message);
  });

  it('reaches all groups, which then route keys by the new rules', async () => {
    const { scheduler } = await start();
    expect(await world.put(OLD, 'cells/other')).toBeUndefined();
    const payload = DeleteRangeRequest.encode({ key: bytes('cells/other') });
    await world.partition(OLD).propose(CommandKind.deleteRange, payload);
    const added = world.edit(ADD);
    await scheduler.settle();
    expect(added.value).toMatchObject({ keys: 0, table: { version: 1, pending: false } });
    expect(world.tables).toEqual(everywhere('1 cells/ +1'));
    expect([await world.put(OLD, KEY), await world.put(NEW, KEY)]).toEqual([MISROUTED, undefined]);
  });

  it('is rejected without effect if it would move existing keys', async () => {
    const { scheduler } = await start();
    await world.put(OLD, KEY);
    const added = world.edit(ADD);
    await scheduler.settle();
    expect(added.value).toMatchObject({ keys: 1, example: bytes(KEY), table: { version: 0 } });
    expect(world.tables).toEqual(everywhere('0'));
  });

  it('that removes a rule is also rejected if it would move existing keys', async () => {
    const { scheduler } = await start();
    world.edit(ADD);
    await scheduler.settle();
    await world.put(NEW, KEY);
    const removed = world.edit(REMOVE);
    await scheduler.settle();
    expect(removed.value?.keys).toBe(1);
    await world.partition(NEW).propose(CommandKind.deleteRange, DeleteRangeRequest.encode({ key: bytes(KEY) }));
    const again = world.edit(REMOVE);
    await scheduler.settle();
    expect(again.value).toMatchObject({ keys: 0, table: { rules: [] } });
    expect(world.tables).toEqual(everywhere('2'));
  });

  it('H1, H2: is dropped if a conflicting key is put before the partition logs the change, which blocks further such puts', async () => {
    const { scheduler } = await start();
    const old = world.partition(OLD);
    // The partition reports no conflicting key; one is then put before the change reaches its log.
    const { callLeader } = old;
    let requested = 0;
    old.callLeader = async (method, body) => {
      if (method === PeerMethod.routingFollow && ++requested === 2) await world.put(OLD, KEY);
      return callLeader.call(old, method, body);
    };
    const added = world.edit(ADD);
    await scheduler.settle();
    expect(added.value).toMatchObject({ keys: 1, table: { version: 1, rules: [] } });
    expect(world.tables).toEqual(everywhere('1'));
    expect(await world.put(OLD, KEY)).toBeUndefined();
  });

  it('H2: is dropped if a partition does not respond; that partition catches up later', async () => {
    const { scheduler } = await start();
    const late = world.partition(NEW);
    late.cutOff = true;
    const added = world.edit(ADD);
    await scheduler.settle();
    // Meanwhile no partition accepts the key.
    expect(world.tables[0]).toBe('1?');
    expect(await world.put(OLD, KEY)).toBe(MISROUTED);
    await scheduler.advance(limits.allPartitionsTimeoutMs);
    expect(added.error).toBe(errors.routingCheckTimedOut().message);
    expect(await world.put(OLD, KEY)).toBeUndefined();
    await late.heal();
    await scheduler.advance(limits.leaderCallTimeoutMs + limits.notifyRetryMs);
    expect(world.tables).toEqual(everywhere('1'));
  });

  it('is committed or dropped by the next leader when the first one fails', async () => {
    const { scheduler, system } = await start();
    world.partition(1).cutOff = true;
    const added = world.edit(ADD);
    await scheduler.settle();
    expect(world.tables[0]).toBe('1?');
    system.depose(false);
    await world.partition(1).heal();
    await scheduler.settle();
    expect(world.tables[0]).toBe('1?');
    await system.lead();
    await scheduler.settle();
    expect(added.error).toBe(errors.leaderChanged().message);
    expect(world.tables).toEqual(everywhere('1 cells/ +1'));
  });

  it('completes even if the system group briefly rejects proposals under backpressure', async () => {
    const { scheduler, system } = await start();
    const { propose } = system;
    let routes = 0;
    system.propose = async (kind, ...rest) => {
      if (kind === CommandKind.route && ++routes === 2) throw errors.tooManyRequests();
      return propose.call(system, kind, ...rest);
    };
    const added = world.edit(ADD);
    await scheduler.advance(limits.notifyRetryMs);
    expect(added.value).toMatchObject({ keys: 0, table: { version: 1, pending: false } });
    expect(world.tables).toEqual(everywhere('1 cells/ +1'));
  });

  it('H6: records no former locations of keys while the first partition owns all keys', async () => {
    const { scheduler, system } = await start();
    const first = firstTable([], true) ?? RoutingTable.empty();
    await system.propose(CommandKind.route, RoutingTable.encode(first));
    const added = world.edit(ADD);
    await scheduler.settle();
    expect(added.value?.table).toMatchObject({ version: 2, pending: false, past: [] });
  });

  it('waits for the previous change, in a bounded queue', async () => {
    const { scheduler } = await start();
    const rules = Array.from({ length: limits.routingChangesWaitingMax + 1 }, (_, i) => parseRule(`r${i}/ +1`));
    const all = rules.map((add) => world.edit({ add }));
    await scheduler.settle();
    expect(all.map(({ error }) => error).filter((error) => error !== undefined)).toEqual([
      errors.tooManyRequests().message,
    ]);
    expect(world.system.store.routing.table.rules).toHaveLength(limits.routingChangesWaitingMax);
    expect(new Set(world.tables).size).toBe(1);
  });

  it('is resent to the partitions by every new leader, and a partition with a newer table ignores it', async () => {
    const { scheduler, system } = await start();
    const late = world.partition(OLD);
    world.edit(ADD);
    await scheduler.settle();
    late.lost.add(PeerMethod.routingFollow);
    system.depose(false);
    await system.lead();
    late.lost.clear();
    await scheduler.advance(limits.notifyRetryMs);
    const { log } = late;
    expect(log.length).toBe(late.store.appliedIndex);
    expect(world.tables).toEqual(everywhere('1 cells/ +1'));
  });
});

describe('while the first partition owns all keys and assigns revisions', () => {
  const grown = async (): Promise<World> => {
    await start(true);
    const first = RoutingTable.encode(firstTable([], true) ?? RoutingTable.empty());
    for (const group of [world.system, ...world.groups]) await group.propose(CommandKind.route, first);
    return world;
  };
  const numbering = (): number[] =>
    [world.system, world.partition(1)].map(({ store }) => store.routing.table.numbering);

  it.each<[string, RoutingEditInit]>([
    ['the sequencer takes over', { settle: true }],
    ['a rule is added', ADD],
  ])('I11: %s without reading any key', async (_, request) => {
    const { scheduler } = await grown();
    const { store } = world.partition(1);
    store.keys = () => {
      throw new Error('this takes longer than anybody waits');
    };
    const edited = world.edit(request);
    await scheduler.settle();
    expect(edited.value?.table).toMatchObject({ version: 2, pending: false });
  });

  it('I11: the sequencer starts above all revisions that the first partition has assigned', async () => {
    const { scheduler, system } = await grown();
    await world.put(1, 'a');
    const { propose } = system;
    let given = 0;
    system.propose = (kind, ...rest) => {
      if (kind === CommandKind.raiseBound) given = world.partition(1).store.revision;
      return propose.call(system, kind, ...rest);
    };
    world.edit({ settle: true });
    await scheduler.settle();
    expect(given).toBeGreaterThan(10);
    expect(system.store.revisionBound).toBe(given);
  });

  it('I11: the next leader completes the switch to the sequencer if the first fails between the two steps', async () => {
    const { scheduler, system } = await grown();
    world.partition(1).lost.add(PeerMethod.routingFollow);
    world.edit({ settle: true });
    await scheduler.settle();
    expect(numbering()).toEqual([Numbering.passing, Numbering.first]);
    system.depose(false);
    world.partition(1).lost.clear();
    await scheduler.advance(limits.leaderCallTimeoutMs);
    await system.lead();
    await scheduler.settle();
    expect(numbering()).toEqual([Numbering.settled, Numbering.settled]);
  });

  it.each<[string, SlotMoveInit, () => Error]>([
    ['to a partition that does not exist', { from: 1, to: P + 1 }, errors.noSuchPartition],
    ['from an empty partition, to itself', { from: 2, to: 2, all: false }, errors.partitionEmpty],
    ['from an empty partition', { from: 2, to: 1, all: true }, errors.partitionEmpty],
  ])('I11: the first partition keeps assigning revisions after an invalid move %s', async (_, slots, why) => {
    const { scheduler } = await grown();
    const edited = world.edit({ slots });
    await scheduler.settle();
    expect(edited.error).toBe(why().message);
    expect(numbering()).toEqual([Numbering.first, Numbering.first]);
  });

  it('I11: the first partition keeps assigning revisions while an alarm blocks key moves', async () => {
    const { scheduler, system } = await grown();
    await system.propose(
      CommandKind.alarm,
      AlarmRequest.encode({ action: AlarmAction.ACTIVATE, alarm: AlarmType.CORRUPT }),
    );
    const edited = world.edit({ slots: { from: 1, to: 2 } });
    await scheduler.settle();
    expect(edited.error).toBe(errors.moveBlockedByAlarm().message);
    expect(numbering()).toEqual([Numbering.first, Numbering.first]);
  });
});

it('a cluster with a fixed single partition rejects a split', async () => {
  const scheduler = new Scheduler();
  const { runtime } = scheduler.host();
  const only = await FakeTxnGroup.open({ id: 1, take: async () => 1, timers: runtime.timers });
  const changes = new RuleChanges({ groups: [only], system: only, runtime, jobs: testJobs(only, runtime) });
  await only.lead();
  const requested = only.callLeader(PeerMethod.routingChange, RoutingEdit.encode({ slots: { from: 1, to: 2 } }));
  await expect(requested).rejects.toThrow(errors.onePartition().message);
  changes.close();
});

describe('H8: unused partitions', () => {
  const begun = async (): Promise<MovingCluster> => {
    const cluster = await MovingCluster.start();
    const table = { version: 1, slots: [{ first: 0, partition: 1 }], holdersKnown: true };
    for (const group of [cluster.system, ...cluster.groups])
      await group.propose(CommandKind.route, RoutingTable.encode(table));
    return cluster;
  };
  const logged = ({ log }: FakeTxnGroup): number => log.length;
  const tableOf = ({ store }: FakeTxnGroup): RoutingTable => store.routing.table;

  it('stay quiescent while keys move between others, even under a new leader, and catch up when they get keys', async () => {
    const cluster = await begun();
    const { scheduler, system } = cluster;
    const [one, two, three] = cluster.groups as [FakeTxnGroup, FakeTxnGroup, FakeTxnGroup];
    const before = logged(three);
    cluster.edit({ slots: { from: 1, to: 2 } });
    await scheduler.advance(1_000);
    system.depose(false);
    await system.lead();
    cluster.edit({ slots: { from: 2, to: 1, all: true } });
    await scheduler.advance(1_000);
    expect([one, two, three].map((group) => tableOf(group).version)).toEqual([3, 3, 1]);
    expect(logged(three)).toBe(before);
    cluster.edit({ slots: { from: 1, to: 3 } });
    await scheduler.advance(1_000);
    expect(tableOf(three)).toEqual(tableOf(system));
    expect(tableOf(three)).toMatchObject({ version: 4, pending: false });
    cluster.close();
  });

  it('learn that a change which would have given them keys was dropped', async () => {
    const cluster = await begun();
    const [one, , three] = cluster.groups as [FakeTxnGroup, FakeTxnGroup, FakeTxnGroup];
    const { callLeader } = one;
    one.callLeader = async (method, body) => {
      if (tableOf(cluster.system).pending) throw errors.timeout();
      return callLeader.call(one, method, body);
    };
    const edited = cluster.edit({ slots: { from: 1, to: 3 } });
    await cluster.scheduler.advance(limits.allPartitionsTimeoutMs);
    expect(edited.error).toBe(errors.routingCheckTimedOut().message);
    expect(tableOf(three)).toMatchObject({ version: 2, pending: false });
    cluster.close();
  });
});

describe('an invalid edit', () => {
  it.each<[string, RoutingEditInit, string]>([
    [
      'another rule for a prefix',
      { add: { ...RULE, segments: 2 } },
      'rule "cells/ +1" already exists: remove it first',
    ],
    ['a prefix without its slash', { add: { prefix: bytes('cells'), segments: 1 } }, 'must end with a "/"'],
    ['no segments', { add: { prefix: bytes('x/'), segments: 0 } }, 'the minimum is +1'],
    [
      'the removal of a rule that does not exist',
      { remove: bytes('x/') },
      'no routing rule for "x/": the rules are "cells/ +1"',
    ],
  ])('%s', async (_, request, why) => {
    const { scheduler } = await start();
    world.edit(ADD);
    await scheduler.settle();
    const edited = world.edit(request);
    await scheduler.settle();
    expect(edited.error).toContain(why);
    expect(world.tables).toEqual(everywhere('1 cells/ +1'));
  });

  it('is a no-op if the rule already exists or the initial rules are already set', async () => {
    const { scheduler } = await start();
    world.edit({ first: true, rules: [RULE] });
    await scheduler.settle();
    const all = [ADD, { first: true, rules: [parseRule('x/ +1')] }, { ...ADD, countsOnly: true }].map((r) =>
      world.edit(r),
    );
    await scheduler.settle();
    expect(all.map(({ value }) => [value?.keys, value?.table?.version])).toEqual([
      [0, 1],
      [0, 1],
      [0, 1],
    ]);
  });
});
