import { expect, it } from 'vitest';
import { Recorder } from '../history/recorder.js';
import { checkRestore, type Restored } from './restore.js';

/** Checks a restore after: a=1 at revision 2, b=2 with a lease at 3, a deleted at 4, and c=3 with an unknown outcome. */
function anomalies(revision: number, keys: Restored['keys'] | undefined, differing: string[] = []): string[] {
  const recorder = new Recorder(() => 0);
  const writes = [
    { keys: ['a'], value: '1' },
    { keys: ['b'], value: '2', ttl: 60 },
    { keys: ['a'], value: null },
    { keys: ['c'], value: '3' },
  ];
  for (const [i, write] of writes.entries()) {
    recorder.add('invoke', i, 'write', write);
    recorder.add(i < 3 ? 'ok' : 'info', i, 'write', { revision: i + 2 });
  }
  recorder.add('invoke', 9, 'restore', revision);
  if (keys === undefined) recorder.add('fail', 9, 'restore', revision, 'a gap');
  else recorder.add('ok', 9, 'restore', { revision, keys, differing });
  return checkRestore(recorder.events).anomalies.map(({ name }) => name);
}

const a = { value: '1', revision: 2, ttl: null };
const b = { value: '2', revision: 3, ttl: 60 };

it('accepts the recorded state, with or without a write whose outcome is unknown', () => {
  expect(anomalies(3, { a, b })).toEqual([]);
  expect(anomalies(5, { b })).toEqual([]);
  expect(anomalies(5, { b, c: { value: '3', revision: 5, ttl: null } })).toEqual([]);
});

it('finds each kind of wrong restore', () => {
  expect(anomalies(3, { b })).toEqual(['lost-write']);
  expect(anomalies(4, { a, b })).toEqual(['lost-write']);
  expect(anomalies(2, { a, b })).toEqual(['unexpected-value']);
  expect(anomalies(4, { b: { ...b, ttl: null } })).toEqual(['lost-lease']);
  expect(anomalies(4, { b }, ['x'])).toEqual(['other-history']);
  expect(anomalies(4, undefined)).toEqual(['restore-failed']);
});
