// A seeded model of changing files and open connections in both directions. Only the time of day is faked: it decides when
// the files count as completely written.

import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect as connectPlain, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { connect, createServer as createSecureServer } from 'node:tls';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { day, TestAuthority } from '../../../test/support/fakes/certificates.js';
import { basic, bundle, keyPem, make } from '../../../test/support/fakes/chains.js';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import { seeds } from '../../../test/support/seeds.js';
import type { Logger } from '../../runtime/ports.js';
import { TlsIdentity } from './credentials.js';
import { secureToPeer } from './dial.js';
import { type Issued, revoke } from './issue.js';
import { createTlsAcceptor } from './tls-acceptor.js';
import { SETTLING_MS } from './watched-file.js';

const logger: Logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => logger };
const files = new TestAuthority();
afterAll(() => files.remove());

const cas = ['a', 'b', 'c'].map((name) => files.issue(`ca-${name}`, { usages: ['ca'], hosts: [] }, null));
const [firstCa, secondCa] = [cas[0] as Issued, cas[1] as Issued];
const serialOf = ({ cert }: Issued): string => new X509Certificate(cert).serialNumber;

interface Holder {
  readonly pair: Issued;
  readonly ca: Issued;
  /** The certificate that `ca` has signed: the leaf, or its intermediate. */
  readonly signed: Issued;
}
const holders = cas.flatMap((ca, i): Holder[] => {
  const direct = files.issue(`direct-${i}`, {}, ca);
  const between = files.issue(`between-${i}`, { usages: ['ca'], hosts: [] }, ca);
  const below = files.issue(`below-${i}`, {}, between);
  return [
    { pair: direct, ca, signed: direct },
    { pair: { key: below.key, cert: below.cert + between.cert }, ca, signed: between },
  ];
});

const caText = (trusted: readonly Issued[]): string => trusted.map(({ cert }) => `${cert.trim()}\n`).join('');
const crlText = (revoked: readonly Holder[]): string =>
  cas
    .map((ca) => {
      const serials = revoked.filter((each) => each.ca === ca).map(({ signed }) => serialOf(signed));
      return `${revoke(serials, ca, day(-1), day(1)).trim()}\n`;
    })
    .join('');

async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** A member whose CA file and revocation list are mounted as Kubernetes does it. */
async function member(name: string) {
  // The files' real times then lie in the future, and do not count.
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() - 3_600_000 });
  const sockets: Socket[] = [];
  onTestFinished(() => {
    vi.useRealTimers();
    for (const socket of sockets) socket.destroy();
  });
  const track = <S extends Socket>(socket: S): S => {
    sockets.push(socket);
    return socket.on('error', () => {});
  };
  const path = (...parts: string[]): string => join(files.folder, name, ...parts);
  let version = 0;
  const swap = (ca: string, crl: string): void => {
    mkdirSync(path(`${++version}`), { recursive: true });
    writeFileSync(path(`${version}`, 'ca'), ca);
    writeFileSync(path(`${version}`, 'crl'), crl);
    symlinkSync(`${version}`, path('next'));
    renameSync(path('next'), path('data'));
  };
  swap(caText(cas), crlText([]));
  const [trustedCaFile, crlFile] = [path('data', 'ca'), path('data', 'crl')];
  const own = files.issue(name, {}, firstCa);
  const identity = await TlsIdentity.open({ ...own, trustedCaFile, crlFile }, 'peers');
  let accepted = Promise.withResolvers<Socket | undefined>();
  const acceptor = createTlsAcceptor({
    identity,
    logger,
    caller: 'peer',
    protocols: ['h2'],
    onConnection: (socket, { refusal }) => accepted.resolve(refusal === undefined ? socket : undefined),
  });
  const listener = createServer((socket) => acceptor.accept(track(socket)));
  const port = await portOf(listener);
  return {
    own,
    swap,
    trustedCaFile,
    crlFile,
    refresh: (afterMs = 0): void => {
      vi.setSystemTime(Date.now() + afterMs);
      identity.refresh(logger);
    },
    /** Both resolve to the member's end of the connection, or to undefined if it refuses. */
    async accept({ cert, key }: Issued, duringHandshake?: () => void): Promise<Socket | undefined> {
      accepted = Promise.withResolvers();
      const socket = track(connectPlain(port, '127.0.0.1'));
      await once(listener, 'connection');
      duringHandshake?.();
      track(connect({ socket, cert, key, rejectUnauthorized: false }));
      return accepted.promise;
    },
    async dial({ cert, key }: Issued): Promise<Socket | undefined> {
      const raw = track(connectPlain(await portOf(createSecureServer({ cert, key }, track)), '127.0.0.1'));
      await once(raw, 'connect');
      return new Promise((resolve) => {
        const options = { host: '127.0.0.1', tls: { identity, logger }, onVerified: resolve, onRevoked() {} };
        secureToPeer(raw, options).on('error', () => resolve(undefined));
      });
    },
  };
}

it.for(seeds(20))('exactly the connections that would be refused are closed; seed %i', async (seed) => {
  const random = new SimRandom(seed);
  const pick = <T>(all: readonly T[]): T => all[random.below(all.length)] as T;
  const at = await member(`seed-${seed}`);
  let trusted: Issued[] = cas;
  let revoked: Holder[] = [];
  let open: { readonly holder: Holder; readonly socket: Socket }[] = [];
  const isAccepted = (holder: Holder): boolean => trusted.includes(holder.ca) && !revoked.includes(holder);
  const expectOpen = async (stays: (holder: Holder) => boolean): Promise<void> => {
    const due = open.map(({ holder }) => stays(holder));
    await expect.poll(() => open.map(({ socket }) => !socket.destroyed), LONG_WAIT).toEqual(due);
    open = open.filter(({ holder }) => stays(holder));
  };

  for (let step = 0; step < 6; step++) {
    for (const holder of [pick(holders), pick(holders), pick(holders)]) {
      const socket = await pick([at.accept, at.dial])(holder.pair);
      expect(socket !== undefined).toBe(isAccepted(holder));
      if (socket !== undefined) open.push({ holder, socket });
    }
    const last = pick(cas);
    trusted = [...cas.filter((ca) => ca !== last && random.below(3) > 0), last];
    revoked = holders.filter(() => random.below(6) === 0);
    const [ca, crl] = [caText(trusted), crlText(revoked)];
    if (random.below(3) === 0) at.swap(ca, crl);
    else {
      for (const [file, text] of [
        [at.crlFile, crl],
        [at.trustedCaFile, ca],
      ] as const) {
        const firstBlock = text.indexOf('-----\n', text.indexOf('-----END')) + '-----\n'.length;
        for (const length of [0, firstBlock, random.below(text.length), text.length]) {
          writeFileSync(file, text.slice(0, length));
          at.refresh(SETTLING_MS - 1);
          if (file === at.trustedCaFile) await expectOpen((holder) => !revoked.includes(holder));
        }
      }
    }
    at.refresh();
    await expectOpen((holder) => !revoked.includes(holder));
    at.refresh(SETTLING_MS);
    await expectOpen(isAccepted);
  }
});

it('a CA file that stays cut off closes nothing', async () => {
  const at = await member('cut-off');
  const socket = await at.accept(files.issue('second', {}, secondCa));
  writeFileSync(at.trustedCaFile, caText([firstCa, secondCa]).slice(0, -100));
  for (let i = 0; i < 3; i++) at.refresh(SETTLING_MS);
  expect(socket?.destroyed).toBe(false);
});

it('a CA that is removed during a handshake does not count', async () => {
  const at = await member('during');
  const remove = (): void => {
    at.swap(caText([firstCa]), crlText([]));
    for (const ms of [0, SETTLING_MS]) at.refresh(ms);
  };
  expect(await at.accept(files.issue('second', {}, secondCa), remove)).toBeUndefined();
});

it('a connection whose certificate has expired survives the removal of another CA', async () => {
  const at = await member('expired');
  const socket = await at.accept(files.issue('short', { notAfter: day(1) }, firstCa));
  at.swap(caText([firstCa]), crlText([]));
  for (const ms of [2 * 86_400_000, SETTLING_MS]) at.refresh(ms);
  expect(socket?.destroyed).toBe(false);
});

it('a connection whose whole chain has expired survives the renewal of its CA with the same key', async () => {
  const at = await member('renewed-ca');
  const root = make({ name: 'root', extensions: [basic(true)] });
  const leaf = make({ name: 'leaf', by: root, extensions: [] });
  const renewed = make({ name: 'root', extensions: [basic(true)], key: root.key, valid: [2, 9] });
  at.swap(root.pem, crlText([]));
  const socket = await at.accept({ cert: leaf.pem, key: keyPem(leaf) });
  at.swap(renewed.pem, crlText([]));
  for (const ms of [3 * 86_400_000, SETTLING_MS]) at.refresh(ms);
  expect(socket?.destroyed).toBe(false);
});

it('files that are rewritten all the time do not delay the removal of a CA', async () => {
  const at = await member('rewritten');
  const socket = await at.accept(files.issue('second', {}, secondCa));
  for (let i = 0; i < 3; i++) {
    at.swap(caText([firstCa]), crlText([]));
    at.refresh(SETTLING_MS - 1);
  }
  await expect.poll(() => socket?.destroyed, LONG_WAIT).toBe(true);
});

it('a connection that only OpenSSL has accepted lasts as long as its CA', async () => {
  const root = make({ name: 'root', extensions: [basic(true)] });
  const middle = make({ name: 'middle', by: root, extensions: [basic(true)] });
  // Go does not find an issuer whose name is in another case.
  const leaf = make({ name: 'leaf', by: { ...middle, name: 'MIDDLE' }, extensions: [] });
  const at = await member('openssl');
  const trust = (text: string): void => {
    at.swap(text, crlText([]));
    for (const ms of [0, SETTLING_MS]) at.refresh(ms);
  };
  trust(caText(cas) + root.pem);
  const socket = await at.accept({ cert: bundle([leaf, middle]), key: keyPem(leaf) });
  trust(caText([firstCa]) + root.pem);
  expect(socket?.destroyed).toBe(false);
  trust(caText([firstCa]));
  await expect.poll(() => socket?.destroyed, LONG_WAIT).toBe(true);
});

it('an unusable certificate does not delay a revocation, and nothing but the timer has to notice it', async () => {
  const at = await member('timer');
  const holder = holders[0] as Holder;
  const socket = (await at.accept(holder.pair)) as Socket;
  writeFileSync(at.own.certFile, 'nonsense');
  writeFileSync(at.crlFile, crlText([holder]));
  await once(socket, 'close');
  expect(await at.accept(holder.pair)).toBeUndefined();
});
