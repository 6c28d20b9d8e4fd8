// No token of a cluster is valid in a cluster that is restored from its snapshot.

import { createHmac } from 'node:crypto';
import { expect, it } from 'vitest';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { Auth } from '../../../src/auth/auth.js';
import { restore } from '../../../src/backup/restore.js';
import { SnapshotReader } from '../../../src/backup/snapshot-file.js';
import type { JwtSigner } from '../../../src/config.js';
import { UserAction } from '../../../src/mvcc/tables/user-table.js';

const CALL_MS = 20_000;
const mac = (text: string): Buffer => createHmac('sha256', 'key').update(text).digest();
const JWT: JwtSigner = { algorithm: 'HS256', sign: mac, verify: (text, signature) => mac(text).equals(signature) };

/** Removes the token's epoch claim, as if an earlier release or another issuer had created it. */
function withoutEpoch(token: string): string {
  const [header, body = ''] = token.split('.');
  const claims = { ...JSON.parse(Buffer.from(body, 'base64url').toString()), epoch: undefined };
  const text = `${header}.${Buffer.from(JSON.stringify(claims)).toString('base64url')}`;
  return `${text}.${mac(text).toString('base64url')}`;
}

const authOf = (cluster: SimCluster): Auth => cluster.node('n1')?.services.auth as Auth;

function isValid(cluster: SimCluster, token: string): boolean {
  try {
    return authOf(cluster).identify({ metadata: new Map([['token', token]]) }).isRoot;
  } catch {
    return false;
  }
}

/** Issues a token after the user table has moved beyond the snapshot. */
async function laterToken(cluster: SimCluster): Promise<string> {
  const auth = authOf(cluster);
  for (const role of ['a', 'b', 'c']) await cluster.world.wait(auth.change(UserAction.addRole, { role }), CALL_MS);
  return cluster.world.wait(auth.authenticate('root', 'pw'), CALL_MS);
}

it.each([
  ['simple', undefined],
  ['JWT', JWT],
])('a %s token is invalid after a restore', async (_, jwt) => {
  const create = (seed: number): SimCluster =>
    new SimCluster(seed, 1, { partitions: 1, authToken: { ttlSeconds: 3_600, jwt } });
  const old = create(1);
  await old.startAll();
  const { users } = old.client('c');
  await old.world.wait(users.add('root', 'pw'), CALL_MS);
  await old.world.wait(users.grantRole('root', 'root'), CALL_MS);
  await old.world.wait(users.enable(), CALL_MS);
  const pieces: Uint8Array[] = [];
  const save = async (): Promise<void> => {
    const root = old.client('r', { credentials: { username: 'root', password: 'pw' } });
    for await (const piece of root.maintenance.snapshot()) pieces.push(piece);
  };
  await old.world.wait(save(), CALL_MS);

  async function restored(seed: number): Promise<SimCluster> {
    const cluster = create(seed);
    async function* file(): AsyncGenerator<Uint8Array> {
      yield* pieces;
    }
    const founding = { name: 'n1', clusterToken: 'sim', initialCluster: [{ name: 'n1', peerUrls: [peerUrlOf('n1')] }] };
    const options = { ...founding, dataDir: '/n1', partitions: 1, bumpRevision: 0, markCompacted: false };
    const runtime = cluster.machine('n1').runtime();
    await cluster.world.wait(restore(new SnapshotReader('file', file()), options, runtime), CALL_MS);
    await cluster.startAll();
    return cluster;
  }

  const token = await laterToken(old);
  const tokens = jwt === undefined ? [token] : [token, withoutEpoch(token)];
  expect(tokens.every((one) => isValid(old, one))).toBe(true);
  const first = await restored(2);
  expect(tokens.some((one) => isValid(first, one))).toBe(false);
  const next = await laterToken(first);
  expect([isValid(first, next), tokens.some((one) => isValid(first, one))]).toEqual([true, false]);

  // The same file and flags give the same cluster ID and the same revisions.
  const second = await restored(3);
  expect(isValid(second, next)).toBe(false);
  expect([isValid(second, await laterToken(second)), isValid(second, next)]).toEqual([true, false]);
});
