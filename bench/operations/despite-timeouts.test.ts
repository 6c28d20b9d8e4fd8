import { expect, it } from 'vitest';
import { despiteTimeouts } from './despite-timeouts.js';

it('repeats a request after a timeout, but not after another error', async () => {
  const messages = ['status 14: etcdserver: request timed out', 'status 14: etcdserver: no leader'];
  await expect(despiteTimeouts(() => Promise.reject(new Error(messages.shift())))).rejects.toThrow('no leader');
});
