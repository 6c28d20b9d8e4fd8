// Random forced promotions in both directions, each followed by a rejoin under writes, compactions and crashes.

import { expect, it } from 'vitest';
import { tightValues, withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import { seeds } from '../../support/seeds.js';
import { RejoinScene } from './rejoin-scene.js';

const SEEDS = seeds(6);
const LAYOUTS = [{ partitions: 1 }, { partitions: 0, grows: true }, { partitions: 3 }];

async function rejoinWithFaults(scene: RejoinScene, mayPause: boolean): Promise<void> {
  const { random, world } = scene;
  const { cluster } = scene.other;
  let isOver = false;
  const writing = (async () => {
    for (let left = scene.pick([0, 100, 100]); left > 0 && !isOver; left--) {
      await (random.below(25) === 0 ? scene.compact() : scene.write(1)).catch((error: Error) => {
        if (!mayPause || !/standby/.test(error.message)) throw error;
      });
      await new Promise<void>((resolve) => world.after(random.below(100), resolve));
    }
  })();
  for (let crashes = random.below(3); crashes > 0; crashes--) {
    const attempt = scene.rejoin().catch(() => {});
    await world.advance(random.below(scene.pick([200, 2_000])));
    scene.crash(scene.other);
    await cluster.startAll();
    await scene.wait(attempt);
  }
  // A compaction may overtake the standby just after its reload.
  await scene.wait(scene.rejoin().catch(({ message }) => expect(message).toContain('has compacted the changes')));
  isOver = true;
  await scene.wait(writing);
  await scene.wait(scene.rejoin());
}

async function loseAndRejoin(scene: RejoinScene): Promise<void> {
  const { random } = scene;
  scene.saved = [];
  const common = await scene.keysOf(scene.serving);
  scene.crash(scene.other);
  await scene.wait(scene.write(random.below(30)));
  const isCompacted = random.below(2) === 0;
  if (isCompacted) await scene.wait(scene.compact());
  await scene.wait(scene.write(random.below(10)));
  const lost = await scene.keysOf(scene.serving);
  scene.crash(scene.serving);
  await scene.other.cluster.startAll();
  const bumpRevision = scene.pick([0, 3, 1e9]);
  await scene.promote({ force: true, bumpRevision, markCompacted: random.below(2) === 0 });
  await scene.wait(scene.write(random.below(30)));
  await scene.other.cluster.startAll();
  await rejoinWithFaults(scene, bumpRevision < 1e9);

  const [rebuilt, now] = [scene.withSaved(common), await scene.keysOf(scene.serving)];
  // Neither cluster can tell of a compacted deletion if the promoted one has changed that key too.
  for (const key of Object.keys(common))
    if (isCompacted && !(key in lost) && now[key] !== common[key]) delete rebuilt[key];
  expect(rebuilt).toEqual(lost);
  expect(scene.snapshots).toContainEqual(lost);
  await scene.expectEqualAfterSwitchover();
  await scene.wait(scene.write(10));
  await scene.expectEqualAfterSwitchover();
}

it.each(SEEDS)('saves the lost writes and ends with equal clusters, seed %i', async (seed) => {
  const scene = new RejoinScene(seed, 3, LAYOUTS[seed % LAYOUTS.length] ?? {});
  await withLimits(tightValues(['reloadPageKeysMax', 'reloadPageBytes', 'reloadAdvanceMs'], scene.random), async () => {
    await scene.start();
    await loseAndRejoin(scene);
    await loseAndRejoin(scene);
  });
});
