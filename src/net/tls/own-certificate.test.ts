import { writeFileSync } from 'node:fs';
import { afterAll, afterEach, beforeEach, expect, it, vi } from 'vitest';
import { day, TestAuthority } from '../../../test/support/fakes/certificates.js';
import type { TlsConfig } from '../../config.js';
import type { Logger } from '../../runtime/ports.js';
import type { Audience } from './faults.js';
import type { CertificateRequest, Issued } from './issue.js';
import { sharedIdentity } from './shared-identity.js';
import { SETTLING_MS } from './watched-file.js';

const DAY_MS = 86_400_000;
const [authority, stranger] = [new TestAuthority(), new TestAuthority('Other CA')];
afterAll(() => [authority, stranger].map((each) => each.remove()));
// The files' real times then lie in the future, and do not count.
beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'], now: Date.now() - 3_600_000 }));
afterEach(() => void vi.useRealTimers());

const renewal = (request: Partial<CertificateRequest> = {}, by = authority): Issued =>
  by.issue('renewal', { commonName: 'member', ...request });

async function member(audience: Audience, more: Partial<TlsConfig> = {}, request: Partial<CertificateRequest> = {}) {
  const first = authority.issue('member', request);
  const config: TlsConfig = {
    ...first,
    trustedCaFile: authority.write('trusted.pem', authority.ca.cert),
    crlFile: authority.revoke([]),
    ownHosts: ['127.0.0.1'],
    allowedCommonNames: ['member'],
    checksOrigin: true,
    ...more,
  };
  const identity = await sharedIdentity(config, audience);
  const errors: object[] = [];
  const logger: Logger = {
    debug() {},
    info() {},
    warn() {},
    error: (fields) => errors.push(fields),
    child: () => logger,
  };
  /** Lets time pass, and returns whether the listener then presents `pair`. */
  const presents = (pair: Issued, afterMs = SETTLING_MS): boolean => {
    identity.refresh(logger);
    vi.setSystemTime(Date.now() + afterMs);
    return String(identity.server(logger).cert).trim() === pair.cert.trim();
  };
  const install = ({ cert, key }: Issued, { certFile, keyFile } = first): void => {
    writeFileSync(certFile, cert);
    writeFileSync(keyFile, key);
  };
  const refusals = () => identity.files.flatMap(({ suffix, refusal }) => (refusal ? { suffix, ...refusal } : []));
  return { first, config, identity, errors, presents, install, refusals };
}

function revoked(): Issued {
  const pair = renewal();
  authority.revoke([pair]);
  return pair;
}

const FAULTS: [reason: string, make: () => Issued, clientsKnownToRefuse: boolean][] = [
  ['without clientAuth', () => renewal({ usages: ['server'] }), false],
  ['without serverAuth', () => renewal({ usages: ['client'] }), true],
  ['is signed by "Other CA"', () => renewal({}, stranger), false],
  ['is not for 127.0.0.1, which', () => renewal({ hosts: ['localhost'] }), true],
  ['is not for 127.0.0.9, from which', () => renewal({ hosts: ['127.0.0.1'] }), false],
  ['none of the common names', () => renewal({ commonName: 'other' }), false],
  ['is revoked', revoked, false],
  ['expired on', () => renewal({ notBefore: day(-3), notAfter: day(-2) }), true],
  ['is not valid before', () => renewal({ notBefore: day(1) }), true],
];

it.for(FAULTS)('a renewal is not loaded for peers if it says: %s', async ([reason, make]) => {
  const { first, config, identity, errors, presents, install, refusals } = await member('peers');
  identity.sourceAddresses.add('127.0.0.9');
  install(make());
  expect([presents(first), presents(first)]).toEqual([true, true]);
  expect(refusals()).toEqual([{ suffix: '', reason: expect.stringContaining(reason), isUsable: true }]);
  expect(errors).toHaveLength(1);
  expect(await sharedIdentity(config, 'peers')).toBe(identity);
  const good = renewal();
  install(good);
  expect([presents(good), refusals()]).toEqual([true, []]);
});

it.for(FAULTS)('a renewal for clients is held back only if their verdict is known: %s', async ([, make, isKnown]) => {
  const { first, presents, install } = await member('clients');
  const renewed = make();
  install(renewed);
  expect(presents(isKnown ? first : renewed)).toBe(true);
});

it('a renewal is loaded when it becomes valid, or when the previous certificate expires', async () => {
  const { presents, install, refusals } = await member('peers');
  const early = renewal({ notBefore: day(1), notAfter: day(3) });
  install(early);
  expect([presents(early), presents(early, DAY_MS)]).toEqual([false, true]);
  const doubtful = renewal({}, stranger);
  install(doubtful);
  expect([presents(doubtful), presents(doubtful, 3 * DAY_MS), refusals()]).toEqual([false, true, []]);
});

it('a fault that both certificates have neither blocks a renewal nor hides another', async () => {
  const { presents, install } = await member('peers', { trustedCaFile: stranger.caFile, ownHosts: ['old.example'] });
  for (const [usages, isLoaded] of [
    [['server'], false],
    [['server', 'client'], true],
  ] as const) {
    const renewed = renewal({ usages });
    install(renewed);
    expect(presents(renewed)).toBe(isLoaded);
  }
});

it('a renewal that ends a harmless fault is not loaded with a fatal one', async () => {
  const { first, presents, install } = await member('peers', { ownHosts: ['127.0.0.1', 'unused.example'] });
  const hosts = ['127.0.0.1', 'unused.example'];
  for (const fault of [{ usages: ['server'] as const }, { notBefore: day(1) }]) {
    install(renewal({ hosts, ...fault }));
    expect(presents(first)).toBe(true);
  }
});

it('a separate outgoing certificate needs only clientAuth, and the other only serverAuth', async () => {
  const outgoing = authority.issue('outgoing', { commonName: 'member', usages: ['client'] });
  const more = { clientCertFile: outgoing.certFile, clientKeyFile: outgoing.keyFile };
  const { presents, install, refusals } = await member('peers', more);
  const renewed = renewal({ usages: ['server'] });
  install(renewed);
  install(renewed, outgoing);
  expect([presents(renewed), refusals()]).toMatchObject([true, [{ suffix: '-outgoing' }]]);
});

it.for(['ca cert key', 'ca key cert', 'cert ca key', 'cert key ca', 'key ca cert', 'key cert ca'])(
  'a new CA and its certificate may arrive in the order %s',
  async (order) => {
    const { first, presents, refusals } = await member('peers');
    const renewed = renewal({}, stranger);
    const steps: Record<string, () => unknown> = {
      ca: () => authority.write('trusted.pem', `${authority.ca.cert}\n${stranger.ca.cert}`),
      cert: () => writeFileSync(first.certFile, renewed.cert),
      key: () => writeFileSync(first.keyFile, renewed.key),
    };
    for (const step of order.split(' ')) {
      expect(presents(first)).toBe(true);
      steps[step]?.();
    }
    expect([presents(renewed), refusals()]).toEqual([true, []]);
  },
);

it('reports an unusable file until it is corrected or put back', async () => {
  const { first, presents, install, refusals } = await member('peers');
  install({ cert: first.cert, key: renewal().key });
  authority.write('revoked.pem', '');
  expect(presents(first)).toBe(true);
  expect(refusals()).toMatchObject([
    { suffix: '', isUsable: false },
    { suffix: '-crl', isUsable: false },
  ]);
  install(first);
  authority.revoke([]);
  expect([presents(first), refusals()]).toEqual([true, []]);
});

it('a certificate whose intermediate may not be written yet waits until its file has settled', async () => {
  const { presents, install } = await member('clients');
  const whole = { ...renewal() };
  whole.cert = `${whole.cert.trim()}\n${authority.ca.cert}`;
  install(whole);
  expect(presents(whole)).toBe(true);
  const short = renewal();
  install(short);
  expect([presents(short, 0), presents(short)]).toEqual([false, true]);
});
