import { execFileSync } from 'node:child_process';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { removeFolder, temporaryFolder } from '../../../test/harness/cleanup.js';
import { ROOT } from '../../../test/harness/paths.js';

/**
 * Runs in its own process, because LevelDB starts its thread only once. Prints the thread priorities that differ from
 * the default.
 */
const PROGRAM = `
  import { readdirSync } from 'node:fs';
  import { getPriority } from 'node:os';
  import { setTimeout } from 'node:timers/promises';
  import { lowerMergingThread } from './compaction-thread.js';
  import { openLevel } from './level-store.js';
  await lowerMergingThread(10);
  const store = await openLevel(process.argv[1], {}, false);
  await store.compactRange(Buffer.from('a'), Buffer.from('b'));
  const others = () => readdirSync('/proc/self/task').map(Number).map(getPriority).filter((nice) => nice !== getPriority());
  while (others().length === 0) await setTimeout(10);
  console.log(others().join());
  await store.close();
`;

it.runIf(process.platform === 'linux' && getPriority() < 19)(
  'only the compaction thread of LevelDB gets a lower priority',
  () => {
    const folder = temporaryFolder('merging');
    const options = { cwd: join(ROOT, 'dist', 'src', 'disk', 'leveldb'), encoding: 'utf8', timeout: 20_000 } as const;
    try {
      const printed = execFileSync(process.execPath, ['--input-type=module', '--eval', PROGRAM, folder], options);
      expect(printed).toBe(`${Math.min(19, getPriority() + 10)}\n`);
    } finally {
      removeFolder(folder);
    }
  },
);
