import { expect, it } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { type Header, lengthPrefixed } from '../http2/hpack.js';
import { HeadReader, readHead } from './request-headers.js';

/** Adds every field to the dynamic table, as grpc-go does with a new value. */
const indexing = (headers: readonly Header[]): Buffer =>
  Buffer.concat(headers.flatMap(([name, value]) => [Buffer.of(0x40), lengthPrefixed(name), lengthPrefixed(value)]));

const call = (path: string, ...more: Header[]): Header[] => [
  [':method', 'POST'],
  [':scheme', 'https'],
  [':path', path],
  ['content-type', 'application/grpc'],
  ...more,
];

it('shares the metadata of calls that differ only in their timeout, also between other calls', () => {
  const reader = new HeadReader(new Map());
  const read = (path: string, timeout: string) =>
    reader.read(indexing(call(path, ['grpc-timeout', timeout], ['token', 'a'])));
  const [first, , third] = [read('/a', '5S'), read('/b', '6S'), read('/a', '7m')];
  expect([first?.timeoutMs, third?.timeoutMs]).toEqual([5_000, 7]);
  expect(third?.metadata).toBe(first?.metadata);
  expect(Object.fromEntries(third?.metadata ?? [])).toEqual({ 'content-type': 'application/grpc', token: 'a' });
});

it.each([
  ['token', 'a'],
  ['authorization', 'a'],
  ['tracestate', 'a, b'],
])('reads a repeated %s as "%s"', (name, value) => {
  const head = new HeadReader(new Map()).read(indexing(call('/a', [name, 'a'], [name, 'b'])));
  expect(head?.metadata.get(name)).toBe(value);
});

it('parses every block as if it were the first', () => {
  const random = new SimRandom(1);
  const pick = (...texts: string[]): string => texts[random.below(texts.length)] as string;
  const reader = new HeadReader(new Map());
  for (let i = 0; i < 3_000; i++) {
    const field = (): Header => [pick('grpc-timeout', 'token'), pick('1S', '2m', '3u', 'x', '1S\n')];
    const headers = call(pick('/a', '/b'), ...Array.from({ length: random.below(3) }, field));
    expect(reader.read(indexing(headers))).toEqual(readHead(headers, new Map()));
  }
});
