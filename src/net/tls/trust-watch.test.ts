import { expect, it, onTestFinished, vi } from 'vitest';
import { TestAuthority } from '../../../test/support/fakes/certificates.js';
import { TrustWatch } from './trust-watch.js';
import { SETTLING_MS } from './watched-file.js';

it('reports the removal of a CA, but neither an addition nor a half-written file', () => {
  const authority = new TestAuthority();
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() - 3_600_000 });
  onTestFinished(() => {
    vi.useRealTimers();
    authority.remove();
  });
  const [first, second] = ['first', 'second'].map(
    (name) => `${authority.issue(name, { usages: ['ca'] }, null).cert}\n`,
  );
  const watch = new TrustWatch(authority.write('trusted.pem', `${first}`));
  const lostAfter = (text: string): boolean[] => {
    authority.write('trusted.pem', text);
    return [0, SETTLING_MS].map((ms) => {
      vi.setSystemTime(Date.now() + ms);
      return watch.hasLostCaOf(`${first}`);
    });
  };
  const both = `${second}${first}`;
  for (const text of [both, '', both.slice(0, -100)]) expect(lostAfter(text)).toEqual([false, false]);
  expect(lostAfter(`${second}`)).toEqual([false, true]);
});
