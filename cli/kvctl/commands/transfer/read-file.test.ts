import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { KeyValue } from '../../../../proto/gen/kv.js';
import { ExitError } from '../../exit.js';
import { fromBytes } from '../../text.js';
import { firstLine, keyLine, lastLine } from './format.js';
import { entriesIn, type Selection } from './read-file.js';

async function read(file: string | Buffer, chunkBytes = 4_096, selection?: Selection): Promise<string[][]> {
  const bytes = Buffer.from(file);
  const length = Math.ceil(bytes.length / chunkBytes);
  const chunks = Array.from({ length }, (_, i) => bytes.subarray(i * chunkBytes, (i + 1) * chunkBytes));
  return Array.fromAsync(entriesIn(Readable.from(chunks), selection), ({ key, value }) => [key, fromBytes(value)]);
}

const PAIRS = [
  '',
  'é\u2028\u010a😀',
  '\ufeffmark',
  '\0\r\n"\\',
  Buffer.of(0xff, 0x0a),
  Buffer.of(0xed, 0xa0, 0x80),
].map((bytes) => ({ key: Buffer.concat([Buffer.from('a/'), Buffer.from(bytes)]), value: Buffer.from(bytes) }));
const EXPECTED = PAIRS.map(({ key, value }) => [fromBytes(key), fromBytes(value)]);
const FIRST = firstLine(Buffer.from('a/'), 7);
const FILE =
  FIRST + PAIRS.map((pair) => keyLine({ ...KeyValue.empty(), ...pair }, 0)).join('') + lastLine(PAIRS.length);
const KEY = '{"key":"a/1","value":""}\n';

test.each([
  ['as written', FILE],
  ['with a byte-order mark', `\ufeff${FILE}`],
  ['with CRLF and blank lines', `\n${FILE.replaceAll('\n', '\r\n \r\n')}`],
  ['without the last line break', FILE.trimEnd()],
  ['in UTF-16LE', Buffer.from(`\ufeff${FILE}`, 'utf16le')],
  ['in UTF-16BE', Buffer.from(`\ufeff${FILE}`, 'utf16le').swap16()],
])('a file %s has the same bytes in chunks of any size', async (_, file) => {
  for (const chunkBytes of [1, 2, 3, 7, 4_096]) expect(await read(file, chunkBytes)).toEqual(EXPECTED);
});

test('an export that is cut off anywhere is refused', async () => {
  const bytes = Buffer.from(FILE.trimEnd());
  for (let end = 0; end < bytes.length; end++) await expect(read(bytes.subarray(0, end))).rejects.toThrow(ExitError);
});

test('a damaged byte causes no other error than a refusal', async () => {
  const bytes = Buffer.from(FILE);
  for (let at = 0; at < bytes.length; at++)
    for (const byte of Buffer.from('\0\n"1[\xff', 'latin1')) {
      const damaged = Buffer.from(bytes).fill(byte, at, at + 1);
      await read(damaged).catch((error: unknown) => expect(error).toBeInstanceOf(ExitError));
    }
});

test.each([
  ['{"key":"k"', 'not one complete JSON object'],
  ['null', 'not one complete JSON object'],
  ['{"key":"k"}', 'either "value" or "value_base64"'],
  ['{"key":"k","key_base64":"aw==","value":""}', 'either "key" or "key_base64"'],
  ['{"key":"","value":""}', 'the key is empty'],
  ['{"key":"k","value":{}}', '"value" must be a string'],
  ['{"key":"k","value":"\\ud800"}', 'surrogate'],
  ['{"key":"k","value_base64":"a-b!"}', 'is not base64'],
  ['{"key":"k","value_base64":1234}', 'is not base64'],
  ['{"key":"k","value":"","type":"delete"}', 'no field "type"'],
  ['{"key":"k","value":"","lease":"1f"}', 'needs both'],
  ['{"key":"k","value":"","ttl":5}', 'needs both'],
  ['{"key":"k","value":"","lease":"1f","ttl":-1}', '"ttl" must be a whole number'],
  ['{"key":"k","value":"\xe9"}', 'not text in UTF-8'],
  ['{"type":"export","format":2}', 'reads only "format":1'],
  [FIRST, 'one export at a time'],
  [lastLine(1), 'first line is missing'],
])('%s is refused with its line', async (line, problem) => {
  await expect(read(Buffer.from(`${KEY}\n${line}\n${KEY}`, 'latin1'))).rejects.toThrow(
    new RegExp(`^line 3: .*${problem}`),
  );
});

test('a prefix selects keys, and another replaces it', async () => {
  const file = `${FIRST}${KEY}{"key":"b/2","value":""}\n${lastLine(2)}`;
  expect(await read(file, 9, { prefix: 'b/', destPrefix: 'c/' })).toEqual([['c/2', '']]);
  await expect(read(file, 9, { destPrefix: 'c/' })).rejects.toThrow('line 3: "b/2" lacks the prefix "a/"');
  await expect(read(KEY, 9, { destPrefix: 'c/' })).rejects.toThrow('give --prefix');
  await expect(read(file + KEY)).rejects.toThrow('line 5: it follows the end');
});
