// Presents one table of certificate chains to etcd, to etcdctl and to every Hexkeep component that verifies chains.
// Needs: etcd, etcdctl

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { get } from 'node:https';
import type { AddressInfo } from 'node:net';
import { createServer, type Server } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { GrpcNetwork } from '../../src/net/peer/network.js';
import { TlsIdentity } from '../../src/net/tls/credentials.js';
import type { Logger } from '../../src/runtime/ports.js';
import { KVCTL } from '../kvctl/run.js';
import { type CertificateFiles, TestAuthority } from '../support/fakes/certificates.js';
import { bundle, keyPem } from '../support/fakes/chains.js';
import { Cluster } from '../support/harness/cluster.js';
import { cleanEnvironment } from '../support/harness/programs.js';
import { CHAINS, type Chain } from './chain-table.js';

const logger: Logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => logger };
let authority: TestAuthority;
let member: CertificateFiles;
let trustedCaFile: string;
const anchorsOf = (chains: readonly Chain[]): string =>
  authority.ca.cert + bundle(chains.flatMap((chain) => chain.trusted));
beforeAll(() => {
  authority = new TestAuthority();
  member = authority.issue('member');
  trustedCaFile = authority.write('trusted.pem', anchorsOf(CHAINS));
});
afterAll(() => authority.remove());

/** At its usual security level, OpenSSL refuses to send a certificate that is signed with SHA-1. */
const showing = ({ sent }: Chain) => ({ cert: bundle(sent), key: keyPem(sent[0]), ciphers: 'DEFAULT:@SECLEVEL=0' });

/** The titles of the chains whose verdict differs from the table. */
const wrong = (kind: keyof Chain['accepted'], side: 'client' | 'server', verdicts: readonly boolean[]): string[] =>
  CHAINS.filter(({ accepted }, i) => verdicts[i] !== [side, 'both'].includes(accepted[kind])).map(({ title }) => title);

describe.each(['etcd', 'hexkeep'] as const)('%s as the server', (kind) => {
  let cluster: Cluster;
  beforeAll(async () => {
    const flags = ['', 'peer-'].flatMap((prefix) => [
      `--${prefix}cert-file=${member.certFile}`,
      `--${prefix}key-file=${member.keyFile}`,
      `--${prefix}trusted-ca-file=${trustedCaFile}`,
      `--${prefix}client-cert-auth`,
    ]);
    cluster = await Cluster.start({ kind, scheme: 'https', size: 1, flags });
  }, 90_000);
  afterAll(() => cluster?.close());

  it('accepts exactly the clients that the table lists as accepted', async () => {
    const verdicts: boolean[] = [];
    for (const chain of CHAINS) {
      const options = { ...showing(chain), ca: [], rejectUnauthorized: false, agent: false };
      const request = get(`https://${cluster.endpoints[0]}/version`, options);
      const [response] = await once(request, 'response').catch(() => []);
      verdicts.push(response?.statusCode === 200);
      request.on('error', () => {}).destroy();
    }
    expect(wrong(kind, 'client', verdicts)).toEqual([]);
  });
});

/** Connects to the endpoints, trusting the certificates in `ca`. Returns a function that stops the caller. */
type Call = (endpoints: readonly string[], ca: string) => () => unknown;

/** A client parses its CAs for each endpoint, so all chains at once would take quadratic time. */
const GROUP_CHAINS = 20;

async function verdictsOf(call: Call): Promise<boolean[]> {
  const verdicts: boolean[] = [];
  for (let at = 0; at < CHAINS.length; at += GROUP_CHAINS)
    verdicts.push(...(await verdictsOfGroup(CHAINS.slice(at, at + GROUP_CHAINS), call)));
  return verdicts;
}

/**
 * Starts a server for each chain. A chain counts as accepted if the caller sends any byte after the handshake, and as
 * rejected if it disconnects without sending.
 */
async function verdictsOfGroup(chains: readonly Chain[], call: Call): Promise<boolean[]> {
  const servers: Server[] = chains.map((chain) => createServer({ ...showing(chain), ca: [], ALPNProtocols: ['h2'] }));
  const verdicts = servers.map(
    (server) =>
      new Promise<boolean>((resolve) => {
        server.on('tlsClientError', () => resolve(false));
        server.on('secureConnection', (socket) => {
          socket.on('error', () => {});
          socket.on('data', () => resolve(true)).on('close', () => resolve(false));
        });
      }),
  );
  await Promise.all(servers.map((server) => once(server.listen(0, '127.0.0.1'), 'listening')));
  // Callers retry. One connection to each server is enough.
  for (const server of servers) server.once('connection', () => server.close());
  const endpoints = servers.map((server) => `https://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const end = call(endpoints, anchorsOf(chains));
  try {
    return await Promise.all(verdicts);
  } finally {
    await end();
  }
}

// Each test starts a client for every group of servers, which takes kvctl 15 s on a busy machine.
describe('servers are accepted as the table says, and the others receive nothing', { timeout: 90_000 }, () => {
  it.each([
    ['etcdctl', 'etcdctl', []],
    ['kvctl', process.execPath, [KVCTL]],
  ])('by %s', async (name, program, before) => {
    const verdicts = await verdictsOf((endpoints, ca) => {
      const flags = [
        `--endpoints=${endpoints}`,
        `--cacert=${authority.write('group.pem', ca)}`,
        '--dial-timeout=30s',
        '--command-timeout=30s',
      ];
      const child = spawn(program, [...before, ...flags, 'endpoint', 'health'], {
        env: cleanEnvironment(),
        stdio: 'ignore',
      });
      const exited = once(child, 'exit');
      return () => child.kill('SIGKILL') && exited;
    });
    expect(wrong(name === 'etcdctl' ? 'etcd' : 'hexkeep', 'server', verdicts)).toEqual([]);
  });

  it('by the client library, which has a password to send', async () => {
    const verdicts = await verdictsOf((endpoints, ca) => {
      const credentials = { username: 'alice', password: 'secret' };
      const clients = endpoints.map(
        (endpoint) => new Client({ endpoints: [endpoint], tls: { ca }, credentials, connectTimeoutMs: 30_000 }),
      );
      for (const client of clients) client.kv.get('k').catch(() => {});
      return () => clients.map((client) => client.close());
    });
    expect(wrong('hexkeep', 'server', verdicts)).toEqual([]);
  });

  it('by a member', async () => {
    const identity = await TlsIdentity.open({ ...member, trustedCaFile });
    const network = new GrpcNetwork({ tls: { identity, logger }, silenceMs: 30_000 });
    const verdicts = await verdictsOf((endpoints) => {
      const links = endpoints.map((endpoint) => network.dial(endpoint));
      return () => links.map((link) => link.close());
    });
    expect(wrong('hexkeep', 'server', verdicts)).toEqual([]);
  });
});
