import { readdirSync } from 'node:fs';
import { getPriority } from 'node:os';
import { expect, it } from 'vitest';
import { removeFolder, temporaryFolder } from '../../../test/harness/cleanup.js';
import { until } from '../../../test/harness/wait.js';
import { lowerMergingThread } from './merging-thread.js';
import { openLevel } from './store.js';

const priorities = (): number[] => readdirSync('/proc/self/task').map((thread) => getPriority(Number(thread)));

it.runIf(process.platform === 'linux' && getPriority() < 19)('one thread steps back: that of LevelDB', async () => {
  const usual = getPriority();
  const folder = temporaryFolder('merging');
  await lowerMergingThread(10);
  const store = await openLevel(folder, {}, false);
  try {
    await store.compactRange(Buffer.from('a'), Buffer.from('b'));
    await until('a thread to step back', () => priorities().some((nice) => nice > usual) || undefined, 5_000);
    expect(priorities().filter((nice) => nice !== usual)).toEqual([Math.min(19, usual + 10)]);
  } finally {
    await store.close();
    removeFolder(folder);
  }
});
