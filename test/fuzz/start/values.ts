// Values for kvd's settings. Invariant: each path is in the case's folder, and each address is a reserved loopback port or
// a name that only own-network.cjs resolves.

import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { Flag } from '../../../cli/kvd/flags.js';
import type { Random } from '../../../src/runtime/ports.js';
import type { TestAuthority } from '../../support/fakes/certificates.js';

export type Entries = Readonly<Record<string, string>>;

const words = (text: string): string[] => text.split(' ');
const NUMBERS = words('0 1 2 3 -1 10 255 1000 8000 65536 2147483648 4294967296 9223372036854775807 0x10 1.5');
const DURATIONS = words('0 0s 1ns 1ms 1.5s 1m 600h 2562047h 9999999h -1s 5 never');
const TEXTS = [
  ...words('a a-0 é😀 constructor __proto__ % a=b a,b , * [ { " \\ 0 a/b'),
  '',
  ' ',
  'a\nb',
  'a\0b',
  'x'.repeat(300),
  'x'.repeat(70_000),
];
const FILES = words(
  'good.pem good-key.pem other-key.pem ca.pem revoked.pem cut.pem secret one empty binary folder loop dangling new new/new one/new',
);
const HOSTS = [
  ...words(
    '[127.0.0.1] [::1] ::1 [::1%lo] [localhost] LOCALHOST member.test none.test é.test a..test u:p@localhost %.test [ 127.0.0.256',
  ),
  'a b.test',
];
const CHOICES: Readonly<Record<string, readonly string[]>> = {
  partitions: words('auto 0 1 2 5 65536 999999999999999'),
  'snapshot-format': words('etcd hexkeep'),
  'reported-version': words('3.4.0 3.99999999999999999999.0'),
  'auto-compaction-mode': words('periodic revision'),
  'auto-compaction-retention': [...NUMBERS, ...DURATIONS],
  'upgrade-finish-after': DURATIONS,
  'initial-cluster-state': words('new existing'),
  'routing-rules': ['a/ +1', 'a/ +0,a/ +2', 'a/ +99999999999', 'a/ +1,a/b/ +1'],
  'discovery-srv': words('member.test none.test'),
  'tls-min-version': words('TLS1.2 TLS1.3 constructor'),
  'tls-max-version': words('TLS1.2 TLS1.3 constructor'),
  'cipher-suites': words(
    'TLS_AES_128_GCM_SHA256 TLS_RSA_WITH_AES_128_CBC_SHA TLS_AES_128_CCM_8_SHA256 aes128-sha tls_aes_128_gcm_sha256',
  ),
  'log-level': words('debug warn panic fatal'),
  'log-format': words('console json'),
  'log-rotation-config-json': words('null {"maxsize":1e300} {"maxage":1e300,"compress":true}'),
  'audit-log-filter': words('verb=write user!=a prefix= constructor=a'),
  'feature-gates': words('InitialCorruptCheck=true LeaseCheckpoint=a constructor=true'),
};
/** Variables that kvd reads besides those of its flags. */
export const VARIABLES = words(
  'grpc_proxy no_proxy https_proxy http_proxy SSL_CERT_FILE SSL_CERT_DIR GRPC_SSL_CIPHER_SUITES GRPC_DEFAULT_SSL_ROOTS_FILE_PATH AWS_CONFIG_FILE AWS_PROFILE AWS_REGION AWS_MAX_ATTEMPTS',
);

export class Values {
  readonly #random: Random;
  readonly #folder: string;
  readonly #ports: readonly number[];

  /** `ports` are for peers, for clients, and two for anything else. Writes the files that the values name. */
  constructor(random: Random, authority: TestAuthority, ports: readonly number[]) {
    this.#random = random;
    this.#folder = authority.folder;
    this.#ports = ports;
    const { cert } = authority.issue('good');
    authority.revoke([authority.issue('other')]);
    const files = {
      'cut.pem': cert.slice(0, 100) + cert.slice(200),
      secret: '1f'.repeat(32),
      one: '1',
      empty: '',
      binary: Buffer.alloc(50, 0xfe),
    };
    for (const [name, content] of Object.entries(files)) authority.write(name, content);
    mkdirSync(join(this.#folder, 'folder'));
    symlinkSync('loop', join(this.#folder, 'loop'));
    symlinkSync('missing', join(this.#folder, 'dangling'));
  }

  pick<T>(all: readonly T[]): T {
    return all[this.#random.below(all.length)] as T;
  }

  #urlsOf(kind: 'peer' | 'client', scheme: string): Entries {
    const url = `${scheme}://127.0.0.1:${this.#ports[kind === 'peer' ? 0 : 1]}`;
    return { [`listen-${kind}-urls`]: url, [`${kind === 'peer' ? 'initial-' : ''}advertise-${kind}-urls`]: url };
  }

  /** Replaces every default address. */
  base(): Entries {
    return {
      ...this.#urlsOf('peer', 'http'),
      ...this.#urlsOf('client', 'http'),
      'distributed-tracing-address': `127.0.0.1:${this.#ports[3]}`,
      'data-dir': 'data',
    };
  }

  /** Valid settings that enable a feature, and the names of the flags that matter only then. */
  feature(): readonly [Entries, RegExp] {
    const [peerTls, clientTls] = [this.#urlsOf('peer', 'https'), this.#urlsOf('client', 'https')];
    const [own, other] = [`http://127.0.0.1:${this.#ports[0]}`, `http://127.0.0.1:${this.#ports[3]}`];
    const tls = /cert|tls|cipher|-ca-|crl|urls/;
    return this.pick<readonly [Entries, RegExp]>([
      [{ ...clientTls, 'cert-file': 'good.pem', 'key-file': 'good-key.pem' }, tls],
      [{ ...peerTls, 'peer-cert-file': 'good.pem', 'peer-key-file': 'good-key.pem' }, tls],
      [{ ...peerTls, ...clientTls, 'auto-tls': 'true', 'peer-auto-tls': 'true' }, /validity|tls|cipher|urls/],
      [
        { name: 'a-0', join: own, 'join-token-file': 'secret', 'bootstrap-expect': '1' },
        /join|size-file|srv|leave|peer-urls/,
      ],
      [{ 'standby-of': other }, /standby/],
      [
        this.pick<Entries>([
          { 'backup-target': 'backup' },
          { 'backup-target': 's3://bucket/a', 'backup-s3-endpoint': other },
        ]),
        /backup/,
      ],
      [{ 'enable-distributed-tracing': 'true' }, /tracing/],
      [{ 'audit-log': 'audit', 'log-outputs': 'log', 'enable-log-rotation': 'true' }, /log/],
      [{ 'encryption-key-file': 'secret' }, /encryption|dir/],
      [{ 'auth-root-password-file': 'secret' }, /^auth|max-|quota/],
      [{ partitions: '2' }, /partitions|routing|zone|region|^name|force|snapshot|factor/],
    ]);
  }

  #path(): string {
    return join(this.#folder, this.pick(this.pick([FILES, FILES, TEXTS])));
  }

  #url(): string {
    const scheme = this.pick(words('http http https https unix unixs'));
    if (scheme.startsWith('unix')) return `${scheme}://${this.#path().replaceAll(',', '')}`;
    return `${scheme}://${this.pick(this.pick([HOSTS, HOSTS, ['127.0.0.1', 'localhost']]))}:${this.pick(this.#ports)}`;
  }

  ofFlag({ name, kind }: Flag): string {
    const choices = CHOICES[name];
    if (choices !== undefined) return this.pick(this.pick([choices, choices, TEXTS]));
    if (kind === 'bool') return this.pick(words('true true false 1 F yes'));
    if (kind !== 'string') return this.pick(kind === 'duration' ? DURATIONS : NUMBERS);
    if (/-(urls|address|endpoint|of)$|^join$/.test(name)) return this.#url();
    if (/-(file|dir|target|outputs)$|^audit-log$/.test(name)) return this.#path();
    if (name === 'initial-cluster')
      return `default=http://127.0.0.1:${this.#ports[0]},${this.pick(TEXTS)}=${this.#url()}`;
    if (name === 'encryption-key-command')
      return this.pick(['cat secret', 'cat binary', 'false', 'true', '"', 'true\0']);
    if (name !== 'auth-token') return this.pick(TEXTS);
    const key = this.pick([this.#path(), join(this.#folder, 'good-key.pem')]);
    return `jwt,sign-method=${this.pick(words('HS256 ES256 RS256 EdDSA constructor'))},${this.pick(['priv', 'pub'])}-key=${key},ttl=${this.pick(DURATIONS)}`;
  }

  ofVariable(name: string): string {
    if (/FILE|DIR/.test(name)) return this.#path();
    if (!/^(grpc|https?)_proxy$/.test(name)) return this.pick(TEXTS);
    return this.pick(['%', `http://${this.pick([...HOSTS, '%:%@localhost'])}:${this.#ports[3]}`]);
  }
}
