import { beforeEach, expect, it } from 'vitest';
import type { RangeResponse } from '../../../proto/gen/rpc.js';
import { KVService, SortOrder, SortTarget } from '../../../proto/gen/rpc.js';
import { FakeCaller, type FakeStream } from '../../../test/support/fakes/call.js';
import { FakeNode } from '../../../test/support/fakes/node.js';
import { turn } from '../../../test/support/fakes/scheduler.js';
import { Code } from '../../errors.js';
import { createApi } from '../api.js';
import { createMethods } from '../methods.js';

const b = (text: string): Buffer => Buffer.from(text);
const ALL = { key: b('k'), rangeEnd: b('l') };
const KEYS = 100;
const CHUNK_BYTES = 2_000;

let call: FakeCaller;

const put = (key: string, value: string) => call.unary(KVService.put.path, { key: b(key), value: b(value) });
const chunksOf = ({ sent }: FakeStream): RangeResponse[] => sent.map(({ rangeResponse }) => rangeResponse);

async function ended(stream: FakeStream): Promise<FakeStream> {
  for (let turns = 0; stream.status === undefined && turns < 1_000; turns++) await turn();
  return stream;
}

beforeEach(async () => {
  const { services } = await FakeNode.create();
  const config = { ...services.config, maxRequestBytes: CHUNK_BYTES };
  call = new FakeCaller(createMethods(createApi({ ...services, config })));
  for (let i = 0; i < KEYS; i++) await put(`k${100 + i}`, 'v'.repeat(i < 70 ? 5 : 900));
});

it.each([
  ['all keys', ALL],
  ['a limit', { ...ALL, limit: 25 }],
  ['a limit at the end of a page', { ...ALL, limit: 30 }],
  ['a limit of all keys', { ...ALL, limit: KEYS }],
  ['keys only', { ...ALL, keysOnly: true }],
  ['a count', { ...ALL, countOnly: true }],
  ['an old revision', { ...ALL, revision: 50 }],
  ['ascending keys', { ...ALL, sortOrder: SortOrder.ASCEND }],
  ['one key', { key: b('k150') }],
  ['no key', { key: b('x'), rangeEnd: b('y') }],
])('the merged chunks of %s equal the response of Range', async (_, request) => {
  const stream = await ended(call.stream(KVService.rangeStream.path, request));
  const chunks = chunksOf(stream);
  expect(stream.status?.code).toBe(Code.ok);
  expect({ ...chunks.at(-1), kvs: chunks.flatMap(({ kvs }) => kvs) }).toEqual(
    await call.unary(KVService.range.path, request),
  );
  for (const chunk of chunks.slice(0, -1)) expect(chunk).toMatchObject({ header: undefined, count: 0, more: false });
});

it('starts with ten keys and keeps every chunk within --max-request-bytes, also when values grow', async () => {
  const chunks = chunksOf(await ended(call.stream(KVService.rangeStream.path, ALL)));
  expect(chunks.slice(0, 3).map(({ kvs }) => kvs.length)).toEqual([10, 20, 40]);
  for (const { kvs } of chunks) expect(kvs.reduce((sum, { value }) => sum + value.length, 0)).toBeLessThan(CHUNK_BYTES);
});

it('waits for a slow client and stays at its first revision', async () => {
  const before = await call.unary(KVService.range.path, ALL);
  const stream = await ended(call.stream(KVService.rangeStream.path, ALL, {}, true));
  expect(stream.sent).toHaveLength(1);
  await put('k199', 'changed');
  await put('k5', 'new');
  stream.drain();
  const chunks = chunksOf(await ended(stream));
  expect({ ...chunks.at(-1), kvs: chunks.flatMap(({ kvs }) => kvs) }).toEqual(before);
});

it('fails if its revision is compacted meanwhile', async () => {
  const stream = await ended(call.stream(KVService.rangeStream.path, ALL, {}, true));
  const { header } = await put('k199', 'changed');
  await call.unary(KVService.compact.path, { revision: header.revision });
  stream.drain();
  expect((await ended(stream)).status).toMatchObject({
    code: Code.outOfRange,
    message: expect.stringContaining('compacted'),
  });
});

it('stops reading when the call is cancelled', async () => {
  const stream = await ended(call.stream(KVService.rangeStream.path, ALL, {}, true));
  stream.context?.cancel();
  stream.drain();
  expect((await ended(stream)).status?.code).toBe(Code.canceled);
  expect(stream.sent).toHaveLength(1);
});

it.each([
  [{ sortOrder: SortOrder.DESCEND }, Code.unimplemented, 'RangeStream does not support custom sort orders'],
  [{ sortTarget: SortTarget.VERSION }, Code.unimplemented, 'RangeStream does not support custom sort orders'],
  [{ minModRevision: 3 }, Code.unimplemented, 'RangeStream does not support revision filters'],
  [{ maxCreateRevision: 3 }, Code.unimplemented, 'RangeStream does not support revision filters'],
  [{ key: b('') }, Code.invalidArgument, 'etcdserver: key is not provided'],
  [{ revision: 1_000 }, Code.outOfRange, 'etcdserver: mvcc: required revision is a future revision'],
])('refuses %o', async (fields, code, message) => {
  const stream = await ended(call.stream(KVService.rangeStream.path, { ...ALL, ...fields }));
  expect([stream.status, stream.sent]).toEqual([{ code, message }, []]);
});
