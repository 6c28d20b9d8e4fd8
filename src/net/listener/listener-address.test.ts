import { describe, expect, it } from 'vitest';
import { splitAddress } from './listener.js';

describe('splitAddress', () => {
  it.each([
    ['127.0.0.1:1', '127.0.0.1', 1],
    ['[::1]:2379', '::1', 2379],
    [':80', '', 80],
  ])('%s', (address, host, port) => expect(splitAddress(address)).toEqual({ host, port }));
  it.each(['x', '1.2.3.4:', '1.2.3.4:70000', '::1:5'])('rejects %s', (address) => {
    expect(() => splitAddress(address)).toThrow(/is not an address/);
  });
});
