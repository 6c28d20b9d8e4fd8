import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { expect, it, vi } from 'vitest';
import { basic, bundle, INFINITY_KEY, keyPem, type Made, make } from '../../test/support/fakes/chains.js';
import { FullLists, verifyPeer } from './peer-chain.js';
import { TrustStore } from './trust-store.js';

const root = make({ name: 'root', extensions: [basic(true)] });
const middle = make({ name: 'middle', by: root, extensions: [basic(true)] });
const expired = make({ name: 'middle', key: middle.key, by: root, valid: [-3, -2], extensions: [basic(true)] });
const newLeaf = (): Made => make({ name: 'leaf', by: middle, extensions: [] });
const trust = TrustStore.fromPem(root.pem);

/** Returns the verdict on a server that sends these certificates, and whether the call that leaks memory was needed. */
async function verify(lists: FullLists, leaf: Made, ...rest: Made[]): Promise<string> {
  const server = createServer({ cert: bundle([leaf, ...rest]), key: keyPem(leaf) });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const socket = connect({
    host: '127.0.0.1',
    port: (server.address() as AddressInfo).port,
    rejectUnauthorized: false,
  });
  await once(socket, 'secureConnect');
  const leaking = vi.spyOn(socket, 'getPeerX509Certificate');
  const peer = verifyPeer(socket, trust, 'serverAuth', lists);
  socket.destroy();
  server.close();
  return `${peer && (peer.rejection?.kind ?? 'valid')}${leaking.mock.calls.length > 0 ? ', read in full' : ''}`;
}

it('reads the full list only where the linked path fails, and once for each leaf', async () => {
  const [lists, good, bad] = [new FullLists(), newLeaf(), newLeaf()];
  expect(await verify(lists, newLeaf(), middle)).toBe('valid');
  expect(await verify(lists, good, expired, middle)).toBe('valid, read in full');
  expect(await verify(lists, good, expired, middle)).toBe('valid');
  expect(await verify(lists, bad, expired)).toBe('expired, read in full');
  expect(await verify(lists, bad, expired)).toBe('expired');
  expect(await verify(lists, bad, middle)).toBe('valid');
});

it('past the bound, ordinary chains and known leaves are still accepted', async () => {
  const [lists, known] = [new FullLists(1), newLeaf()];
  expect(await verify(lists, known, expired, middle)).toBe('valid, read in full');
  expect(await verify(lists, newLeaf(), expired, middle)).toBe('expired');
  expect(await verify(lists, known, expired, middle)).toBe('valid');
  expect(await verify(lists, newLeaf(), middle)).toBe('valid');
});

it('survives an intermediate whose key is the point at infinity', async () => {
  const broken = make({ name: 'middle', by: root, publicKey: INFINITY_KEY, extensions: [basic(true)] });
  expect(await verify(new FullLists(), newLeaf(), broken)).toBe('untrusted, read in full');
});

it('a resumed session counts as having no certificate', () => {
  expect(verifyPeer({ isSessionReused: () => true } as TLSSocket, trust, 'clientAuth')).toBeUndefined();
});
