import { describe, expect, it } from 'vitest';
import { simScrypt } from '../../jepsen-lite/runtime/sim-node.js';
import { limits } from '../limits.js';
import { realRandom, realScrypt, realVerifyBcrypt } from '../runtime/real.js';
import { Passwords } from './passwords.js';

/** etcd 3.4.23 stored this hash for the password "secret". */
const HASH = '$2a$04$NerPLL5VUDkDyi.eDDZmKO0S8ZL32v6PZCWS8jafUObZhk6lbbRo2';

it('keeps the hash of an unchanged password, unless a new one would be more useful', async () => {
  const passwords = new Passwords({ random: realRandom, scrypt: simScrypt, verifyBcrypt: async () => true });
  const scrypt = await passwords.hash('secret');
  const kept = [
    passwords.mayKeep(scrypt, 'secret', 'scrypt'),
    passwords.mayKeep(HASH, 'secret', 'scrypt'),
    passwords.mayKeep(HASH, 'secret', 'bcrypt'),
  ];
  const replaced = [
    passwords.mayKeep(scrypt, 'other', 'scrypt'),
    passwords.mayKeep(scrypt, 'secret', 'bcrypt'),
    passwords.mayKeep(HASH, 'x'.repeat(72), 'bcrypt'),
    passwords.mayKeep('', '', 'scrypt'),
  ];
  expect([await Promise.all(kept), await Promise.all(replaced)]).toEqual([
    kept.map(() => true),
    replaced.map(() => false),
  ]);
});

describe('a bcrypt hash of etcd', () => {
  it('is verified, with limited concurrency and cost', async () => {
    let [running, runningMax, computed] = [0, 0, 0];
    const passwords = new Passwords({
      random: realRandom,
      scrypt: realScrypt,
      verifyBcrypt: (password, hash) => {
        runningMax = Math.max(runningMax, ++running);
        computed++;
        return realVerifyBcrypt(password, hash).finally(() => running--);
      },
    });
    const results = await Promise.all(['secret', 'Secret', '', 'secret'].map((word) => passwords.isRight(HASH, word)));
    expect(results).toEqual([true, false, false, true]);
    expect(await passwords.isRight(HASH.replace('$04$', '$31$'), 'secret')).toBe(false);
    expect([runningMax, computed]).toEqual([limits.passwordHashesMax, 4]);
  });
});
