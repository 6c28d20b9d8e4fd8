// One call, send or timer crashes each process that runs it. It must fail with an error that says so, and the calls around it must succeed.

import assert from 'node:assert/strict';
import { MethodError } from '../../../../../src/client/index.js';
import { INHERITING_OWNERS_MAX } from '../crashes.js';
import { type Call, CRASHES_OWNER } from '../records.js';
import { sendBy, waitingOf } from './deliveries.js';
import { expectResult, type Stage } from './stage.js';

const PATIENCE_MS = 50_000;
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

/** A send or a timer has no caller, so it must stay in the store with the error. */
async function crashWithoutCaller(stage: Stage, cell: string, expectBound: () => void): Promise<void> {
  await sendBy(stage, stage.scene.pick(['process', 'method', 'timer']), cell, CRASH);
  await stage.scene.until(() => {
    expectBound();
    return waitingOf(stage).some(({ call, record }) => call.task === CRASH && record.failed === true);
  });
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
