import { expect, it } from 'vitest';
import { errors } from '../../errors.js';
import { packMany, unpackMany } from './wire.js';

it('every prefix of a body either has whole parts or is reported as truncated', () => {
  const parts = ['first', '', 'x', ''].map((text) => Buffer.from(text));
  const body = packMany(parts);
  const ends = [0, ...parts.map((_, i) => packMany(parts.slice(0, i + 1)).length)];
  for (let length = 0; length <= body.length; length++) {
    const unpack = (): Buffer[] => unpackMany(body.subarray(0, length));
    if (ends.includes(length)) expect(unpack()).toEqual(parts.slice(0, ends.indexOf(length)));
    else expect(unpack).toThrow(errors.truncatedPeerBody().message);
  }
});
