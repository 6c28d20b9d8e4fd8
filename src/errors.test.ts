import { describe, expect, it } from 'vitest';
import { Code, CorruptionError, DAMAGE_REMEDY, decodeError, errors, RpcError, statusOfError } from './errors.js';
import { decodePeerError, peerErrorName } from './multiraft/transport/peer-names.js';

/** The table entries that have a fixed message. */
const known = Object.entries(errors).flatMap(([name, kind]) => ('is' in kind ? [{ name, kind }] : []));

describe('errors', () => {
  it.each(known)('$name is recognised locally and after decoding, and by no other entry', ({ kind }) => {
    const { code, message } = kind();
    const decoded = decodeError(code, message);
    expect(decoded).toMatchObject({ code, message });
    for (const error of [kind(), decoded]) {
      expect(known.filter((other) => other.kind.is(error)).map((other) => other.kind)).toEqual([kind]);
    }
  });

  it.each(['r', 'ä', '😀'])(
    'that echo long input (%s) are truncated in the middle, at character boundaries',
    (character) => {
      const text = `the prefix "${character.repeat(100_000)}" is too long`;
      for (const error of [new RpcError(Code.invalidArgument, text), new Error(text)]) {
        const { message } = statusOfError(error);
        expect(message).toMatch(
          new RegExp(`^the prefix "${character}+\\[... \\d+ bytes omitted ...\\]${character}+" is too long$`, 'u'),
        );
        expect(Buffer.byteLength(message)).toBeLessThan(2_000);
      }
      expect(statusOfError(new RpcError(Code.invalidArgument, text)).code).toBe(Code.invalidArgument);
    },
  );

  it("about a member's damaged data are Unavailable, because another member can serve the request", () => {
    const damage = new CorruptionError('member/state/segments/1-0-1', 8, 'block 0 is truncated', DAMAGE_REMEDY);
    const { code, message } = statusOfError(damage);
    expect({ code, message }).toEqual({ code: Code.unavailable, message: damage.message });
    // A write may have been committed, so it must not be repeated blindly.
    expect(decodeError(code, message).retryable).toBe(false);
    expect(statusOfError(new CorruptionError('backup.db', 8, 'damaged', 'Use another file.')).code).toBe(Code.unknown);
  });

  it('that do not come from the table match no entry', () => {
    const decoded = decodeError(Code.unavailable, 'something else');
    expect(decoded).toMatchObject({ code: Code.unavailable, message: 'something else' });
    expect(errors.timeout.is(decoded)).toBe(false);
    expect(errors.timeout.is(new Error(errors.timeout().message))).toBe(false);
    expect(errors.timeout.is(new RpcError(Code.unavailable, errors.timeout().message))).toBe(false);
  });
});

// Changing one of these messages breaks clusters and clients that mix releases.
describe('texts that other releases match', () => {
  it.each([
    [errors.unnumbered, 'hexkeep: that write came without its revision'],
    [errors.replicaGone, 'hexkeep: this member holds no copy of the partition: ask again'],
    [errors.rangeCursorGone, 'hexkeep: the rest of that answer is gone: read again'],
    [errors.misrouted, 'hexkeep: by the routing rules those keys lie elsewhere'],
    [
      errors.keysMoving,
      'hexkeep: keys are moving between partitions already: wait until they have, which "kvctl routing list" shows',
    ],
    [errors.leaseChanged, 'hexkeep: keys were attached to the lease while it was checked; retry'],
    [errors.notLeaderOfTerm, 'peer: not the leader of that term'],
    [errors.connectionLost, 'peer: connection lost'],
  ])('identify an error between peers (%#)', (kind, name) => {
    const { code, message } = kind();
    expect(peerErrorName(message)).toBe(name);
    const received = decodePeerError(code, name);
    expect([kind.is(received), received.message]).toEqual([true, message]);
  });

  it.each([
    [errors.permissionsChanged, 'hexkeep: the rights of the user have changed: ask again'],
    [
      errors.memberCorrupt,
      'hexkeep: corrupt cluster member: it has a CORRUPT alarm and serves no data; use another endpoint',
    ],
  ])('stay unchanged for clients (%#)', (kind, message) => {
    expect(kind().message).toBe(message);
  });
});
