// Nobody calls for minutes. Idle cells leave their workers' memory while calls and sends race with that, and results expire.

import assert from 'node:assert/strict';
import { type Call, IDLE_MS, RESULT_MS } from '../records.js';
import { expectRun, sendBy } from './deliveries.js';
import { expectResult, type Stage } from './stage.js';
import { removeSends } from './tidying.js';

/** A stranded call would wait until its caller repeats the request, after two seconds. */
const WAKE_MS_MAX = 1_500;
/** A lease lasts up to 30 seconds longer than its keys need. */
const EXPIRY_MS_MAX = RESULT_MS + 32_000;

async function sleepUntil({ scene }: Stage, atMs: number): Promise<void> {
  while (scene.nowMs < atMs) {
    scene.enter('the silence');
    await scene.sleep(Math.min(30_000, atMs - scene.nowMs + 1e-3));
  }
}

/** Resolves to one successful call for each cell. They restart the time after which their cells are idle. */
async function callAll(stage: Stage): Promise<Call[]> {
  const { scene, records, fleet } = stage;
  await removeSends(stage);
  const calls = await Promise.all(
    records.cells.map((cell) => fleet.caller.call(cell, { id: `last${scene.nextId()}` })),
  );
  for (const call of calls) expectResult(call, WAKE_MS_MAX, 'before a silence');
  return calls;
}

/** Calls a cell, or sends to it, at about the moment at which its owner unloads it. */
async function raceWithUnloading(stage: Stage, last: Call): Promise<void> {
  const { scene, fleet } = stage;
  const offsetMs = scene.random.float() * scene.pick([-40, -6, -6, 4, 30, 500]);
  const way = scene.pick(['call', 'call', 'process', 'method', 'timer'] as const);
  const task = { kind: 'slow', ms: scene.pick([0, 50]) } as const;
  await sleepUntil(stage, last.endMs + IDLE_MS + offsetMs);
  if (way !== 'call') return expectRun(stage, await sendBy(stage, way, last.cell, task), WAKE_MS_MAX);
  const caller = scene.pick([fleet.caller, ...fleet.all]);
  const call = await caller.call(last.cell, { task });
  expectResult(call, WAKE_MS_MAX, 'to a cell that leaves memory');
}

/** A timer runs although its cell has been idle for longer than it stays in memory. */
async function outlastIdleness(stage: Stage, { cell }: Call): Promise<void> {
  const delayMs = IDLE_MS + stage.scene.pick([-2, 2, 1_000, 40_000]);
  const timer = await sendBy(stage, 'timer', cell, { kind: 'slow', ms: 0 }, delayMs);
  await sleepUntil(stage, timer.startMs + delayMs);
  await expectRun(stage, timer, WAKE_MS_MAX);
}

export async function idleCells(stage: Stage): Promise<void> {
  await Promise.all(
    (await callAll(stage)).map((call) => (stage.scene.chance(0.4) ? outlastIdleness : raceWithUnloading)(stage, call)),
  );
}

export async function expiringResults(stage: Stage): Promise<void> {
  const { scene, records, fleet, timeline } = stage;
  const calls = await callAll(stage);
  const [beganMs, revision] = [scene.nowMs, await timeline.catchUp()];
  const repeat = async ({ cell, id }: Call): Promise<Call> => {
    const call = await fleet.caller.call(cell, { id });
    expectResult(call, WAKE_MS_MAX, 'after a silence');
    return call;
  };

  await sleepUntil(stage, beganMs + RESULT_MS - 5_000);
  const stayer = records.cells.find((cell) => fleet.all.some(({ worker }) => worker?.owned.includes(cell)));
  assert(stayer === undefined, `the idle cell ${stayer} has not left the memory of its worker`);
  for (const call of calls) assert((await repeat(call)).run === call.run, `the result of ${call.id} has expired early`);

  await sleepUntil(stage, beganMs + EXPIRY_MS_MAX);
  for (const change of timeline.present().values()) {
    const expires = ['result', 'call', 'attempts'].includes(change.meaning?.kind ?? '');
    assert(!expires || change.revision > revision, `${change.key} has not expired`);
  }
  for (const call of calls) assert((await repeat(call)).run !== call.run, `the result of ${call.id} has not expired`);
}
