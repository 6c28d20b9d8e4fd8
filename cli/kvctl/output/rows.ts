// Rows shared by the simple and the table format.

import type { LocateResponse, PartitionListResponse } from '../../../proto/gen/hexkeep.js';
import type { MemberListResponse, StatusResponse } from '../../../proto/gen/rpc.js';
import { formatBytes, formatDuration } from '../syntax/go-format.js';
import { fromUtf8, toBytes } from '../text.js';
import type { EndpointHash, EndpointHealth, EndpointStatus, OutputVersion, SnapshotSummary } from './printer.js';

export interface Rows {
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

export const memberRows = ({ members }: MemberListResponse): Rows => ({
  head: ['ID', 'Status', 'Name', 'Peer Addrs', 'Client Addrs', 'Is Learner'],
  rows: members.map((member) => [
    member.ID.toString(16),
    // A member publishes its name when it first starts.
    member.name === '' ? 'unstarted' : 'started',
    fromUtf8(member.name),
    fromUtf8(member.peerURLs.join(',')),
    fromUtf8(member.clientURLs.join(',')),
    String(member.isLearner),
  ]),
});

export const healthRows = (list: readonly EndpointHealth[]): Rows => ({
  head: ['endpoint', 'health', 'took', 'error'],
  rows: list.map(({ endpoint, healthy, tookMs, error }) => [endpoint, String(healthy), formatDuration(tookMs), error]),
});

/** A column, and the version of etcdctl that added it if 3.4 lacks it. */
type Column<T> = readonly [head: string, cell: (item: T) => string | number | boolean, since?: '3.6'];

function rowsOf<T>(all: readonly Column<T>[], list: readonly T[], version: OutputVersion): Rows {
  const columns = all.filter(([, , since = version]) => since <= version);
  return {
    head: columns.map(([head]) => head),
    rows: list.map((item) => columns.map(([, cell]) => String(cell(item)))),
  };
}

const unusedPercent = ({ dbSize, dbSizeInUse }: StatusResponse): number =>
  dbSize === 0 ? 0 : 100 - Math.floor((dbSizeInUse * 100) / dbSize);

const STATUS_COLUMNS: readonly Column<EndpointStatus>[] = [
  ['endpoint', ({ endpoint }) => endpoint],
  ['ID', ({ status }) => (status.header?.memberId ?? 0n).toString(16)],
  ['version', ({ status }) => fromUtf8(status.version)],
  ['storage version', ({ status }) => fromUtf8(status.storageVersion), '3.6'],
  ['db size', ({ status }) => formatBytes(status.dbSize)],
  ['in use', ({ status }) => formatBytes(status.dbSizeInUse), '3.6'],
  ['percentage not in use', ({ status }) => `${unusedPercent(status)}%`, '3.6'],
  ['quota', ({ status }) => formatBytes(status.dbSizeQuota), '3.6'],
  ['is leader', ({ status }) => status.leader === status.header?.memberId],
  ['is learner', ({ status }) => status.isLearner],
  ['raft term', ({ status }) => status.raftTerm],
  ['raft index', ({ status }) => status.raftIndex],
  ['raft applied index', ({ status }) => status.raftAppliedIndex],
  ['errors', ({ status }) => fromUtf8(status.errors.join(', '))],
  ['downgrade target version', ({ status }) => fromUtf8(status.downgradeInfo?.targetVersion ?? ''), '3.6'],
  ['downgrade enabled', ({ status }) => status.downgradeInfo?.enabled ?? false, '3.6'],
];

const HASH_COLUMNS: readonly Column<EndpointHash>[] = [
  ['endpoint', ({ endpoint }) => endpoint],
  ['hash', ({ response }) => response.hash],
  ['hash revision', ({ response }) => response.hashRevision, '3.6'],
];

export const statusRows = (list: readonly EndpointStatus[], version: OutputVersion): Rows =>
  rowsOf(STATUS_COLUMNS, list, version);

export const hashRows = (list: readonly EndpointHash[], version: OutputVersion): Rows =>
  rowsOf(HASH_COLUMNS, list, version);

const memberOrNone = (member: bigint): string => (member === 0n ? 'none' : member.toString(16));

export const partitionRows = ({ partitions }: PartitionListResponse): Rows => ({
  head: ['number', 'leader', 'raft term', 'applied index', 'revision', 'keys', 'size', 'slots', 'voters'],
  rows: partitions.map((p) => [
    p.number === 0 ? '0 (system)' : String(p.number),
    memberOrNone(p.leaderMemberId),
    String(p.term),
    String(p.appliedIndex),
    String(p.revision),
    String(p.keys),
    formatBytes(p.sizeBytes),
    String(p.slots),
    p.voters.map((id) => id.toString(16)).join(' '),
  ]),
});

/** The row of `partition where`. `key` is a byte string, and `show` formats a key as one. */
export const whereRows = (key: string, response: LocateResponse, show: (key: Uint8Array) => string): Rows => ({
  head: ['key', 'partition', 'slot', 'routing part', 'leader'],
  rows: [
    [
      show(toBytes(key)),
      String(response.partition),
      String(response.slot),
      show(response.routingPart),
      memberOrNone(response.leaderMemberId),
    ],
  ],
});

export const snapshotRows = (summary: SnapshotSummary): Rows => ({
  head: ['hash', 'revision', 'total keys', 'total size'],
  rows: [
    [summary.hash.toString(16), String(summary.revision), String(summary.totalKeys), formatBytes(summary.totalBytes)],
  ],
});
