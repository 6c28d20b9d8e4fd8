import { Readable } from 'node:stream';
import { describe, expect, test } from 'vitest';
import { readTxn } from '../commands/keys/txn-input.js';
import { LineReader, parsePassword, parseValue } from './input.js';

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
  readTxn(new LineReader(Readable.from(chunks)), () => undefined, 60_000);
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
    expect(await script(bytes)).toMatchObject(result);
    expect(await script(...[...bytes].map((byte) => Buffer.of(byte)))).toMatchObject(result);
  });
});

test.each(['two words\n', 'two\nlines\n', 'two two\n'])('the password file %j is refused', async (text) => {
  await expect(password(Buffer.from(text))).rejects.toThrow('the text after the first word');
});

test.each(['one', ' one \n\n', 'one\r\none\r\n'])('the password file %j loses nothing', async (text) => {
  expect(await password(Buffer.from(text))).toEqual({ result: 'one', warnings: [] });
});

test('a password in Latin-1 is refused', async () => {
  await expect(password(Buffer.from('päss', 'latin1'))).rejects.toThrow('standard input: it is not text in UTF-8');
});

test.each([
  ['UTF-16LE without a mark', (text: string) => Buffer.from(text, 'utf16le')],
  ['UTF-16BE without a mark', (text: string) => Buffer.from(text, 'utf16le').swap16()],
  ['invalid UTF-16', (text: string) => Buffer.from(`\ufeff\ud800${text}`, 'utf16le')],
])('a password or a script in %s is refused with the cause', async (_, encode) => {
  await expect(password(encode('secret\n'))).rejects.toThrow('UTF-16 with a byte-order mark');
  await expect(script(encode('\nput k v\n\n\n'))).rejects.toThrow('UTF-16 with a byte-order mark');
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
    const result = await script(Buffer.from('\nput k \xff\xa0\n\n\n', 'latin1'));
    expect(result.success?.[0]?.requestPut?.value).toEqual(Buffer.of(0xff, 0xa0));
  });

  test.each([`put k '{"n": 1}'`, 'put k {"n":1}', `put k it's`, 'put k "a b" --prev-kv'])(
    '%s is accepted',
    async (line) => {
      expect((await script(Buffer.from(`\n${line}\n\n\n\n \n`))).success).toHaveLength(1);
    },
  );

  test('text after the end is refused even if it arrives later', async () => {
    await expect(script(...['\n\n\n', '\n', 'put k v'].map((text) => Buffer.from(text)))).rejects.toThrow(
      'third empty line',
    );
  });

  test('a script runs although its writer keeps the pipe open', async () => {
    const open = new Readable({ read: () => undefined });
    open.push('\nput k v\n\n\n');
    expect((await readTxn(new LineReader(open), () => undefined, 1)).success).toHaveLength(1);
  });

  test.each([
    ['\nput k hello world\n\n\n', '1 extra argument would be ignored'],
    ['\nput k “a b c”\n\n\n', '2 extra arguments would be ignored'],
    ['\nput k {"n": 1}\n\n\n', '1 extra argument would be ignored'],
    ['\n\nget a b c\n\n', '1 extra argument would be ignored'],
    ['\nput k v --lease=1 --lease=2\n\n\n', '--lease is repeated'],
    ['\nput k "hello\n\n\n', 'a quote is never closed'],
    ['mod("a") > "0" && mod("b") > "0"\n\n\n\n', 'the text after the comparison would be ignored'],
    ['\n\n\nput k v\n', 'the third empty line ends the transaction'],
    ['', 'EOF: the script ends within its compares'],
    ['\nput k v\n', 'EOF: the script ends within its success requests'],
    ['\nput k v\n\nput k w', 'EOF: the script ends within its failure requests'],
  ])('%j is refused with the cause', async (text, cause) => {
    await expect(script(Buffer.from(text))).rejects.toThrow(cause);
  });
});
