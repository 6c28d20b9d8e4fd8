// Mutual TLS on all ports, with all common clients, compared with etcd under the same flags.
// Needs: etcd, etcdctl, curl

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { freePorts } from '../../src/net/free-ports.js';
import { comparable, messages, run, type Tool } from '../kvctl/run.js';
import { type CertificateFiles, TestAuthority } from '../support/fakes/certificates.js';
import { Cluster } from '../support/harness/cluster.js';
import { type Kind, Member } from '../support/harness/member.js';
import { requireProgram } from '../support/harness/programs.js';
import { LONG_WAIT } from '../support/harness/wait.js';

let authority: TestAuthority;
let alice: CertificateFiles;
const clusters = new Map<Kind, Cluster>();
const of = (kind: Kind): Cluster => clusters.get(kind) as Cluster;

beforeAll(async () => {
  requireProgram('etcd');
  requireProgram('etcdctl');
  authority = new TestAuthority();
  alice = authority.issue('alice', { usages: ['client'], hosts: [] });
  const { certFile, keyFile } = authority.issue('member');
  const { caFile } = authority;
  const flags = ['', 'peer-'].flatMap((port) => [
    `--${port}cert-file=${certFile}`,
    `--${port}key-file=${keyFile}`,
    `--${port}trusted-ca-file=${caFile}`,
    `--${port}client-cert-auth`,
  ]);
  for (const kind of ['etcd', 'hexkeep'] as const)
    clusters.set(kind, await Cluster.start({ kind, scheme: 'https', size: kind === 'etcd' ? 1 : 3, flags }));
}, 90_000);
afterAll(async () => {
  for (const cluster of clusters.values()) await cluster.close();
  authority.remove();
});

const identity = (): string[] => [`--cacert=${authority.caFile}`, `--cert=${alice.certFile}`, `--key=${alice.keyFile}`];

describe('etcdctl and kvctl', () => {
  const at = (kind: Kind): string => `--endpoints=https://${of(kind).endpoints[0]}`;
  const outcomes = async (args: readonly string[], env = {}) => {
    const all: [string, unknown][] = [];
    for (const kind of clusters.keys())
      for (const tool of ['etcdctl', 'kvctl'] as Tool[]) {
        const { code, stdout, stderr } = await run(tool, [at(kind), ...args], { env });
        all.push([`${tool} at ${kind}`, { code, stdout: comparable(stdout), stderr: comparable(messages(stderr)) }]);
      }
    return all;
  };

  it.each([
    [['put', 'k', 'v']],
    [['get', 'k', '--print-value-only']],
    [['endpoint', 'health']],
    [['lock', 'name', 'echo', 'held']],
  ])('behave the same with certificates: %j', async (args) => {
    const all = await outcomes([...identity(), ...args]);
    expect(all).toEqual(all.map(([who]) => [who, all[0]?.[1]]));
    expect(all[0]?.[1]).toMatchObject({ code: 0 });
  });
});

it('the client library works, including watches and locks', async () => {
  const { cert, key } = alice;
  using client = new Client({ endpoints: of('hexkeep').endpoints, tls: { ca: authority.ca.cert, cert, key } });
  const { revision } = await client.kv.put('watched', '1');
  for await (const { events } of client.watch.key('watched', { startRevision: revision })) {
    expect(Buffer.from(events[0]?.kv?.value ?? []).toString()).toBe('1');
    break;
  }
  await using session = await client.lease.session(5);
  await using lock = await client.lock.acquire('lock', session);
  expect(lock.token).toBeGreaterThan(0);
});

it.each(['--http2', '--http1.1'])('curl %s: health, metrics, the gateway and the dashboard', async (version) => {
  const { endpoint } = of('hexkeep').members[1] as Member;
  const curl = async (path: string, ...args: string[]): Promise<string> => {
    const own = ['--cacert', authority.caFile, '--cert', alice.certFile, '--key', alice.keyFile];
    const { stdout } = await promisify(execFile)('curl', [
      '-sS',
      version,
      ...own,
      ...args,
      `https://${endpoint}${path}`,
    ]);
    return stdout;
  };
  expect(await curl('/health')).toBe('{"health":"true","reason":""}');
  expect(await curl('/metrics')).toContain('etcd_server_has_leader 1');
  expect(await curl('/v3/kv/put', '-d', '{"key": "Y3VybA==", "value": "MQ=="}')).toContain('"revision"');
  expect(await curl('/v3/kv/range', '-d', '{"key": "Y3VybA=="}')).toContain('"value":"MQ=="');
  expect(await curl('/ui')).toContain('<html');
});

it('a member joins, and is removed', { timeout: 60_000 }, async () => {
  const [first] = of('hexkeep').members as [Member];
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const endpoint = `--endpoints=https://${first.endpoint}`;
  const url = `https://127.0.0.1:${peerPort}`;
  let added = { code: 1 as number | string, stdout: '' };
  const add = async (): Promise<number | string> => {
    added = await run('kvctl', [endpoint, ...identity(), 'member', 'add', 'n4', `--peer-urls=${url}`]);
    return added.code;
  };
  // etcd's rule: a member can be added only after all voters have been connected for 5 s.
  await expect.poll(add, { timeout: 20_000, interval: 1_000 }).toBe(0);
  const initialCluster = /ETCD_INITIAL_CLUSTER="(.*)"/.exec(added.stdout)?.[1] ?? '';
  const id = /Member +([0-9a-f]+) added/.exec(added.stdout)?.[1] ?? '';
  const flags = [...first.options.flags, '--initial-cluster-state=existing'];
  const dataDir = join(of('hexkeep').folder, 'n4');
  const member = new Member({ ...first.options, name: 'n4', clientPort, peerPort, dataDir, initialCluster, flags });
  member.start();
  try {
    await member.ready();
    const got = await run('kvctl', [`--endpoints=https://${member.endpoint}`, ...identity(), 'get', 'k']);
    expect(got.stdout).toBe('k\nv\n');
    const removed = await run('kvctl', [endpoint, ...identity(), 'member', 'remove', id]);
    expect(removed.code, removed.stderr).toBe(0);
    expect(await member.exited).toBe(1);
  } finally {
    await member.kill();
  }
});

it('members reject a peer without a trusted certificate, and log it', async () => {
  const [member] = of('hexkeep').members as [Member];
  const { peerPort } = member.options;
  await expect(fetch(`http://127.0.0.1:${peerPort}/`)).rejects.toThrow();
  await expect
    .poll(() => member.log, LONG_WAIT)
    .toMatch(/"reason":"it (does not speak TLS|sent plain HTTP)[^"]*","msg":"a peer could not connect over TLS"/);
});
