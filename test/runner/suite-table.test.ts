// Checks test/suites.yml against the files, and which tests `npm test` and CI select.

import { existsSync, readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

interface Suite {
  readonly file: string;
  readonly group: string;
  readonly parts: number;
  readonly idle: boolean;
  readonly guards: readonly string[];
}

interface Piece {
  readonly name: string;
  readonly suite: Suite;
}

const script = (name: string) => import(new URL(`../../scripts/${name}.mjs`, import.meta.url).href);
const { CI_MINUTES, endsInTime, minutesOf, select, TURNS } = await script('suite/selection');
const table: { testMinutes: number; suites: Suite[] } = (await script('suite/table')).readTable();

/** The table with time to spare after each turn. */
const roomy = { ...table, testMinutes: 30 };

const selected = (number: number, ...changes: string[][]): Piece[] => select(roomy, { number, changes }).selected;

describe('the table', () => {
  it('lists every suite file', () => {
    const files = readdirSync('test', { recursive: true, encoding: 'utf8' }).filter((f) => f.endsWith('.suite.ts'));
    expect(table.suites.map(({ file }) => file).sort()).toEqual(files.map((file) => `test/${file}`).sort());
  });

  it('has four groups, no unknown field, and only guards that exist', () => {
    const fields = ['file', 'folder', 'group', 'guards', 'idle', 'minutes', 'needs', 'parts'];
    expect(new Set(table.suites.flatMap(Object.keys))).toEqual(new Set(fields));
    expect(new Set(table.suites.map(({ group }) => group))).toEqual(
      new Set(['faults', 'ecosystem', 'packaging', 'search']),
    );
    expect(table.suites.flatMap(({ guards }) => guards).filter((path) => !existsSync(path))).toEqual([]);
  });
});

describe('the selection', () => {
  const pieces = table.suites.filter(({ idle }) => !idle).reduce((sum, { parts }) => sum + parts, 0);

  it.each([[[]], [['src/backup/restore.ts', 'src/server/http.ts']]])(
    'fits into the time of CI, and covers every file in 20 commits that change %j',
    (files) => {
      const runs = Array.from({ length: TURNS }, (_, turn) => selected(1_007 + turn, files));
      for (const run of runs) expect(roomy.testMinutes + minutesOf(run)).toBeLessThanOrEqual(CI_MINUTES);
      expect(new Set(runs.flat().map(({ name }) => name)).size).toBe(pieces);
      expect(runs.flat().filter(({ suite }) => suite.idle)).toEqual([]);
    },
  );

  it('takes under 55 minutes with the real table, whose turns leave no time for other files', () => {
    for (let number = 0; number < TURNS; number++)
      expect(table.testMinutes + minutesOf(select(table, { number, changes: [] }).selected)).toBeLessThan(55);
  });

  it('starts with the files that guard the newest change, in every turn', () => {
    for (let number = 0; number < TURNS; number++) {
      const [first, second] = selected(number, ['.github/workflows/push.yml'], ['scripts/prepare.mjs']);
      expect([first?.name, second?.name]).toEqual([
        'test/workflows/actionlint.suite.ts',
        'test/runner/first-run.suite.ts',
      ]);
    }
  });

  it('is the same for the same commit, and differs for the same turn of a later one', () => {
    expect(selected(5)).toEqual(selected(5));
    const names = Array.from({ length: 5 }, (_, round) => selected(5 + round * TURNS).map(({ name }) => name));
    expect(new Set(names.map(String)).size).toBeGreaterThan(1);
  });

  it.each([
    [10, 30, true],
    [10, 45, true],
    [10, 52, false],
    [1, 66, true],
    [1, 69, false],
  ])('starts a file of %i minutes after %i instead of 40 minutes: %s', (minutes, spent, starts) => {
    expect(endsInTime(minutes, { planned: 40, spent })).toBe(starts);
  });
});

describe('npm test', async () => {
  const { areaOf, isQuick, testFiles } = await script('test-areas');
  const { needsOf } = await script('test-programs');
  const files: string[] = testFiles();

  it('needs no program', () => {
    expect(files.filter((file) => isQuick(file) && needsOf(file).length > 0)).toEqual([]);
  });

  it.each(['src/', 'test/sim/'])('runs a file of every area of %s', (folder) => {
    const inside = files.filter((file) => file.startsWith(folder) && file.slice(folder.length).includes('/'));
    expect(new Set(inside.filter(isQuick).map(areaOf))).toEqual(new Set(inside.map(areaOf)));
  });
});
