// Without faults, sends and timers run in time. One that fails is retried, and holds back nothing.

import assert from 'node:assert/strict';
import type { Call, Task } from '../records.js';
import { DISTANT_MS } from '../sending.js';
import { isSend, type StoredSend, storedSendOf } from '../sends.js';
import { expectResult, type Stage } from './stage.js';

/** The cell whose method sends to the others in an episode. No random step uses it. */
export const RELAY_CELL = 'relay';
/** After the faults, an owner may still back off, or its lane may move. */
const LATE_MS_MAX = 10_000;
const PROMPT_MS_MAX = 400;
/** The pauses after the first two failures together. */
const TWO_RETRIES_MS_MAX = 3_000;

/** The sends and timers at the end of the history. */
export function waitingOf({ records, timeline }: Stage): StoredSend[] {
  return [...timeline.present().values()].filter(isSend).map((change) => storedSendOf(records, change));
}

/** Resolves when all sends and timers have run, except for the distant ones and those that have failed for good. */
export async function expectDeliveries(stage: Stage): Promise<void> {
  const { scene, timeline } = stage;
  const beganMs = scene.nowMs;
  await timeline.catchUp();
  await scene.until(() => {
    scene.enter('the deliveries');
    const left = waitingOf(stage).filter(({ call, isDead }) => !isDead && (call.dueMs ?? 0) < DISTANT_MS);
    for (const { call, record } of left) {
      const dueMs = Math.max(beganMs, (record.dueMs ?? 0) - scene.cluster.world.epochMs);
      assert(scene.nowMs < dueMs + LATE_MS_MAX, `${call.kind} ${call.start} of ${call.cell} does not run`);
    }
    return left.length === 0;
  });
}

/** Has `task` run in `cell` without a caller. Resolves to its send or timer, once that is stored. */
export async function sendBy(
  { scene, records, fleet }: Stage,
  way: 'process' | 'method' | 'timer',
  cell: string,
  task: Task,
  delayMs = scene.pick([0, 200]),
): Promise<Call> {
  const outgoing = way === 'timer' ? { name: `timer${scene.nextId()}`, delayMs, task } : { cell, task };
  const plan =
    way === 'process' ? { task, isSend: true } : { task: { kind: 'forward', outgoing: [outgoing] } as const };
  const call = await fleet.caller.call(way === 'method' ? RELAY_CELL : cell, plan);
  expectResult(call, LATE_MS_MAX, 'which sends');
  return way === 'process' ? call : ([...records.calls.values()].find(({ parent }) => parent === call.run) as Call);
}

/** A send or a timer takes effect within this time after it is due. */
export async function expectRun(stage: Stage, call: Call, withinMs: number): Promise<void> {
  const { scene, timeline } = stage;
  const dueMs = call.dueMs ?? call.startMs;
  await timeline.catchUp();
  await scene.until(() => {
    const hasRun = !waitingOf(stage).some((one) => one.call === call);
    assert(
      hasRun || scene.nowMs < dueMs + withinMs,
      `${call.kind} ${call.start} has not run ${withinMs} ms after its time`,
    );
    return hasRun;
  });
}

export async function failingSends(stage: Stage): Promise<void> {
  const { scene, records, fleet } = stage;
  const cell = scene.pick(records.cells);
  const drawWay = () => scene.pick(['process', 'method', 'timer'] as const);
  const [way, task] = [drawWay(), { kind: 'random' } as const];
  const failing = await sendBy(stage, way, cell, { kind: 'fail', times: 2 });
  for (const later of [way, drawWay(), drawWay()])
    await expectRun(stage, await sendBy(stage, later, cell, task), PROMPT_MS_MAX);
  expectResult(await fleet.caller.call(cell), PROMPT_MS_MAX, 'beside a send that fails');
  await expectRun(stage, failing, TWO_RETRIES_MS_MAX + PROMPT_MS_MAX);
}
