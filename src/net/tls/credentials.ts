// A listener's certificate, key, trusted CAs and revocation list: the files of a TlsConfig, reloaded when they change
// (docs/design/access.md).

import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import type { TlsConfig } from '../../config.js';
import { ConfigError } from '../../errors.js';
import type { Logger } from '../../runtime/ports.js';
import { systemCasForOpenSsl, systemStore } from '../../x509/system-store.js';
import type { TrustStore } from '../../x509/trust-store.js';
import type { Purpose } from '../../x509/verify.js';
import type { Audience, Judges } from './faults.js';
import { OpenConnections } from './open-connections.js';
import { OwnCertificate } from './own-certificate.js';
import { Revocations } from './revocations.js';
import { ensureSelfSigned } from './self-signed.js';
import {
  changedTrustIn,
  type Pair,
  type PairFiles,
  pairIn,
  revocationsIn,
  type TrustFile,
  trustIn,
} from './tls-files.js';
import { POLL_MS, WatchedFile } from './watched-file.js';

/** Names a part of the configuration. It is empty for the listener's certificate. */
export type Suffix = '' | '-outgoing' | '-ca' | '-crl';

/** Why an earlier version of a file stays in use. A restart would load a file that `isUsable`, and fail otherwise. */
interface Refusal {
  readonly reason: string;
  readonly isUsable: boolean;
}

export interface FileState {
  readonly suffix: Suffix;
  readonly file: string;
  readonly refusal: Refusal | undefined;
}

/**
 * Holds the contents of the TLS files that are in use. Each part is reloaded by itself, so that a bad certificate cannot delay
 * a revocation. What a CA file or a revocation list adds applies at once. What it drops applies once it has settled.
 */
export class TlsIdentity implements Judges {
  readonly config: TlsConfig;
  readonly audience: Audience;
  readonly connections: OpenConnections = new OpenConnections(this);
  readonly sourceAddresses = new Set<string>();
  readonly #caFile: WatchedFile | undefined;
  readonly #crlFile: WatchedFile | undefined;
  readonly #own = new Map<Suffix, OwnCertificate>();
  readonly #refusals = new Map<Suffix, Refusal>();
  /** Undefined if the system's trust store applies. */
  #trusted: TrustFile | undefined;
  #revoked: Revocations;
  #server: SecureContextOptions | undefined;
  #client: SecureContext | undefined;
  #renewedMs = 0;
  #isWarned = false;

  private constructor(config: TlsConfig, audience: Audience) {
    this.config = config;
    this.audience = audience;
    const { certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile, crlFile } = config;
    const add = (suffix: Suffix, cert: string, key: string, purposes: readonly Purpose[]): void => {
      const files = { cert: new WatchedFile('certificate', cert), key: new WatchedFile('key', key) };
      this.#own.set(suffix, new OwnCertificate(files, this.#usablePairIn(files), purposes, this));
    };
    const isAskedFor = audience === 'peers' && (config.clientCertAuth === true || trustedCaFile !== undefined);
    const outgoing: Purpose[] = isAskedFor ? ['clientAuth'] : [];
    const hasOther = clientCertFile !== undefined && clientKeyFile !== undefined;
    add('', certFile, keyFile, hasOther ? ['serverAuth'] : ['serverAuth', ...outgoing]);
    this.#caFile = trustedCaFile === undefined ? undefined : new WatchedFile('trusted CA', trustedCaFile);
    this.#crlFile = crlFile === undefined ? undefined : new WatchedFile('revocation list', crlFile);
    this.#trusted = this.#caFile && trustIn(this.#caFile);
    this.#revoked = this.#crlFile === undefined ? new Revocations() : revocationsIn(this.#crlFile);
    if (hasOther) add('-outgoing', clientCertFile, clientKeyFile, outgoing);
  }

  /** Rejects with ConfigError, which names the file and what is wrong with it. */
  static async open(config: TlsConfig, audience: Audience = 'clients'): Promise<TlsIdentity> {
    if (config.selfMade !== undefined) await ensureSelfSigned(config, config.selfMade);
    return new TlsIdentity(config, audience);
  }

  /** The trust anchors for client and peer certificates, as of the last `refresh`. */
  get trust(): TrustStore {
    return this.#trusted?.trust ?? systemStore('member');
  }

  get revoked(): Revocations {
    return this.#revoked;
  }

  /** The certificates in use. */
  get own(): ReadonlyMap<Suffix, Readonly<Pick<OwnCertificate, 'files' | 'inUse'>>> {
    return this.#own;
  }

  /** The files that the operator provides. A key counts as a part of its certificate. */
  get files(): FileState[] {
    const { certFile, clientCertFile, trustedCaFile, crlFile, selfMade } = this.config;
    const files = [
      ['', certFile],
      ['-outgoing', clientCertFile],
      ['-ca', trustedCaFile],
      ['-crl', crlFile],
    ] as const;
    return files.flatMap(([suffix, file]) =>
      file === undefined || selfMade !== undefined ? [] : { suffix, file, refusal: this.#refusals.get(suffix) },
    );
  }

  /** The TLS options for incoming connections. Returns the same object until the certificate or the CAs change. */
  server(logger: Logger): SecureContextOptions {
    this.refresh(logger);
    this.#server ??= this.#optionsWithCas('');
    return this.#server;
  }

  /** The secure context for outgoing connections. Returns the same object until the certificate or the CAs change. */
  client(logger: Logger): SecureContext {
    this.refresh(logger);
    this.#client ??= createSecureContext(this.#optionsWithCas(this.#own.has('-outgoing') ? '-outgoing' : ''));
    return this.#client;
  }

  /** Applies changed files, and closes the connections that they refuse. */
  refresh(logger: Logger): void {
    const [trust, revoked] = [this.#trusted?.trust, this.#revoked];
    if (this.#caFile?.poll()) this.#reloadTrust(this.#caFile, logger);
    if (this.#crlFile?.poll()) this.#reloadRevocations(this.#crlFile, logger);
    const hasTrustChanged = trust !== this.#trusted?.trust || revoked !== this.#revoked;
    if (hasTrustChanged) this.connections.recheck();
    const hasOwnChanged = this.#reloadOwn(logger);
    // Time can make a refused certificate valid, or the previous one expire.
    if (hasTrustChanged || hasOwnChanged || Math.abs(Date.now() - this.#renewedMs) >= POLL_MS) this.#renew(logger);
    if (this.#isWarned) return;
    this.#isWarned = true;
    for (const warning of this.#own.values().flatMap((own) => own.warnings)) logger.warn({}, warning);
    const skipped = this.#trusted?.trust.skipped ?? 0;
    if (skipped > 0)
      logger.warn(
        {},
        `trusted CA ${this.config.trustedCaFile}: ignoring ${skipped} damaged or distrusted certificates`,
      );
  }

  #reloadTrust(file: WatchedFile, logger: Logger): void {
    const before = this.#trusted as TrustFile;
    const found = this.#read('-ca', () => changedTrustIn(file, before), logger);
    if (found === undefined) return;
    const trust = file.isSettled ? found.trust : before.trust.with(found.trust);
    const isSame = trust.includes(before.trust) && before.trust.includes(trust);
    this.#trusted = { ...found, trust: isSame ? before.trust : trust };
    if (isSame) return;
    this.#contextsChanged();
    logger.info({ file: file.path, count: trust.anchors.length }, 'the trusted CAs have changed');
  }

  #reloadRevocations(file: WatchedFile, logger: Logger): void {
    const found = this.#read('-crl', () => revocationsIn(file), logger);
    if (found !== undefined) this.#revoked = file.isSettled ? found : this.#revoked.with(found);
  }

  /** Returns whether a certificate or a key has changed. */
  #reloadOwn(logger: Logger): boolean {
    const changed = [...this.#own].filter(([, { files }]) => [files.cert.poll(), files.key.poll()].includes(true));
    for (const [suffix, own] of changed) {
      const pair = this.#read(suffix, () => this.#usablePairIn(own.files), logger);
      own.offer(pair);
      if (pair !== undefined && !own.isOffered) this.#refusals.delete(suffix);
    }
    return changed.length > 0;
  }

  #renew(logger: Logger): void {
    this.#renewedMs = Date.now();
    for (const [suffix, own] of this.#own) {
      if (!own.isOffered) continue;
      const file = own.files.cert.path;
      const reason = own.renew();
      if (reason === undefined) {
        this.#refusals.delete(suffix);
        this.#contextsChanged();
        const { subject, validTo } = own.inUse.chain[0]?.x509 ?? {};
        logger.info(
          { file, subject, validTo },
          'certificates have changed: new connections use the reloaded certificates',
        );
      } else if (this.#isNewRefusal(suffix, { reason, isUsable: true })) {
        logger.error({ file, reason }, 'failed to reload certificates: the previous ones stay in use until a restart');
      }
    }
  }

  #contextsChanged(): void {
    this.#server = undefined;
    this.#client = undefined;
    this.#isWarned = false;
  }

  /** Returns undefined if the file is unusable, and records why. */
  #read<T>(suffix: Suffix, read: () => T, logger: Logger): T | undefined {
    try {
      const contents = read();
      if (this.#refusals.get(suffix)?.isUsable === false) this.#refusals.delete(suffix);
      return contents;
    } catch (error) {
      const reason = (error as Error).message;
      if (this.#isNewRefusal(suffix, { reason, isUsable: false }))
        logger.error({ reason }, 'failed to reload certificates: the previous ones stay in use');
      return undefined;
    }
  }

  #isNewRefusal(suffix: Suffix, refusal: Refusal): boolean {
    const isNew = this.#refusals.get(suffix)?.reason !== refusal.reason;
    this.#refusals.set(suffix, refusal);
    return isNew;
  }

  /** Also throws ConfigError if OpenSSL rejects the pair, for example because the key is too short. */
  #usablePairIn(files: PairFiles): Pair {
    const pair = pairIn(files);
    try {
      createSecureContext(this.#options(pair));
    } catch (error) {
      throw new ConfigError(`certificate ${files.cert.path}: it cannot be used: ${(error as Error).message}`);
    }
    return pair;
  }

  #options({ cert, key }: Pair): SecureContextOptions {
    const { minVersion = 'TLSv1.2', maxVersion = 'TLSv1.3', ciphers } = this.config;
    return { cert, key, minVersion, maxVersion, ...(ciphers !== undefined && { ciphers: ciphers.join(':') }) };
  }

  #optionsWithCas(suffix: Suffix): SecureContextOptions {
    const { inUse } = this.#own.get(suffix) as OwnCertificate;
    return { ...this.#options(inUse), ca: this.#trusted?.trust.forOpenSsl() ?? systemCasForOpenSsl('member') };
  }
}
