// Watchers that know only etcd's protocol. They cannot tell one incarnation of a cluster from another, and resume after the
// last revision that they have seen. If that was a lost write, only a compaction makes them drop it.

import { type Client, WatchCompactedError } from '../../../src/client/index.js';
import type { Scene } from '../library/scene.js';
import { RIDES } from './rides.js';
import type { Site } from './site.js';

/** Resolves to whether a watch from `startRevision` is cancelled as compacted before its first event. */
export async function isToldOfCompaction({ watch }: Client, prefix: string, startRevision: number): Promise<boolean> {
  try {
    for await (const { events } of watch.prefix(prefix, { startRevision })) if (events.length > 0) break;
    return false;
  } catch (error) {
    if (error instanceof WatchCompactedError) return true;
    throw error;
  }
}

/** `lost` are the revisions of the lost rides, in order. Call it after a new ride, so that every watch has an event. */
export async function checkPlainWatchers(
  scene: Scene,
  site: Site,
  lost: readonly number[],
  after: string,
): Promise<void> {
  if (lost.length === 0) return;
  const sample = new Set([lost[0], lost[lost.length >> 1], lost.at(-1)] as number[]);
  // A new client has seen no earlier incarnation.
  await site.command(async (client) => {
    const { header } = await client.kv.prefix(RIDES);
    const [now, highest] = [header?.revision ?? 0, lost.at(-1) as number];
    if (now <= highest) return scene.report(`after ${after}, the cluster is at ${now}, but ${highest} was issued`);
    for (const seen of sample) {
      const isTold = await isToldOfCompaction(client, RIDES, seen + 1);
      scene.expect(isTold, `after ${after}, a watch that has seen the lost revision ${seen} resumes without an error`);
      scene.operations++;
    }
  });
}
