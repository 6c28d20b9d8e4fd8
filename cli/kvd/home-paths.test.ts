import { expect, it } from 'vitest';
import { expandPaths } from './home-paths.js';

function expand(name: string, value: string, exists = false) {
  const warnings: string[] = [];
  const expanded = expandPaths(
    new Map([[name, value]]),
    '/home/u',
    (message) => warnings.push(message),
    () => exists,
  );
  return { value: expanded.get(name), warnings };
}

it.each([
  ['data-dir', '~/data', '/home/u/data'],
  ['peer-key-file', '~/k.pem', '/home/u/k.pem'],
  ['log-outputs', 'stderr,~/a.log', 'stderr,/home/u/a.log'],
  ['data-dir', 'a/~/b', 'a/~/b'],
  ['name', '~/a', '~/a'],
])('--%s=%s is %s', (name, given, value) => expect(expand(name, given)).toEqual({ value, warnings: [] }));

it.each([
  ['~/data', true],
  ['~other/data', false],
  ['$HOME/data', false],
])('%s (exists: %s) is taken literally, with a warning', (value, exists) => {
  expect(expand('data-dir', value, exists)).toEqual({ value, warnings: [expect.stringContaining('taken literally')] });
});
