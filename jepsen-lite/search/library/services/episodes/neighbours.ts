// One cell has trouble. The calls and sends of the others, which share its lane and its requests, must take effect without delay.

import assert from 'node:assert/strict';
import { Code, RpcError } from '../../../../../src/client/index.js';
import { itemsOf, LONERS, NEIGHBOURS } from '../keys.js';
import { METHOD_TIMEOUT_MS } from '../method.js';
import type { Call, Task } from '../records.js';
import { expectRun, sendBy } from './deliveries.js';
import { expectResult, type Stage } from './stage.js';

const [TROUBLED, ...BESIDE] = NEIGHBOURS;
const OTHERS = [...BESIDE, ...LONERS];
/** Less than a slow method takes. */
const PROMPT_MS_MAX = 200;
const CONTENDED_ID = 'k0';
const BRIEF = { kind: 'slow', ms: 0 } as const;

/** Each with the codes of the errors that its call may get. Without any, the call succeeds. */
const TROUBLES = {
  slow: { task: { kind: 'slow', ms: METHOD_TIMEOUT_MS - 10 }, codes: [] },
  hanging: { task: { kind: 'slow', ms: 1_000 * METHOD_TIMEOUT_MS }, codes: [Code.aborted] },
  conflicting: { task: { kind: 'read', key: itemsOf(TROUBLED) + CONTENDED_ID, ms: 10 }, codes: [Code.aborted] },
  iterating: { task: { kind: 'scan', ms: 10 }, codes: [Code.aborted] },
  refused: { task: { kind: 'refused', times: 1_000 }, codes: [Code.notFound, Code.invalidArgument] },
} satisfies Record<string, { task: Task; codes: readonly Code[] }>;

function expectOutcome({ start, outcome, error }: Call, name: keyof typeof TROUBLES): void {
  const codes: readonly Code[] = TROUBLES[name].codes;
  const isExpected =
    outcome === 'returned'
      ? name !== 'hanging' && name !== 'refused'
      : error instanceof RpcError && codes.includes(error.code);
  assert(isExpected, `the ${name} call ${start} has ended with ${error ?? 'a result'}`);
}

async function meet(stage: Stage, name: keyof typeof TROUBLES): Promise<void> {
  const { scene, fleet } = stage;
  const { caller } = fleet;
  const endMs = scene.nowMs + METHOD_TIMEOUT_MS;
  const repeat = async (gapMs: number, action: () => Promise<unknown>): Promise<void> => {
    for (; scene.nowMs < endMs; await scene.sleep(gapMs)) await action();
  };
  const callOthers = (): Promise<unknown> =>
    Promise.all(
      OTHERS.map(async (cell) => {
        // A method that takes as long as the troubled one commits at about the same time.
        const task = name === 'conflicting' || name === 'iterating' ? ({ kind: 'slow', ms: 10 } as const) : BRIEF;
        if (scene.chance(0.15)) return expectRun(stage, await sendBy(stage, 'process', cell, task), 2 * PROMPT_MS_MAX);
        expectResult(await caller.call(cell, { task }), PROMPT_MS_MAX, `beside a ${name} one in another cell`);
      }),
    );
  await Promise.all([
    repeat(50, async () => expectOutcome(await caller.call(TROUBLED, { task: TROUBLES[name].task }), name)),
    repeat(50, callOthers),
    name === 'conflicting' && repeat(3, () => caller.write(TROUBLED, CONTENDED_ID)),
    // Only the comparison of the whole collection notices a value that is added during an iteration.
    name === 'iterating' && repeat(7, () => caller.write(TROUBLED, CONTENDED_ID, 'items', scene.chance(0.5))),
  ]);
}

export async function troubledNeighbour(stage: Stage): Promise<void> {
  const { scene, fleet } = stage;
  // The first call of a process and of a lane needs a lease and a watch.
  await Promise.all([TROUBLED, ...OTHERS].map((cell) => fleet.caller.call(cell, { task: BRIEF })));
  for (const name of Object.keys(TROUBLES) as (keyof typeof TROUBLES)[]) {
    scene.trace?.(`trouble: ${name}`);
    await meet(stage, name);
  }
}
