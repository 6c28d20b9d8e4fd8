// The parts of the report, and how each is measured.

import { TestAuthority } from '../../test/support/fakes/certificates.js';
import type { Cluster } from '../../test/support/harness/cluster.js';
import { etcdVersion } from '../clusters/etcd-version.js';
import { onEach } from '../clusters/on-each.js';
import { CONNECTIONS, startProduction } from '../clusters/production.js';
import { clusterOptions, ENCRYPTED, ETCD, HEXKEEP, type Server } from '../clusters/servers.js';
import { measureHardCases } from '../hard-cases/hard-cases.js';
import { goProgram } from '../load/go-load.js';
import type { Load } from '../measure/measure.js';
import { OTHER_BUILD } from '../measure/result-table.js';
import { note } from '../note.js';
import { measureDiskUse } from '../parts/disk-use.js';
import type { Row } from '../rows/row.js';
import { GROUPS, measureRows, onClusters } from './measure-rows.js';
import { type Comparison, type Conditions, describeRun, type Parts, type RowResults } from './results.js';

export interface ReportOptions extends Load {
  /** Path of another build's kvd. Its figures are printed, but not saved. */
  readonly against?: string;
  readonly againstName?: string;
  /** The selected rows of the part `hard-cases`. */
  readonly cases?: readonly string[];
  readonly etcdBuild?: string;
  readonly runs: number;
  readonly timeout: number;
}

export type Part = keyof Parts;

function serversOf({ against, againstName }: ReportOptions): Server[] {
  const name = againstName === undefined ? OTHER_BUILD : `${OTHER_BUILD} (${againstName})`;
  return [HEXKEEP, ETCD, ...(against === undefined ? [] : [{ ...HEXKEEP, name, kvd: against }])];
}

const conditions = ({ etcdBuild, keys, runs }: ReportOptions): Conditions => ({
  run: describeRun(),
  etcd: etcdVersion(),
  etcdBuild,
  keys,
  runs,
});

/** The encrypted cluster runs next to the plain one, with which it is compared. */
export const allServers = (options: ReportOptions): Server[] => serversOf(options).toSpliced(1, 0, ENCRYPTED);

export async function rowResults(
  groups: readonly (readonly Row[])[],
  options: ReportOptions,
  servers = [HEXKEEP, ETCD],
  meter = onClusters(options),
): Promise<RowResults> {
  const { seconds, warmUp, runs } = options;
  return { ...conditions(options), seconds, warmUp, rows: await measureRows(groups, servers, runs, meter) };
}

async function productionResults(given: ReportOptions): Promise<Parts['production']> {
  const options = { ...given, keys: Math.ceil(given.keys / 10) };
  const authority = new TestAuthority();
  try {
    const program = goProgram(authority.folder);
    const meter = onClusters(options, (server) => startProduction(clusterOptions(server), authority, program));
    const results = await rowResults(GROUPS.production, options, [HEXKEEP, ETCD], meter);
    return { client: program.version, connections: CONNECTIONS, ...results };
  } finally {
    authority.remove();
  }
}

type PartTable = {
  readonly [P in Part]: { readonly summary: string; readonly measure: (options: ReportOptions) => Promise<Parts[P]> };
};

export const PARTS: PartTable = {
  small: {
    summary: 'gets, puts, compare-and-set and watch latency with 256 B values',
    measure: (o) => rowResults(GROUPS.small, o),
  },
  failover: {
    summary: 'the time without writes after the leader is killed',
    measure: (o) => rowResults(GROUPS.failover, o),
  },
  production: {
    summary: "puts, gets and watch fan-out with mutual TLS, authentication and etcd's Go client; needs Go",
    measure: productionResults,
  },
  variants: {
    summary: 'encryption at rest, and puts during a compaction',
    measure: (o) => rowResults(GROUPS.variants, o, allServers(o)),
  },
  'hard-cases': {
    summary: 'new and restarted members, bulk work, and reads at older revisions; --keys scales the work',
    measure: async (o) => ({ ...conditions(o), operations: await measureHardCases(serversOf(o), o) }),
  },
  disk: {
    summary: 'disk use of compressible, Kubernetes-like objects',
    measure: async (options) => {
      const about = { ...conditions(options), keys: Math.ceil(options.keys / 2) };
      const work = (cluster: Cluster) => measureDiskUse(cluster, about.keys);
      const setup = { size: 1, runs: options.runs, seconds: 3 * options.timeout };
      return { ...about, outcomes: await onEach(serversOf(options), setup, work) };
    },
  },
};

/** The parts that the page's table shows. */
export const DEFAULT_PARTS: readonly Part[] = ['small', 'production', 'hard-cases', 'failover', 'disk'];

/** Passes each part to `onPart` as soon as it is measured, so that an interrupted run keeps the finished parts. */
export async function measureParts(
  parts: readonly Part[],
  options: ReportOptions,
  onPart: (part: Comparison) => void,
): Promise<Comparison> {
  const all: Comparison = {};
  for (const name of parts) {
    const startMs = performance.now();
    const part: Comparison = { [name]: await PARTS[name].measure(options) };
    note(`the part ${name} took ${Math.round((performance.now() - startMs) / 1_000)} s`);
    Object.assign(all, part);
    onPart(part);
  }
  return all;
}
