import { describe, expect, it } from 'vitest';
import { limits } from '../limits.js';
import { realRandom, realScrypt, realVerifyBcrypt } from '../runtime/real.js';
import { Passwords } from './passwords.js';

/** etcd 3.4.23 stored this hash for the password "secret". */
const HASH = '$2a$04$NerPLL5VUDkDyi.eDDZmKO0S8ZL32v6PZCWS8jafUObZhk6lbbRo2';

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
