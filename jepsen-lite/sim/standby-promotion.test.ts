// Promotes a standby whose change stream lags behind the source.

import { expect, it } from 'vitest';
import { ChangeBatch } from '../../proto/gen/changes.js';
import { KVService } from '../../proto/gen/rpc.js';
import { StandbyScene } from './standby-scene.js';

const QUIET_MS = 2_000;

it('refuses promotion if a write of the quiet period arrives only after it', { timeout: 60_000 }, async () => {
  const scene = new StandbyScene(1);
  const { source, writer, reader } = scene;
  await source.startAll(60_000);
  await scene.startAll();
  await scene.reaches(await scene.put('a'));
  scene.wrap = (real) => ({
    base: (signal) => real.base(signal),
    status: (signal) => real.status(signal),
    close: () => real.close(),
    async *follow(after, signal) {
      for await (const batch of real.follow(after, signal)) {
        if (batch.events.length > 0) {
          // The quiet period ends on an empty batch that the source could have sent just before the write.
          await new Promise<void>((resolve) => source.world.after(QUIET_MS, resolve));
          yield { ...ChangeBatch.empty(), after: batch.after, revision: batch.after, sourceRevision: batch.after };
        }
        yield batch;
      }
    },
  });
  source.world.after(QUIET_MS / 2, () => void writer.call(KVService.put, { key: Buffer.from('late') }, 'once'));
  await expect(scene.promote({ quietMs: QUIET_MS })).rejects.toThrow('still being written (key "late"');
  await scene.promote({ quietMs: QUIET_MS });
  expect((await scene.keysAt(reader)).map(({ key }) => key)).toEqual(['a', 'late']);
});
