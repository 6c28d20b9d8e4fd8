import { expect, it, vi } from 'vitest';
import { isPermanent, PermanentError } from './permanent-error.js';

it('recognises the class, its subclasses and that of another copy of the library', async () => {
  vi.resetModules();
  const copy = await import('./permanent-error.js');
  expect(copy.PermanentError).not.toBe(PermanentError);
  class Declined extends PermanentError {}
  expect([new PermanentError(), new Declined(), new copy.PermanentError()].map(isPermanent)).toEqual([
    true,
    true,
    true,
  ]);
});

it('takes nothing else for it', () => {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  const wrapper = new Error('outer', { cause: new PermanentError() });
  expect([undefined, null, 'text', { name: 'PermanentError' }, wrapper, proxy].some(isPermanent)).toBe(false);
});
