import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { createLogger, type LogFormat } from './logger.js';

const folder = mkdtempSync(join(tmpdir(), 'hexkeep-logger-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const CONTROLS = '\u001b[2J\n\t\u007f\u009b\u202e\u2066';
const TEXT = 'é 日本語 می\u200cخواهم 👩\u200d💻';

function logged(format: LogFormat): string {
  const file = join(folder, format);
  createLogger('info', file, format).info({ name: CONTROLS + TEXT }, CONTROLS + TEXT);
  return readFileSync(file, 'utf8');
}

it('escapes control characters in the console format, and keeps other text', () => {
  const [, , message, fields = ''] = logged('console').split('\t');
  expect(message).toBe(`\\u001b[2J\\u000a\\u0009\\u007f\\u009b\\u202e\\u2066${TEXT}`);
  expect(fields).toBe(`{"name":"\\u001b[2J\\n\\t\\u007f\\u009b\\u202e\\u2066${TEXT}"}\n`);
});

it('escapes them in JSON without changing its value', () => {
  const line = logged('json');
  expect(line.replaceAll(TEXT, '')).toMatch(/^[ -~]+\n$/);
  expect(JSON.parse(line)).toMatchObject({ name: CONTROLS + TEXT, msg: CONTROLS + TEXT });
});
