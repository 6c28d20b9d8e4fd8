import { execFileSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, readFileSync, readSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import { ConfigError } from '../../errors.js';
import { createLogger } from './logger.js';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'hexkeep-log-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

interface Line {
  readonly level: string;
  readonly n?: number;
  readonly dropped?: number;
}
const parse = (text: string): Line[] =>
  text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));

it('writes tab-separated text in the console format', () => {
  const file = join(folder, 'log');
  const logger = createLogger('info', file, 'console');
  logger.info({ n: 1 }, 'one');
  logger.warn({}, 'two');
  expect(readFileSync(file, 'utf8')).toMatch(/^\S+Z\tinfo\tone\t\{"n":1\}\n\S+Z\twarn\ttwo\n$/);
});

it('writes one JSON object per line', () => {
  const file = join(folder, 'log');
  const logger = createLogger('info', file);
  logger.info({ n: 1 }, 'one');
  logger.debug({ n: 2 }, 'two');
  logger.child({ n: 3 }).warn({}, 'three');
  expect(parse(readFileSync(file, 'utf8'))).toMatchObject([
    { level: 'info', n: 1, msg: 'one' },
    { level: 'warn', n: 3, msg: 'three' },
  ]);
  expect(() => createLogger('info', join(folder, 'no', 'log'))).toThrow(ConfigError);
});

it.runIf(process.platform === 'linux')('a full disk does not block or crash the process', () => {
  const logger = createLogger('info', '/dev/full');
  for (let n = 0; n < 10_000; n++) logger.info({ n }, 'there is no room for this');
});

it.runIf(process.platform !== 'win32')(
  'lines for a blocked output are queued or dropped, and the dropped count is logged',
  async () => {
    const pipe = join(folder, 'pipe');
    execFileSync('mkfifo', [pipe]);
    const reader = openSync(pipe, constants.O_RDONLY | constants.O_NONBLOCK);
    const writer = openSync(pipe, constants.O_WRONLY | constants.O_NONBLOCK);
    const logger = createLogger('info', writer);
    const count = 10_000;
    for (let n = 0; n < count; n++) logger.info({ n }, 'a pipe without a reader');
    let text = '';
    const chunk = Buffer.alloc(1 << 20);
    const isReported = (): boolean => {
      try {
        for (let bytes = readSync(reader, chunk); bytes > 0; bytes = readSync(reader, chunk)) {
          text += chunk.toString('utf8', 0, bytes);
        }
      } catch (error) {
        expect((error as NodeJS.ErrnoException).code).toBe('EAGAIN');
      }
      return text.includes('"dropped"') && text.endsWith('\n');
    };
    await expect.poll(isReported, LONG_WAIT).toBe(true);
    const lines = parse(text);
    const report = lines.pop();
    // Lines arrive complete and in order, and every missing line is counted.
    expect(lines.map((line) => line.n)).toEqual(lines.map((_, i) => i));
    expect(lines.length).toBeGreaterThan(1_000);
    expect(report).toMatchObject({ level: 'warn', dropped: count - lines.length });
    closeSync(reader);
    // The pipe has no reader any more. Its write end stays open, and further lines are queued.
    for (let n = 0; n < 10; n++) logger.info({ n }, 'into a broken pipe');
  },
);
