import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { isBytes, isErrorOf, isPromise } from './value-kinds.js';

const KINDS: Readonly<Record<string, (value: unknown) => boolean>> = {
  error: Error.isError,
  'type error': (value) => isErrorOf(TypeError, value),
  promise: isPromise,
  bytes: isBytes,
};

const kindsOf = (value: unknown): string[] => Object.keys(KINDS).filter((kind) => KINDS[kind]?.(value));

describe.each([
  ['this realm', (code: string): unknown => new Function(`return ${code}`)()],
  ['another realm', (code: string): unknown => runInNewContext(`(${code})`)],
])('a value of %s', (_, evaluate) => {
  it.each([
    ['new Error()', ['error']],
    ['new RangeError()', ['error']],
    ['new TypeError()', ['error', 'type error']],
    ['new (class extends TypeError { name = "Other" })()', ['error', 'type error']],
    ['Object.assign(new Error(), { name: "TypeError" })', ['error']],
    ['Promise.resolve()', ['promise']],
    ['new Uint8Array(1)', ['bytes']],
    ['{ name: "TypeError", message: "" }', []],
    ['Object.create(null)', []],
    ['"text"', []],
    ['null', []],
    ['undefined', []],
  ])('%s is %j', (code, kinds) => {
    expect(kindsOf(evaluate(code))).toEqual(kinds);
  });
});

it('takes the reason of an aborted signal for an error', () => {
  expect(kindsOf(AbortSignal.abort().reason)).toEqual(['error']);
});
