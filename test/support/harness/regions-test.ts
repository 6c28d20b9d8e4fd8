// Declares a test that runs in a simulated cluster with regions.

import { expect, it } from 'vitest';
import { RegionsScene } from '../../../jepsen-lite/sim/regions-scene.js';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';

export const REPLACE_AFTER_MS = 3_000;
export const VIENNA = 'cells/vienna/';
/** The regions of five members, of which `EU` are in eu. */
export const FIVE = ['eu', 'eu', 'eu', 'us', 'ap'];
export const EU = ['n1', 'n2', 'n3'];

/** `regions` has the region of each member. The test also fails if the cluster violates an invariant. */
export function regionsTest(
  name: string,
  regions: readonly string[],
  body: (scene: RegionsScene) => Promise<void>,
  changed: Parameters<typeof withLimits>[0] = {},
): void {
  it(name, () =>
    withLimits({ partitionsGrownMax: 4, movePageKeys: 4, ...changed }, async () => {
      const scene = await RegionsScene.start(regions, { replaceAfterMs: REPLACE_AFTER_MS });
      await body(scene);
      expect(scene.close()).toEqual([]);
    }),
  );
}
