// Sets up a cluster with TLS, encryption at rest and authentication: certificates, a data key, two users, and the
// matching flags and client options.

import { randomBytes } from 'node:crypto';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { AuthService } from '../../proto/gen/auth.js';
import type { Client, ConnectionOptions } from '../../src/client/index.js';
import { type CertificateRequest, type Issued, issue } from '../../src/net/tls/issue.js';

const DAY_MS = 86_400_000;
/** The TLS server name of every member, whatever its address. */
const MEMBER = 'member.example';
/** Generous, because password hashing is slow on a busy machine. */
const CALL_MS = 20_000;
const OPERATOR = 'root';
const WORKER = 'worker';
/** The range of all keys. */
const ALL = { key: '\0', rangeEnd: '\0' };

type Identity = Pick<ConnectionOptions, 'tls' | 'credentials'>;

export class Security {
  readonly #folder: string;
  readonly #ca: Issued;
  readonly #encrypts: boolean;
  /** Newest first. Older keys stay listed for members that are down during a rotation. */
  readonly #dataKeys: string[] = [];
  #hasUsers = false;

  constructor(folder: string, encrypts = true) {
    this.#encrypts = encrypts;
    this.#folder = join(folder, 'certificates');
    mkdirSync(this.#folder);
    this.#ca = issue(this.#request({ commonName: 'jepsen-lite', usages: ['ca'] }));
    this.#write('ca.pem', this.#ca.cert);
    this.rotateKey();
  }

  /** Puts a new encryption key into the file that all members watch. */
  rotateKey(): void {
    this.#dataKeys.unshift(randomBytes(32).toString('hex'));
    renameSync(this.#write('data.key.new', this.#dataKeys.join('\n')), this.dataKeyFile);
  }

  get dataKeyFile(): string {
    return join(this.#folder, 'data.key');
  }

  #request(request: Pick<CertificateRequest, 'commonName' | 'usages' | 'hosts'>): CertificateRequest {
    return { ...request, notBefore: new Date(Date.now() - DAY_MS), notAfter: new Date(Date.now() + 30 * DAY_MS) };
  }

  #write(name: string, text: string): string {
    const path = join(this.#folder, name);
    writeFileSync(path, text);
    return path;
  }

  /** The security flags of a member whose peer address is `peerAddress`. */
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
      // Peer connections may pass through fault-injecting proxies, which change the source address.
      '--peer-skip-client-san-verification',
      ...(this.#encrypts ? [`--encryption-key-file=${this.dataKeyFile}`] : []),
    ];
  }

  #as(username: string): Identity {
    return { tls: { ca: this.#ca.cert, serverName: MEMBER }, credentials: { username, password: username } };
  }

  /** The identity of workload clients. */
  get worker(): Identity {
    return this.#as(WORKER);
  }

  get operator(): Identity {
    return this.#as(OPERATOR);
  }

  /** Enables authentication, and logs in as root. */
  async operatorToken(client: Client): Promise<string> {
    await this.enableUsers(client);
    const login = { name: OPERATOR, password: OPERATOR };
    return (await client.call(AuthService.authenticate, login, 'read', { timeoutMs: CALL_MS })).token;
  }

  /** Creates the users and enables authentication, unless it has done so before. */
  async enableUsers({ users, roles }: Client): Promise<void> {
    if (this.#hasUsers) return;
    const options = { timeoutMs: CALL_MS };
    await users.add(OPERATOR, OPERATOR, options);
    await users.add(WORKER, WORKER, options);
    await roles.add(WORKER, options);
    await roles.grant(WORKER, 'readwrite', ALL, options);
    await users.grantRole(WORKER, WORKER, options);
    await roles.add(OPERATOR, options);
    await users.grantRole(OPERATOR, OPERATOR, options);
    await users.enable(options);
    this.#hasUsers = true;
  }
}
