// The sections of `kvctl --help`: the commands by task, starting with those that etcdctl has too.

export interface HelpSection {
  readonly title: string;
  /** Commands and groups, in the order shown. A group stands for those of its commands that no section names. */
  readonly names: readonly string[];
}

export const HELP_SECTIONS: readonly HelpSection[] = [
  {
    title: 'KEYS, LEASES AND LOCKS (as in etcdctl)',
    names: ['get', 'put', 'del', 'txn', 'watch', 'lease', 'lock', 'elect'],
  },
  { title: 'MEMBERS (as in etcdctl)', names: ['member', 'endpoint', 'move-leader'] },
  {
    title: 'MAINTENANCE (as in etcdctl)',
    names: ['snapshot', 'compaction', 'defrag', 'alarm', 'check', 'make-mirror', 'downgrade'],
  },
  { title: 'USERS AND ROLES (as in etcdctl)', names: ['auth', 'user', 'role'] },
  { title: 'COUNTERS AND KEY HISTORY', names: ['add', 'history', 'changes', 'undo'] },
  { title: 'KEYS IN FILES', names: ['export', 'import'] },
  { title: 'MONITORING AND DIAGNOSIS', names: ['doctor', 'top', 'du', 'dashboard', 'profile'] },
  {
    title: 'BACKUP AND RECOVERY',
    names: ['backup', 'standby', 'partition recover', 'snapshot export', 'decrypt', 'reset-root-password'],
  },
  { title: 'UPGRADES', names: ['upgrade'] },
  { title: 'CERTIFICATES AND LIMITS', names: ['certs', 'limit'] },
  { title: 'PARTITIONS AND REGIONS', names: ['partition', 'routing', 'placement', 'region'] },
  {
    title: 'OWNERSHIP, SERVICES, QUEUES, OUTBOXES AND SAGAS',
    names: ['recipe', 'ownership', 'service', 'queue', 'outbox', 'saga', 'agent'],
  },
  { title: 'LOCAL CLUSTERS AND DEMOS', names: ['cluster', 'dispatch'] },
  { title: 'OTHER COMMANDS', names: ['help', 'options', 'version', 'completion'] },
];

const NAMED: ReadonlySet<string> = new Set(HELP_SECTIONS.flatMap(({ names }) => names));

/** Whether `name`, from a section, stands for the command `path`. */
export const standsFor = (name: string, path: string): boolean =>
  path === name || (path.startsWith(`${name} `) && !NAMED.has(path));
