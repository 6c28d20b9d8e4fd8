// Derives the server configurations to compare from the command-line options.

import type { ClusterOptions } from '../../test/support/harness/cluster.js';
import type { Kind } from '../../test/support/harness/member.js';
import { KVD } from '../../test/support/harness/paths.js';
import { OTHER_BUILD, OURS, OURS_ENCRYPTED, PEER } from '../measure/result-table.js';
import type { BenchOptions } from '../options.js';
import type { Row } from '../rows/row.js';

/** One server configuration, with its name in the table. */
export interface Server {
  readonly name: string;
  readonly kind: Kind;
  readonly flags: readonly string[];
  /** Path to the kvd of another build. */
  readonly kvd?: string;
  readonly isEncrypted?: boolean;
  readonly isGuarded?: boolean;
}

/** Starts the members as a user would: through the installed program, and without Node.js options. */
export const clusterOptions = ({ kind, flags, kvd = KVD }: Server): ClusterOptions => ({
  kind,
  flags,
  kvd,
});

const KEY = '--encryption-key-command=echo 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef';

export const HEXKEEP: Server = { name: OURS, kind: 'hexkeep', flags: [] };
export const ENCRYPTED: Server = { name: OURS_ENCRYPTED, kind: 'hexkeep', flags: [KEY] };
export const ETCD: Server = { name: PEER, kind: 'etcd', flags: [] };

/**
 * The flags with which a user bounds the history of a cluster that has workers or services. Neither product compacts within an
 * hour and far below its quota, so they do not change what a benchmark measures.
 */
export function compactionFlags(kind: Kind): string[] {
  const retention = '--auto-compaction-retention=1h';
  return kind === 'hexkeep' ? [retention, '--compact-before-quota'] : [retention];
}

/** For workers and services, which warn of a cluster that never compacts. */
export const COMPACTING: Server = { ...HEXKEEP, flags: compactionFlags('hexkeep') };

type Choice = Pick<BenchOptions, 'peer' | 'peerOnly' | 'partitions' | 'against' | 'encrypted'>;

export function servers({ peer, peerOnly, partitions, against, encrypted }: Choice): Server[] {
  if (peerOnly) return [ETCD];
  const choices = partitions.length === 0 ? [undefined] : partitions;
  const ours = choices.flatMap((n): Server[] => {
    const name = n === undefined ? 'hexkeep' : `hexkeep, ${n} partition${n === '1' ? '' : 's'}`;
    const flags = n === undefined ? [] : [`--partitions=${n}`];
    const now: Server = { name, kind: 'hexkeep', flags };
    const all = encrypted ? [now, { ...now, name: `${name}, encrypted disk`, flags: [...flags, KEY] }] : [now];
    return against === undefined
      ? all
      : [...all, { ...now, name: n === choices[0] ? OTHER_BUILD : `${OTHER_BUILD}, ${n} partitions`, kvd: against }];
  });
  return peer === 'etcd' ? [...ours, ETCD] : ours;
}

/**
 * The server configurations to measure for a workload. With `--tls`, each is followed by its TLS variants, if the
 * workload supports TLS.
 */
export const serversFor = (row: Row, options: BenchOptions): Server[] =>
  servers(options).flatMap((server) => {
    if (!options.tls || row.supportsTls !== true) return [server];
    const encrypted = { ...server, name: `${server.name}, TLS`, isEncrypted: true };
    const guarded = { ...encrypted, name: `${encrypted.name}, users, limits, audit`, isGuarded: true };
    return options.guarded && server.kind === 'hexkeep' ? [server, encrypted, guarded] : [server, encrypted];
  });
