// Tests the certificates that "kvctl certs" creates, in a cluster that requires certificates on all ports.
// Needs: etcdctl

import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { KV, tlsCredentials } from '../../src/client/grpc.js';
import { Client } from '../../src/client/index.js';
import { Revocations } from '../../src/net/tls/revocations.js';
import { type Outcome, run } from '../kvctl/run.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';

let folder: string;
let cluster: Cluster;
const certs = (...args: string[]): Promise<Outcome> => run('kvctl', ['certs', ...args, '--dir', folder]);
const file = (name: string): string => join(folder, name);
/** Extracts the kvd flags that a command prints. */
const flagsIn = ({ stdout }: Outcome): string[] => {
  const words = /^kvd (.*)$/m.exec(stdout)?.[1]?.split(' ') ?? [];
  return words
    .join(' ')
    .replace(/ (?!--)/g, '=')
    .split(' ');
};

beforeAll(async () => {
  folder = temporaryFolder('certs');
  await certs('ca');
  const flags = [...flagsIn(await certs('server', '127.0.0.1')), ...flagsIn(await certs('peer', '127.0.0.1'))];
  const { stdout } = await certs('revoke', file('server-127.0.0.1.pem'));
  expect(stdout).toContain('is revoked on servers that run with --client-crl-file');
  cluster = await Cluster.start({
    kind: 'hexkeep',
    scheme: 'https',
    flags: [...flags, `--client-crl-file=${file('revoked.pem')}`],
  });
}, 60_000);
afterAll(async () => {
  await cluster?.close();
  removeFolder(folder);
});

it('identifies clients by their common names until they are revoked', async () => {
  const { stdout } = await certs('client', 'alice');
  const settings = (tool: 'KVCTL' | 'ETCDCTL'): Record<string, string> => {
    const line = stdout.split('\n').find((each) => each.startsWith(`export ${tool}_`)) ?? '';
    return Object.fromEntries([...line.matchAll(/(\w+)=(\S+)/g)].map(([, name = '', value = '']) => [name, value]));
  };
  const endpoints = `--endpoints=${cluster.endpoints.map((each) => `https://${each}`).join(',')}`;
  expect(await run('kvctl', [endpoints, 'put', 'k', 'v'], { env: settings('KVCTL') })).toMatchObject({ code: 0 });
  const got = await run('etcdctl', [endpoints, 'get', 'k'], { env: settings('ETCDCTL') });
  expect(got.stdout).toBe('k\nv\n');
  const watching = run('kvctl', [endpoints, 'watch', 'k'], { env: settings('KVCTL') });
  await certs('revoke', file('client-alice.pem'));
  const refused = await run('kvctl', [endpoints, 'get', 'k'], { env: settings('KVCTL') });
  expect([refused.code, refused.stderr]).toEqual([
    1,
    'Error: rpc error: code = Unauthenticated desc = the certificate "alice" is revoked: get a new one\n',
  ]);
  expect(await watching).toMatchObject({ code: 1, stderr: refused.stderr });
});

/** Returns the serial number of the certificate that a member presents. */
const shownBy = ({ options }: Member): Promise<string> =>
  new Promise((resolve, reject) => {
    const socket = connect({ host: '127.0.0.1', port: options.clientPort, rejectUnauthorized: false }, () => {
      resolve(socket.getPeerCertificate().serialNumber);
      socket.destroy();
    });
    socket.on('error', reject);
  });

it('a reissued certificate is reloaded without interrupting open watches', async () => {
  await certs('client', 'bob');
  const read = (name: string): Buffer => readFileSync(file(name));
  const tls = { ca: read('ca.pem'), cert: read('client-bob.pem'), key: read('client-bob-key.pem') };
  using client = new Client({ endpoints: cluster.endpoints, tls });
  const { revision } = await client.kv.put('watched', '0');
  const abort = new AbortController();
  const seen: string[] = [];
  const watching = (async () => {
    for await (const { events } of client.watch.key('watched', { startRevision: revision, signal: abort.signal }))
      seen.push(...events.map(({ kv }) => String(Buffer.from(kv?.value ?? []))));
  })().catch(() => {});
  await expect.poll(() => seen, { timeout: 15_000 }).toEqual(['0']);
  const [member] = cluster.members as [Member];
  const before = await shownBy(member);
  for (const kind of ['server', 'peer']) expect((await certs(kind, '127.0.0.1')).code).toBe(0);
  const now = new X509Certificate(read('server-127.0.0.1.pem')).serialNumber;
  expect(now).not.toBe(before);
  for (const each of cluster.members) expect(await shownBy(each)).toBe(now);
  await client.kv.put('watched', '1');
  await expect.poll(() => seen, { timeout: 15_000 }).toEqual(['0', '1']);
  // A restarted member is accepted by the others, which also have new certificates.
  await member.kill();
  await cluster.startAll();
  await client.kv.put('watched', '2');
  await expect.poll(() => seen, { timeout: 10_000 }).toEqual(['0', '1', '2']);
  expect(cluster.logs(200_000)).not.toContain('refused a peer');
  abort.abort();
  await watching;
});

it('keeps a replaced certificate, and points to it until it is revoked', async () => {
  await certs('client', 'carol');
  const lost = readFileSync(file('client-carol.pem'), 'utf8');
  const { serialNumber } = new X509Certificate(lost);
  const kept = file(join('replaced', `client-carol-${serialNumber}.pem`));
  const note = `A replaced certificate is still valid. To revoke it: kvctl certs revoke --dir ${folder} ${kept}\n`;
  expect((await certs('client', 'carol')).stderr).toBe(note);
  expect(readFileSync(kept, 'utf8')).toBe(lost);
  expect((await certs('revoke', file('client-carol.pem'))).stderr).toBe(note);
  expect(await certs('revoke', kept)).toMatchObject({ code: 0, stderr: '' });
  expect(Revocations.parse(readFileSync(file('revoked.pem'))).serialNumbers).toContain(serialNumber);
});

it('the bare gRPC clients verify the host that they are given', async () => {
  const read = (name: string): Buffer => readFileSync(file(name));
  const tls = { ca: read('ca.pem'), cert: read('client-bob.pem'), key: read('client-bob-key.pem') };
  const errorFor = (serverName: string): Promise<string | undefined> =>
    new Promise((resolve) => {
      const kv = new KV(cluster.endpoints[0] as string, tlsCredentials({ ...tls, serverName }));
      kv.range({ key: Buffer.from('k') }, (error) => {
        kv.close();
        resolve(error?.message);
      });
    });
  expect(await errorFor('127.0.0.1')).toBeUndefined();
  expect(await errorFor('other.example')).toContain('other.example is not in the list: 127.0.0.1');
});

it("without --cacert, kvctl trusts the system's store", async () => {
  const flags = [`--cert=${file('client-bob.pem')}`, `--key=${file('client-bob-key.pem')}`];
  const env = { SSL_CERT_FILE: file('ca.pem') };
  const endpoint = `--endpoints=https://${cluster.endpoints[0]}`;
  expect(await run('kvctl', [endpoint, ...flags, 'put', 'k', 'v'], { env })).toMatchObject({ code: 0, stderr: '' });
});

it('makes keys readable only by their owner, and allows one CA per folder', async () => {
  expect(statSync(file('ca-key.pem')).mode & 0o777).toBe(0o600);
  expect((await certs('ca')).stderr).toMatch(/^Error: .* already has a CA/);
  expect((await certs('client', 'a/b')).stderr).toBe('Error: "a/b" is not valid in a file name; choose another name\n');
  const other = file('other');
  const { code, stderr } = await run('kvctl', ['certs', 'client', 'x', '--dir', other]);
  expect([code, stderr]).toEqual([1, expect.stringContaining('create one with "kvctl certs ca"')]);
  expect(existsSync(other)).toBe(false);
  rmSync(file('ca.pem'));
  expect((await certs('revoke', file('client-bob.pem'))).code).toBe(1);
});
