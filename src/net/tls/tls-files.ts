// Parses certificates, keys, trusted CAs and revocation lists. Every function throws ConfigError, which names the file.

import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { ConfigError } from '../../errors.js';
import { Certificate } from '../../x509/certificate.js';
import { chainIn, encodingHint, endsInsideBlock, pemBlocks, privateKeyIn } from '../../x509/pem.js';
import { TrustStore } from '../../x509/trust-store.js';
import { Revocations } from './revocations.js';
import type { WatchedFile } from './watched-file.js';

export interface PairFiles {
  readonly cert: WatchedFile;
  readonly key: WatchedFile;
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

function noCertificate(what: string, path: string, file: Buffer): ConfigError {
  const instead = privateKeyIn(file) === 'missing' ? encodingHint(file) : ', but a private key';
  return new ConfigError(`${what} ${path}: it holds no certificate in PEM${instead}`);
}

export function certificateIn({ path, bytes }: WatchedFile): {
  readonly pem: string;
  readonly certificate: X509Certificate;
} {
  const pem = chainIn(bytes) ?? '';
  try {
    return { pem, certificate: new X509Certificate(pem) };
  } catch {
    throw noCertificate('certificate', path, bytes);
  }
}

function keyIn({ path, bytes }: WatchedFile): { readonly pem: string; readonly key: KeyObject } {
  const found = privateKeyIn(bytes);
  if (found === 'encrypted') {
    throw new ConfigError(
      `key ${path}: password-protected keys are not supported: remove the password (openssl pkey -in ${path} -out NEW)`,
    );
  }
  const pem = found === 'missing' ? '' : found.pem;
  try {
    return { pem, key: createPrivateKey(pem) };
  } catch {
    throw new ConfigError(`key ${path}: it holds no private key in PEM${encodingHint(bytes)}`);
  }
}

export const trustFileOf = (content: string | Uint8Array): TrustFile => ({
  trust: TrustStore.fromPem(content),
  isCutOff: endsInsideBlock(content),
});

export function trustIn({ path, bytes }: WatchedFile): TrustFile {
  const found = trustFileOf(bytes);
  if (found.trust.isEmpty) throw noCertificate('trusted CA', path, bytes);
  return found;
}

/** Reads a CA file that has changed. One that has always been cut off is read as it was at the start. */
export function changedTrustIn(file: WatchedFile, before: TrustFile): TrustFile {
  const found = trustIn(file);
  if (found.isCutOff && !before.isCutOff)
    throw new ConfigError(`trusted CA ${file.path}: its last certificate is cut off`);
  return found;
}

export function revocationsIn({ path, bytes }: WatchedFile): Revocations {
  try {
    return Revocations.parse(bytes);
  } catch {
    throw new ConfigError(
      `revocation list ${path}: the file is not a valid revocation list in PEM or DER${encodingHint(bytes)}`,
    );
  }
}

export function pairIn(files: PairFiles): Pair {
  const { pem: cert, certificate } = certificateIn(files.cert);
  const { pem, key } = keyIn(files.key);
  if (!certificate.checkPrivateKey(key)) {
    throw new ConfigError(`key ${files.key.path}: it does not belong to the certificate in ${files.cert.path}`);
  }
  const parsed = pemBlocks(cert).map(({ der }) => der && Certificate.parse(der));
  return { cert, key: pem, chain: parsed[0] === undefined ? [] : parsed.filter((each) => each !== undefined) };
}
