import { getEventListeners } from 'node:events';
import { expect, it } from 'vitest';
import { whenAborted } from './cancellation.js';

it('callbacks share one listener, which is removed with the last of them', () => {
  const { signal } = new AbortController();
  for (let round = 0; round < 2; round++) {
    const stops = Array.from({ length: 1_000 }, () => whenAborted(signal, () => {}));
    for (const stop of stops) {
      expect(getEventListeners(signal, 'abort')).toHaveLength(1);
      stop();
    }
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  }
});

it('an abort calls the callbacks in order, except those that are cancelled or added meanwhile', () => {
  const abort = new AbortController();
  const called: string[] = [];
  const add = (name: string): (() => void) => whenAborted(abort.signal, () => called.push(name));
  add('cancelled before')();
  add('first');
  whenAborted(abort.signal, () => {
    stop();
    add('added meanwhile');
  });
  const stop = add('cancelled meanwhile');
  add('last');
  abort.abort();
  expect(called).toEqual(['first', 'last']);
});
