import { expect, it } from 'vitest';
import { Recorder } from '../history/recorder.js';
import type { Json } from '../history/types.js';
import { checkAcrossRestores } from './across-restores.js';

type Observation = readonly [f: string, value: Json];

const acquire = (token: number, since: number): Observation => ['acquire', { resource: 'r', token, since }];
const write = (token: number, revision: number): Observation => ['write', { resource: 'r', token, revision }];
const sink = (token: number): Observation => ['sink', { resource: 'r', token }];
const watched = (from: number, to: number): Observation => ['watched', { from, to }];
const restore: Observation = ['restore', { to: 6, continuesAt: 100 }];

it.each<[string, Observation[], string[]]>([
  ['a clean break', [acquire(5, 0), write(5, 7), restore, acquire(101, 2), write(101, 102), watched(100, 102)], []],
  ['responses that arrive late', [acquire(101, 0), write(101, 102), restore, acquire(5, 0), write(5, 7)], []],
  ['a token that is issued again', [acquire(5, 0), restore, acquire(5, 2)], ['token-went-back']],
  ['a guard that outlives a restore', [restore, write(5, 101)], ['stale-write']],
  ['a write after a newer holder', [write(5, 9), write(7, 8)], ['stale-write']],
  ['a sink that accepts an old token', [sink(7), sink(5)], ['stale-write']],
  ['a watch that misses a restore', [restore, watched(5, 101)], ['watch-spans-restore']],
  ['work that does not resume', [['stalled', { what: 'the lock' }]], ['not-resumed']],
])('judges %s', (_, observations, anomalies) => {
  const recorder = new Recorder(() => 0);
  for (const [f, value] of observations) for (const type of ['invoke', 'ok'] as const) recorder.add(type, 0, f, value);
  expect(checkAcrossRestores(recorder.events).anomalies.map(({ name }) => name)).toEqual(anomalies);
});
