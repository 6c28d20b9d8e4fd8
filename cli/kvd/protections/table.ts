// Which settings are protections. A member never serves with less protection than it was given: check.ts refuses to
// start it if one of these settings is ignored, empty, nearly spelled right or without effect.

import { FLAGS } from '../flags.js';
import {
  anyOf,
  clientTls,
  type Need,
  noOpenClientUrl,
  noOpenPeerUrl,
  peerTls,
  peerTlsOrProxy,
  s3Target,
} from './needs.js';

export interface Protection {
  /** What the setting protects, for messages. */
  readonly kind: string;
  /** What the setting needs to have an effect. An empty value loses nothing while one of these is missing. */
  readonly needs?: readonly Need[];
  /**
   * Where an empty value is refused, because it usually comes from an unset variable. etcd's sample file and deployment
   * scripts list etcd's own settings with empty keys and variables, so there those count as not set.
   */
  readonly refusesEmpty?: 'everywhere' | 'as a flag';
  /** Other names under which operators expect the setting, from other programs or early etcd releases. */
  readonly synonyms?: readonly string[];
  /** Another setting that gives the same protection. */
  readonly alternative?: string;
  /** Another setting that enforces this one too, so that nothing is lost if this one is ignored. */
  readonly impliedBy?: string;
  /** Whether the setting turns a protection off, so that its default value is the stricter one. */
  readonly relaxes?: true;
}

type Rows = Readonly<Record<string, Omit<Protection, 'kind'>>>;

const [CLIENT_CA, PEER_CA] = [anyOf('trusted-ca-file'), anyOf('peer-trusted-ca-file')];
const CLIENT_CHECK = [clientTls, CLIENT_CA, noOpenClientUrl];
const PEER_CHECK = [peerTls, PEER_CA, noOpenPeerUrl];
const [BACKUP, AUDIT_LOG] = [anyOf('backup-target'), anyOf('audit-log')];

/** Every flag of a family is a protection, also one that has no row of its own. */
const family = (prefix: string, row: Rows[string] = {}): Rows =>
  Object.fromEntries(FLAGS.filter(({ name }) => name.startsWith(prefix)).map(({ name }) => [name, row]));

const TABLE: Readonly<Record<string, Rows>> = {
  login: {
    ...family('auth-'),
    // Bitnami's image enables authentication with ETCD_ROOT_PASSWORD or ETCD_ROOT_PASSWORD_FILE.
    'auth-root-password-file': {
      refusesEmpty: 'everywhere',
      synonyms: ['root-password', 'root-password-file', 'auth-root-password', 'auth-password-file'],
    },
    'join-token-file': { refusesEmpty: 'everywhere', synonyms: ['join-token'] },
    'standby-user': { refusesEmpty: 'everywhere' },
    'standby-password-file': { refusesEmpty: 'everywhere' },
  },
  'client TLS': {
    'cert-file': { needs: [clientTls] },
    'key-file': { needs: [clientTls] },
    'auto-tls': { needs: [clientTls] },
    'trusted-ca-file': {
      needs: [clientTls, noOpenClientUrl],
      refusesEmpty: 'as a flag',
      synonyms: ['ca-file', 'trusted-ca', 'client-ca-file', 'client-trusted-ca-file'],
    },
    'client-cert-auth': { needs: CLIENT_CHECK },
    'client-crl-file': { needs: CLIENT_CHECK, refusesEmpty: 'as a flag', synonyms: ['crl-file', 'client-crl'] },
    'client-cert-allowed-cn': { needs: CLIENT_CHECK, refusesEmpty: 'as a flag', synonyms: ['allowed-cn'] },
    'client-cert-allowed-hostname': { needs: CLIENT_CHECK, refusesEmpty: 'as a flag', synonyms: ['allowed-hostname'] },
  },
  'peer TLS': {
    'peer-cert-file': { needs: [peerTlsOrProxy] },
    'peer-key-file': { needs: [peerTlsOrProxy] },
    'peer-auto-tls': { needs: [peerTlsOrProxy] },
    'peer-client-cert-file': { needs: [anyOf('peer-cert-file')] },
    'peer-client-key-file': { needs: [anyOf('peer-cert-file')] },
    // A cluster that moves to TLS listens in both ways for a while, and needs this CA to verify the members that it dials.
    'peer-trusted-ca-file': {
      needs: [peerTlsOrProxy, anyOf('peer-cert-file', 'peer-auto-tls')],
      refusesEmpty: 'as a flag',
      synonyms: ['peer-ca-file', 'peer-trusted-ca'],
    },
    // Many published configuration files have this name inside peer-transport-security, where etcd ignores it too.
    'peer-client-cert-auth': { needs: PEER_CHECK, synonyms: ['peer-cert-auth'], impliedBy: 'peer-trusted-ca-file' },
    'peer-crl-file': { needs: PEER_CHECK, refusesEmpty: 'as a flag', synonyms: ['peer-crl'] },
    'peer-cert-allowed-cn': { needs: PEER_CHECK, refusesEmpty: 'as a flag', synonyms: ['peer-allowed-cn'] },
    'peer-cert-allowed-hostname': { needs: PEER_CHECK, refusesEmpty: 'as a flag', synonyms: ['peer-allowed-hostname'] },
    'peer-skip-client-san-verification': { relaxes: true },
  },
  TLS: {
    // etcd's sample file sets these three without TLS.
    'tls-min-version': {},
    'tls-max-version': {},
    'cipher-suites': {},
    'standby-trusted-ca-file': { refusesEmpty: 'everywhere' },
    'standby-cert-file': { refusesEmpty: 'everywhere' },
    'standby-key-file': { refusesEmpty: 'everywhere' },
  },
  encryption: {
    'encryption-key-file': {
      refusesEmpty: 'everywhere',
      // kvctl calls a member's key --data-encryption-key-file.
      synonyms: ['encryption-key', 'encryption-key-path', 'data-encryption-key', 'data-encryption-key-file'],
      alternative: 'encryption-key-command',
    },
    'encryption-key-command': {
      refusesEmpty: 'everywhere',
      synonyms: ['encryption-key-cmd'],
      alternative: 'encryption-key-file',
    },
    'encryption-off': { relaxes: true },
    'plaintext-copies': { relaxes: true },
  },
  backup: {
    ...family('backup-', { needs: [BACKUP] }),
    'backup-target': { refusesEmpty: 'everywhere', synonyms: ['backup-dir', 'backup-path', 'backup-url'] },
    'backup-s3-endpoint': { needs: [BACKUP, s3Target] },
    'backup-encryption-key-file': { needs: [BACKUP], refusesEmpty: 'everywhere', synonyms: ['backup-encryption-key'] },
  },
  'audit log': {
    ...family('audit-log-', { needs: [AUDIT_LOG] }),
    'audit-log': { refusesEmpty: 'everywhere', synonyms: ['audit-log-file', 'audit-log-path'] },
  },
  directory: {
    'data-dir': { refusesEmpty: 'as a flag', synonyms: ['data-directory'] },
    'wal-dir': { synonyms: ['wal-directory'] },
  },
  // The file may hold any of the others.
  configuration: { 'config-file': { refusesEmpty: 'as a flag' } },
};

/** The protections, by flag name. */
export const PROTECTIONS: ReadonlyMap<string, Protection> = new Map(
  Object.entries(TABLE).flatMap(([kind, rows]) =>
    Object.entries(rows).map(([name, row]): [string, Protection] => [name, { kind, ...row }]),
  ),
);
