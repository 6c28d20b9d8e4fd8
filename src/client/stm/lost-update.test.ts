import { expect, it } from 'vitest';
import { LostUpdates } from './lost-update.js';

/** The steps are a read with a request, a local read, a write and an `await`. */
it.each([
  ['fetch await get await put put', false],
  ['get await get await put put', false],
  ['fetch await put get await put', false],
  ['fetch await put await put', false],
  ['fetch fetch await put get await put', false],
  ['fetch fetch await put put', true],
  ['get get await put put', true],
  ['fetch fetch await get await put put', true],
  ['fetch await get await put await put', true],
])('%s seems to lose an update: %s', async (steps, expected) => {
  const updates = new LostUpdates();
  let isLost = false;
  for (const step of steps.split(' ')) {
    if (step === 'await') await Promise.resolve();
    else if (step === 'put') isLost = updates.onWrite('a') || isLost;
    else updates.onGet('a', step === 'get');
  }
  expect(isLost).toBe(expected);
});
