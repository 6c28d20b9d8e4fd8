// The input of a call, from which a run or a stored record tells which call it belongs to.
//
// The calls with one ID must have equal inputs. The order of properties does not count for that, so it encodes the call's `start`.

import assert from 'node:assert/strict';

export type Input = number | readonly [start: number, padding: string] | Readonly<Record<string, 0>>;

/** They have 3,628,800 orders. */
const LETTERS = [...'abcdefghij'];

/** All inputs that this returns are equal. Nothing repeats the sends and timers of methods, so their input is `start` itself. */
export function inputOf(start: number): Input {
  const [unused, input]: [string[], Record<string, 0>] = [[...LETTERS], {}];
  let rest = start;
  for (let choices = unused.length; choices > 0; choices--) {
    input[unused.splice(rest % choices, 1)[0] as string] = 0;
    rest = Math.floor(rest / choices);
  }
  assert.equal(rest, 0, `the properties have too few orders for call ${start}`);
  return input;
}

export function startOf(input: Input): number {
  if (typeof input !== 'object') return input;
  if (Array.isArray(input)) return input[0];
  const unused = [...LETTERS];
  let [start, weight] = [0, 1];
  for (const letter of Object.keys(input)) {
    const at = unused.indexOf(letter);
    start += at * weight;
    weight *= unused.length;
    unused.splice(at, 1);
  }
  return start;
}
