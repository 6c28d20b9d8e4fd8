// Tests the client library with TLS and authentication.
// Needs: etcd, etcdctl, openssl

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { AuthService } from '../../proto/gen/auth.js';
import { Client, Code, type ConnectionOptions } from '../../src/client/index.js';
import { freePorts } from '../../src/net/free-ports.js';
import { run } from '../kvctl/run.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Kind } from '../support/harness/member.js';
import { cleanEnvironment, requireProgram } from '../support/harness/programs.js';
import { rejection } from './locks.js';

const text = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();

/** Creates a CA (`ca`), server and client certificates signed by it, and an unrelated CA (`foreign`). */
function makeCertificates(folder: string): void {
  const openssl = (...args: string[]): void => {
    execFileSync('openssl', args, { cwd: folder, stdio: 'pipe' });
  };
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-days', '2'];
  for (const name of ['ca', 'foreign'])
    openssl('req', '-x509', ...key, '-keyout', `${name}.key`, '-out', `${name}.crt`, '-subj', `/CN=${name}`);
  for (const name of ['server', 'client']) {
    const names = ['-addext', 'subjectAltName=IP:127.0.0.1', '-addext', 'basicConstraints=critical,CA:FALSE'];
    const signed = ['-CA', 'ca.crt', '-CAkey', 'ca.key'];
    openssl(
      'req',
      '-x509',
      ...key,
      ...signed,
      ...names,
      '-keyout',
      `${name}.key`,
      '-out',
      `${name}.crt`,
      '-subj',
      `/CN=${name}`,
    );
  }
}

describe('TLS', () => {
  let folder: string;
  let cluster: Cluster;
  let endpoint: string;
  const pem = (file: string): Buffer => readFileSync(join(folder, file));

  beforeAll(async () => {
    requireProgram('etcd');
    folder = temporaryFolder('tls');
    makeCertificates(folder);
    const [port] = await freePorts(1);
    endpoint = `127.0.0.1:${port}`;
    const file = (name: string): string => join(folder, name);
    const flags = [
      `--listen-client-urls=https://${endpoint}`,
      `--advertise-client-urls=https://${endpoint}`,
      `--cert-file=${file('server.crt')}`,
      `--key-file=${file('server.key')}`,
      `--trusted-ca-file=${file('ca.crt')}`,
      '--client-cert-auth',
    ];
    cluster = await Cluster.start({ kind: 'etcd', size: 1, flags });
  }, 40_000);

  afterAll(async () => {
    await cluster.close();
    removeFolder(folder);
  });

  it("connects with kvctl's variables", async () => {
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv('KVCTL_ENDPOINTS', endpoint);
    for (const [name, file] of Object.entries({ CACERT: 'ca.crt', CERT: 'client.crt', KEY: 'client.key' }))
      vi.stubEnv(`KVCTL_${name}`, join(folder, file));
    using client = Client.fromEnv();
    expect(await client.kv.get('missing')).toBeUndefined();
  });

  it.each(['https://', ''])('works with certificates on both sides, with endpoints as %sHOST:PORT', async (scheme) => {
    const tls = { ca: pem('ca.crt'), cert: pem('client.crt'), key: pem('client.key') };
    using client = new Client({ endpoints: [`${scheme}${endpoint}`], tls });
    const { revision } = await client.kv.put('a', scheme);
    for await (const { events } of client.watch.key('a', { startRevision: revision })) {
      expect(text(events[0]?.kv?.value)).toBe(scheme);
      break;
    }
  });

  it.each([
    [
      'a server whose authority is not known',
      () => ({ ca: pem('foreign.crt') }),
      /signed by a CA that is not trusted here/,
    ],
    [
      'a client without a certificate',
      () => ({ ca: pem('ca.crt') }),
      /it requires a valid client certificate: pass one with tls\.cert/,
    ],
    ['a client that does not encrypt', () => undefined, /no connection to/],
  ])('explains the failure before the deadline for %s', async (_, tls, message) => {
    const options = tls();
    const endpoints = [options === undefined ? `http://${endpoint}` : endpoint];
    using client = new Client({ endpoints, connectTimeoutMs: 700, ...(options !== undefined && { tls: options }) });
    const error = await rejection(client.kv.get('a', { timeoutMs: 2_000 }));
    expect([error.code, error.message]).toEqual([Code.unavailable, expect.stringMatching(message)]);
  });

  it('loads certificates for each connection, and keeps the last good ones', async () => {
    let files = { ca: 'missing.crt', cert: 'client.crt', key: 'client.key' };
    const load = async () => ({ ca: pem(files.ca), cert: pem(files.cert), key: pem(files.key) });
    using client = new Client({ endpoints: [endpoint], tls: { load } });
    const failure = async (): Promise<string> => (await rejection(client.kv.get('a', { timeoutMs: 300 }))).message;
    await expect.poll(failure, { timeout: 10_000 }).toMatch(/tls\.load failed: ENOENT/);
    files = { ...files, ca: 'foreign.crt' };
    await expect.poll(failure, { timeout: 10_000 }).toMatch(/not trusted/);
    files = { ...files, ca: 'ca.crt' };
    await client.kv.put('a', 'renewed');
    // The key has been replaced, but its certificate not yet.
    files = { ...files, key: 'server.key' };
    await cluster.members[0]?.kill();
    await cluster.startAll();
    expect(await client.kv.getText('a')).toBe('renewed');
  }, 40_000);

  it('uses the given certificates if `load` hangs, or returns none', async () => {
    const given = { ca: pem('ca.crt'), cert: pem('client.crt'), key: pem('client.key') };
    for (const load of [() => new Promise<never>(() => {}), () => ({ ca: undefined as never })]) {
      using client = new Client({ endpoints: [endpoint], tls: { ...given, load }, connectTimeoutMs: 20_000 });
      expect(await client.kv.get('none', { timeoutMs: 20_000 })).toBeUndefined();
    }
  }, 40_000);

  it('rejects an invalid certificate immediately', () => {
    const tls = { cert: 'not a certificate', key: 'nor a key' };
    expect(() => new Client({ endpoints: [endpoint], tls })).toThrow('tls.cert: it holds no certificate in PEM');
  });

  it('works in kvctl', async () => {
    const files = { cacert: 'ca.crt', cert: 'client.crt', key: 'client.key' };
    const flags = Object.entries(files).map(([flag, file]) => `--${flag}=${join(folder, file)}`);
    const kvctl = (...args: string[]) => run('kvctl', [`--endpoints=https://${endpoint}`, ...flags, ...args]);
    expect(await kvctl('put', 'k', 'v')).toEqual({ code: 0, stdout: 'OK\n', stderr: '' });
    expect(await kvctl('get', 'k')).toEqual({ code: 0, stdout: 'k\nv\n', stderr: '' });
  });
});

/** The servers to test. One uses JWTs, which any change to users or roles invalidates. */
const SERVERS: readonly (readonly [name: string, kind: Kind, flags: (folder: string) => readonly string[]])[] = [
  ['etcd', 'etcd', () => []],
  ['hexkeep', 'hexkeep', () => ['--partitions=3']],
  [
    'hexkeep with JWT',
    'hexkeep',
    (folder) => [`--auth-token=jwt,sign-method=HS256,priv-key=${join(folder, 'secret')}`],
  ],
];

describe.each(SERVERS)('users of %s', (_name, kind, flags) => {
  let folder: string;
  let cluster: Cluster;
  const as = (credentials: NonNullable<ConnectionOptions['credentials']>): Client =>
    new Client({ endpoints: cluster.endpoints, credentials });
  const alice = { username: 'alice', password: 'secret' };

  beforeAll(async () => {
    requireProgram('etcdctl');
    folder = temporaryFolder('users');
    writeFileSync(join(folder, 'secret'), 'a secret that is too long to be guessed');
    cluster = await Cluster.start({ kind, size: 1, flags: flags(folder) });
    const env = { ...cleanEnvironment(), ETCDCTL_ENDPOINTS: cluster.endpoints.join(',') };
    for (const command of [
      'user add root:top',
      'user add alice:secret',
      'role add reader',
      'role grant-permission reader readwrite --prefix=true a/',
      'user grant-role alice reader',
      'auth enable',
    ])
      execFileSync('etcdctl', command.split(' '), { env, stdio: 'pipe' });
  }, 40_000);

  afterAll(async () => {
    await cluster.close();
    removeFolder(folder);
  });

  it('log in with a name and password, once for all requests', async () => {
    using client = as(alice);
    const keys = Array.from({ length: 20 }, (_, i) => `a/${i}`);
    await Promise.all(keys.map((key) => client.kv.put(key, key)));
    expect((await client.kv.prefix('a/')).count).toBe(20);
    expect(await rejection(client.kv.put('b', 'x'))).toMatchObject({ code: Code.permissionDenied });
  });

  it('can watch and hold locks', async () => {
    using client = as(alice);
    const { revision } = await client.kv.put('a/watched', '1');
    for await (const { events } of client.watch.prefix('a/', { startRevision: revision })) {
      expect(text(events[0]?.kv?.value)).toBe('1');
      break;
    }
    await using session = await client.lease.session(5);
    await using lock = await client.lock.acquire('a/lock', session);
    expect(lock.held).toBe(true);
  });

  it('log in again when the server has lost their tokens', async () => {
    using client = as(alice);
    await client.kv.put('a/1', 'before');
    await cluster.members[0]?.kill();
    await cluster.startAll();
    await client.kv.put('a/1', 'after');
    expect(text((await client.kv.get('a/1'))?.value)).toBe('after');
  });

  it('keep working within their permissions when roles change', async () => {
    using root = as({ username: 'root', password: 'top' });
    using client = as(alice);
    const seen: string[] = [];
    const watch = client.watch.prefix('a/');
    const reading = (async () => {
      for await (const { events } of watch) seen.push(...events.map(({ kv }) => text(kv?.value)));
    })();
    await watch.ready;
    await client.kv.put('a/2', 'one');
    await root.roles.add('more');
    await root.roles.grant('more', 'read', { key: 'b', rangeEnd: 'c' });
    await root.users.grantRole('alice', 'more');
    expect([await root.users.roles('alice'), (await root.roles.permissions('more')).length]).toEqual([
      ['more', 'reader'],
      1,
    ]);
    await client.kv.put('a/2', 'two');
    expect(await client.kv.get('b')).toBeUndefined();
    await root.users.revokeRole('alice', 'more');
    expect(await rejection(client.kv.get('b'))).toMatchObject({ code: Code.permissionDenied });
    await client.kv.put('a/2', 'three');
    await expect.poll(() => seen, { timeout: 10_000 }).toEqual(['one', 'two', 'three']);
    watch.close();
    await reading;
    await root.roles.delete('more');
  });

  it.each(['password', 'token'])(
    'get a renewed %s from a function, also if it arrives late',
    async (what) => {
      using root = as({ username: 'root', password: 'top' });
      const secretFor = async (password: string) => {
        if (what === 'password') return { ...alice, password };
        return { token: (await root.call(AuthService.authenticate, { name: 'alice', password }, 'read')).token };
      };
      let secret = await secretFor(alice.password);
      let calls = 0;
      using client = as(() => {
        calls++;
        return secret;
      });
      using cache = await client.cache('a/');
      await root.users.changePassword('alice', 'renewed');
      const put = client.kv.put('a/renewed', what);
      await expect.poll(() => calls, { timeout: 10_000 }).toBeGreaterThan(2);
      secret = await secretFor('renewed');
      await cache.caughtUp((await put).revision);
      expect([text(cache.get('a/renewed')?.value), cache.sync.state]).toEqual([what, 'current']);
      await root.users.changePassword('alice', alice.password);
    },
    30_000,
  );

  it('are refused with a wrong password', async () => {
    using client = as({ ...alice, password: 'guess' });
    const message = 'etcdserver: authentication failed, invalid user ID or password';
    expect(await rejection(client.kv.get('a/1'))).toMatchObject({ code: Code.invalidArgument, message });
  });

  it('can log in with kvctl', async () => {
    const get = (...who: string[]) =>
      run('kvctl', [...who, 'get', 'a/1'], { env: { KVCTL_ENDPOINTS: cluster.endpoints[0] ?? '' } });
    for (const who of [['--user=alice:secret'], ['--user=alice', '--password=secret']])
      expect(await get(...who)).toEqual({ code: 0, stdout: 'a/1\nafter\n', stderr: '' });
    expect((await get()).stderr).toContain('etcdserver: user name is empty');
  });
});

it('a client certificate identifies its user', { timeout: 60_000 }, async () => {
  const folder = temporaryFolder('names');
  makeCertificates(folder);
  const file = (name: string): string => join(folder, name);
  const [port] = await freePorts(1);
  const flags = [
    `--listen-client-urls=https://127.0.0.1:${port}`,
    `--advertise-client-urls=https://127.0.0.1:${port}`,
    `--cert-file=${file('server.crt')}`,
    `--key-file=${file('server.key')}`,
    `--trusted-ca-file=${file('ca.crt')}`,
    '--client-cert-auth',
  ];
  await using cluster = await Cluster.start({ kind: 'hexkeep', size: 1, flags });
  const tls = {
    ca: readFileSync(file('ca.crt')),
    cert: readFileSync(file('client.crt')),
    key: readFileSync(file('client.key')),
  };
  using client = new Client({ endpoints: [`127.0.0.1:${port}`], tls });
  await client.users.add('root', 'top');
  await client.users.grantRole('root', 'root');
  await client.roles.add('r');
  await client.roles.grant('r', 'readwrite', { prefix: 'a/' });
  await client.users.enable();
  const credentials = { username: 'root', password: 'top' };
  using root = new Client({ endpoints: [`127.0.0.1:${port}`], tls, credentials });
  expect(await rejection(client.kv.put('a/1', 'x'))).toMatchObject({ code: Code.permissionDenied });
  await root.users.add('client');
  await root.users.grantRole('client', 'r');
  await client.kv.put('a/1', 'x');
  expect(await rejection(client.kv.put('b', 'x'))).toMatchObject({ code: Code.permissionDenied });
  expect(cluster.members).toHaveLength(1);
  removeFolder(folder);
});

it('a server with authentication disabled accepts any credentials', async () => {
  await using cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
  using client = new Client({ endpoints: cluster.endpoints, credentials: { username: 'alice', password: 'x' } });
  await client.kv.put('a', '1');
  expect(text((await client.kv.get('a'))?.value)).toBe('1');
}, 30_000);
