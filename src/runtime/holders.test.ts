import { expect, it } from 'vitest';
import { Holders } from './holders.js';

it('calls back once, when the last holder is released', () => {
  const holders = new Holders<string>();
  let calls = 0;
  for (const holder of ['a', 'b']) holders.add(holder);
  holders.whenNone(() => calls++);
  const after = (holder: string): number => {
    holders.release(holder);
    return calls;
  };
  expect(['a', 'a', 'unknown', 'b', 'b'].map(after)).toEqual([0, 0, 0, 1, 1]);
  holders.whenNone(() => calls++);
  expect(calls).toBe(2);
});
