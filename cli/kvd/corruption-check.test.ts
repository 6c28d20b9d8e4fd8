import { describe, expect, it } from 'vitest';
import { toNodeConfig } from './config.js';
import { parseArguments } from './settings.js';

function checks(...args: string[]): object {
  const { initialCorruptCheck, corruptCheckMs, compactHashCheckMs } = toNodeConfig(parseArguments(args).settings);
  return { initialCorruptCheck, corruptCheckMs, compactHashCheckMs };
}

describe('the corruption check flags', () => {
  it.each([
    ['--name=a', {}],
    ['--corrupt-check-time=5m', { corruptCheckMs: 300_000 }],
    ['--experimental-corrupt-check-time=0s', { corruptCheckMs: 0 }],
    ['--experimental-compact-hash-check-time=2s', { compactHashCheckMs: 2_000 }],
    ['--compact-hash-check-time=0s', {}],
    ['--experimental-compact-hash-check-enabled=false', { compactHashCheckMs: 0 }],
    ['--experimental-initial-corrupt-check', { initialCorruptCheck: true }],
    ['--experimental-initial-corrupt-check=false', { initialCorruptCheck: false }],
    [
      '--feature-gates=Other=true, InitialCorruptCheck=true,CompactHashCheck=false',
      { initialCorruptCheck: true, compactHashCheckMs: 0 },
    ],
  ])('%s', (flag, expected) => {
    expect(checks(flag)).toEqual(expected);
  });

  it('refuse malformed and contradictory values', () => {
    expect(() => checks('--corrupt-check-time=soon')).toThrow('is not a duration');
    expect(() => checks('--feature-gates=CompactHashCheck')).toThrow('write CompactHashCheck=true or');
    expect(() => checks('--feature-gates=InitialCorruptCheck=false', '--experimental-initial-corrupt-check')).toThrow(
      'contradicts',
    );
  });
});
