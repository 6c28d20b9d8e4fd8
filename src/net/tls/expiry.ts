// When the certificates of a TlsConfig expire.

import { X509Certificate } from 'node:crypto';
import type { SecureContextOptions } from 'node:tls';
import type { TlsConfig } from '../../config.js';
import type { Logger } from '../../runtime/ports.js';
import { TlsIdentity } from './credentials.js';

export interface Expiry {
  /** Empty for the listener's certificate. */
  readonly suffix: '' | '-outgoing' | '-ca';
  readonly file: string;
  readonly expiresMs: number;
}

/** The listeners already log reloads and their failures. */
const SILENT: Logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => SILENT };

const parse = (pem: unknown): X509Certificate[] =>
  (String(pem).match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).map(
    (block) => new X509Certificate(block),
  );
const ends = (certificates: readonly X509Certificate[]): number[] =>
  certificates.map(({ validTo }) => Date.parse(validTo));

/** A chain expires with the first of its certificates. */
const chainEndMs = ({ cert }: SecureContextOptions): number => Math.min(...ends(parse(cert)));

/** A CA file may hold unrelated or superseded CAs. The issuer of the member's own chain counts, if it is there. */
function authorityEndMs({ cert, ca }: SecureContextOptions): number {
  const chain = parse(cert);
  const trusted = parse(ca);
  const issuers = trusted.filter((each) => chain.some((own) => own.checkIssued(each)));
  return Math.max(...ends(issuers.length > 0 ? issuers : trusted));
}

/**
 * Follows one certificate as a listener does: changed files are reloaded, and if they are unusable, the previous
 * contents still count.
 */
function follow(config: TlsConfig, read: (options: SecureContextOptions) => Expiry[]): () => Promise<Expiry[]> {
  let identity: TlsIdentity | undefined;
  let last: { readonly options: SecureContextOptions; readonly expiries: Expiry[] } | undefined;
  return async () => {
    identity ??= await TlsIdentity.open(config).catch(() => undefined);
    const options = identity?.server(SILENT);
    if (options !== undefined && options !== last?.options) last = { options, expiries: read(options) };
    return last?.expiries ?? [];
  };
}

/** Returns a function that reports the current expiry times. It never creates a self-signed certificate. */
export function followExpiry({ selfMade: _, ...config }: TlsConfig): () => Promise<Expiry[]> {
  const { certFile, trustedCaFile, clientCertFile, clientKeyFile } = config;
  const parts = [
    follow(config, (options) => {
      const own: Expiry = { suffix: '', file: certFile, expiresMs: chainEndMs(options) };
      if (trustedCaFile === undefined) return [own];
      return [own, { suffix: '-ca', file: trustedCaFile, expiresMs: authorityEndMs(options) }];
    }),
  ];
  if (clientCertFile !== undefined && clientKeyFile !== undefined)
    parts.push(
      follow({ ...config, certFile: clientCertFile, keyFile: clientKeyFile }, (options) => [
        { suffix: '-outgoing', file: clientCertFile, expiresMs: chainEndMs(options) },
      ]),
    );
  return async () => (await Promise.all(parts.map((part) => part()))).flat();
}
