import { afterEach, describe, expect, it } from 'vitest';
import type { RoutingEditInit } from '../../../proto/gen/routing.js';
import { AlarmAction, AlarmRequest, AlarmType } from '../../../proto/gen/rpc.js';
import { FakeContext } from '../../../test/support/fakes/call.js';
import { MovingCluster } from '../../../test/support/fakes/moving-cluster.js';
import { Scheduler } from '../../../test/support/fakes/scheduler.js';
import { track } from '../../../test/support/fakes/txn-cluster.js';
import { errors } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import { limits } from '../../limits.js';
import { PeerMethod } from '../../multiraft/group-handle.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { parseRule } from '../../placement/routing/routing-rules.js';
import { retryPauses } from '../../runtime/retry.js';
import { RoutingEdits } from './routing-edits.js';

const auth = { callerOf: () => ({ user: '', since: 0, isServer: false }) };
const SPLIT = { slots: { from: 1, to: 2 } };

/** A call context with `deadlineMs` left until its deadline. */
const contextOf = (deadlineMs?: number): FakeContext =>
  Object.assign(new FakeContext(Buffer.alloc(0), {}), { deadlineMs });

it.each([
  [true, 'is refused at once', 1],
  [false, 'waits for them', 11],
])('while other keys move, a change with noWait %s %s', async (noWait, _, asks) => {
  const scheduler = new Scheduler();
  const { runtime } = scheduler.host();
  let asked = 0;
  const callLeader = (): Promise<never> => {
    asked++;
    return Promise.reject(errors.keysMoving());
  };
  const store = { routing: { onChange: () => {} } };
  const edits = new RoutingEdits({
    auth,
    router: { system: { callLeader, store } },
    runtime,
  } as unknown as NodeServices);
  const context = contextOf();
  const refused = edits.ask(SPLIT, noWait, context).catch((error: Error) => error);
  await scheduler.advance(500);
  expect(asked).toBe(asks);
  context.cancel();
  await scheduler.advance(100);
  expect(await refused).toEqual(errors.keysMoving());
  // The error must not be retryable, or clients would retry it automatically.
  expect(errors.keysMoving().retryable).toBe(false);
});

describe('near the deadline', () => {
  /** Submits `request` to a leader that rejects it with `refusal`. */
  async function asked(request: RoutingEditInit, deadlineMs: number, refusal: Error) {
    const scheduler = new Scheduler();
    const timeoutsMs: number[] = [];
    const callLeader = (_method: number, _body: Uint8Array, timeoutMs: number): Promise<never> => {
      timeoutsMs.push(timeoutMs);
      return Promise.reject(refusal);
    };
    const system = { callLeader, store: { routing: { onChange: () => {} } } };
    const services = { auth, router: { system }, runtime: scheduler.host().runtime } as unknown as NodeServices;
    const outcome = track(new RoutingEdits(services).ask(request, false, contextOf(deadlineMs)));
    await scheduler.advance(deadlineMs);
    return { error: outcome.error, leastMs: Math.min(...timeoutsMs) };
  }

  it.each([150, 1_020])(
    'of %i ms, a request goes to the leader only if there is time for its response',
    async (deadlineMs) => {
      const { error, leastMs } = await asked(SPLIT, deadlineMs, errors.keysMoving());
      expect(error).toBe(errors.keysMoving().message);
      expect(leastMs).toBeGreaterThanOrEqual(retryPauses.backgroundMs);
    },
  );

  it('a count that times out does not report that keys may move', async () => {
    const { error } = await asked({ add: parseRule('k/ +1'), countsOnly: true }, 1_000, errors.timeout());
    expect(error).toBe(errors.timeout().message);
  });
});

describe('the client learns the outcome of', () => {
  let cluster: MovingCluster;
  let edits: RoutingEdits;
  afterEach(() => cluster.close());

  const start = async (): Promise<void> => {
    cluster = await MovingCluster.start();
    const { router } = cluster;
    edits = new RoutingEdits({ auth, router, runtime: cluster.scheduler.host().runtime } as unknown as NodeServices);
    await cluster.fill(250);
  };
  const ask = (request: RoutingEditInit, noWait: boolean, deadlineMs?: number) => {
    const context = contextOf(deadlineMs);
    return track(edits.ask(request, noWait, context).then((edited) => edits.whenDone(edited, noWait, context)));
  };
  /** Runs `fn` after the change has begun and before any key has moved. */
  const whenBegun = (fn: () => Promise<unknown>): void => {
    const group = cluster.partition(1);
    const { callLeader } = group;
    group.callLeader = async (method, body) => {
      if (method === PeerMethod.routingFollow && cluster.system.store.routing.table.moving) await fn();
      return callLeader.call(group, method, body);
    };
  };
  const raiseAlarm = () =>
    cluster.system.propose(
      CommandKind.alarm,
      AlarmRequest.encode({ action: AlarmAction.ACTIVATE, alarm: AlarmType.CORRUPT }),
    );

  it.each([
    ['a split', true, SPLIT],
    ['a split', false, SPLIT],
    ['a rule', true, { add: parseRule('k/ +1') }],
    ['a rule', false, { add: parseRule('k/ +1') }],
  ])('%s that an alarm stops before the first key has moved, with noWait %s', async (_, noWait, request) => {
    await start();
    whenBegun(raiseAlarm);
    const asked = ask(request, noWait);
    await cluster.scheduler.advance(1_000);
    expect(cluster.system.store.routing.table).toMatchObject({ version: 1, pending: false, rules: [], slots: [] });
    expect(asked).toEqual({ error: errors.moveBlockedByAlarm().message });
  });

  it('a change that the next leader aborts', async () => {
    await start();
    cluster.partition(1).lost.add(PeerMethod.txnMove);
    const asked = ask(SPLIT, true);
    await cluster.scheduler.advance(200);
    cluster.system.depose(false);
    cluster.partition(2).lost.add(PeerMethod.routingFollow);
    await cluster.system.lead();
    await cluster.scheduler.advance(limits.allPartitionsTimeoutMs);
    expect(asked).toEqual({ error: errors.routingCheckTimedOut().message });
  });

  it('a change that has moved its first keys, which is when noWait returns', async () => {
    await start();
    const { routing } = cluster.system.store;
    routing.onChange(() => {
      if (routing.table.step > 0) cluster.partition(1).lost.add(PeerMethod.txnMove);
    });
    const asked = ask(SPLIT, true);
    await cluster.scheduler.advance(retryPauses.backgroundMs);
    expect(asked.value).toMatchObject({ rules: [], pending: true });
  });

  it.each([true, false])(
    'a change that neither starts moving keys nor aborts in time, as unknown: noWait %s',
    async (noWait) => {
      await start();
      cluster.partition(1).lost.add(PeerMethod.txnMove);
      const asked = ask(SPLIT, noWait, 2_000);
      await cluster.scheduler.advance(2_000);
      expect(asked).toEqual({ error: errors.routingOutcomeUnknown().message });
    },
  );

  it('a completed change, even if the next one has begun', async () => {
    await start();
    const asked = ask(SPLIT, false);
    const { routing } = cluster.system.store;
    while (routing.table.pending || routing.table.version === 0) await cluster.scheduler.advance(1);
    cluster.edit({ slots: { from: 2, to: 3 } });
    await cluster.scheduler.advance(retryPauses.backgroundMs);
    expect(routing.table.version).toBe(2);
    expect(asked.value).toEqual({ rules: [], pending: false });
  });
});
