// Recognizes the variables that packages and scripts set for their own purposes. They say nothing about what the
// operator wants from kvd, although they look like protections.

import type { Mention } from '../settings.js';
import type { Start } from './start.js';

/** The variables of Bitnami's scripts, common backup jobs and our compose file that resemble a protection. */
const NAMES = new Set([
  'ETCD_CONF_FILE',
  'ETCD_BACKUP_DIR',
  'ETCD_BACKUP_KEEP',
  'ETCD_BACKUP_PATH',
  'ETCD_BACKUP_URL',
  'ETCD_CA_CERT',
  'HEXKEEP_JOIN_TOKEN',
]);

/** Kubernetes' links to a service such as etcd-backup, the variables of kOps, and the folders in which scripts keep certificates. */
const FAMILIES = /_SERVICE_(HOST|PORT)|_PORT(_\d+_\w+)?$|^ETCD_MANAGER_|_(CERTS?|SSL|TLS)_DIR$/;

/** The values of ETCD_DATA_DIR that the packages of Debian and Fedora and Bitnami's image always set. */
const PACKAGED_DATA_DIRS = new Set(['/var/lib/etcd/default', '/var/lib/etcd/default.etcd', '/bitnami/etcd/data']);

/** A configuration file may choose another directory than the package, unless that leaves the member's data behind. */
function isReplacedDefault(packaged: string, { settings, mentions, hasData }: Start): boolean {
  const isInFile = mentions.some(({ source, flag, value }) => source === 'file' && flag?.name === 'data-dir' && value);
  if (!isInFile || !PACKAGED_DATA_DIRS.has(packaged)) return false;
  return !hasData(packaged) || hasData(settings.get('data-dir') ?? '');
}

/** Bitnami's scripts set this variable. They start the member once to create root with etcdctl. */
const runsUnderBitnami = ({ mentions }: Start): boolean => mentions.some(({ where }) => where === 'ETCD_DAEMON_USER');

export function belongsToOtherProgram({ source, where, value }: Mention, start: Start): boolean {
  if (where === 'ETCD_DATA_DIR') return isReplacedDefault(value, start);
  if (where === 'ETCD_ROOT_PASSWORD' || where === 'ETCD_ROOT_PASSWORD_FILE') return runsUnderBitnami(start);
  return NAMES.has(where) || (source === 'variable' && FAMILIES.test(where));
}
