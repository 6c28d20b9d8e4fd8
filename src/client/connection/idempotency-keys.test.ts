import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { expect, it, onTestFinished, vi } from 'vitest';
import { IDEMPOTENCY_KEY, IDEMPOTENCY_SETTLED } from '../../../proto/metadata.js';
import { grpcEnvironment } from './grpc-environment.js';
import { type NamedWrite, WriteNames } from './idempotency-keys.js';

const partsOf = ({ metadata }: NamedWrite): unknown[] => [
  ...(metadata[IDEMPOTENCY_KEY] ?? '').split('.'),
  metadata[IDEMPOTENCY_SETTLED],
];

it('differ between processes whose generators have the same state', () => {
  vi.spyOn(Math, 'random').mockReturnValue(0.5);
  vi.spyOn(crypto, 'randomBytes').mockImplementation((size) => Buffer.alloc(size));
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
  const names = Array.from({ length: 100 }, () => partsOf(new WriteNames(grpcEnvironment).begin(undefined))[0]);
  expect(new Set(names).size).toBe(100);
});

it.each(['nowMs', 'wallMs'] as const)('get a new name when %s shows that the process may be a clone', (clock) => {
  const time = { nowMs: 0, wallMs: 0 };
  const names = new WriteNames({ random: grpcEnvironment.random, nowMs: () => time.nowMs, wallMs: () => time.wallMs });
  const after = (ms: number): NamedWrite => {
    time[clock] += ms;
    return names.begin(undefined);
  };
  const first = after(0);
  const [name] = partsOf(first);
  first.end();
  const [second, third, cloned] = [after(4_900), after(4_900), after(5_100)];
  // A write in flight keeps its key, because its retry must be recognised.
  expect([second, third].map(partsOf)).toEqual([
    [name, '2', '1'],
    [name, '3', '1'],
  ]);
  expect(partsOf(cloned)).toEqual([expect.not.stringContaining(String(name)), '1', '0']);
});
