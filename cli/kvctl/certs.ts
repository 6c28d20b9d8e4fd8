// kvctl certs: a CA in a folder, and the certificates that it signs. One that is made again replaces the one before: running
// servers reload it. The replaced certificate stays valid, so it is kept for a later revocation.

import { X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { CertificateRequest, Issued } from '../../src/net/tls/issue.js';
import { Revocations, revocableOf } from '../../src/net/tls/revocations.js';
import { Certificate } from '../../src/x509/certificate.js';
import { chainIn, privateKeyIn } from '../../src/x509/pem.js';
import type { Run } from './command-spec.js';
import type { Context } from './context.js';
import { noArguments, onlyArgument, refuse } from './exit.js';
import { fromUtf8, toUtf8, write } from './text.js';

const DAY_MS = 86_400_000;
/** Inside --dir. It holds certificates only, never their keys. */
const REPLACED_FOLDER = 'replaced';
/** Clocks differ a little. */
const EARLIER_MS = 3_600_000;

interface Options {
  readonly dir: string;
  readonly days: number;
}

/** Members have a CA of their own: else a client's certificate would open their port, too. */
type Authority = 'ca' | 'peer-ca';

function optionsOf(context: Context): Options {
  const { dir, days } = context.options<Options>();
  if (days < 1) refuse('--days must be 1 or more');
  return { dir: toUtf8(dir), days };
}

const someArguments = (args: readonly string[], missing: string): string[] =>
  args.length === 0 ? refuse(missing) : args.map(toUtf8);

const day = (date: Date): string => date.toISOString().slice(0, 10);

function validity(days: number): Pick<CertificateRequest, 'notBefore' | 'notAfter'> {
  const nowMs = Date.now();
  return { notBefore: new Date(nowMs - EARLIER_MS), notAfter: new Date(nowMs + days * DAY_MS) };
}

/** Whole at any time, also for who reads it meanwhile. */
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
    const cert = chainIn(readFileSync(join(folder, `${name}.pem`)));
    const key = privateKeyIn(readFileSync(join(folder, `${name}-key.pem`)));
    if (cert !== undefined && typeof key === 'object') return { cert, key: key.pem };
  } catch {
    throw new Error(`there is no CA in ${folder}: make one with "kvctl certs ca", or name its folder with --dir`);
  }
  throw new Error(
    `${name}.pem and ${name}-key.pem in ${folder} must hold a certificate and its unencrypted key in PEM`,
  );
}

/** In PEM or DER. Undefined if the file holds none; throws if it cannot be read. */
function certificateAt(path: string): Certificate | undefined {
  const file = readFileSync(path);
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

const listOf = (folder: string, name: Authority): string =>
  join(folder, name === 'peer-ca' ? 'peer-revoked.pem' : 'revoked.pem');

function revocationsOf(folder: string, name: Authority): Revocations {
  const list = listOf(folder, name);
  try {
    return existsSync(list) ? Revocations.parse(readFileSync(list)) : new Revocations();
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

/** Printed to the standard error, because scripts read the standard output. */
function warnStillValid(folder: string, like: Certificate, revoked: Revocations): void {
  for (const path of stillValid(folder, like, revoked))
    process.stderr.write(
      `A replaced certificate is still valid. To revoke it: kvctl certs revoke --dir ${folder} ${path}\n`,
    );
}

const say = (text: string): void => write(fromUtf8(text));

/** Signs, saves and tells of one. Its first name is that of its files. */
async function make(
  kind: 'server' | 'peer' | 'client',
  names: readonly string[],
  { dir, days }: Options,
): Promise<{ readonly cert: string; readonly key: string }> {
  const [commonName = ''] = names;
  if (!/^[^/\\\s]+$/.test(commonName)) throw new Error(`"${commonName}" can be no name of a file: choose another`);
  const { issue } = await import('../../src/net/tls/issue.js');
  const hosts = kind === 'client' ? [] : names;
  const usages = ({ server: ['server'], peer: ['server', 'client'], client: ['client'] } as const)[kind];
  const request = { commonName, hosts, usages, ...validity(days) };
  const authority = kind === 'peer' ? 'peer-ca' : 'ca';
  const made = issue(request, authorityIn(dir, authority));
  const revoked = revocationsOf(dir, authority);
  keepReplaced(dir, `${kind}-${commonName}`);
  const files = save(dir, `${kind}-${commonName}`, made);
  say(`${files.cert}, valid until ${day(request.notAfter)}${hosts.length > 0 ? `, for ${hosts.join(', ')}` : ''}\n`);
  warnStillValid(dir, new Certificate(new X509Certificate(made.cert).raw), revoked);
  return files;
}

export const ca: Run = async (context, args) => {
  noArguments(args, 'certs ca');
  const { dir, days } = optionsOf(context);
  const { issue } = await import('../../src/net/tls/issue.js');
  if (existsSync(join(dir, 'ca.pem'))) {
    throw new Error(`${dir} has a CA already: what it has signed would count no more; name another folder with --dir`);
  }
  mkdirSync(dir, { recursive: true, mode: 0o700 });
  for (const [name, commonName] of [
    ['peer-ca', 'Hexkeep CA of members'],
    ['ca', 'Hexkeep CA'],
  ] as const) {
    const { cert } = save(dir, name, issue({ commonName, usages: ['ca'], ...validity(days) }));
    say(`${cert}\n`);
  }
};

export const server: Run = async (context, args) => {
  const hosts = someArguments(args, 'certs server needs at least one host');
  const options = optionsOf(context);
  const { cert, key } = await make('server', hosts, options);
  const ca = join(options.dir, 'ca.pem');
  say(`\nkvd --cert-file ${cert} --key-file ${key} --client-cert-auth --trusted-ca-file ${ca}\n`);
};

export const peer: Run = async (context, args) => {
  const hosts = someArguments(args, 'certs peer needs at least one host');
  const options = optionsOf(context);
  const { cert, key } = await make('peer', hosts, options);
  const ca = join(options.dir, 'peer-ca.pem');
  say(`\nkvd --peer-cert-file ${cert} --peer-key-file ${key} --peer-client-cert-auth --peer-trusted-ca-file ${ca}\n`);
};

export const client: Run = async (context, args) => {
  const name = toUtf8(onlyArgument(args, 'certs client needs one argument: the name of the client'));
  const options = optionsOf(context);
  const { cert, key } = await make('client', [name], options);
  const ca = join(options.dir, 'ca.pem');
  for (const prefix of ['KVCTL', 'ETCDCTL'])
    say(`${prefix === 'KVCTL' ? '\n' : ''}export ${prefix}_CACERT=${ca} ${prefix}_CERT=${cert} ${prefix}_KEY=${key}\n`);
};

export const revokeFiles: Run = async (context, args) => {
  const files = someArguments(args, 'certs revoke needs at least one certificate file');
  const { dir, days } = optionsOf(context);
  const { revoke } = await import('../../src/net/tls/issue.js');
  const done = new Map<string, readonly [Authority, Certificate]>();
  for (const file of files) {
    const certificate = certificateAt(file);
    if (certificate === undefined) throw new Error(`${file} holds no certificate`);
    const name = (['ca', 'peer-ca'] as const).find((each) =>
      certificate.x509.verify(new X509Certificate(authorityIn(dir, each).cert).publicKey),
    );
    if (name === undefined) throw new Error(`${basename(file)} was signed by no CA in ${dir}`);
    const list = listOf(dir, name);
    const { notBefore, notAfter } = validity(days);
    const serials = new Set([...revocationsOf(dir, name).serialNumbers, certificate.serialNumber]);
    replace(list, revoke(serials, authorityIn(dir, name), notBefore, notAfter), 0o644);
    say(`${file} is revoked where ${name === 'peer-ca' ? '--peer-crl-file' : '--client-crl-file'} is ${list}\n`);
    done.set(`${name} ${certificate.title}`, [name, certificate]);
  }
  for (const [name, certificate] of done.values()) warnStillValid(dir, certificate, revocationsOf(dir, name));
};
