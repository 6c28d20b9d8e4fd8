// Certificates that OpenSSL and Node accept but Go does not: their host names, and how revocation and allowed names
// apply to them.

import { once } from 'node:events';
import { type AddressInfo, connect } from 'node:net';
import { connect as connectSecurely, createServer } from 'node:tls';
import { afterAll, expect, it } from 'vitest';
import { createSecurer } from '../../src/client/connection/tls.js';
import type { TlsConfig } from '../../src/config.js';
import { verifyCaller } from '../../src/net/tls/client-certificates.js';
import { TlsIdentity } from '../../src/net/tls/credentials.js';
import { revoke } from '../../src/net/tls/issue.js';
import type { Logger } from '../../src/runtime/ports.js';
import { day, TestAuthority } from '../support/fakes/certificates.js';
import { altNames, basic, bundle, constraints, keyPem, type Made, make } from '../support/fakes/chains.js';

const logger: Logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => logger };
const files = new TestAuthority();
afterAll(() => files.remove());
const root = make({ name: 'root', extensions: [basic(true)] });
const showing = (leaf: Made, ...rest: Made[]) => ({ cert: bundle([leaf, ...rest]), key: keyPem(leaf) });

async function acceptsServer(host: string, leaf: Made, ...rest: Made[]): Promise<boolean> {
  const server = createServer(showing(leaf, ...rest), (socket) => socket.on('error', () => {}));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  await once(socket, 'connect');
  const secured = await createSecurer({ ca: root.pem }, host, [])(socket).catch(() => undefined);
  (secured ?? socket).destroy();
  server.close();
  return secured !== undefined;
}

async function refusalOfClient(config: Partial<TlsConfig>, leaf: Made, ...rest: Made[]): Promise<string | undefined> {
  const trustedCaFile = files.write('root.pem', root.pem);
  const identity = await TlsIdentity.open({ ...files.issue('member'), trustedCaFile, ...config });
  const server = createServer({ ...identity.server(logger), requestCert: true, rejectUnauthorized: false });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const client = connectSecurely({ ...showing(leaf, ...rest), host: '127.0.0.1', port, rejectUnauthorized: false });
  client.on('error', () => {});
  const [socket] = await once(server, 'secureConnection');
  const { refusal } = await verifyCaller(socket, identity);
  socket.destroy();
  server.close();
  return refusal;
}

const partial = make({ name: 'b.example', by: root, extensions: [altNames({ dNSName: 'node*.a.example' })] });

it('a server may name its host in the common name, or with a partial wildcard', async () => {
  const common = make({ name: 'b.example', by: root, extensions: [] });
  expect(await acceptsServer('b.example', common)).toBe(true);
  expect(await acceptsServer('c.example', common)).toBe(false);
  expect(await acceptsServer('b.example', make({ name: 'b.example', extensions: [] }))).toBe(false);
  expect(await acceptsServer('node1.a.example', partial)).toBe(true);
  expect(await acceptsServer('other.a.example', partial)).toBe(false);
  expect(await acceptsServer('b.example', partial)).toBe(false);
});

it('the common name does not escape name constraints', async () => {
  const extensions = [basic(true), constraints('permittedSubtrees', { dNSName: 'a.example' })];
  const middle = make({ name: 'middle', by: root, extensions });
  const accepts = (name: string) => acceptsServer(name, make({ name, by: middle, extensions: [] }), middle);
  expect([await accepts('x.a.example'), await accepts('x.b.example')]).toEqual([true, false]);
});

it('allowed hosts match a partial wildcard, but never the common name', async () => {
  const common = make({ name: 'b.example', by: root, extensions: [] });
  expect(await refusalOfClient({ allowedHosts: ['node1.a.example'] }, partial)).toBeUndefined();
  expect(await refusalOfClient({ allowedHosts: ['b.example'] }, common)).toMatch(/none of the hosts/);
});

it('revocation and allowed names apply to a chain that only OpenSSL accepts', async () => {
  const middle = make({ name: 'middle', by: root, serial: 0x2000, extensions: [basic(true)] });
  const decoy = make({ name: 'middle', key: middle.key, by: root, valid: [-3, -2], extensions: [basic(true)] });
  // Go does not find an issuer whose name is in another case.
  const leaf = make({ name: 'leaf', by: { ...middle, name: 'MIDDLE' }, extensions: [] });
  const revoking = (serial: string) => ({
    crlFile: files.write('revoked.pem', revoke([serial], showing(root), day(-1), day(1))),
  });
  expect(await refusalOfClient(revoking('3000'), leaf, middle)).toBeUndefined();
  expect(await refusalOfClient(revoking('2000'), leaf, middle)).toMatch(/"middle" is revoked/);
  // The first attempt makes the server cache a certificate list without the revoked CA, so it does not read the second
  // attempt's list.
  const hiding = make({ name: 'hiding', by: middle, extensions: [] });
  expect(await refusalOfClient(revoking('2000'), hiding, decoy)).toMatch(/expired/);
  expect(await refusalOfClient(revoking('2000'), hiding, decoy, middle)).toMatch(/cannot be checked for revocation/);
  expect(await refusalOfClient({ allowedCommonNames: ['other'] }, leaf, middle)).toMatch(/none of the common names/);
});
