// A busy cell serves its calls in order. An overloaded one keeps a useful rate, starves no call, and recovers.

import assert from 'node:assert/strict';
import type { Call, Task } from '../records.js';
import { expectDeliveries } from './deliveries.js';
import { expectResult, type Stage } from './stage.js';

/** Calls that start this far apart reach the owner in that order. */
const ARRIVAL_MS_MAX = 50;
/** The share of its capacity that an overloaded cell must turn into results. */
const USEFUL_SHARE_MIN = 0.5;
/** An owner stops passing over calls within this time after the last withdrawal. */
const RECOVERY_MS = 2_000;

/** An owner takes the calls from the store only between its commits, each of which lasts `commitMs`, but direct ones at once. */
function expectOrder(calls: readonly Call[], commitMs: number): void {
  for (const { start, startMs, run, isDirect } of calls) {
    const isAhead = (other: Call): boolean => (other.run?.number ?? Number.POSITIVE_INFINITY) < (run?.number ?? 0);
    const leadMs = (other: Call): number => ARRIVAL_MS_MAX + (other.isDirect && !isDirect ? commitMs : 0);
    const passer = calls.find((other) => other.startMs > startMs + leadMs(other) && isAhead(other));
    assert(passer === undefined, `call ${passer?.start} has passed call ${start} in a cell without overload`);
  }
}

/** Several callers each send one call after another, so the backlog never empties. One other call is given up at its turn. */
export async function busyCell({ scene, records, fleet }: Stage): Promise<void> {
  const cell = scene.pick(records.cells);
  const [callers, task] = [scene.pick([5, 8]), { kind: 'slow', ms: scene.pick([30, 60]) } as const];
  const roundMs = callers * task.ms;
  const calls: Call[] = [];
  const loop = async (): Promise<void> => {
    for (let i = 0; i < 6; i++) calls.push(await fleet.caller.call(cell, { task }));
  };
  const giveUp = async (): Promise<void> => {
    await scene.sleep(roundMs * (1 + scene.random.float()));
    await fleet.caller.call(cell, { task: { kind: 'slow', ms: 200 }, limitMs: roundMs + scene.random.below(200) });
  };
  await scene.sleep(RECOVERY_MS);
  await Promise.all([giveUp(), ...Array.from({ length: callers }, loop)]);
  for (const call of calls) expectResult(call, 2 * roundMs + 1_000, 'to a busy cell');
  expectOrder(calls, task.ms);
}

/** Calls arrive faster than the cell can run them, and their callers give up. A few are more patient. */
export async function overloadedCell(stage: Stage): Promise<void> {
  const { scene, records, fleet } = stage;
  const cell = scene.pick(records.cells);
  const task = { kind: 'slow', ms: scene.pick([60, 100]) } as const satisfies Task;
  const [limitMs, directShare] = [scene.pick([1_000, 1_400]), scene.pick([0, 0, 0.5, 1])];
  const send = (): Promise<Call> => {
    const owner = scene.chance(directShare) ? fleet.ownerOf(cell) : undefined;
    return (owner ?? fleet.caller).call(cell, { task, limitMs, isDirect: owner !== undefined });
  };
  const stream = async (gapMs: number, forMs: number): Promise<Call[]> => {
    const calls: Promise<Call>[] = [];
    for (const endMs = scene.nowMs + forMs; scene.nowMs < endMs; await scene.sleep(2 * gapMs * scene.random.float()))
      calls.push(send());
    return Promise.all(calls);
  };
  const patient = async (afterMs: number): Promise<void> => {
    await scene.sleep(afterMs);
    expectResult(await fleet.caller.call(cell, { task, isSend: true }), limitMs, 'a send under overload');
    expectResult(await fleet.caller.call(cell, { task }), 2 * limitMs, 'a patient one under overload');
  };

  // The backlog reaches the callers' limit in the first half.
  const [beganMs, halfMs] = [scene.nowMs, 2.5 * limitMs];
  const [overload] = await Promise.all([stream(task.ms / 2, 2 * halfMs), patient(2 * limitMs), patient(halfMs)]);
  const isInSecondHalf = ({ endMs }: Call): boolean => Math.floor((endMs - beganMs) / halfMs) === 1;
  const useful = overload.filter((call) => call.outcome === 'returned' && isInSecondHalf(call)).length;
  const capacity = halfMs / task.ms;
  scene.trace?.(`the overloaded cell has completed ${useful} of ${capacity} calls`);
  assert(
    useful >= USEFUL_SHARE_MIN * capacity,
    `an overloaded cell has completed ${useful} calls, of ${capacity} possible`,
  );

  const later = await stream(3 * task.ms, RECOVERY_MS);
  // A direct call fails if its lane moves, as the balancer may decide after such a load.
  for (const call of later) if (!call.isDirect) expectResult(call, limitMs, 'after an overload');
  expectOrder(later, task.ms);
  await expectDeliveries(stage);
}
