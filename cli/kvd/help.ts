// `kvd --help` and `kvd --version`.

import { NEWEST_CLUSTER_VERSION } from '../../src/features.js';
import { ETCD_VERSION, VERSION } from '../../src/version.js';
import { FLAGS, type Flag, GROUPS } from './flags.js';

const INTRO = `Usage:

  kvd [flags]
    Start a server. Flags are written --flag=value, --flag value or -flag value; each also has an
    environment variable, such as ETCD_DATA_DIR for --data-dir.
  kvd --config-file FILE
    Start with a YAML file whose keys are the names of flags. Other flags and environment
    variables are then ignored. One that asks for another login, TLS, encryption, backup, audit log
    or directory stops the start.
  kvd --version
  kvd -h | --help

Examples:

  A single member for development, serving clients at http://localhost:2379:
    kvd --data-dir=./data

  The first of three members. Start the others with their own name and addresses:
    kvd --name=node1 --data-dir=/var/lib/hexkeep \\
      --listen-client-urls=http://10.0.0.1:2379 --advertise-client-urls=http://10.0.0.1:2379 \\
      --listen-peer-urls=http://10.0.0.1:2380 --initial-advertise-peer-urls=http://10.0.0.1:2380 \\
      --initial-cluster=node1=http://10.0.0.1:2380,node2=http://10.0.0.2:2380,node3=http://10.0.0.3:2380

  TLS for clients, with certificates from "kvctl certs ca" and "kvctl certs server localhost":
    kvd --listen-client-urls=https://localhost:2379 --advertise-client-urls=https://localhost:2379 \\
      --cert-file=certs/server-localhost.pem --key-file=certs/server-localhost-key.pem

  Keep the last hour of history, or less if it would fill the quota:
    kvd --auto-compaction-retention=1h --compact-before-quota
`;

function row(flag: Flag): string {
  const value = flag.kind === 'bool' || flag.kind.startsWith('int') ? flag.default : `'${flag.default}'`;
  return `  --${flag.name} ${value}\n    ${flag.help}\n`;
}

/** Returns the text of `--help`, ending in a newline. */
export function helpText(): string {
  const sections = GROUPS.map((group) => {
    const flags = FLAGS.filter((flag) => flag.group === group);
    const rows = group.startsWith('Not ') ? flags.map((flag) => `  --${flag.name}: ${flag.help}\n`) : flags.map(row);
    return `${group}:\n${rows.join('')}`;
  });
  return `${[INTRO, ...sections].join('\n')}`;
}

/**
 * Returns the text of `--version`. It includes etcd's `etcd Version:` line, with the API version, for scripts that look
 * for it.
 */
/** Scripts take etcd's version from the first line, so that line comes first if kvd is installed as `etcd`. */
export function versionText(replacesEtcd = false): string {
  const [own, etcd] = [`kvd Version: ${VERSION}`, `etcd Version: ${ETCD_VERSION}`];
  return [
    ...(replacesEtcd ? [etcd, own] : [own, etcd]),
    `Node Version: ${process.version}`,
    `OS/Arch: ${process.platform}/${process.arch}`,
    `Newest Cluster Version: ${NEWEST_CLUSTER_VERSION}`,
    '',
  ].join('\n');
}
