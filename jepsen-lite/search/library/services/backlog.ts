// Gives one cell more sends than its owner keeps in memory, so that it reads them in pages. sends.ts checks their order.

import type { Stage } from './episodes/stage.js';
import type { Outgoing, Task } from './records.js';

/** Beyond the first page, beyond the window's 256 sends, and beyond its bytes. */
const SHAPES = [
  { calls: 2, sendsPerCall: 20, paddingBytes: 0 },
  { calls: 4, sendsPerCall: 80, paddingBytes: 0 },
  { calls: 4, sendsPerCall: 5, paddingBytes: 60_000 },
];
const SENDS_OF_PROCESS = 20;
/** No lane has this key, so it may be in another partition than the cell. */
const FOREIGN_KEY = 'foreign';

/** Resolves when the calls that send have ended, whatever their outcome. */
export async function buildBacklog({ scene, records, fleet }: Stage): Promise<void> {
  const [cell, source] = [scene.pick(records.cells), scene.pick(records.cells)];
  const { calls, sendsPerCall, paddingBytes } = scene.pick(SHAPES);
  // The cell needs about half a second for all of them, so that they meet the round's disturbance.
  const ms = 500 / (calls * sendsPerCall);
  const drawTask = (): Task => {
    if (scene.chance(0.02)) return { kind: 'fail', times: 1 };
    return scene.chance(0.1) ? { kind: 'read', key: FOREIGN_KEY, ms } : { kind: 'slow', ms };
  };
  scene.trace?.(`backlog: ${calls} times ${sendsPerCall} sends from ${source} to ${cell}`);
  const sendFromMethods = async (): Promise<void> => {
    for (let i = 0; i < calls; i++) {
      const outgoing = Array.from({ length: sendsPerCall }, (): Outgoing => ({ cell, paddingBytes, task: drawTask() }));
      await fleet.caller.call(source, { task: { kind: 'forward', outgoing } });
      await scene.sleep(scene.random.float() * scene.pick([0, 0, 200]));
    }
  };
  const sendFromProcess = async (): Promise<void> => {
    const endMs = scene.nowMs + 5_000;
    for (let i = 0; i < SENDS_OF_PROCESS && scene.nowMs < endMs; i++)
      await fleet.caller.call(cell, { isSend: true, task: drawTask() });
  };
  await Promise.all([sendFromMethods(), sendFromProcess()]);
}
