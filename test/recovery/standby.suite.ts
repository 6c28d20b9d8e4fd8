// A standby of real processes follows Debian's etcd and Hexkeep, with authentication, and is promoted with kvctl.

import { execFile } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { KeyValue } from '../../proto/gen/kv.js';
import { KVService, LeaseService } from '../../proto/gen/rpc.js';
import { Client, type OwnedResource, op, RegionalClient } from '../../src/client/index.js';
import { TestAuthority } from '../support/fakes/certificates.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { ROOT } from '../support/harness/paths.js';
import { cleanEnvironment } from '../support/harness/programs.js';

const ALL = Buffer.of(0);
const POLL = { timeout: 30_000, interval: 200 };

function kvctl(cluster: Cluster, ...args: string[]): Promise<{ code: unknown; stdout: string; stderr: string }> {
  const command = [join(ROOT, 'dist', 'cli', 'kvctl.js'), `--endpoints=${cluster.endpoints.join()}`, ...args];
  return new Promise((resolve) => {
    execFile(process.execPath, command, { env: cleanEnvironment() }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, stdout, stderr }),
    );
  });
}

function clientOf({ endpoints }: Cluster, username?: string, password = 'secret'): Client {
  const client = new Client({ endpoints, ...(username !== undefined && { credentials: { username, password } }) });
  onTestFinished(() => client.close());
  return client;
}

const put = async (client: Client, key: string, lease = 0n): Promise<number> =>
  (await client.call(KVService.put, { key: Buffer.from(key), value: Buffer.from(key), lease }, 'write')).header
    ?.revision ?? 0;
const keysAt = async (client: Client, revision = 0) =>
  (await client.call(KVService.range, { key: ALL, rangeEnd: ALL, revision }, 'read')).kvs;

it.each(['etcd', 'hexkeep'] as const)('follows %s and takes over from it', async (kind) => {
  const source = await Cluster.start({ kind, size: 1 });
  onTestFinished(() => source.close());
  const setup = clientOf(source);
  await setup.call(LeaseService.leaseGrant, { ID: 7n, TTL: 600 }, 'write');
  for (const key of ['a', 'b', 'a', 'gone']) await put(setup, key);
  await setup.call(KVService.deleteRange, { key: Buffer.from('gone') }, 'write');
  const oldest = await put(setup, 'leased', 7n);
  await setup.kv.compact(oldest);
  await setup.users.add('root', 'secret');
  await setup.users.grantRole('root', 'root');
  await setup.users.enable();
  const passwordFile = join(source.folder, 'password');
  writeFileSync(passwordFile, 'wrong\n');

  const login = ['--standby-user=root', `--standby-password-file=${passwordFile}`];
  const flags = [`--standby-of=http://${source.endpoints[0]}`, ...login];
  const standby = await Cluster.start({ kind: 'hexkeep', flags });
  onTestFinished(() => standby.close());
  await expect
    .poll(async () => (await kvctl(standby, 'standby', 'status')).stderr, POLL)
    .toMatch(/authentication failed/);
  writeFileSync(passwordFile, '\ufeffsecret\r\n');
  const asRoot = (...args: string[]) => kvctl(standby, '--user=root:secret', 'standby', ...args);
  await expect.poll(async () => (await asRoot('status', '-w', 'json')).stdout, POLL).toMatch(/"state":"following"/);

  const [old, next] = [clientOf(source, 'root'), clientOf(standby, 'root')];
  await expect(put(next, 'own')).rejects.toThrow(/read-only/);
  await expect(keysAt(clientOf(standby))).rejects.toThrow(/user name is empty/);
  const leader = await standby.leader();
  await leader.kill();
  let isWriting = true;
  const writing = (async () => {
    while (isWriting) await put(old, 'busy').then(() => new Promise((resolve) => setTimeout(resolve, 200)));
  })();
  const refused = await asRoot('promote');
  isWriting = false;
  await writing;
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringMatching(/still being written \(key "busy"/) });

  const watched = await put(old, 'seen');
  const last = await put(old, 'unseen');
  await old.call(LeaseService.leaseGrant, { ID: 8n, TTL: 600 }, 'write');
  await old.users.add('late', 'other');
  await old.users.grantRole('late', 'root');
  const history = (client: Client) =>
    Promise.all(Array.from({ length: last - oldest + 1 }, (_, i) => keysAt(client, oldest + i)));
  const original = await history(old);
  const stdout = expect.stringMatching(`^Promoted at revision ${last}\n.*whether a client renews 2 of the leases`);
  expect(await asRoot('promote', '--quiet-period=2s')).toMatchObject({ code: 0, stdout });
  expect((await asRoot('promote')).stdout).toMatch(/already/);

  const late = clientOf(standby, 'late', 'other');
  expect(await history(late)).toEqual(original);
  if (kind === 'hexkeep') await expect.poll(() => keysAt(old).then(String, String), POLL).toMatch(/switched over/);
  await expect(keysAt(late, oldest - 1)).rejects.toThrow(/compacted/);
  expect(await put(late, 'own', 8n)).toBe(last + 1);
  const resumed: string[] = [];
  for await (const { events } of late.watch.prefix('', { startRevision: watched + 1 })) {
    if (resumed.push(...events.map(({ kv }) => String(Buffer.from(kv?.key ?? [])))) >= 2) break;
  }
  expect(resumed).toEqual(['unseen', 'own']);
});

it.each(['etcd', 'hexkeep'] as const)('fences %s, and waits for the holder of a lease', async (kind) => {
  await using source = await Cluster.start({ kind, size: 1 });
  await using standby = await Cluster.start({
    kind: 'hexkeep',
    size: 1,
    flags: [`--standby-of=http://${source.endpoints[0]}`],
  });
  await expect.poll(async () => (await kvctl(standby, 'standby', 'status')).stdout, POLL).toMatch(/following/);
  const [old, holder] = [clientOf(source), clientOf(source)];
  const { lease: id } = await holder.lease.session(6);
  await put(old, 'kept');
  const renews = `a client still renews lease ${id.toString(16)}`;
  expect((await kvctl(standby, 'standby', 'promote', '--quiet-period=6s')).stderr).toContain(renews);
  let last = 0;
  const writing = (async () => {
    for (;;) last = await put(old, 'busy');
  })().catch(String);
  const refused = await kvctl(standby, 'standby', 'promote', '--fence-source');
  expect(refused.stderr).toMatch(new RegExp(`${renews}.*alarm disarm`));
  expect(await writing).toContain('corrupt cluster');
  await holder.close();
  await expect(old.kv.delete('kept')).rejects.toThrow('corrupt cluster');
  const keys = await keysAt(old);
  const promoted = await kvctl(standby, 'standby', 'promote', '--fence-source');
  expect(promoted).toMatchObject({ code: 0, stdout: `Promoted at revision ${last}\n` });
  expect(await keysAt(clientOf(standby))).toEqual(keys);
  if (kind === 'hexkeep') {
    await expect.poll(async () => (await kvctl(source, 'standby', 'status')).stdout, POLL).toMatch(/superseded/);
    expect((await kvctl(source, 'standby', 'promote', '--force')).code).toBe(0);
  }
  await expect(old.kv.delete('kept')).rejects.toThrow('corrupt cluster');
  expect((await kvctl(source, 'alarm', 'disarm')).code).toBe(0);
  await put(old, 'again');
});

it('switches a region over and back while a dispatcher assigns rides', async () => {
  await using primary = await Cluster.start({ kind: 'hexkeep', size: 1 });
  await using standby = await Cluster.start({
    kind: 'hexkeep',
    size: 1,
    flags: [`--standby-of=http://${primary.endpoints[0]}`],
  });
  const eu = { endpoints: primary.endpoints, standby: standby.endpoints, prefixes: ['eu/'] };
  using regions = new RegionalClient({ local: 'eu', regions: { eu } });
  const { local } = regions;
  const group = local.ownership.group('eu/cells');
  await group.add(['north']);
  const cells: OwnedResource[] = [];
  await group.join({ name: 'a', session: () => local.lease.session(30), onError: () => {} }, (cell) =>
    cells.push(cell),
  );
  await expect.poll(() => cells.length, POLL).toBe(1);
  const [cell] = cells as [OwnedResource];
  let [rides, isRunning] = [0, true];
  const dispatching = (async () => {
    for (; isRunning; rides++) {
      const { succeeded } = await local.kv
        .txn()
        .if(cell.guard())
        .do(op.put(`eu/rides/${rides}`, ''))
        .commit();
      expect(succeeded).toBe(true);
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  })();
  const switchOver = async (to: Cluster): Promise<void> => {
    await expect.poll(async () => (await kvctl(to, 'standby', 'status')).stdout, POLL).toMatch(/following/);
    expect(await kvctl(to, 'standby', 'switchover')).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^Promoted/),
    });
    expect((await kvctl(to, 'standby', 'switchover')).stdout).toMatch(/already/);
    const before = rides;
    await Promise.race([dispatching, expect.poll(() => rides, POLL).toBeGreaterThan(before + 5)]);
    expect(local.hasFailedOver).toBe(to === standby);
  };
  expect((await kvctl(primary, 'standby', 'switchover')).stderr).toContain('not a standby');
  await switchOver(standby);
  await expect(keysAt(clientOf(primary))).rejects.toThrow('has been switched over');
  const [old] = primary.members as [Member];
  await old.stop();
  rmSync(old.options.dataDir, { recursive: true });
  old.environment = { ETCD_STANDBY_OF: `http://${standby.endpoints[0]}` };
  await primary.startAll();
  await switchOver(primary);
  isRunning = false;
  await dispatching;
  expect((await clientOf(primary).kv.prefix('eu/rides/')).count).toBe(rides);
  expect([cells.length, cell.held]).toEqual([1, true]);
  expect((await kvctl(standby, 'alarm', 'list')).stdout).toBe('');
  expect((await kvctl(standby, 'standby', 'status')).stdout).toMatch(/following/);
});

it('skips revisions by default at a forced promotion', async () => {
  await using source = await Cluster.start({ kind: 'hexkeep', size: 1 });
  const flags = [`--standby-of=http://${source.endpoints[0]}`];
  await using standby = await Cluster.start({ kind: 'hexkeep', size: 1, flags });
  await expect.poll(async () => (await kvctl(standby, 'standby', 'status')).stdout, POLL).toMatch(/following/);
  await source.members[0]?.kill();
  expect((await kvctl(standby, 'standby', 'promote', '--force')).code).toBe(0);
  expect(await put(clientOf(standby), 'own')).toBeGreaterThan(1_000_000_000);
});

it('loads etcd with a client certificate, reports its loss, and is promoted by force', async () => {
  const authority = new TestAuthority();
  onTestFinished(() => authority.remove());
  const { certFile, keyFile } = authority.issue('member');
  const tlsFlags = (prefix: string): string[] => [
    `--${prefix}cert-file=${certFile}`,
    `--${prefix}key-file=${keyFile}`,
    `--${prefix}trusted-ca-file=${authority.caFile}`,
  ];
  const flags = [...tlsFlags(''), ...tlsFlags('peer-'), '--client-cert-auth'];
  const source = await Cluster.start({ kind: 'etcd', size: 1, scheme: 'https', flags });
  onTestFinished(() => source.close());
  const url = `https://${source.endpoints[0]}`;
  const tls = { ca: readFileSync(authority.caFile), cert: readFileSync(certFile), key: readFileSync(keyFile) };
  const old = new Client({ endpoints: [url], tls });
  onTestFinished(() => old.close());
  // Many blocks, and one revision that is larger than a log entry.
  for (let txn = 0; txn < 200; txn++) {
    const value = Buffer.alloc(txn === 7 ? 12_000 : 100);
    const success = Array.from({ length: 100 }, (_, i) => ({ requestPut: { key: Buffer.from(`${txn}/${i}`), value } }));
    await old.call(KVService.txn, { success }, 'write');
  }
  const expected = Buffer.concat((await keysAt(old)).map((kv) => KeyValue.encode(kv)));

  const standby = await Cluster.start({
    kind: 'hexkeep',
    size: 1,
    flags: [`--standby-of=${url}`, ...tlsFlags('standby-')],
  });
  onTestFinished(() => standby.close());
  const status = () => kvctl(standby, 'standby', 'status');
  await expect.poll(async () => (await status()).stdout, POLL).toMatch(/following.*Revision: 201/s);
  await source.close();
  await expect.poll(async () => (await status()).code, POLL).toBe(1);
  const metrics = await (await fetch(`http://${standby.endpoints[0]}/metrics`)).text();
  expect(Number(/^hexkeep_standby_lag_seconds (.*)$/m.exec(metrics)?.[1])).toBeGreaterThan(1);
  expect((await kvctl(standby, 'standby', 'promote')).stderr).toMatch(/cannot be checked.*--force/);
  const forced = await kvctl(standby, 'standby', 'promote', '--force', '--bump-revision=1000', '--mark-compacted');
  expect(forced.stdout).toMatch(/^Promoted at revision 1201\n.*after revision 201/);
  const next = clientOf(standby);
  expect(Buffer.concat((await keysAt(next)).map((kv) => KeyValue.encode(kv))).equals(expected)).toBe(true);
  expect(await put(next, 'own')).toBe(1_202);
});
