// All flags of kvd: etcd's and Hexkeep's own. A flag's name is also its key in the configuration file. Its environment
// variable is ETCD_ followed by the name in upper case, with underscores.

import { AUTH_FLAGS } from './auth-flags.js';
import { BACKUP_FLAGS } from './backup-flags.js';
import { CLUSTER_FLAGS } from './cluster-flags.js';
import { ENCRYPTION_FLAGS } from './encryption-flags.js';
import { ALIASES } from './flag-aliases.js';
import { JOIN_FLAGS } from './join-flags.js';
import { MEMBER_FLAGS } from './member-flags.js';
import { MONITORING_FLAGS } from './monitoring-flags.js';
import { NO_OP_FLAGS } from './no-op-flags.js';
import { SECURITY_FLAGS } from './security-flags.js';
import { STANDBY_FLAGS } from './standby-flags.js';
import { TRACING_FLAGS } from './tracing-flags.js';

/** `int or auto`: an integer, or `auto` to let the server decide. */
export type FlagKind = 'string' | 'bool' | 'int' | 'int or auto' | 'duration';

export interface Flag {
  readonly name: string;
  readonly kind: FlagKind;
  /** The default, written as on a command line and shown by `--help`. */
  readonly default: string;
  readonly group: string;
  readonly help: string;
  /**
   * used: changes the server's behaviour. accepted: has no effect, and exists so that etcd command lines work. ignored:
   * requests an unsupported but optional feature, so a non-default value logs a warning. refused: a non-default value
   * prevents startup.
   */
  readonly effect: 'used' | 'accepted' | 'ignored' | 'refused';
  /** Why an ignored or refused flag is unsupported, and what to use instead. */
  readonly reason?: string;
}

type Row = readonly [name: string, kind: FlagKind, fallback: string, help: string];
type Unsupported = readonly [name: string, kind: FlagKind, fallback: string];

const used = (group: string, rows: readonly Row[]): Flag[] =>
  rows.map(([name, kind, fallback, help]) => ({ name, kind, default: fallback, group, help, effect: 'used' }));

const accepted = (group: string, rows: readonly Row[]): Flag[] =>
  rows.map(([name, kind, fallback, help]) => ({ name, kind, default: fallback, group, help, effect: 'accepted' }));

const unsupported = (effect: 'ignored' | 'refused', reason: string, rows: readonly Unsupported[]): Flag[] =>
  rows.map(([name, kind, fallback]) => ({
    name,
    kind,
    default: fallback,
    group: REFUSED,
    help: `${effect}: ${reason}`,
    effect,
    reason,
  }));

const NO_DISCOVERY = 'the discovery service is not supported: use --join, --discovery-srv or --initial-cluster';
const NO_V2 = 'the v2 API and its proxy are not part of this server';

export const GROUPS = [
  'Member',
  'Clustering',
  'Security',
  'Logging and monitoring',
  'Continuous backup',
  'Unsafe',
  'Accepted for etcd command lines, without effect here',
  'Not supported in this version',
] as const;

const [MEMBER, CLUSTERING, SECURITY, MONITORING, BACKUP, UNSAFE, ACCEPTED, REFUSED] = GROUPS;

export const FLAGS: readonly Flag[] = [
  ...used(MEMBER, MEMBER_FLAGS),
  ...used(CLUSTERING, CLUSTER_FLAGS),
  ...used(CLUSTERING, JOIN_FLAGS),
  ...used(CLUSTERING, STANDBY_FLAGS),
  ...used(SECURITY, AUTH_FLAGS),
  ...used(SECURITY, SECURITY_FLAGS),
  ...used(SECURITY, ENCRYPTION_FLAGS),
  ...used(MONITORING, MONITORING_FLAGS),
  ...used(MONITORING, TRACING_FLAGS),
  ...used(BACKUP, BACKUP_FLAGS),
  ...used(UNSAFE, [
    [
      'force-new-cluster',
      'bool',
      'false',
      'After a loss of quorum, remove all other members. Writes that this member lacks are LOST. Ignored if the previous start had it too.',
    ],
    [
      'force-new-cluster-bump-revision',
      'int or auto',
      'auto',
      'With --force-new-cluster, skip this many revisions; auto skips all that may have been used. With 0, lost revisions and fencing tokens are issued again.',
    ],
    [
      'unsafe-no-fsync',
      'bool',
      'false',
      'Acknowledge writes before they are on disk. A machine crash LOSES ACKNOWLEDGED WRITES.',
    ],
  ]),
  ...accepted(ACCEPTED, NO_OP_FLAGS),
  ...unsupported('refused', NO_DISCOVERY, [
    ['discovery', 'string', ''],
    ['discovery-token', 'string', ''],
    ['discovery-endpoints', 'string', ''],
  ]),
  ...unsupported('ignored', NO_DISCOVERY, [
    ['discovery-fallback', 'string', 'proxy'],
    ['discovery-proxy', 'string', ''],
    ['discovery-cert', 'string', ''],
    ['discovery-key', 'string', ''],
    ['discovery-cacert', 'string', ''],
    ['discovery-user', 'string', ''],
    ['discovery-password', 'string', ''],
  ]),
  // A process that is meant to be a proxy must not start a cluster of its own.
  ...unsupported('refused', NO_V2, [['proxy', 'string', 'off']]),
  ...unsupported('ignored', NO_V2, [
    ['enable-v2', 'bool', 'false'],
    ['enable-v2v3', 'string', ''],
    ['proxy-failure-wait', 'int', '5000'],
    ['proxy-refresh-interval', 'int', '30000'],
    ['proxy-dial-timeout', 'int', '1000'],
    ['proxy-write-timeout', 'int', '5000'],
    ['proxy-read-timeout', 'int', '0'],
  ]),
];

export { ALIASES };

export const flagByName: ReadonlyMap<string, Flag> = new Map(FLAGS.map((flag) => [flag.name, flag]));

/** Looks up a flag by its name or alias. */
export function findFlag(name: string): Flag | undefined {
  return flagByName.get(ALIASES[name] ?? name);
}

/** Returns a flag's environment variable: `ETCD_DATA_DIR` for `data-dir`. */
export function envName(flag: string): string {
  return `ETCD_${flag.toUpperCase().replaceAll('-', '_')}`;
}
