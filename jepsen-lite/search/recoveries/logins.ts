// Changes of root's password, of the login and of users, at the cluster in charge.

import { Passwords } from '../../../src/auth/passwords.js';
import { writePasswordReset } from '../../../src/data-directory/password-reset-file.js';
import { ROOT } from '../../sim/authentication.js';
import type { Pair } from './pair.js';
import { elsewhere, type Way } from './ways.js';

const SECRETS = 'secrets-';

/** The operator may forget either password file. */
async function distribute(pair: Pair): Promise<void> {
  const { scene, active, other } = pair;
  const password = active.rootPassword;
  const updated = scene.pick([[active, other], [active, other], [active], []]);
  for (const site of updated) site.standbyPassword = password;
  if (updated.length === 2 && pair.otherIs === 'following') await pair.untilFollowing();
  else if (pair.otherIs === 'following') pair.disturb();
}

export function passwordChange(pair: Pair): Way {
  const { active } = pair;
  const run = async (): Promise<void> => {
    await active.command(({ users }) => users.changePassword(ROOT.username, active.passwords.draw()));
    await distribute(pair);
  };
  return { name: "a change of root's password", loses: 'nothing', run };
}

export function passwordReset(pair: Pair): Way {
  const { scene, active } = pair;
  const run = async (): Promise<void> => {
    const name = scene.pick(active.names);
    active.crash(name);
    const runtime = active.machine(name).runtime();
    await writePasswordReset(
      `/${name}`,
      await new Passwords(runtime).hash(active.passwords.draw()),
      undefined,
      runtime,
    );
    await active.switchOn();
    await distribute(pair);
  };
  return { name: "a reset of root's password", loses: 'nothing', run };
}

export function loginChange(pair: Pair): Way {
  const { active } = pair;
  const { requiresLogin } = active;
  const run = async (): Promise<void> => {
    await active.command(({ users }) => (requiresLogin ? users.disable() : users.enable()));
    await distribute(pair);
  };
  return { name: requiresLogin ? 'disabling the login' : 'enabling the login', loses: 'nothing', run };
}

/** Users arrive before keys: a standby that catches up shows a deleted user nothing that was written afterwards. */
export function userDeletion(pair: Pair): Way {
  const { scene, active, other } = pair;
  return elsewhere('the deletion of a user', async () => {
    const credentials = { username: `reader${scene.nextId()}`, password: 'the password of a reader' };
    await active.command(async ({ users }) => {
      await users.add(credentials.username, credentials.password);
      await users.grantRole(credentials.username, 'all');
    });
    await pair.untilFollowing();
    const reader = other.client('reader', { credentials });
    const watch = async (): Promise<void> => {
      for await (const { events } of reader.watch.prefix(SECRETS))
        scene.expect(events.length === 0, `a deleted user has received ${events.length} later values from the standby`);
    };
    watch().catch(() => {});
    await scene.sleep(100);
    pair.cut();
    await active.command(async ({ users, kv }) => {
      await users.delete(credentials.username);
      for (let left = 1 + scene.random.below(5); left > 0; left--) await kv.put(`${SECRETS}${scene.nextId()}`, '');
    });
    for (const one of active.names) for (const name of other.names) active.network.reset(one, name);
    pair.heal();
    await pair.untilFollowing();
    reader.close();
  });
}
