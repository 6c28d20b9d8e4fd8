// A listener's certificate, key, trusted CAs and revocation list: the files of a TlsConfig, reloaded when they change.

import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import type { TlsConfig } from '../../config.js';
import { ConfigError } from '../../errors.js';
import type { Logger } from '../../runtime/ports.js';
import { readUserFile } from '../../runtime/user-file.js';
import { Certificate } from '../../x509/certificate.js';
import { isForHost, isForHostInNode } from '../../x509/hosts.js';
import { chainIn, privateKeyIn } from '../../x509/pem.js';
import { systemCasForOpenSsl, systemStore } from '../../x509/system-store.js';
import { TrustStore } from '../../x509/trust-store.js';
import { OpenConnections } from './open-connections.js';
import { Revocations } from './revocations.js';

const DAY_MS = 86_400_000;
/** Loading a certificate that expires within this time logs a warning. */
const EXPIRES_SOON_MS = 14 * DAY_MS;

interface Pair {
  readonly cert: string;
  readonly key: string;
}

/** The parsed contents of the files. */
interface Contents {
  readonly server: Pair;
  /** The certificate and key for outgoing connections. */
  readonly client: Pair;
  /** Undefined if the system's trust store applies. */
  readonly trust: TrustStore | undefined;
  readonly revoked: Revocations;
  readonly warnings: readonly string[];
}

const read = (path: string, what: string): Buffer => readUserFile(what, path).bytes;

function noCertificate(what: string, path: string, file: Buffer): ConfigError {
  const instead = privateKeyIn(file) === 'missing' ? '' : ', but a private key';
  return new ConfigError(`${what} ${path}: it holds no certificate in PEM${instead}`);
}

function certificateIn(path: string): { readonly pem: string; readonly certificate: X509Certificate } {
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

function trustIn(path: string, warnings: string[]): TrustStore {
  const file = read(path, 'trusted CA');
  const trust = TrustStore.fromPem(file);
  if (trust.isEmpty) throw noCertificate('trusted CA', path, file);
  if (trust.skipped > 0)
    warnings.push(`trusted CA ${path}: ignoring ${trust.skipped} damaged or distrusted certificates`);
  return trust;
}

function revocationsIn(path: string): Revocations {
  const file = read(path, 'revocation list');
  try {
    return Revocations.parse(file);
  } catch {
    throw new ConfigError(`revocation list ${path}: the file is not a valid revocation list in PEM or DER`);
  }
}

function pairIn(certFile: string, keyFile: string, warnings: string[]): Pair {
  const { pem: cert, certificate } = certificateIn(certFile);
  const { pem, key } = keyIn(keyFile);
  const pair = { cert, key: pem };
  if (!certificate.checkPrivateKey(key)) {
    throw new ConfigError(`key ${keyFile}: it does not belong to the certificate in ${certFile}`);
  }
  const leftMs = Date.parse(certificate.validTo) - Date.now();
  if (leftMs < EXPIRES_SOON_MS) {
    const { validTo } = certificate;
    const when = leftMs < 0 ? `expired on ${validTo}:` : `expires on ${validTo}: after that`;
    warnings.push(`certificate ${certFile} ${when} clients and peers reject it`);
  }
  if (Date.parse(certificate.validFrom) > Date.now()) {
    warnings.push(
      `certificate ${certFile} is not valid before ${certificate.validFrom}: until then clients and peers reject it`,
    );
  }
  return pair;
}

function contentsOf(config: TlsConfig): Contents {
  const { certFile, keyFile, ownHosts = [], clientCertFile, clientKeyFile, trustedCaFile, crlFile } = config;
  const warnings: string[] = [];
  const server = pairIn(certFile, keyFile, warnings);
  const certificate = Certificate.parse(new X509Certificate(server.cert).raw);
  const isFor = (host: string): boolean =>
    certificate !== undefined && (isForHost(certificate, host) || isForHostInNode(certificate, host, 'counts'));
  for (const host of ownHosts.filter((own) => !isFor(own)))
    warnings.push(
      `certificate ${certFile} is not for ${host}, which this member advertises: clients and peers will reject it`,
    );
  const hasOther = clientCertFile !== undefined && clientKeyFile !== undefined;
  const trust = trustedCaFile === undefined ? undefined : trustIn(trustedCaFile, warnings);
  const revoked = crlFile === undefined ? new Revocations() : revocationsIn(crlFile);
  return {
    server,
    client: hasOther ? pairIn(clientCertFile, clientKeyFile, warnings) : server,
    trust,
    revoked,
    warnings,
  };
}

/** Generates a self-signed certificate, unless an unexpired one exists. */
async function ensureSelfSigned(
  { certFile, keyFile }: TlsConfig,
  { hosts, years }: NonNullable<TlsConfig['selfMade']>,
) {
  const now = new Date();
  if (existsSync(certFile) && existsSync(keyFile)) {
    if (Date.parse(certificateIn(certFile).certificate.validTo) > now.getTime()) return;
  }
  const notAfter = new Date(now.getTime() + years * 365 * DAY_MS);
  const { issue } = await import('./issue.js');
  const { cert, key } = issue({
    commonName: '',
    organization: 'hexkeep',
    hosts,
    notBefore: now,
    notAfter,
    usages: ['server', 'client'],
  });
  try {
    mkdirSync(dirname(certFile), { recursive: true, mode: 0o700 });
    writeFileSync(keyFile, key, { mode: 0o600 });
    writeFileSync(certFile, cert);
  } catch (error) {
    throw new ConfigError(`certificate ${certFile}: it cannot be written: ${(error as Error).message}`);
  }
}

/**
 * Holds the current contents of the TLS files. If the files change and become invalid, the previous contents stay in
 * use.
 */
export class TlsIdentity {
  readonly config: TlsConfig;
  readonly connections = new OpenConnections(this);
  readonly #files: readonly string[];
  /** Inode, size and modification time of the files when they were last read. */
  #stamp: string;
  #contents: Contents;
  #server: SecureContextOptions | undefined;
  #client: SecureContext | undefined;
  #isWarned = false;

  private constructor(config: TlsConfig) {
    this.config = config;
    const { certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile, crlFile } = config;
    const files = [certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile, crlFile];
    this.#files = files.filter((file) => file !== undefined);
    this.#stamp = this.#stampNow();
    this.#contents = this.#read();
  }

  /** Rejects with ConfigError, which names the file and what is wrong with it. */
  static async open(config: TlsConfig): Promise<TlsIdentity> {
    if (config.selfMade !== undefined) await ensureSelfSigned(config, config.selfMade);
    return new TlsIdentity(config);
  }

  /** The trust anchors for client and peer certificates, as of the last call of `server` or `client`. */
  get trust(): TrustStore {
    return this.#contents.trust ?? systemStore('member');
  }

  /** The TLS options for incoming connections. Returns the same object until a file changes. */
  server(logger: Logger): SecureContextOptions {
    this.#refresh(logger);
    this.#server ??= this.#options(this.#contents.server);
    return this.#server;
  }

  /** The secure context for outgoing connections. Returns the same object until a file changes. */
  client(logger: Logger): SecureContext {
    this.#refresh(logger);
    this.#client ??= createSecureContext(this.#options(this.#contents.client));
    return this.#client;
  }

  /**
   * The revocation list. If a logger is given, changed files are reloaded first. Returns the same object until a file
   * changes.
   */
  revoked(logger?: Logger): Revocations {
    if (logger !== undefined) this.#refresh(logger);
    return this.#contents.revoked;
  }

  /** Reads and validates all files. Throws ConfigError if any is unusable. */
  #read(): Contents {
    const contents = contentsOf(this.config);
    for (const pair of new Set([contents.server, contents.client])) this.#options(pair, contents);
    return contents;
  }

  /** Throws ConfigError if OpenSSL rejects the options, for example because the key is too short. */
  #options({ cert, key }: Pair, { trust } = this.#contents): SecureContextOptions {
    const { minVersion = 'TLSv1.2', maxVersion = 'TLSv1.3', ciphers } = this.config;
    const options: SecureContextOptions = {
      cert,
      key,
      minVersion,
      maxVersion,
      ca: trust?.forOpenSsl() ?? systemCasForOpenSsl('member'),
      ...(ciphers !== undefined && { ciphers: ciphers.join(':') }),
    };
    try {
      createSecureContext(options);
    } catch (error) {
      throw new ConfigError(`certificate ${this.config.certFile}: it cannot be used: ${(error as Error).message}`);
    }
    return options;
  }

  #refresh(logger: Logger): void {
    const stamp = this.#stampNow();
    if (stamp !== this.#stamp) {
      this.#stamp = stamp;
      const before = this.#contents;
      try {
        this.#contents = this.#read();
        this.#server = undefined;
        this.#client = undefined;
        this.#isWarned = false;
        const { subject, validTo } = new X509Certificate(this.#contents.server.cert);
        logger.info(
          { files: this.#files, subject, validTo },
          'certificates have changed: new connections use the reloaded certificates',
        );
      } catch (error) {
        this.#contents = before;
        const reason = (error as Error).message;
        logger.error({ reason }, 'failed to reload certificates: the previous ones stay in use');
      }
    }
    if (this.#isWarned) return;
    this.#isWarned = true;
    for (const warning of this.#contents.warnings) logger.warn({}, warning);
  }

  /**
   * A fingerprint of the files' metadata. Follows symlinks, because Kubernetes updates mounted files by swapping a
   * symlink.
   */
  #stampNow(): string {
    const stamps = this.#files.map((file) => {
      try {
        const { ino, size, mtimeMs } = statSync(file);
        return `${ino} ${size} ${mtimeMs}`;
      } catch (error) {
        // The error is reported when the file is read.
        return String((error as NodeJS.ErrnoException).code);
      }
    });
    return stamps.join();
  }
}
