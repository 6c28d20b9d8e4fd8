// Output is escaped on a terminal and unchanged in a pipe.

import { afterEach, describe, expect, test, vi } from 'vitest';
import { Limit } from '../../proto/gen/hexkeep.js';
import { KeyValue } from '../../proto/gen/kv.js';
import { Member } from '../../proto/gen/rpc.js';
import { list as listLimits } from './commands/access/limit.js';
import { check } from './commands/partitions/routing.js';
import type { Context } from './context.js';
import { createPrinter } from './output/create-printer.js';
import type { Printer } from './output/printer.js';
import { escapeBytes, fromUtf8, writeError } from './text.js';

afterEach(() => vi.restoreAllMocks());

/** Returns what `print` writes to both streams. */
async function output(isTerminal: boolean, print: () => unknown): Promise<string> {
  const chunks: Uint8Array[] = [];
  const streams = [process.stdout, process.stderr].map((stream) => ({ stream, isTTY: stream.isTTY }));
  for (const { stream } of streams) {
    stream.isTTY = isTerminal;
    vi.spyOn(stream, 'write').mockImplementation((chunk) => chunks.push(chunk as Uint8Array) > 0);
  }
  try {
    await print();
  } finally {
    for (const { stream, isTTY } of streams) stream.isTTY = isTTY;
  }
  return Buffer.concat(chunks).toString();
}

const TEXT = 'jürgen中\x1b[2J\u009b\r\u202e\nforged';
const ESCAPED = 'jürgen中\\u001b[2J\\u009b\\u000d\\u202e\\u000aforged';
const bytes = Buffer.from(TEXT);
const kv = { ...KeyValue.empty(), key: bytes, value: Buffer.from('a\x07\n\tb') };
const header = undefined;
const printer = async (format: string): Promise<Printer> =>
  (await createPrinter(format, { hex: false, version: '3.4' })) as Printer;
const get = (each: Printer): void => each.get({ header, kvs: [kv], more: false, count: 1 });
const members = (each: Printer): void => each.memberList({ header, members: [{ ...Member.empty(), name: TEXT }] });
const report = (each: Printer): void => each.report({ header, title: 'x', records: [[['name', TEXT]]] });
const lease = (each: Printer): void => each.timeToLive({ header, ID: 1n, TTL: 1, grantedTTL: 1, keys: [bytes] }, true);
const health = (each: Printer): void =>
  each.endpointHealth([{ endpoint: 'e', healthy: false, tookMs: 1, error: fromUtf8(TEXT) }]);

describe('on a terminal', () => {
  test.each([
    ...['simple', 'json', 'fields', 'table'].flatMap((format) =>
      [members, report, health].map((print) => [format, print.name, print] as const),
    ),
    ...['simple', 'fields'].flatMap((format) => [get, lease].map((print) => [format, print.name, print] as const)),
  ])('-w %s: %s has no control characters and keeps other text', async (format, _name, print) => {
    const text = await output(true, async () => print(await printer(format)));
    expect(text.replace(/[\n\t]/g, '')).not.toMatch(/[\p{Cc}\u202e]/u);
    expect(text).toContain('jürgen中');
    expect(text).not.toContain('\nforged');
    if (format === 'json') expect(JSON.stringify(JSON.parse(text))).toContain(JSON.stringify(TEXT));
  });

  test('a value keeps its line breaks and tabs', async () => {
    expect(await output(true, async () => get(await printer('simple')))).toBe(`${ESCAPED}\na\\u0007\n\tb\n`);
  });

  test('protobuf output and errors are escaped too', async () => {
    expect(await output(true, async () => get(await printer('protobuf')))).not.toContain('\x1b');
    expect(await output(true, () => writeError('Error: \x1b[2J\n'))).toBe('Error: \\u001b[2J\n');
  });
});

test('a pipe gets keys and values unchanged', async () => {
  expect(await output(false, async () => get(await printer('simple')))).toBe(`${TEXT}\na\x07\n\tb\n`);
});

test('a key that "routing check" quotes in a sentence is escaped in a pipe too', async () => {
  const ask = async () => ({ header, refused: '', keys: 1, example: bytes, more: false });
  const context = { ask, printer: () => printer('simple') } as unknown as Context;
  expect(await output(false, () => check(context, ['a/ +1']))).toContain(`such as "${ESCAPED}"\n`);
});

test('bytes that are not UTF-8 are escaped one by one, beside intact text', () => {
  expect(escapeBytes('\x9b\xc3\xa9\xed\xa0\x80\x1b\xc3')).toBe('\\x9b\xc3\xa9\\xed\\xa0\\x80\\u001b\\xc3');
});

test.each(['simple', 'json', 'fields', 'table'])('"limit list -w %s" keeps non-ASCII names intact', async (format) => {
  const limits = [{ ...Limit.empty(), name: 'für', user: 'jürgen', prefix: Buffer.from('tür/') }];
  const context = { ask: async () => ({ limits, usage: [] }), printer: () => printer(format) } as unknown as Context;
  expect(await output(false, () => listLimits(context, []))).toMatch(/für.*jürgen.*tür\//s);
});
