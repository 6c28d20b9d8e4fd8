// The request that `kvctl reset-root-password` leaves in a data directory.

import { expect, it } from 'vitest';
import { Passwords } from '../../../src/auth/passwords.js';
import type { NodeConfig } from '../../../src/config.js';
import { passwordResetIn } from '../../../src/data-directory/member-identity.js';
import { writePasswordReset } from '../../../src/data-directory/password-reset-file.js';
import { CALL_MS, Scene } from '../backup/lost-quorum-scene.js';

const FILE = passwordResetIn('/n1');

/** Returns a cluster with a user root, whose member n1 is stopped. */
async function stopped(config: Partial<NodeConfig>) {
  const scene = await new Scene(1, config).fill();
  const { cluster, client } = scene;
  await scene.wait(client.users.add('root', 'old'));
  await scene.wait(client.users.grantRole('root', 'root'));
  await scene.wait(client.users.enable());
  cluster.crash('n1');
  const runtime = cluster.machine('n1').runtime();
  const hash = await scene.wait(new Passwords(runtime).hash('new'));
  const isReset = () => cluster.node('n2')?.services.router.system.store.users.users.get('root')?.password === hash;
  const isPending = () => scene.wait(cluster.machine('n1').disk.exists(FILE));
  return { scene, cluster, runtime, hash, isReset, isPending };
}

it('waits for a quorum across restarts, and is then replicated and removed', async () => {
  const { scene, cluster, runtime, hash, isReset, isPending } = await stopped({ partitions: 2 });
  await scene.wait(writePasswordReset('/n1', hash, undefined, runtime));
  scene.crashAll();
  await scene.start('n1', false);
  cluster.crash('n1');
  expect(await isPending()).toBe(true);
  await cluster.startAll(CALL_MS);
  expect([isReset(), await isPending(), cluster.failures]).toEqual([true, false, []]);
});

it.each([
  ['damaged', {}, (hash: string) => hash.slice(1)],
  ['in plaintext on an encrypted member', { encryption: { keys: async () => [Buffer.alloc(32, 1)] } }, String],
])('is discarded if it is %s', async (_, config, contentOf) => {
  const { scene, cluster, runtime, hash, isReset, isPending } = await stopped(config);
  await scene.wait(runtime.disk.writeFile(FILE, Buffer.from(contentOf(hash))));
  await cluster.startAll(CALL_MS);
  expect([isReset(), await isPending(), cluster.failures]).toEqual([false, false, []]);
});
