// Sets and deletes quotas that the workload never reaches. The usage that members count must match the model.

import { LimitsService } from '../../../proto/gen/hexkeep.js';
import { UsageService } from '../../../proto/gen/usage.js';
import { toName } from '../../../src/bytes.js';
import { type Activity, PREFIXES, type Scene } from './scene.js';

const PLENTY = 2 ** 40;
/** A member queries the usage in other members' partitions at most once a second. */
const REFRESH_MS = 1_500;

export function quotas(scene: Scene): Activity {
  const { cluster, dice } = scene;
  const admin = cluster.client('admin');
  const change = (): Promise<unknown> => {
    const name = dice.pick(PREFIXES);
    if (dice.chance(0.3)) return admin.call(LimitsService.delete, { name }, 'write');
    const limit = { name, prefix: Buffer.from(name), keys: PLENTY, bytes: PLENTY, leasesMax: PLENTY, watches: PLENTY };
    return admin.call(LimitsService.set, { limit }, 'write');
  };
  return {
    run: () => scene.repeat(4_000, () => change().catch(() => {})),
    async check() {
      await scene.untilMovesEnd();
      await scene.sleep(REFRESH_MS);
      const member = dice.pick(cluster.names);
      const client = scene.client(cluster, member);
      for (const usage of (await client.call(LimitsService.list, {}, 'read')).usage) {
        const kvs = scene.keysAt().filter(({ key }) => toName(key).startsWith(usage.name));
        const [keys, bytes] = [kvs.length, kvs.reduce((sum, { key, value }) => sum + key.length + value.length, 0)];
        const leaseCount = new Set(kvs.filter(({ lease }) => lease !== 0n).map(({ lease }) => lease)).size;
        scene.expect(`the usage of the quota ${usage.name}`, usage, {
          keys,
          bytes,
          leaseCount,
          // The change stream of a standby counts as a watch.
          ...(!scene.scenario.hasStandby && { watches: 0 }),
          refused: 0,
        });
        const { root } = await client.call(UsageService.stored, { prefix: Buffer.from(usage.name) }, 'read');
        scene.expect(`the stored size of ${usage.name}`, root?.size, { keys, liveBytes: bytes });
      }
    },
  };
}
