import { Readable } from 'node:stream';
import { describe, expect, test } from 'vitest';
import { LineReader, parsePassword, parseValue } from './input.js';
import { readTxn } from './txn-input.js';

const ENCODINGS: Readonly<Record<string, (text: string) => Buffer>> = {
  'UTF-8': (text) => Buffer.from(text),
  'UTF-8 with CRLF': (text) => Buffer.from(text.replaceAll('\n', '\r\n')),
  'UTF-8 with a byte-order mark': (text) => Buffer.from(`\ufeff${text}`),
  'UTF-16LE': (text) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le'),
  'UTF-16BE': (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
};

/** Returns what `read` returns, and the warnings that it gave. */
async function withWarnings<T>(read: (warn: (message: string) => void) => T) {
  const warnings: string[] = [];
  const result = await read((message) => warnings.push(message));
  return { result, warnings };
}

const script = (...chunks: readonly Buffer[]) =>
  withWarnings((warn) => readTxn(new LineReader(Readable.from(chunks)), () => undefined, warn));
const password = (bytes: Buffer) => withWarnings((warn) => parsePassword(bytes, warn));

describe.each(Object.entries(ENCODINGS))('%s', (name, encode) => {
  // "à" ends in the byte 0xa0, which is a space in Latin-1.
  test('a password is read whole', async () => {
    const { result, warnings } = await password(encode('voilà:中\n'));
    expect(result).toBe('voilà:中');
    expect(warnings).toHaveLength(/mark|16/.test(name) ? 1 : 0);
  });

  test.each(['', '\n', '  \n', '\nsecret\n'])('the password file %j is refused', async (text) => {
    await expect(password(encode(text))).rejects.toThrow('has no password');
  });

  test('a script is parsed the same whether it arrives at once or byte by byte', async () => {
    const bytes = encode('value("é") = "😀"\n\nput k voilà\n\n\n');
    const result = {
      compare: [{ key: Buffer.from('é'), value: Buffer.from('😀') }],
      success: [{ requestPut: { value: Buffer.from('voilà') } }],
      failure: [],
    };
    expect(await script(bytes)).toMatchObject({ result, warnings: [] });
    expect(await script(...[...bytes].map((byte) => Buffer.of(byte)))).toMatchObject({ result, warnings: [] });
  });
});

test.each(['two words\n', 'two\nlines\n'])('the password of %j is the first word, with a warning', async (text) => {
  expect(await password(Buffer.from(text))).toEqual({
    result: 'two',
    warnings: [expect.stringContaining('first word')],
  });
});

test('a password in Latin-1 is refused', async () => {
  await expect(password(Buffer.from('päss', 'latin1'))).rejects.toThrow('not valid UTF-8');
});

test.each([
  ['\xef\xbb\xbfa', 1],
  ['\xff\xfea\0', 1],
  ['a\0\xff', 0],
])('the value %j keeps its bytes and gets %i warnings', async (value, count) => {
  const { result, warnings } = await withWarnings((warn) => parseValue(Buffer.from(value, 'latin1'), warn));
  expect([result, warnings.length]).toEqual([value, count]);
});

test('a newline typed at a prompt is delivered before more input arrives', async () => {
  const typed = new Readable({ read: () => undefined });
  typed.push('\n');
  expect(await new LineReader(typed).next()).toBe('');
});

describe('txn scripts', () => {
  test('bytes that are not UTF-8 pass unchanged', async () => {
    const { result } = await script(Buffer.from('\nput k \xff\xa0\n\n\n', 'latin1'));
    expect(result.success?.[0]?.requestPut?.value).toEqual(Buffer.of(0xff, 0xa0));
  });

  test.each([
    ['\nput k hello world\n\n\n', 'line 2: 1 extra argument is ignored'],
    ['\nput k “a b c”\n\n\n', 'line 2: 2 extra arguments are ignored'],
    ['\n\nget a b c\n\n', 'line 3: 1 extra argument is ignored'],
    ['\nput k "hello\n\n\n', 'line 2: a quote is never closed'],
    ['mod("a") > "0" && mod("b") > "0"\n\n\n\n', 'line 1: the text after the comparison is ignored'],
    ['\n\n\nput k v\n', 'line 3: the third empty line ends the transaction'],
  ])('%j is read as etcdctl reads it, with a warning', async (text, warning) => {
    expect((await script(Buffer.from(text))).warnings).toEqual([expect.stringContaining(warning)]);
  });

  test.each([`put k '{"n": 1}'`, 'put k {"n":1}', `put k it's`, 'put k "a b" --prev-kv'])(
    '%s needs no warning',
    async (line) => {
      expect((await script(Buffer.from(`\n${line}\n\n\n`))).warnings).toEqual([]);
    },
  );

  test.each([
    ['\nput k {"n": 1}\n\n\n', 'the value would end at its first space'],
    ['\nput k [1, 2]\n\n\n', 'the value would end at its first space'],
    ['', 'EOF: the script ends within its compares'],
    ['\nput k v\n', 'EOF: the script ends within its success requests'],
    ['\nput k v\n\nput k w', 'EOF: the script ends within its failure requests'],
  ])('%j is refused with the cause', async (text, cause) => {
    await expect(script(Buffer.from(text))).rejects.toThrow(cause);
  });
});
