import { expect, it } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { RangeResponse } from '../../../proto/gen/rpc.js';
import { fieldBytes, kvBytes, writeKv } from './encode-kv.js';

const NUMBERS = [0, 1, 127, 128, 300, 2 ** 31 - 1, 2 ** 31, 2 ** 32, 2 ** 40 + 5, Number.MAX_SAFE_INTEGER];
const LEASES = [0n, 1n, 127n, 128n, 7_587_862_094_592_417_813n, 2n ** 63n - 1n, -1n, -(2n ** 63n)];
const LENGTHS = [0, 1, 127, 128, 20_000];

it('encodes key-values to the same bytes as the generated codec', () => {
  for (const [i, number] of NUMBERS.entries()) {
    for (const lease of LEASES) {
      const [key, value] = [0, 2].map((shift) => Buffer.alloc(LENGTHS[(i + shift) % LENGTHS.length] as number, i));
      const kv = { ...KeyValue.empty(), key, value, createRevision: number, modRevision: number, version: i, lease };
      const whole = { ...KeyValue.empty(), ...kv } as KeyValue;
      const bytes = kvBytes(whole);
      expect(bytes).toBe(KeyValue.encode(whole).length);
      const out = Buffer.alloc(fieldBytes(bytes));
      const end = writeKv(out, 0, 0x12, whole, bytes);
      expect(out.subarray(0, end).equals(RangeResponse.encode({ kvs: [whole] }))).toBe(true);
    }
  }
});
