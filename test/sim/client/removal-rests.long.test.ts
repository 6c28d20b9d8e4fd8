// The removal of compacted history beside a writer, on a simulated member.

import { expect, it } from 'vitest';
import { MaintenanceService } from '../../../proto/gen/rpc.js';
import { inScene } from './recipe-scene.js';

const MiB = 2 ** 20;

it.each([
  ['rests beside a writer, and still ends', false],
  ['does not rest for a physical compaction', true],
])('a long removal %s', (_, physical) =>
  inScene(async ({ client, sleep }) => {
    const usedBytes = async (): Promise<number> =>
      (await client.call(MaintenanceService.status, {}, 'read')).dbSizeInUse;
    let revision = 0;
    for (let i = 0; i < 500; i++) revision = (await client.kv.put('large', Buffer.alloc(8_192, String(i)))).revision;
    expect(await usedBytes()).toBeGreaterThan(3 * MiB);
    let isWriting = true;
    const writing = (async (): Promise<void> => {
      while (isWriting) await Promise.all([client.kv.put('small', 'x'), sleep(5)]);
    })();
    const compacted = client.kv.compact(revision, { physical });
    await sleep(1_000);
    expect((await usedBytes()) < MiB).toBe(physical);
    await Promise.all([compacted, sleep(10_000)]);
    expect(await usedBytes()).toBeLessThan(MiB);
    isWriting = false;
    await writing;
  }),
);
