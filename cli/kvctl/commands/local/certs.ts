// `kvctl certs`: manages a CA in a directory and the certificates that it signs. A reissued certificate overwrites the
// old file, and running servers reload it. The old certificate stays valid, so a copy is kept for revoking it later.

import { X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { CertificateRequest, Issued } from '../../../../src/net/tls/issue.js';
import { Revocations, revocableOf } from '../../../../src/net/tls/revocations.js';
import { isMissing } from '../../../../src/runtime/io-errors.js';
import { readUserFile } from '../../../../src/runtime/user-file.js';
import { Certificate } from '../../../../src/x509/certificate.js';
import { chainIn, privateKeyIn } from '../../../../src/x509/pem.js';
import type { Context } from '../../context.js';
import { refuse } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { fromUtf8, toUtf8, write } from '../../text.js';

const DAY_MS = 86_400_000;
/** Subdirectory of --dir for replaced certificates. Their private keys are not kept. */
const REPLACED_FOLDER = 'replaced';
/** Certificates are backdated by this much to allow for clock skew. */
const BACKDATE_MS = 3_600_000;

interface Options {
  readonly dir: string;
  readonly days: number;
}

/** Peers have a separate CA; otherwise a client certificate would also give access to the peer port. */
type Authority = 'ca' | 'peer-ca';

function optionsOf(context: Context): Options {
  const { dir, days } = context.options<Options>();
  if (days < 1) refuse('--days must be 1 or more');
  return { dir: toUtf8(dir), days };
}

const day = (date: Date): string => date.toISOString().slice(0, 10);

function validity(days: number): Pick<CertificateRequest, 'notBefore' | 'notAfter'> {
  const nowMs = Date.now();
  return { notBefore: new Date(nowMs - BACKDATE_MS), notAfter: new Date(nowMs + days * DAY_MS) };
}

/** Replaces a file atomically, so that a concurrent reader never sees partial content. */
function replace(path: string, text: string, mode: number): void {
  writeFileSync(`${path}.new`, text, { mode });
  renameSync(`${path}.new`, path);
}

function save(folder: string, name: string, { cert, key }: Issued): { readonly cert: string; readonly key: string } {
  const files = { cert: join(folder, `${name}.pem`), key: join(folder, `${name}-key.pem`) };
  replace(files.key, key, 0o600);
  replace(files.cert, cert, 0o644);
  return files;
}

function authorityIn(folder: string, name: Authority): Issued {
  try {
    const cert = chainIn(readUserFile('CA certificate', join(folder, `${name}.pem`)).bytes);
    const key = privateKeyIn(readUserFile('CA key', join(folder, `${name}-key.pem`)).bytes);
    if (cert !== undefined && typeof key === 'object') return { cert, key: key.pem };
  } catch (error) {
    if (!isMissing(error)) throw error;
    throw new Error(`there is no CA in ${folder}: create one with "kvctl certs ca", or name its folder with --dir`);
  }
  throw new Error(
    `${name}.pem and ${name}-key.pem in ${folder} must hold a certificate and its unencrypted key in PEM`,
  );
}

/** Reads a certificate in PEM or DER. Returns undefined if the file contains none; throws if it cannot be read. */
function certificateAt(path: string): Certificate | undefined {
  const file = readUserFile('certificate', path).bytes;
  try {
    return new Certificate(new X509Certificate(chainIn(file) ?? file).raw);
  } catch {
    return undefined;
  }
}

/** Copies a certificate that is about to be replaced. */
function keepReplaced(folder: string, name: string): void {
  const path = join(folder, `${name}.pem`);
  const certificate = existsSync(path) ? certificateAt(path) : undefined;
  if (certificate === undefined) return;
  const copy = join(folder, REPLACED_FOLDER, `${name}-${certificate.serialNumber}.pem`);
  mkdirSync(join(folder, REPLACED_FOLDER), { recursive: true });
  replace(copy, certificate.x509.toString(), 0o644);
}

const revocationListPath = (folder: string, name: Authority): string =>
  join(folder, name === 'peer-ca' ? 'peer-revoked.pem' : 'revoked.pem');

function revocationsOf(folder: string, name: Authority): Revocations {
  const list = revocationListPath(folder, name);
  try {
    return existsSync(list) ? Revocations.parse(readUserFile('file', list).bytes) : new Revocations();
  } catch (error) {
    throw new Error(`${list} cannot be read as a revocation list: ${(error as Error).message}`);
  }
}

/** The replaced certificates with the issuer and subject of `like` that are neither expired nor revoked. */
function stillValid(folder: string, like: Certificate, revoked: Revocations): string[] {
  const replaced = join(folder, REPLACED_FOLDER);
  const names = existsSync(replaced) ? readdirSync(replaced).filter((name) => name.endsWith('.pem')) : [];
  return names
    .map((name) => join(replaced, name))
    .filter((path) => {
      const old = certificateAt(path);
      if (old === undefined || old.notAfterMs < Date.now()) return false;
      const isAlike =
        old.issuer.encoded.equals(like.issuer.encoded) && old.subject.encoded.equals(like.subject.encoded);
      return isAlike && revoked.refusalOf([revocableOf(old)]) === undefined;
    });
}

/**
 * Warns about replaced certificates that are still valid. Uses standard error, because scripts read standard output.
 */
function warnStillValid(folder: string, like: Certificate, revoked: Revocations): void {
  for (const path of stillValid(folder, like, revoked))
    process.stderr.write(
      `A replaced certificate is still valid. To revoke it: kvctl certs revoke --dir ${folder} ${path}\n`,
    );
}

const print = (text: string): void => write(fromUtf8(text));

/** Issues a certificate, saves it and prints its path. The first of `names` is the common name and names the files. */
async function issueCertificate(
  kind: 'server' | 'peer' | 'client',
  names: readonly string[],
  { dir, days }: Options,
): Promise<{ readonly cert: string; readonly key: string }> {
  const [commonName = ''] = names;
  if (!/^[^/\\\s]+$/.test(commonName))
    throw new Error(`"${commonName}" is not valid in a file name; choose another name`);
  const { issue } = await import('../../../../src/net/tls/issue.js');
  const hosts = kind === 'client' ? [] : names;
  const usages = ({ server: ['server'], peer: ['server', 'client'], client: ['client'] } as const)[kind];
  const request = { commonName, hosts, usages, ...validity(days) };
  const authority = kind === 'peer' ? 'peer-ca' : 'ca';
  const made = issue(request, authorityIn(dir, authority));
  const revoked = revocationsOf(dir, authority);
  keepReplaced(dir, `${kind}-${commonName}`);
  const files = save(dir, `${kind}-${commonName}`, made);
  print(`${files.cert}, valid until ${day(request.notAfter)}${hosts.length > 0 ? `, for ${hosts.join(', ')}` : ''}\n`);
  warnStillValid(dir, new Certificate(new X509Certificate(made.cert).raw), revoked);
  return files;
}

export const ca: Run = async (context) => {
  const { dir, days } = optionsOf(context);
  const { issue } = await import('../../../../src/net/tls/issue.js');
  if (existsSync(join(dir, 'ca.pem'))) {
    throw new Error(
      `${dir} already has a CA, and replacing it would invalidate its certificates; choose another --dir`,
    );
  }
  mkdirSync(dir, { recursive: true, mode: 0o700 });
  for (const [name, commonName] of [
    ['peer-ca', 'Hexkeep CA of members'],
    ['ca', 'Hexkeep CA'],
  ] as const) {
    const { cert } = save(dir, name, issue({ commonName, usages: ['ca'], ...validity(days) }));
    print(`${cert}\n`);
  }
};

export const server: Run = async (context, args) => {
  const hosts = args.map(toUtf8);
  const options = optionsOf(context);
  const { cert, key } = await issueCertificate('server', hosts, options);
  const ca = join(options.dir, 'ca.pem');
  print(`\nkvd --cert-file ${cert} --key-file ${key} --client-cert-auth --trusted-ca-file ${ca}\n`);
};

export const peer: Run = async (context, args) => {
  const hosts = args.map(toUtf8);
  const options = optionsOf(context);
  const { cert, key } = await issueCertificate('peer', hosts, options);
  const ca = join(options.dir, 'peer-ca.pem');
  print(`\nkvd --peer-cert-file ${cert} --peer-key-file ${key} --peer-client-cert-auth --peer-trusted-ca-file ${ca}\n`);
};

export const client: Run = async (context, [given = '']) => {
  const name = toUtf8(given);
  const options = optionsOf(context);
  const { cert, key } = await issueCertificate('client', [name], options);
  const ca = join(options.dir, 'ca.pem');
  for (const prefix of ['KVCTL', 'ETCDCTL'])
    print(
      `${prefix === 'KVCTL' ? '\n' : ''}export ${prefix}_CACERT=${ca} ${prefix}_CERT=${cert} ${prefix}_KEY=${key}\n`,
    );
};

export const revokeFiles: Run = async (context, args) => {
  const files = args.map(toUtf8);
  const { dir, days } = optionsOf(context);
  const { revoke } = await import('../../../../src/net/tls/issue.js');
  const done = new Map<string, readonly [Authority, Certificate]>();
  for (const file of files) {
    const certificate = certificateAt(file);
    if (certificate === undefined) throw new Error(`${file} holds no certificate`);
    const name = (['ca', 'peer-ca'] as const).find((each) =>
      certificate.x509.verify(new X509Certificate(authorityIn(dir, each).cert).publicKey),
    );
    if (name === undefined) throw new Error(`${basename(file)} was not signed by a CA in ${dir}`);
    const list = revocationListPath(dir, name);
    const { notBefore, notAfter } = validity(days);
    const serials = new Set([...revocationsOf(dir, name).serialNumbers, certificate.serialNumber]);
    replace(list, revoke(serials, authorityIn(dir, name), notBefore, notAfter), 0o644);
    print(
      `${file} is revoked on servers that run with ${name === 'peer-ca' ? '--peer-crl-file' : '--client-crl-file'} ${list}\n`,
    );
    done.set(`${name} ${certificate.title}`, [name, certificate]);
  }
  for (const [name, certificate] of done.values()) warnStillValid(dir, certificate, revocationsOf(dir, name));
};
