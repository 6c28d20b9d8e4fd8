import { mkdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { afterAll, expect, it } from 'vitest';
import { TestAuthority } from '../../test/support/fakes/certificates.js';
import { basic, certificateOf, make } from '../../test/support/fakes/chains.js';
import { Certificate } from './certificate.js';
import { pemBlocks } from './pem.js';
import { loadSystemStore } from './system-store.js';

const files = new TestAuthority();
afterAll(() => files.remove());
const at = (name: string): string => join(files.folder, name);
for (const folder of ['usual', 'one', 'two', 'two/nested']) mkdirSync(at(folder));
const CAS = ['first', 'second', 'usual/a', 'file', 'one/a', 'two/a', 'extra'].map((name) => {
  const ca = make({ name, extensions: [basic(true)] });
  files.write(name, ca.pem);
  return ca;
});
const usual = { bundles: ['missing', 'first', 'second'].map(at), directories: ['missing', 'usual'].map(at) };

it.each<[Record<string, string>, string[]]>([
  [{}, ['first', 'usual/a']],
  [{ SSL_CERT_FILE: 'file' }, ['usual/a', 'file']],
  [{ SSL_CERT_DIR: 'one two' }, ['first', 'one/a', 'two/a']],
  [{ SSL_CERT_FILE: 'missing', SSL_CERT_DIR: 'missing' }, []],
  [{ GRPC_DEFAULT_SSL_ROOTS_FILE_PATH: 'extra' }, ['extra']],
  [{ GRPC_DEFAULT_SSL_ROOTS_FILE_PATH: 'extra', SSL_CERT_FILE: 'file' }, ['file', 'extra']],
  [{ NODE_EXTRA_CA_CERTS: 'extra' }, ['first', 'usual/a', 'extra']],
])('with %j the system trusts %j', (variables, expected) => {
  const env = Object.entries(variables).map(([name, paths]) => [name, paths.split(' ').map(at).join(delimiter)]);
  const store = loadSystemStore('client', Object.fromEntries(env), usual);
  expect(CAS.filter((ca) => store.has(certificateOf(ca))).map(({ name }) => name)).toEqual(expected);
});

it.each<[Record<string, string>, boolean]>([
  [{}, true],
  [{ SSL_CERT_FILE: at('file') }, true],
  [{ SSL_CERT_FILE: at('file'), SSL_CERT_DIR: at('one') }, false],
  [{ GRPC_DEFAULT_SSL_ROOTS_FILE_PATH: at('file') }, false],
])("Node's built-in roots are trusted unless all default locations are replaced (%#)", (env, expected) => {
  const store = loadSystemStore('client', env, usual);
  const builtIn = rootCertificates.flatMap(pemBlocks).map(({ der }) => new Certificate(der as Buffer));
  expect(new Set(builtIn.map((root) => store.has(root)))).toEqual(new Set([expected]));
});
