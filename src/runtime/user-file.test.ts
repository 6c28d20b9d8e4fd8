import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { ConfigError } from '../errors.js';
import { readUserFile, readUserFileAsync, type UserFile } from './user-file.js';

const folder = mkdtempSync(join(tmpdir(), 'user-file-'));
afterAll(() => rmSync(folder, { recursive: true }));

function saved(content: string | Uint8Array): string {
  writeFileSync(join(folder, 'file'), content);
  return join(folder, 'file');
}

const ENCODINGS: Readonly<Record<string, (text: string) => Buffer>> = {
  'UTF-8': (text) => Buffer.from(text),
  'UTF-16LE': (text) => Buffer.from(text, 'utf16le'),
  'UTF-16BE': (text) => Buffer.from(text, 'utf16le').swap16(),
};

describe.each([
  ['readUserFile', async (path: string) => readUserFile('--flag', path)],
  ['readUserFileAsync', (path: string) => readUserFileAsync('--flag', path)],
])('%s', (_name, read) => {
  test.each(Object.entries(ENCODINGS))('reads %s with any line ending', async (encoding, encode) => {
    const text = `{ "pä✓": 1,\n"b": "${'x'.repeat(70_000)}" }\n`;
    for (const mark of encoding === 'UTF-8' ? ['', '\ufeff'] : ['\ufeff']) {
      for (const ending of ['\n', '\r\n', '\r']) {
        const bytes = encode(mark + text.replaceAll('\n', ending));
        const file = await read(saved(bytes));
        expect([file.text(), file.firstLine(), file.json()]).toEqual([text, '{ "pä✓": 1,', JSON.parse(text)]);
        expect(file.bytes.equals(bytes)).toBe(true);
      }
    }
  });

  test.each([
    [join(folder, 'missing'), 'there is no such file'],
    [folder, 'it is a directory, not a file'],
    ['/dev/zero', 'it is larger than 32 MiB'],
  ])('explains why it cannot read a file (%#)', async (path, reason) => {
    await expect(read(path)).rejects.toThrow(ConfigError);
    await expect(read(path)).rejects.toThrow(`--flag ${path}: ${reason}`);
  });
});

test.each<[string | Uint8Array, (file: UserFile) => unknown, RegExp]>([
  [Buffer.from('pä', 'latin1'), (file) => file.firstLine(), /file: it is not text in UTF-8, or in UTF-16/],
  [Buffer.from('secret', 'utf16le'), (file) => file.firstLine(), /UTF-16 with a byte-order mark: save it as UTF-8$/],
  [Buffer.from('\ufeff\ud800a', 'utf16le'), (file) => file.firstLine(), /file: it is not text/],
  ['ab\0c', (file) => file.text(), /file: it is not text/],
  ['\r\nsecret', (file) => file.firstLine(), /file: its first line is empty$/],
  ['{\r\n"a": 1,\r\n}', (file) => file.json(), /file: it is not valid JSON in line 3: /],
  ['{"password": secret}', (file) => file.json(), /^(?!.*secret).*not valid JSON/],
])('refuses %j', (content, parse, message) => {
  expect(() => parse(readUserFile('--flag', saved(content)))).toThrow(message);
});
