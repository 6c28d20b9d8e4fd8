import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { fullKey, historyName } from '../../../../src/backup/repository/names.js';
import { removeFolder, temporaryFolder } from '../../../../test/support/harness/cleanup.js';
import { main } from '../../main.js';

it('lists histories in the order of their times, and marks the latest', async () => {
  const target = temporaryFolder('histories');
  onTestFinished(() => removeFolder(target));
  onTestFinished(() => void vi.restoreAllMocks());
  const histories = [2n, 3n, 1n].map((incarnation) => historyName(0xabn, incarnation));
  for (const [i, history] of histories.entries()) {
    const path = join(target, fullKey(history, { runId: '1.a', seq: 0, revision: 9 - i, timeMs: 1_000 * (i + 1) }));
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, 'a listing needs only the name');
  }
  vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const written = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const list = async (...flags: string[]): Promise<string> => {
    written.mockClear();
    expect(await main(['backup', 'list', target, ...flags], {})).toBe(0);
    return written.mock.calls.map(([text]) => String(text)).join('');
  };
  const [first, second, third] = histories;
  expect((await list()).match(/(?<=^History ).*/gm)).toEqual([first, second, `${third} (latest)`]);
  const listed: { history: string; latest?: boolean }[] = JSON.parse(await list('-w', 'json')).histories;
  expect(listed.filter(({ latest }) => latest).map(({ history }) => history)).toEqual([third]);
  expect(await list(`--history=${first}`)).not.toContain('latest');
});
