// Reads certificates, keys, trusted CAs and revocation lists. Every function throws ConfigError, which names the file.

import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { ConfigError } from '../../errors.js';
import { readUserFile } from '../../runtime/user-file.js';
import { Certificate } from '../../x509/certificate.js';
import { chainIn, endsInsideBlock, pemBlocks, privateKeyIn } from '../../x509/pem.js';
import { TrustStore } from '../../x509/trust-store.js';
import { Revocations } from './revocations.js';

export interface PairFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/** A certificate with its intermediates and its key, in PEM. */
export interface Pair {
  readonly cert: string;
  readonly key: string;
  /** The leaf comes first. Empty if only OpenSSL can parse the leaf. */
  readonly chain: readonly Certificate[];
}

export interface TrustFile {
  readonly trust: TrustStore;
  /** Whether the file ends inside a block, as one does while it is being written. */
  readonly isCutOff: boolean;
}

const read = (path: string, what: string): Buffer => readUserFile(what, path).bytes;

function noCertificate(what: string, path: string, file: Buffer): ConfigError {
  const instead = privateKeyIn(file) === 'missing' ? '' : ', but a private key';
  return new ConfigError(`${what} ${path}: it holds no certificate in PEM${instead}`);
}

export function certificateIn(path: string): { readonly pem: string; readonly certificate: X509Certificate } {
  const file = read(path, 'certificate');
  const pem = chainIn(file) ?? '';
  try {
    return { pem, certificate: new X509Certificate(pem) };
  } catch {
    throw noCertificate('certificate', path, file);
  }
}

function keyIn(path: string): { readonly pem: string; readonly key: KeyObject } {
  const found = privateKeyIn(read(path, 'key'));
  if (found === 'encrypted') {
    throw new ConfigError(
      `key ${path}: password-protected keys are not supported: remove the password (openssl pkey -in ${path} -out NEW)`,
    );
  }
  const pem = found === 'missing' ? '' : found.pem;
  try {
    return { pem, key: createPrivateKey(pem) };
  } catch {
    throw new ConfigError(`key ${path}: it holds no private key in PEM`);
  }
}

export const trustFileOf = (content: string | Uint8Array): TrustFile => ({
  trust: TrustStore.fromPem(content),
  isCutOff: endsInsideBlock(content),
});

export function trustIn(path: string): TrustFile {
  const file = read(path, 'trusted CA');
  const found = trustFileOf(file);
  if (found.trust.isEmpty) throw noCertificate('trusted CA', path, file);
  return found;
}

/** Reads a CA file that has changed. One that has always been cut off is read as it was at the start. */
export function changedTrustIn(path: string, before: TrustFile): TrustFile {
  const found = trustIn(path);
  if (found.isCutOff && !before.isCutOff) throw new ConfigError(`trusted CA ${path}: its last certificate is cut off`);
  return found;
}

export function revocationsIn(path: string): Revocations {
  const file = read(path, 'revocation list');
  try {
    return Revocations.parse(file);
  } catch {
    throw new ConfigError(`revocation list ${path}: the file is not a valid revocation list in PEM or DER`);
  }
}

export function pairIn({ certFile, keyFile }: PairFiles): Pair {
  const { pem: cert, certificate } = certificateIn(certFile);
  const { pem, key } = keyIn(keyFile);
  if (!certificate.checkPrivateKey(key)) {
    throw new ConfigError(`key ${keyFile}: it does not belong to the certificate in ${certFile}`);
  }
  const parsed = pemBlocks(cert).map(({ der }) => der && Certificate.parse(der));
  return { cert, key: pem, chain: parsed[0] === undefined ? [] : parsed.filter((each) => each !== undefined) };
}
