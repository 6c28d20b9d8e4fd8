// The CAs that the machine trusts, from the places where Go looks for them.

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import tls from 'node:tls';
import { type PemBlock, pemBlocks } from './pem.js';
import { TrustStore } from './trust-store.js';

export interface StoreLocations {
  /** CA bundle files. Only the first readable one is used. */
  readonly bundles: readonly string[];
  /** Directories of CA files. Every file in each of them is used. */
  readonly directories: readonly string[];
}

const USUAL: StoreLocations = {
  bundles: [
    '/etc/ssl/certs/ca-certificates.crt',
    '/etc/pki/tls/certs/ca-bundle.crt',
    '/etc/ssl/ca-bundle.pem',
    '/etc/pki/tls/cacert.pem',
    '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
    '/etc/ssl/cert.pem',
    '/usr/local/etc/ssl/cert.pem',
  ],
  directories: ['/etc/ssl/certs', '/etc/pki/tls/certs'],
};

/** Returns the content, or nothing if the path is not a readable file. */
function contentOf(path: string): Buffer[] {
  try {
    return statSync(path).isFile() ? [readFileSync(path)] : [];
  } catch {
    return [];
  }
}

function filesIn(directory: string): string[] {
  try {
    return readdirSync(directory).map((name) => join(directory, name));
  } catch {
    return [];
  }
}

/** The store of macOS or Windows, which Node can read from 22.15 on. */
function platformCertificates(): readonly string[] {
  const { getCACertificates } = tls as { getCACertificates?: (type: 'system') => string[] };
  return ['darwin', 'win32'].includes(process.platform) ? (getCACertificates?.('system') ?? []) : [];
}

/** Who verifies certificates: a cluster member, or a client (kvctl or the client library). */
type Role = 'member' | 'client';
export type Environment = Readonly<Record<string, string | undefined>>;

/** Returns only the plain CERTIFICATE blocks, because system stores keep distrusted CAs in blocks of other types. */
const blocksIn = (contents: readonly (string | Buffer)[]): PemBlock[] =>
  contents.flatMap(pemBlocks).filter(({ label }) => label === 'CERTIFICATE');

const grpcFileOf = (role: Role, env: Environment): string =>
  role === 'client' ? (env['GRPC_DEFAULT_SSL_ROOTS_FILE_PATH'] ?? '') : '';

/** Whether Node's built-in roots are trusted: true unless environment variables replace all default locations. */
const trustsNodeRoots = (role: Role, env: Environment): boolean =>
  grpcFileOf(role, env) === '' && !(env['SSL_CERT_FILE'] && env['SSL_CERT_DIR']);

/**
 * SSL_CERT_FILE replaces the usual bundles, SSL_CERT_DIR the usual directories, and NODE_EXTRA_CA_CERTS adds a file. Node's
 * built-in roots count as well, unless both of the first two variables are set.
 *
 * A client also honours gRPC's variable. It replaces the usual places, but not those that the other variables name.
 */
export function loadSystemStore(role: Role, env: Environment, usual = USUAL): TrustStore {
  const { SSL_CERT_FILE: file = '', SSL_CERT_DIR: directories = '', NODE_EXTRA_CA_CERTS: extra = '' } = env;
  const grpcFile = grpcFileOf(role, env);
  const fallback = grpcFile === '' ? usual : { bundles: [], directories: [] };
  const found = blocksIn([
    ...(file === '' ? fallback.bundles : [file]).flatMap(contentOf).slice(0, 1),
    ...(directories === '' ? fallback.directories : directories.split(delimiter)).flatMap(filesIn).flatMap(contentOf),
    ...contentOf(grpcFile),
  ]);
  const isDefault = file === '' && directories === '' && grpcFile === '';
  const defaults = [
    ...(isDefault ? platformCertificates() : []),
    ...(trustsNodeRoots(role, env) ? tls.rootCertificates : []),
  ];
  const blocks = [...found, ...blocksIn([...defaults, ...contentOf(extra)])];
  // A directory usually holds each CA of the bundle twice more. Parsing it once is enough.
  return new TrustStore([...new Map(blocks.map((block) => [block.der?.toString('latin1'), block])).values()]);
}

/** The trust settings that the environment selects. Loading the store is slow, so it is left to `load`. */
const systemTrust = (role: Role, env: Environment = process.env) => ({
  includesNodeRoots: trustsNodeRoots(role, env),
  load: (): TrustStore => loadSystemStore(role, env),
});

const loaded: Partial<Record<Role, TrustStore>> = {};

/** Returns the system's trust store, which is read once per process, on first use. */
export function systemStore(role: Role): TrustStore {
  loaded[role] ??= systemTrust(role).load();
  return loaded[role];
}

/** The `ca` option of a secure context that goes with `systemStore`. Undefined selects Node's own roots. */
export const systemCasForOpenSsl = (role: Role): string[] | undefined =>
  systemTrust(role).includesNodeRoots ? undefined : systemStore(role).forOpenSsl();
