import { afterEach, expect, it, vi } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { type Event, EventType, KeyValue } from '../../../proto/gen/kv.js';
import { WatchResponse } from '../../../proto/gen/rpc.js';
import { FakeNode } from '../../../test/support/fakes/node.js';
import { response } from '../../watch/response.js';
import { createApi } from '../api.js';
import { EventEncoder } from './event-encoder.js';

const KVS = ['a', 'b'].map((key): KeyValue => ({ ...KeyValue.empty(), key: Buffer.from(key) }));
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

afterEach(() => void vi.restoreAllMocks());

it('encodes the events of interleaved watches once', async () => {
  const encoder = new EventEncoder(createApi((await FakeNode.create()).services));
  const encode = vi.spyOn(WatchResponse, 'encode');
  for (let id = 0; id < 100; id++)
    encoder.encode({ ...response(id, 5), events: [{ type: EventType.PUT, kv: KVS[id % 2], prevKv: undefined }] });
  expect(encode).toHaveBeenCalledTimes(2);
});

it('gives the same bytes as the codec', async () => {
  const api = createApi((await FakeNode.create()).services);
  const { system } = api.services.router;
  const leadership = { ...system.leadership };
  Object.defineProperty(system, 'leadership', { value: leadership });
  const encoder = new EventEncoder(api);
  const random = new SimRandom(1);
  const pick = <T>(...values: T[]): T => values[random.below(values.length)] as T;
  const event = (): Event => ({
    type: pick<EventType>(EventType.PUT, EventType.DELETE),
    kv: pick(...KVS),
    prevKv: pick(undefined, ...KVS),
  });
  for (let i = 0; i < 5_000; i++) {
    leadership.term = pick(1, 2);
    const revision = pick(5, 6);
    const message = {
      ...response(pick(0, 1, 127, 128, 2 ** 31, 2 ** 53 - 1, 2 ** 63, -2), revision),
      fragment: random.below(10) === 0,
      events: Array.from({ length: random.below(3) }, event),
    };
    const expected = WatchResponse.encode({ ...message, header: api.answers.header(revision) });
    expect(hex(encoder.encode(message))).toBe(hex(expected));
  }
});
