import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { removeFolder, temporaryFolder } from '../../test/support/harness/cleanup.js';
import { RealDisk } from '../disk/real-disk.js';
import { LockedDirectory } from '../storage/locked-directory.js';
import { settleRepair, writeRepairRecord } from './repair-record.js';

const NAMES = ['segments/1-0-1', '000005.ldb', 'CURRENT'];
const OTHERS = { 'stamp.json': 'stamp', 'notes.txt': 'of the operator' };

/** The files of a store, of which the first `moved` are in `to`. */
const store = (content: string, from: string, to = from, moved = 0): Record<string, string> =>
  Object.fromEntries(NAMES.map((name, i) => [join(i < moved ? to : from, name), content]));
const REPAIRED = { ...store('old', 'damaged'), ...store('new', '.') };

it.each([
  { step: undefined, moved: 0, before: { ...store('old', '.'), ...store('new', 'repair') }, after: store('old', '.') },
  ...[0, 1, 2, 3].flatMap((moved) => [
    {
      step: 'moveOld' as const,
      moved,
      before: { ...store('old', '.', 'damaged', moved), ...store('new', 'repair') },
      after: REPAIRED,
    },
    {
      step: 'moveNew' as const,
      moved,
      before: { ...store('old', 'damaged'), ...store('new', 'repair', '.', moved) },
      after: REPAIRED,
    },
  ]),
])('leaves one whole state after a crash in step $step with $moved files moved', async ({ step, before, after }) => {
  const dataDir = temporaryFolder('repair');
  onTestFinished(() => removeFolder(dataDir));
  const at = (name: string): string => join(dataDir, 'member/state', name);
  for (const [name, content] of Object.entries({ ...before, ...OTHERS })) {
    mkdirSync(dirname(at(name)), { recursive: true });
    writeFileSync(at(name), content);
  }
  const disk = new RealDisk();
  await writeRepairRecord(dataDir, disk, { step, beganMs: [1], completed: 1, completedMs: 2 });
  const directory = await LockedDirectory.lock({ dataDir }, disk);
  await settleRepair(directory, disk).finally(() => directory.release());
  const files = readdirSync(at('.'), { recursive: true, encoding: 'utf8' }).filter((name) =>
    statSync(at(name)).isFile(),
  );
  expect(Object.fromEntries(files.map((name) => [name, readFileSync(at(name), 'utf8')]))).toEqual({
    ...after,
    ...OTHERS,
  });
  await disk.clear(at('.'));
  expect(readdirSync(at('.'))).toEqual(['notes.txt']);
});
