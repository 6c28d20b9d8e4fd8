import { describe, expect, it } from 'vitest';
import { IDEMPOTENCY_KEY, IDEMPOTENCY_SETTLED } from '../../proto/metadata.js';
import { writeIdOf } from './writes.js';

const given = (key: string, settled?: string) =>
  writeIdOf({
    metadata: new Map([
      [IDEMPOTENCY_KEY, key],
      ...(settled === undefined ? [] : [[IDEMPOTENCY_SETTLED, settled] as const]),
    ]),
  });

describe('idempotency-key', () => {
  it('is parsed into a write ID', () => {
    expect(writeIdOf({ metadata: new Map() })).toBeUndefined();
    expect(given('order 12')).toEqual({ name: '=order 12', number: 0, settled: 0, user: '', isolated: true });
    // Without `idempotency-settled` metadata (the second argument), a numeric suffix is just part of the name.
    expect(given('order.12')).toEqual({ name: '=order.12', number: 0, settled: 0, user: '', isolated: true });
    expect(given('a.b.12', '11')).toEqual({ name: '.a.b', number: 12, settled: 11, user: '', isolated: true });
  });

  it.each([
    ['', undefined],
    ['x'.repeat(129), undefined],
    ['line\nbreak', undefined],
    ['ä', undefined],
    ['a', '0'],
    ['a.0', '0'],
    ['a.x', '0'],
    ['a.3', '3'],
    ['a.3', '-1'],
    ['a.3', ''],
    ['.3', '1'],
  ])('is rejected if it is %j with settled number %j', (key, settled) => {
    expect(() => given(key, settled)).toThrow('idempotency-key must have 1 to 128');
  });
});
