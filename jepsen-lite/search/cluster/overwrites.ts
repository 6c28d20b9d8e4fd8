// Ends a run with small quotas and --compact-before-quota, on whatever state the workload and the faults have left. Writers
// then overwrite several times the quota, while members crash.

import { AlarmType } from '../../../proto/gen/rpc.js';
import { toName } from '../../../src/bytes.js';
import { errors } from '../../../src/errors.js';
import { countedBytes } from '../../../src/mvcc/eval/request-checks.js';
import type { Scene } from './scene.js';

const PREFIX = 'overwritten';
/** More than a key takes besides its name and value. */
const KEY_BYTES = 50;
const ROOM_BYTES_MIN = 20_000;
const DOWN_MS_MAX = 3_000;

export const endsWithOverwrites = (seed: number): boolean => seed % 8 === 7;

/** Restarts the members with quotas of `quotaBytes` or more. The history of the workload may already exceed them. */
async function setQuotas(scene: Scene, quotaBytes: number): Promise<Map<string, number>> {
  const { cluster, dice } = scene;
  const quotas = new Map(cluster.names.map((name) => [name, quotaBytes * dice.pick([1, 1, 1, 2])]));
  const { startNode } = cluster;
  cluster.startNode = (config, ...rest) =>
    startNode({ ...config, quotaBytes: quotas.get(config.name) ?? quotaBytes, compactsBeforeQuota: true }, ...rest);
  for (const name of cluster.names) cluster.crash(name);
  for (const name of cluster.names) void cluster.start(name);
  await untilReady(scene);
  return quotas;
}

const untilReady = (scene: Scene): Promise<void> =>
  scene.until('the members are ready', () => scene.cluster.names.every((name) => scene.cluster.isReady(name)));

export async function overwrites(scene: Scene): Promise<void> {
  const { cluster, dice } = scene;
  await scene.untilMovesEnd();
  const kept = scene.keysAt();
  const keptBytes = kept.reduce((sum, { key, value }) => sum + key.length + value.length + KEY_BYTES, 0);
  const roomBytes = ROOM_BYTES_MIN + dice.scale(keptBytes / 4, 2 * keptBytes + 200_000);
  const writers = dice.scale(1, 8);
  // The writers' own keys take at most half of the room.
  const valueBytesMax = Math.floor(roomBytes / dice.scale(2 * writers + 2, 40));
  const pauseMsMax = dice.pick([0, 0, 200]);
  scene.trace?.(`overwrites: ${JSON.stringify({ keptBytes, roomBytes, writers, valueBytesMax, pauseMsMax })}`);
  const quotas = await setQuotas(scene, keptBytes + roomBytes);

  let leftBytes = dice.scale(2, 5) * roomBytes;
  let refusals = 0;
  const write = async (_: unknown, writer: number): Promise<void> => {
    const client = scene.client();
    while (leftBytes > 0 && refusals === 0) {
      const value = Buffer.alloc(1 + dice.below(valueBytesMax));
      leftBytes -= value.length;
      await client.kv.put(`${PREFIX}${writer}/key`, value).catch((error: unknown) => {
        if (errors.noSpace.is(error)) refusals++;
      });
      await scene.sleep(dice.float() * pauseMsMax);
    }
  };
  const crashOne = async (): Promise<void> => {
    await scene.sleep(dice.scale(1, 1_000));
    const name = dice.pick(cluster.names);
    cluster.crash(name);
    await scene.sleep(dice.scale(1, DOWN_MS_MAX));
    void cluster.start(name);
  };
  await Promise.all([...Array.from({ length: writers }, write), dice.chance(0.5) && crashOne()]);
  scene.expect('the overwrites that got NOSPACE', refusals, 0);

  await untilReady(scene);
  await scene.until('every member is within its quota', () =>
    [...quotas].every(([name, quotaBytes]) => countedBytes(scene.router(name).groups) < quotaBytes),
  );
  scene.expect('the NOSPACE alarm', scene.router().system.store.hasAlarm(AlarmType.NOSPACE), false);
  const found = (await scene.read(scene.client())).filter(({ key }) => !toName(key).startsWith(PREFIX));
  scene.expect('the keys after the overwrites', found, kept);
}
