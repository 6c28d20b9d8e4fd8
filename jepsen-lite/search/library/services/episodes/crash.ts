// One call, send or timer crashes each process that runs it. It must fail with an error that says so, and the calls around it must succeed.

import assert from 'node:assert/strict';
import { MethodError } from '../../../../../src/client/index.js';
import { INHERITING_OWNERS_MAX } from '../crashes.js';
import { type Call, CRASHES_OWNER } from '../records.js';
import { expectRun, sendBy, waitingOf } from './deliveries.js';
import { expectResult, type Stage } from './stage.js';

const PATIENCE_MS = 50_000;
const REQUEUED_MS_MAX = 2_000;
const CRASH = { kind: 'crash' } as const;

/** Repeats a direct call on each new owner, as a router does. */
async function route({ scene, fleet }: Stage, cell: string, expectBound: () => void): Promise<Call> {
  const id = `routed${scene.nextId()}`;
  for (; ; await scene.sleep(100)) {
    const call = await fleet.ownerOf(cell)?.call(cell, { task: CRASH, id, isDirect: true });
    if (call?.outcome === 'no effect') return call;
    expectBound();
  }
}

/** A send or a timer has no caller, so it must become a dead letter. It runs once an operator requeues it. */
async function crashWithoutCaller(stage: Stage, cell: string, expectBound: () => void): Promise<void> {
  const { scene, records, fleet } = stage;
  const call = await sendBy(stage, scene.pick(['process', 'method', 'timer']), cell, CRASH);
  await scene.until(() => {
    expectBound();
    return waitingOf(stage).some((send) => send.call === call && send.isDead);
  });
  if (scene.chance(0.3)) return;
  records.requeued.add(call);
  const id = call.kind === 'timer' ? `timers/${call.name}` : `sends/act/${call.name}`;
  assert(await fleet.caller.service.requeue(cell, id), `the dead letter ${id} was not requeued`);
  await expectRun(stage, call, scene.nowMs - (call.dueMs ?? call.startMs) + REQUEUED_MS_MAX);
}

export async function crashingCall(stage: Stage): Promise<void> {
  const { scene, records, fleet } = stage;
  const cell = scene.pick(records.cells);
  const since = scene.nextId();
  const expectBound = (): void => {
    const crashes = [...records.runs.values()].filter(({ call }) => call.start > since && call.task.kind === 'crash');
    assert(crashes.length <= 1 + INHERITING_OWNERS_MAX, `one call has crashed ${crashes.map(({ worker }) => worker)}`);
  };
  const innocent = async (): Promise<void> => {
    await scene.sleep(scene.random.float() * scene.pick([10, 10, 3_000]));
    const target = scene.pick([cell, ...records.cells]);
    const task = { kind: 'slow', ms: scene.pick([0, 20]) } as const;
    const call = await fleet.caller.call(target, { task, limitMs: PATIENCE_MS });
    // The process of another cell may end twice while this call runs. crashes.ts checks that.
    if (target === cell || !isBlamed(call)) expectResult(call, PATIENCE_MS, 'beside one that crashes');
  };
  const guilty = async (): Promise<void> => {
    await scene.sleep(5);
    if (scene.chance(0.3)) return crashWithoutCaller(stage, cell, expectBound);
    const call = await (scene.chance(0.3)
      ? route(stage, cell, expectBound)
      : fleet.caller.call(cell, { task: CRASH, limitMs: PATIENCE_MS }));
    expectBound();
    assert(isBlamed(call), `call ${call.start} crashes its owners, and was told: ${call.error}`);
  };
  await Promise.all([guilty(), ...Array.from({ length: 8 }, innocent)]);
}

const isBlamed = ({ error }: Call): boolean => error instanceof MethodError && error.code === CRASHES_OWNER;
