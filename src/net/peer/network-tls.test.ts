import { copyFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { type CertificateFiles, day, TestAuthority } from '../../../test/support/fakes/certificates.js';
import type { TlsConfig } from '../../config.js';
import type { Link, Listener, Logger } from '../../runtime/ports.js';
import { freePorts } from '../free-ports.js';
import { TlsIdentity } from '../tls/credentials.js';
import { GrpcNetwork } from './network.js';

let authority: TestAuthority;
let stranger: TestAuthority;
let log: string[];
let listener: Listener | undefined;
const links: Link[] = [];
const closeReasons = new WeakMap<Link, string>();
beforeAll(() => {
  authority = new TestAuthority();
  stranger = new TestAuthority('Other CA');
});
beforeEach(() => {
  log = [];
});
afterEach(async () => {
  for (const link of links.splice(0)) link.close();
  await listener?.close();
});
afterAll(() => {
  authority.remove();
  stranger.remove();
});
const note = (fields: object, message: string): void => {
  log.push(`${message} ${JSON.stringify(fields)}`);
};
const logger: Logger = { debug() {}, info: note, warn: note, error: note, child: () => logger };

const identify = (files: CertificateFiles, more: Partial<TlsConfig> = {}): Promise<TlsIdentity> =>
  TlsIdentity.open({ ...files, trustedCaFile: authority.caFile, clientCertAuth: true, checksOrigin: true, ...more });

/** A handshake on a busy machine can outlast the default. */
const silenceMs = 600_000;

let address: string;
/** Starts a listener that echoes each frame. */
async function serve(identity: TlsIdentity, clients?: TlsIdentity): Promise<void> {
  const [port] = await freePorts(1);
  address = `https://127.0.0.1:${port}`;
  listener = await new GrpcNetwork({ silenceMs, tls: { identity, logger, clients } }).listen(address, (link) => {
    links.push(link);
    link.onFrame((frame) => link.send(frame));
  });
}

/** Sends a frame. Resolves with its echo, or with 'closed' if the connection closes. */
function request(network: GrpcNetwork, at = address): Promise<string> {
  const link = network.dial(at);
  links.push(link);
  return new Promise((resolve) => {
    link.onFrame((frame) => resolve(String(frame)));
    link.onClose((reason) => {
      closeReasons.set(link, reason);
      resolve('closed');
    });
    link.send(Buffer.from('hello'));
  });
}
const by = (identity: TlsIdentity): GrpcNetwork => new GrpcNetwork({ silenceMs, tls: { identity, logger } });
const undated = (text: string): string =>
  text.replace(/(expired on|valid from) .*? GMT/, '$1 DATE').replace(/:\d+"/, '"');

it('members with certificates from the same CA can communicate', async () => {
  await serve(await identify(authority.issue('a'), { allowedCommonNames: ['a', 'b'] }));
  expect(await request(by(await identify(authority.issue('b'))))).toBe('hello');
  expect(log).toEqual([]);
});

type Case = [what: string, make: () => Promise<TlsIdentity>, there: string | undefined, here: string | undefined];
const CUT = "the peer closed the connection: check its log to see whether it rejected this member's certificate";

it.each<Case>([
  [
    'of another CA',
    () => identify(stranger.issue('b')),
    'the certificate "b" is signed by "Other CA", which this server does not trust: get one from its CA',
    CUT,
  ],
  [
    'that has expired',
    () => identify(authority.issue('b', { notBefore: day(-3), notAfter: day(-2) })),
    'the certificate "b" expired on DATE: get a new one',
    CUT,
  ],
  [
    'that is revoked',
    async () => {
      const revoked = authority.issue('b');
      authority.revoke([revoked]);
      return identify(revoked);
    },
    'the certificate "b" is revoked: get a new one',
    CUT,
  ],
  [
    'whose CA is revoked',
    async () => {
      const between = authority.issue('between', { usages: ['ca'], hosts: [] });
      const own = authority.issue('b', {}, between);
      authority.write('b.pem', own.cert + between.cert);
      authority.revoke([between]);
      return identify(own);
    },
    'the certificate "between" is revoked: get a new one',
    CUT,
  ],
  [
    'with another name',
    () => identify(authority.issue('other')),
    'the certificate "other" has none of the common names that are allowed here',
    CUT,
  ],
  [
    'that is issued for another address',
    () => identify(authority.issue('b', { hosts: ['192.0.2.1'] })),
    'the certificate "b" is not valid for the source address 127.0.0.1',
    CUT,
  ],
  [
    'that trusts a different CA',
    () => identify(authority.issue('b'), { trustedCaFile: stranger.caFile }),
    undefined,
    'its certificate is signed by a CA that is not trusted here: give the certificate of that CA with --peer-trusted-ca-file',
  ],
  [
    'that expects another name',
    () => identify(authority.issue('b'), { allowedCommonNames: ['b'] }),
    undefined,
    'the certificate "a" has none of the common names that are allowed here',
  ],
])('a member %s is rejected, and both sides log why', async (_, make, there, here) => {
  const crlFile = authority.revoke([]);
  await serve(await identify(authority.issue('a'), { crlFile, allowedCommonNames: ['a', 'b'] }));
  const network = by(await make());
  expect(await request(network)).toBe('closed');
  // One closed connection may only mean that the peer is stopping.
  expect(log.join()).not.toContain(CUT);
  expect(await request(network)).toBe('closed');
  const reasons = log.filter((line) => !line.startsWith('certificate')).map(undated);
  expect(reasons.sort()).toEqual([
    ...(here === undefined
      ? []
      : [`TLS connection to a peer failed ${JSON.stringify({ from: 'https://127.0.0.1', reason: here })}`]),
    ...(there === undefined ? [] : [`refused a peer ${JSON.stringify({ from: '127.0.0.1', reason: there })}`]),
  ]);
  expect(links.length).toBe(2);
  expect(closeReasons.get(links[0] as Link)).toBe(here);
});

it('a peer without a certificate is rejected', async () => {
  await serve(await identify(authority.issue('a')));
  expect(await request(new GrpcNetwork(), address.slice('https://'.length))).toBe('closed');
  expect(await request(new GrpcNetwork())).toBe('closed');
  expect(links.length).toBe(2);
});

it('a new certificate is presented on the next connection, even to a member that rejected the old one', async () => {
  await serve(await identify(authority.issue('a')));
  const own = stranger.issue('b');
  const network = by(await identify(own));
  expect(await request(network)).toBe('closed');
  const good = authority.issue('b');
  copyFileSync(good.certFile, own.certFile);
  copyFileSync(good.keyFile, own.keyFile);
  expect(await request(network)).toBe('hello');
});

it('a CA that is added to the CA file at run time is trusted', async () => {
  const trustedCaFile = authority.write('trusted.pem', authority.ca.cert);
  await serve(await identify(authority.issue('a'), { trustedCaFile }));
  const network = by(await identify(stranger.issue('b')));
  expect(await request(network)).toBe('closed');
  authority.write('trusted.pem', authority.ca.cert + stranger.ca.cert);
  expect(await request(network)).toBe('hello');
});

it('auto TLS generates a self-signed certificate and encrypts without a CA', async () => {
  const certFile = join(authority.folder, 'made', 'cert.pem');
  const keyFile = join(authority.folder, 'made', 'key.pem');
  const identity = await TlsIdentity.open({ certFile, keyFile, selfMade: { hosts: ['127.0.0.1'], years: 1 } });
  await serve(identity);
  expect(await request(by(identity))).toBe('hello');
  expect(statSync(keyFile).mode & 0o777).toBe(0o600);
});

it('a connection closes when the certificate of the peer is revoked, whichever side dialled', async () => {
  const [b, c] = [authority.issue('b'), authority.issue('c')];
  const crlFile = authority.revoke([], 'later.pem');
  const a = await identify(authority.issue('a'), { crlFile });
  const open = (network: GrpcNetwork): Promise<string> => {
    const link = network.dial(address);
    links.push(link);
    const closed = new Promise<string>((resolve) => link.onClose(resolve));
    return new Promise((resolve) => {
      link.onFrame(() => resolve('open'));
      link.send(Buffer.from('hello'));
    }).then(() => closed);
  };
  await serve(a);
  const dialled = open(by(await identify(b)));
  const stays = request(by(await identify(authority.issue('d'))));
  expect(await stays).toBe('hello');
  const first = listener;
  await serve(await identify(c));
  const dialling = open(by(a));
  expect(await request(by(a))).toBe('hello');
  authority.revoke([b, c], 'later.pem');
  await Promise.all([dialled, dialling]);
  const reasons = log.filter((line) => line.includes('revoked'));
  expect(reasons.join()).toMatch(/refused a peer .*the certificate .{1,2}b.{1,2} is revoked/);
  expect(reasons.join()).toMatch(/TLS connection to a peer failed .*the certificate .{1,2}c.{1,2} is revoked/);
  await first?.close();
});

it('takes a certificate for a proof of membership only if the listener has verified it against its own CA', async () => {
  const files = authority.issue('member');
  const dialer = by(await identify(files));
  for (const [identity, isCertified] of [
    [await identify(files), true],
    [await TlsIdentity.open(files), false],
  ] as const) {
    await serve(identity);
    expect(await request(dialer)).toBe('hello');
    expect(links.at(-1)?.isCertified).toBe(isCertified);
    await listener?.close();
  }
});

it('takes no certificate for a proof of membership if that of a client would pass too', async () => {
  const files = authority.issue('member');
  const dialer = by(await identify(files));
  const below = authority.issue('Client CA', { usages: ['ca'], hosts: [] });
  const namesake = stranger.issue('Test CA', { usages: ['ca'], hosts: [] }, null);
  for (const [clientCa, names, isCertified] of [
    [authority.caFile, {}, false],
    [below.certFile, {}, false],
    [authority.caFile, { allowedCommonNames: ['member'] }, true],
    [authority.caFile, { allowedHosts: ['localhost'] }, true],
    [stranger.caFile, {}, true],
    [namesake.certFile, {}, true],
  ] as const) {
    await serve(await identify(files, names), await identify(files, { trustedCaFile: clientCa }));
    expect(await request(dialer)).toBe('hello');
    expect(links.at(-1)?.isCertified, `${clientCa} ${JSON.stringify(names)}`).toBe(isCertified);
    await listener?.close();
  }
});
