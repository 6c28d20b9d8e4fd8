// What makes a cluster one that encrypts all connections and disks, and asks who calls: certificates, a key, two users, and what has
// to be told of them.

import { randomBytes } from 'node:crypto';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Client, ConnectionOptions } from '../../src/client/index.js';
import { type CertificateRequest, type Issued, issue } from '../../src/runtime/real/tls/issue.js';

const DAY_MS = 86_400_000;
/** Clients find a member wherever it is, and know it by this name. */
const MEMBER = 'member.example';
/** Passwords are compared on a busy machine. */
const CALL_MS = 20_000;
const OPERATOR = 'root';
const WORKER = 'worker';
/** Of all keys. */
const ALL = { key: '\0', rangeEnd: '\0' };

type Identity = Pick<ConnectionOptions, 'tls' | 'credentials'>;

export class Security {
  readonly #folder: string;
  readonly #ca: Issued;
  /** Newest first. Older keys stay listed for members that are down during a rotation. */
  readonly #dataKeys: string[] = [];

  constructor(folder: string) {
    this.#folder = join(folder, 'certificates');
    mkdirSync(this.#folder);
    this.#ca = issue(this.#request({ commonName: 'jepsen-lite', usages: ['ca'] }));
    this.#write('ca.pem', this.#ca.cert);
    this.rotateKey();
  }

  /** Puts a new encryption key into the file that all members watch. */
  rotateKey(): void {
    this.#dataKeys.unshift(randomBytes(32).toString('hex'));
    renameSync(this.#write('data.key.new', this.#dataKeys.join('\n')), join(this.#folder, 'data.key'));
  }

  #request(request: Pick<CertificateRequest, 'commonName' | 'usages' | 'hosts'>): CertificateRequest {
    return { ...request, notBefore: new Date(Date.now() - DAY_MS), notAfter: new Date(Date.now() + 30 * DAY_MS) };
  }

  #write(name: string, text: string): string {
    const path = join(this.#folder, name);
    writeFileSync(path, text);
    return path;
  }

  /** Of a member that the others reach at `peerAddress`. */
  flags(name: string, peerAddress: string): string[] {
    const host = peerAddress.slice(0, peerAddress.lastIndexOf(':'));
    const request = this.#request({ commonName: name, hosts: [MEMBER, host], usages: ['server', 'client'] });
    const { cert, key } = issue(request, this.#ca);
    const certFile = this.#write(`${name}.pem`, cert);
    const keyFile = this.#write(`${name}-key.pem`, key);
    return [
      `--cert-file=${certFile}`,
      `--key-file=${keyFile}`,
      `--peer-cert-file=${certFile}`,
      `--peer-key-file=${keyFile}`,
      `--peer-trusted-ca-file=${join(this.#folder, 'ca.pem')}`,
      '--peer-client-cert-auth',
      // Faults of the network lie between members.
      '--peer-skip-client-san-verification',
      `--encryption-key-file=${join(this.#folder, 'data.key')}`,
    ];
  }

  #as(username: string): Identity {
    return { tls: { ca: this.#ca.cert, serverName: MEMBER }, credentials: { username, password: username } };
  }

  /** Of clients that work with keys. */
  get worker(): Identity {
    return this.#as(WORKER);
  }

  get operator(): Identity {
    return this.#as(OPERATOR);
  }

  /** From now on calls need a user. */
  async enableUsers({ users, roles }: Client): Promise<void> {
    const options = { timeoutMs: CALL_MS };
    await users.add(OPERATOR, OPERATOR, options);
    await users.add(WORKER, WORKER, options);
    await roles.add(WORKER, options);
    await roles.grant(WORKER, 'readwrite', ALL, options);
    await users.grantRole(WORKER, WORKER, options);
    await roles.add(OPERATOR, options);
    await users.grantRole(OPERATOR, OPERATOR, options);
    await users.enable(options);
  }
}
