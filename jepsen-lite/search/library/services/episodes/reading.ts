// Once nothing changes any more, followers, copies and queries must all reach the latest state, and write nothing.

import assert from 'node:assert/strict';
import type { Seen } from '../records.js';
import type { Stage } from './stage.js';

/** Time for a watch to notice a lost connection or a restore, and to resume. */
const CATCH_UP_MS_MAX = 30_000;

export async function expectCurrentReads({ scene, records, fleet, timeline }: Stage): Promise<void> {
  scene.enter('the last reads');
  const dueMs = scene.nowMs + CATCH_UP_MS_MAX;
  const reaches = (what: string, see: () => Promise<Seen>): Promise<void> =>
    scene.until(async () => {
      const [seen, present] = [await see(), timeline.present()];
      const [stale] = [...seen].find(([key, value]) => value?.toString() !== present.get(key)?.value) ?? [];
      assert(stale === undefined || scene.nowMs < dueMs, `${what} stays at an old value of ${stale}`);
      return stale === undefined;
    });

  for (const { reader } of fleet.all) {
    for (const follower of reader.followers) {
      const { start, key, values } = follower;
      // NaN stands for no value yet.
      const last = (): number | undefined => (values.length === 0 ? Number.NaN : values.at(-1));
      await reaches(`follower ${start}`, async () => new Map(reader.followers.has(follower) ? [[key, last()]] : []));
    }
    reader.stopFollowing();
  }

  const cell = scene.pick(records.cells);
  await reaches(`a peek from ${cell}`, async () => {
    const call = await fleet.caller.call(cell, { task: { kind: 'peek' } });
    assert(call.run !== undefined, `call ${call.start}, which peeks, has failed: ${call.error}`);
    return new Map(call.run.steps.flatMap((step) => (step.kind === 'peek' ? [...step.seen] : [])));
  });

  const before = await timeline.catchUp();
  await Promise.all(fleet.all.map(({ reader }) => reader.query(scene.pick(records.cells), 'must succeed')));
  await timeline.catchUp();
  // Meanwhile lanes may move, workers report their load, and owners move the wake-ups that have come.
  const written = timeline.history.find(
    ({ key, revision, value, meaning }) =>
      revision > before &&
      value !== undefined &&
      !meaning?.kind.startsWith('wake') &&
      !/^mark$|\/\.group\/|\/owner$/.test(key),
  );
  assert(written === undefined, `${written?.key} was written while there were only queries`);
}
