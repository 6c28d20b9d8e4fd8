// The keys, leases and users that the fixtures of clusters hold.

import type { Client } from '../../../src/client/index.js';
import { LEASES, PREFIXES, repeatedWrite } from '../known-writes.js';
import type { Release } from '../release.js';

const LEASE_SECONDS = 1_000_000;
/** A value of this size has no copy in LevelDB. */
const LARGE_VALUE_BYTES = 3_000;

/** Its keys lie in several partitions, as do those of its leases. */
export async function writeFirstKeys({ kv, lease }: Client): Promise<void> {
  for (const id of Object.values(LEASES)) await lease.grant(LEASE_SECONDS, { id });
  for (const prefix of PREFIXES) {
    for (const name of ['kept', 'changed', 'gone']) await kv.put(`${prefix}${name}`, `first ${name} é`);
    await kv.put(`${prefix}large`, prefix.padEnd(LARGE_VALUE_BYTES));
    await kv.put(`${prefix}leased`, 'first', { lease: LEASES.kept });
    await kv.put(`${prefix}revoked`, 'first', { lease: LEASES.revoked });
    await kv.put(`cells/${prefix}state`, 'first');
  }
}

/** Changes keys in all partitions. `label` is part of the values, and of the keys that it adds. */
export async function writeChanges({ library: { op, when } }: Release, { kv }: Client, label: string): Promise<void> {
  for (let version = 0; version < 8; version++) await kv.put('hot', `${label} ${version}`);
  const puts = (name: string) => PREFIXES.map((prefix) => op.put(`${prefix}${name}`, label));
  await kv
    .txn()
    .if(when.version('a/kept', '=', 1), when.version('f/kept', '=', 1))
    .do(...puts('changed'), ...puts(label), op.delete('a/gone'))
    .commit();
  await kv
    .txn()
    .do(...PREFIXES.slice(1).map((prefix) => op.delete(`${prefix}gone`)), op.put('a/gone', label))
    .commit();
  // The second put of each key leaves its first lease.
  await kv.put(`b/moved-${label}`, 'first', { lease: LEASES.kept });
  await kv.put(`b/moved-${label}`, 'second', { lease: LEASES.other });
  await kv.put(`c/freed-${label}`, 'first', { lease: LEASES.kept });
  await kv.put(`c/freed-${label}`, 'second');
}

/** Compacts the history, and then adds more. */
export async function writeHistory(release: Release, client: Client): Promise<void> {
  await writeChanges(release, client, 'second');
  const { revision } = await client.kv.put('compacted', 'here');
  await writeChanges(release, client, 'third');
  await client.kv.compact(revision);
}

export async function writeLastKeys(release: Release, client: Client): Promise<void> {
  await client.lease.revoke(LEASES.revoked);
  await writeChanges(release, client, 'last');
  await repeatedWrite(release, client);
}

export async function enableLogin({ users, roles }: Client): Promise<void> {
  for (const name of ['root', 'reader']) {
    await users.add(name, name);
    await roles.add(name);
    await users.grantRole(name, name);
  }
  await roles.grant('reader', 'read', { prefix: 'a/' });
  await users.enable();
}
