// Once the last timers are cancelled and the dead letters discarded, the cells must keep nothing but their values and results.

import assert from 'node:assert/strict';
import { expectDeliveries, waitingOf } from './deliveries.js';
import type { Stage } from './stage.js';

/** An owner may still back off, or its lane may move. */
const TIDY_MS_MAX = 10_000;

/** Resolves when no send or timer is left. */
export async function removeSends(stage: Stage): Promise<void> {
  const { records, fleet } = stage;
  await expectDeliveries(stage);
  for (const [cell, sends] of Map.groupBy(waitingOf(stage), ({ call }) => call.cell)) {
    const discarded = sends.filter(({ isDead, call }) => isDead && (call.kind === 'send' || stage.scene.chance(0.5)));
    const names = sends.filter((send) => !discarded.includes(send)).map(({ call }) => call.name as string);
    const { outcome, error } = await fleet.caller.call(cell, { task: { kind: 'cancel', names } });
    assert(outcome === 'returned', `the timers of ${cell} could not be cancelled: ${error}`);
    for (const { call } of discarded) records.discarded.add(call);
    assert.equal(await fleet.caller.service.discardAll(cell), discarded.length, `${cell} has other dead letters`);
  }
}

export async function expectNoLeftovers(stage: Stage): Promise<void> {
  const { scene, timeline } = stage;
  await removeSends(stage);
  scene.enter('the leftovers');
  const dueMs = scene.nowMs + TIDY_MS_MAX;
  await timeline.catchUp();
  await scene.until(() => {
    const left = timeline
      .present()
      .values()
      .find(({ meaning }) => {
        if (meaning === undefined || ['call', 'result', 'attempts'].includes(meaning.kind)) return false;
        // Nothing names a wake-up with an ID, so it stays until its time.
        return !(
          meaning.kind === 'wake-up' &&
          meaning.name !== '' &&
          meaning.ms > scene.cluster.world.epochMs + scene.nowMs
        );
      });
    assert(left === undefined || scene.nowMs < dueMs, `${left?.key} is left behind`);
    return left === undefined;
  });
}
