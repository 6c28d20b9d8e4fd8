// Needs: curl

import { execFile } from 'node:child_process';
import { copyFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:tls';
import { promisify } from 'node:util';
import { type Client, credentials, Metadata } from '@grpc/grpc-js';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { type CertificateFiles, day, TestAuthority } from '../../../test/support/fakes/certificates.js';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import { call, client, closeServed, failure, raw, serve, served, unary } from '../../../test/support/listener.js';
import type { TlsConfig } from '../../config.js';
import type { CallContext, ClientStream, RpcMethod, ServerStream } from '../../rpc/handlers.js';
import type { Logger } from '../../runtime/ports.js';
import { splitAddress } from '../tcp-listen.js';

afterEach(closeServed);

let authority: TestAuthority;
/** A CA that neither side trusts. */
let stranger: TestAuthority;
beforeAll(() => {
  authority = new TestAuthority();
  stranger = new TestAuthority('Other CA');
});
afterAll(() => {
  authority.remove();
  stranger.remove();
});

let log: string[];
beforeEach(() => {
  log = [];
});
const note = (fields: object, message: string): void => {
  log.push(`${message}: ${JSON.stringify(fields)}`);
};
const logger: Logger = { debug() {}, info: note, warn: note, error: note, child: () => logger };

const whoami = unary('/t.S/M', (request, { commonName = 'nobody' }: CallContext) => ({
  ...request,
  value: Buffer.from(commonName),
}));
const EMPTY = Buffer.alloc(0);
const open = (tls: TlsConfig, methods: RpcMethod[] = [whoami]): Promise<string> =>
  serve(methods, { listen: ['https://127.0.0.1:0'], tls, logger });
const curl = async (...args: string[]): Promise<string> => {
  const { stdout } = await promisify(execFile)('curl', ['-sS', '--cacert', authority.caFile, ...args]);
  return stdout;
};
const known = ({ cert, key }: CertificateFiles, ca = authority.ca.cert) =>
  credentials.createSsl(Buffer.from(ca), Buffer.from(key), Buffer.from(cert));
const nameAt = async (to: Client): Promise<string> => (await call(to, '/t.S/M', EMPTY)).value.toString();

describe('a TLS port', () => {
  it('serves gRPC, HTTP/2 and HTTP/1.1, as the client chooses', async () => {
    const address = await open(authority.issue('server'));
    for (const version of ['--http2', '--http1.1']) {
      const url = `https://${address}/version?q=1`;
      const said = await curl(version, '-w', ' %{http_version}', '-d', 'x'.repeat(100_000), url);
      expect(said).toBe(`POST 1 ${'x'.repeat(100_000)} ${version === '--http2' ? '2' : '1.1'}`);
      expect(await curl(version, '-w', '%{http_code}', `https://${address}/nope`)).toBe('404 page not found\n404');
      expect(await curl(version, '-w', '%{http_code}', `https://${address}/broken`)).toBe('route failed\n500');
      expect(await curl(version, '-I', `https://${address}/version`)).toMatch(/content-length: 6/i);
    }
    expect(await nameAt(client(address, credentials.createSsl(Buffer.from(authority.ca.cert))))).toBe('nobody');
    expect(log).toEqual([]);
  });

  it('returns an error to plaintext clients', async () => {
    const address = await open(authority.issue('server'));
    const said = await fetch(`http://${address}/version`);
    expect([said.status, await said.text()]).toEqual([400, 'Client sent an HTTP request to an HTTPS server.\n']);
  });

  it('works alongside a plaintext port', async () => {
    const tls = authority.issue('server');
    await serve([whoami], { listen: ['127.0.0.1:0', 'https://127.0.0.1:0'], tls, logger });
    const [open, secure] = served()?.addresses ?? [];
    expect(await (await fetch(`http://${open}/version`)).text()).toBe('GET  ');
    expect(await curl(`https://${secure}/version`)).toBe('GET  ');
  });

  it('identifies clients by their certificates when client certificate authentication is enabled', async () => {
    const alice = authority.issue('alice', { usages: ['client'] });
    const server = authority.issue('server');
    const address = await open({ ...server, trustedCaFile: authority.caFile, clientCertAuth: true });
    expect(await nameAt(client(address, known(alice)))).toBe('alice');
    await served()?.close(0);
    // As in etcd, without --client-cert-auth a certificate allows the connection but does not identify a user.
    const other = await open({ ...server, trustedCaFile: authority.caFile });
    expect(await nameAt(client(other, known(alice)))).toBe('nobody');
  });

  it.each<[what: string, make: () => CertificateFiles | undefined, reason: string]>([
    [
      'none',
      () => undefined,
      'this server requires a client certificate: provide one with its key (--cert and --key, or import them into the browser)',
    ],
    [
      'expired',
      () => authority.issue('x', { notBefore: day(-3), notAfter: day(-2) }),
      'the certificate "x" expired on DATE: get a new one',
    ],
    [
      'not yet valid',
      () => authority.issue('x', { notBefore: day(1), notAfter: day(2) }),
      'the certificate "x" is valid from DATE on: check the clocks of both machines',
    ],
    [
      'self-signed',
      () => authority.issue('x', {}, null),
      'the certificate "x" is signed by itself: get one from the CA that this server trusts',
    ],
    [
      'without a name',
      () => authority.issue('x', { commonName: '', hosts: [] }),
      'the certificate number SERIAL is for none of the hosts that are allowed here',
    ],
    [
      'of another CA',
      () => stranger.issue('x'),
      'the certificate "x" is signed by "Other CA", which this server does not trust: get one from its CA',
    ],
    [
      'for servers',
      () => authority.issue('x', { usages: ['server'] }),
      'the certificate "x" is not for clients: get one whose extended key usage has clientAuth',
    ],
    [
      'revoked',
      () => {
        const revoked = authority.issue('x');
        authority.revoke([revoked]);
        return revoked;
      },
      'the certificate "x" is revoked: get a new one',
    ],
    [
      'for another host',
      () => authority.issue('x', { hosts: ['other.example'] }),
      'the certificate "x" is for none of the hosts that are allowed here',
    ],
    [
      'whose common name is that of a host',
      () => authority.issue('localhost', { hosts: [] }),
      'the certificate "localhost" is for none of the hosts that are allowed here',
    ],
  ])('rejects a bad certificate and tells the client why: %s', async (_, make, reason) => {
    const crlFile = authority.revoke([]);
    const files = make();
    const address = await open({
      ...authority.issue('server'),
      trustedCaFile: authority.caFile,
      clientCertAuth: true,
      crlFile,
      allowedHosts: ['localhost'],
    });
    const ssl = files === undefined ? credentials.createSsl(Buffer.from(authority.ca.cert)) : known(files);
    const undated = (text: string): string =>
      text.replace(/(expired on|valid from) .*? GMT/, '$1 DATE').replace(/[0-9A-F]{32}/, 'SERIAL');
    const refused = await failure(call(client(address, ssl), '/t.S/M', EMPTY));
    expect([refused.code, undated(refused.details)]).toEqual([16, reason]);
    const own = files === undefined ? [] : ['--cert', files.certFile, '--key', files.keyFile];
    for (const version of ['--http2', '--http1.1'])
      expect(undated(await curl(version, '-w', '%{http_code}', ...own, `https://${address}/version`))).toBe(
        `${reason}\n403`,
      );
    // The three rejections are logged only once.
    expect(log.map((line) => undated(JSON.parse(line.replace('refused a client: ', '')).reason))).toEqual([reason]);
  });

  it.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'verifies the certificate again when a client resumes a %s session',
    async (version) => {
      const alice = authority.issue('alice');
      const crlFile = authority.revoke([]);
      const address = await open({ ...authority.issue('server'), trustedCaFile: authority.caFile, crlFile });
      let session: Buffer | undefined;
      const ask = (): Promise<string> =>
        new Promise((resolve, reject) => {
          const { host, port } = splitAddress(address);
          const { cert, key } = alice;
          const socket = connect({ host, port, cert, key, ca: authority.ca.cert, maxVersion: version, session });
          let said = '';
          socket.on('secureConnect', () => expect(socket.isSessionReused()).toBe(false));
          socket.on('session', (latest) => {
            session = latest;
          });
          socket.on('data', (chunk: Buffer) => {
            said += chunk.toString();
          });
          socket.on('error', reject).on('close', () => resolve(said.split('\r\n')[0] ?? ''));
          socket.write('GET /version HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n');
        });
      for (let i = 0; i < 2; i++) expect(await ask()).toBe('HTTP/1.1 200 OK');
      expect(session).toBeDefined();
      authority.revoke([alice]);
      expect(await ask()).toBe('HTTP/1.1 403 Forbidden');
    },
  );

  it("warns when the certificate does not cover the member's own hosts", async () => {
    const hosts = ['a.example', '10.0.0.1'];
    await open({ ...authority.issue('server', { hosts }), ownHosts: [...hosts, 'b.example', '10.0.0.2'] });
    const warnings = log.filter((line) => line.includes('is not for')).map((line) => / for (\S+),/.exec(line)?.[1]);
    expect(warnings).toEqual(['b.example', '10.0.0.2']);
  });

  it('reloads changed certificates without closing any connection', async () => {
    const files = authority.issue('server', { commonName: 'first' });
    let stream: ServerStream<unknown> | undefined;
    const watch: RpcMethod = {
      ...whoami,
      kind: 'bidi',
      path: '/t.S/W',
      handler: (_: ClientStream<unknown>, out: ServerStream<unknown>) => {
        stream = out;
      },
    };
    const address = await open(files, [whoami, watch]);
    const ssl = () => credentials.createSsl(Buffer.from(authority.ca.cert));
    const call = client(address, ssl()).makeBidiStreamRequest('/t.S/W', raw, String, new Metadata());
    const heard: string[] = [];
    call.on('data', (message) => heard.push(message));
    await expect.poll(() => stream, LONG_WAIT).toBeDefined();
    const shown = async (): Promise<string> =>
      /CN = (\w+)|CN=(\w+)/
        .exec(await curl('-v', '--stderr', '-', `https://${address}/version`))
        ?.slice(1)
        .join('') ?? '';
    expect(await shown()).toBe('first');

    const second = authority.issue('second');
    copyFileSync(second.certFile, files.certFile);
    expect(await shown()).toBe('first');
    expect(log.join()).toMatch(
      /the previous ones stay in use: .*server-key.pem: it does not belong to the certificate in/,
    );
    copyFileSync(second.keyFile, files.keyFile);
    expect(await shown()).toBe('second');
    writeFileSync(files.certFile, 'nonsense');
    expect(await shown()).toBe('second');
    expect(log.at(-1)).toMatch(/server.pem: it holds no certificate in PEM/);

    stream?.send(Buffer.from('still here'));
    await expect.poll(() => heard, LONG_WAIT).toEqual(['still here']);
    call.on('error', () => {}).cancel();
  });
});
