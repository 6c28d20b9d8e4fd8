import { expect, it } from 'vitest';
import { errors } from '../errors.js';
import { SeenRevision } from './seen-revision.js';

it.each([Number.NaN, 7.5, 2 ** 52])('refuses the revision %d from a peer', (revision) => {
  const seen = new SeenRevision();
  seen.judgeBy({ isCountedHere: () => false, bound: () => 100 });
  expect(() => seen.hear(revision)).toThrow(errors.implausiblePeerRevision().message);
  expect(seen.revision).toBe(0);
});

it("forgets a peer's routing version only after a catch-up that began later", async () => {
  const seen = new SeenRevision();
  seen.learnRules(900);
  seen.checkRules(() => Promise.reject(errors.timeout()));
  await new Promise(setImmediate);
  seen.checkRules(async () => seen.learnRules(5));
  expect(seen.rulesRank).toBe(900);
  await new Promise(setImmediate);
  expect(seen.rulesRank).toBe(5);
});
