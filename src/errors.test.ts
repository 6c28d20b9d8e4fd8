import { describe, expect, it } from 'vitest';
import { Code, decodeError, errors, RpcError, toldOf } from './errors.js';

/** All that are made without arguments. */
const known = Object.entries(errors).flatMap(([name, kind]) => ('is' in kind ? [{ name, kind }] : []));

describe('errors', () => {
  it.each(known)('$name is recognised, here and behind the wire, and as no other', ({ kind }) => {
    const { code, message } = kind();
    const told = decodeError(code, message);
    expect(told).toMatchObject({ code, message });
    for (const error of [kind(), told]) {
      expect(known.filter((other) => other.kind.is(error)).map((other) => other.kind)).toEqual([kind]);
    }
  });

  it.each(['r', 'ä', '😀'])('that echo long input (%s) keep both ends, and whole characters', (character) => {
    const text = `the prefix "${character.repeat(100_000)}" is too long`;
    for (const error of [new RpcError(Code.invalidArgument, text), new Error(text)]) {
      const { message } = toldOf(error);
      expect(message).toMatch(
        new RegExp(`^the prefix "${character}+\\[... \\d+ bytes omitted ...\\]${character}+" is too long$`, 'u'),
      );
      expect(Buffer.byteLength(message)).toBeLessThan(2_000);
    }
    expect(toldOf(new RpcError(Code.invalidArgument, text)).code).toBe(Code.invalidArgument);
  });

  it('of other programs are none of these', () => {
    const told = decodeError(Code.unavailable, 'something else');
    expect(told).toMatchObject({ code: Code.unavailable, message: 'something else' });
    expect(errors.timeout.is(told)).toBe(false);
    expect(errors.timeout.is(new Error(errors.timeout().message))).toBe(false);
    expect(errors.timeout.is(new RpcError(Code.unavailable, errors.timeout().message))).toBe(false);
  });
});
