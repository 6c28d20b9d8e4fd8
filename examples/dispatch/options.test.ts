import { expect, it } from 'vitest';
import { type Options, parseOptions } from './options.js';

const parse = (flags: Record<string, string>): Options => parseOptions(new Map(Object.entries(flags)));

it('adds nodes only in a run with one city', () => {
  expect([parse({}), parse({ cities: '2' })]).toMatchObject([
    { cities: 1, join: 2 },
    { cities: 2, join: 0 },
  ]);
});

it.each([
  ['endpoints', 'http://127.0.0.1:1'],
  ['partitions', '4'],
  ['nodes', '2'],
  ['nodes', '5'],
  ['join', '1'],
])('refuses two cities with --%s=%s', (flag, value) => {
  expect(() => parse({ cities: '2', [flag]: value })).toThrow(new RegExp(`^--cities=2: .*--${flag}`));
});
