// The errors and remedies that the client library and kvctl report when certificates prevent a connection.
// Needs: openssl

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:tls';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Client, type TlsOptions } from '../../src/client/index.js';
import type { TlsConfig } from '../../src/config.js';
import type { Logger } from '../../src/runtime/ports.js';
import { rejection } from '../client/locks.js';
import { run } from '../kvctl/run.js';
import { type CertificateFiles, day, TestAuthority } from '../support/fakes/certificates.js';
import { until } from '../support/harness/wait.js';
import { closeServed, serve } from '../support/listener.js';

afterEach(closeServed);

const logger: Logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => logger };
let authority: TestAuthority;
let stranger: TestAuthority;
beforeAll(() => {
  authority = new TestAuthority();
  stranger = new TestAuthority('Other CA');
});
afterAll(() => {
  authority.remove();
  stranger.remove();
});

const open = (tls: TlsConfig): Promise<string> => serve([], { listen: ['https://127.0.0.1:0'], tls, logger });

/** A client knows the cause only once a handshake has failed, which can take longer than a request on a busy machine. */
const errorOf = (client: Client): Promise<string> =>
  until('the first handshake to fail', async () => {
    const { message } = await rejection(client.kv.get('k'));
    return !/^no connection to \S+$/.test(message) && message;
  });

describe('problems with the server are explained', () => {
  it.each<[what: string, make: () => CertificateFiles, trouble: RegExp]>([
    [
      'that has expired',
      () => authority.issue('server', { notBefore: day(-3), notAfter: day(-2) }),
      /its certificate has expired: it needs a new one/,
    ],
    [
      'that is not valid yet',
      () => authority.issue('server', { notBefore: day(1), notAfter: day(2) }),
      /its certificate is not valid yet: check the clocks of both machines/,
    ],
    [
      'for another host',
      () => authority.issue('server', { hosts: ['other.example', '192.0.2.1'] }),
      /its certificate does not match the requested host name: .*127\.0\.0\.1 is not in.*192\.0\.2\.1/,
    ],
    [
      'that is signed by itself',
      () => authority.issue('server', {}, null),
      /its certificate is self-signed: to trust it, pass it with (tls\.ca|--cacert)/,
    ],
    [
      'of a CA that is not known',
      () => stranger.issue('server'),
      /its certificate is signed by a CA that is not trusted here: give the certificate of that CA with (tls\.ca|--cacert)/,
    ],
  ])('a certificate %s', async (_, make, trouble) => {
    const address = await open(make());
    using client = new Client({ endpoints: [address], tls: { ca: authority.ca.cert }, connectTimeoutMs: 500 });
    expect(await errorOf(client)).toMatch(trouble);
    const flags = [`--endpoints=https://${address}`, `--cacert=${authority.caFile}`, '--command-timeout=500ms'];
    const { code, stderr } = await run('kvctl', [...flags, 'get', 'k']);
    expect([code, stderr]).toEqual([1, expect.stringMatching(trouble)]);
  });

  it('a mismatch between TLS and plain text, in either direction', async () => {
    const plain = await serve([]);
    using client = new Client({ endpoints: [`https://${plain}`], connectTimeoutMs: 500 });
    expect(await errorOf(client)).toMatch(/does not use TLS: prefix the address with http:\/\//);
    const secure = await open(authority.issue('server'));
    const { stderr } = await run('kvctl', [`--endpoints=http://${secure}`, '--command-timeout=500ms', 'get', 'k']);
    expect(stderr).toMatch(/this port is encrypted: write https:\/\/ before the address/);
  });

  it('a port that serves another protocol, as a peer port does', async () => {
    const { cert, key } = authority.issue('server');
    const server = createServer({ cert, key, ALPNProtocols: ['other'] }).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const endpoint = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const flags = [`--endpoints=${endpoint}`, `--cacert=${authority.caFile}`, '--command-timeout=500ms'];
    const { stderr } = await run('kvctl', [...flags, 'get', 'k']);
    expect(stderr).toContain('it serves another protocol: check the port, which may be a peer port');
  });
});

describe('problems with client settings are reported before anything is sent', () => {
  const encrypted = ({ keyFile }: CertificateFiles): string =>
    execFileSync('openssl', ['pkey', '-in', keyFile, '-aes256', '-passout', 'pass:secret'], { encoding: 'utf8' });
  it.each<[what: string, make: () => TlsOptions, problem: string]>([
    [
      'a key of another certificate',
      () => ({ cert: authority.issue('a').cert, key: authority.issue('b').key }),
      'tls.key: it does not belong to the certificate in tls.cert',
    ],
    [
      'a key with a password',
      () => {
        const own = authority.issue('a');
        return { cert: own.cert, key: encrypted(own) };
      },
      'tls.key: it is encrypted: remove its password',
    ],
    ['no key', () => ({ cert: authority.issue('a').cert }), 'tls.cert needs its key'],
    ['no certificate', () => ({ key: authority.issue('a').key }), 'tls.key needs its certificate'],
    ['a CA that is none', () => ({ ca: 'x' }), 'tls.ca: it holds no certificate in PEM'],
    ['a certificate that is none', () => ({ cert: 'x', key: 'y' }), 'tls.cert: it holds no certificate in PEM'],
  ])('%s', (_, make, problem) => {
    expect(() => new Client({ endpoints: ['127.0.0.1:1'], tls: make() })).toThrow(problem);
  });

  it('kvctl names the flag at fault, and a missing file', async () => {
    const { certFile } = authority.issue('a');
    const said = async (...args: string[]) => {
      const { code, stderr } = await run('kvctl', [...args, 'get', 'k']);
      return `${code} ${stderr}`;
    };
    expect(await said(`--cert=${certFile}`)).toBe('128 Error: --cert needs its key: give --key, too\n');
    expect(await said('--cacert=/nowhere/ca.pem')).toMatch(/^128 Error: --cacert .*: there is no such file/);
  });
});
