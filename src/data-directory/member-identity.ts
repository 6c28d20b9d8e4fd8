// A member's identity: 64-bit IDs derived from the configuration as in etcd, and their record in the data directory.

import { createHash } from 'node:crypto';
import { Member } from '../../proto/gen/rpc.js';
import type { AbandonedRange } from '../../proto/gen/snapshot.js';
import { FIRST_PARTITION, SLOTS, SYSTEM_GROUP } from '../../proto/slots.js';
import { addressOf, type InitialMember, type NodeConfig } from '../config.js';
import { ConfigError, CorruptionError, DAMAGE_REMEDY } from '../errors.js';
import { NEWEST_CLUSTER_VERSION, OLDEST_CLUSTER_VERSION } from '../features.js';
import { limits } from '../limits.js';
import { fetchClusterPartitions, requestJoin } from '../membership/join.js';
import { type Lineage, versionWith } from '../multiraft/transport/lineage.js';
import { type Contradiction, ContradictionError } from '../multiraft/transport/place-check.js';
import { declareSegments } from '../mvcc/history/segments/segment-history.js';
import { formatRule, parseRules } from '../placement/routing/routing-rules.js';
import type { Disk, Runtime } from '../runtime/ports.js';
import { decodeJsonFile, encodeJsonFile } from '../storage/json-file.js';

export interface KnownMember {
  readonly memberId: bigint;
  readonly peerUrls: readonly string[];
}

export interface Identity {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** Number of partitions. If `grows` is set, the maximum that the cluster can reach. */
  readonly partitions: number;
  /** Whether the cluster started with a single partition and splits it as it grows. */
  readonly grows: boolean;
  /** Whether this member joined an existing cluster instead of bootstrapping it. */
  readonly joined: boolean;
  /**
   * For a founding member: all founding members, which form the initial configuration of every group. For a member that
   * joined: the members listed in the join response.
   */
  readonly members: readonly KnownMember[];
  /**
   * The other members' `host:port`, once `members` is outdated. A repair needs them. Releases before 0.3.0 drop them.
   * [compat:data]
   */
  readonly peerAddresses?: readonly string[];
  /**
   * Whether members have been added, removed or given new URLs, so that the bootstrap flags no longer describe the
   * cluster.
   */
  readonly changed: boolean;
  /** Whether this founding member was started with routing rules, which become the cluster's initial rules. */
  readonly foundsRules: boolean;
  /** Identifies the snapshot that the cluster was restored from. Empty if the cluster started without data. */
  readonly origin: string;
  /**
   * The cluster's incarnation ID (a random ID that tells apart two bootstraps with the same cluster ID) and related
   * records. Undefined until this release has started the member.
   */
  readonly lineage?: Lineage | undefined;
  /** The format of the directory, unless the lineage has a higher cluster version. Default: FIRST_FORMAT. See `formatOf`. */
  readonly format?: number | undefined;
  /** Set from the start of a conversion to segments until the disk space of the old records is freed. */
  readonly hasOldRecords?: true | undefined;
  /**
   * The --name of the latest start, which the member table on disk may lack after a crash. Releases before 0.2.0 drop
   * it. [compat:data]
   */
  readonly name?: string;
  /** The phase of --force-new-cluster. `done` stays until the member starts without the flag. */
  readonly forcing?: 'applying' | 'installing' | 'cleaning' | 'done' | undefined;
  /** The revisions that it skips. Recorded, because a start without the flags completes an interrupted run. */
  readonly forcingBump?: number | undefined;
  /** With `auto`: the revision at which it continues, if that is above the data. */
  readonly forcingFloor?: number | undefined;
  /**
   * The revision at which a restore or a forced cluster has continued, for later restores. Releases before 0.3.0 drop
   * it. [compat:data]
   */
  readonly continuedAt?: number | undefined;
  /** The revisions that a restored cluster skips at its first start, unless another member's proposal comes first. */
  readonly proposedSkip?: AbandonedRange | undefined;
}

/** The settings that bootstrap a cluster. */
export type Founding = Pick<
  NodeConfig,
  'name' | 'dataDir' | 'initialCluster' | 'clusterToken' | 'partitions' | 'grows' | 'routingRules'
>;

/**
 * The last format of the releases before 0.1.0, whose clusters have no incarnation ID. Format 3 lacks blocks of changes in the state store.
 */
export const FORMAT_WITHOUT_INCARNATION = 4;
/** Format 3 with the log in LevelDB. The first start migrates the log. */
const FORMAT_WITH_LEVEL_LOG = 2;

/**
 * The first format with segments. Invariant: a directory of a lower format has none, because a release that opens it would see
 * no keys in them. [compat:data]
 */
export const FORMAT_WITH_SEGMENTS = 7;
/**
 * The format of a new or restored directory until it learns its cluster's version. That version may turn out to be too old
 * for this release, and the release of the other members can then still open the directory.
 */
const FIRST_FORMAT = FORMAT_WITH_SEGMENTS;

type Formatted = Pick<Identity, 'lineage' | 'format'>;

/** The format is the cluster version, so the releases that the cluster refuses also refuse the directory. */
export const formatOf = ({ lineage, format }: Formatted): number =>
  Math.max(lineage?.clusterVersion ?? 0, format ?? 0) || FIRST_FORMAT;

/** Whether the directory is new or restored, and has not learned its cluster's version yet. */
function isUnused(identity: Identity): boolean {
  const { lineage, hasOldRecords } = identity;
  const hasHistory = (lineage?.clusterVersion ?? 0) > 0 || lineage?.legacy === true || hasOldRecords === true;
  return !hasHistory && formatOf(identity) >= FIRST_FORMAT;
}

/** Whether the data belongs to a cluster whose version is too old for this release. Invariant: no node is started on it. */
export const hasOldVersion = (identity: Identity): boolean =>
  formatOf(identity) < OLDEST_CLUSTER_VERSION && !isUnused(identity);

/**
 * The change that gives a directory the oldest supported version. Its member will raise every cluster that admits it, and no
 * release that lacks the version opens the directory again.
 */
export const withOldestVersion = ({ lineage }: Identity): Formatted =>
  lineage !== undefined && lineage.clusterVersion > 0
    ? { format: undefined, lineage: { ...lineage, clusterVersion: OLDEST_CLUSTER_VERSION } }
    : { format: OLDEST_CLUSTER_VERSION };

/** The group that holds members and users. */
export const systemGroupOf = ({ partitions }: Identity): number => (partitions > 1 ? SYSTEM_GROUP : FIRST_PARTITION);

const first8 = (data: Buffer): bigint => createHash('sha1').update(data).digest().readBigUInt64BE(0);

/** ID of a member of a new cluster. Equal URLs and token give an equal ID on every member. */
export function memberId(member: InitialMember, clusterToken: string): bigint {
  return first8(Buffer.from([...member.peerUrls].sort().join('') + clusterToken));
}

export function clusterId(members: readonly InitialMember[], clusterToken: string): bigint {
  const ids = members.map((m) => memberId(m, clusterToken)).sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
  const bytes = Buffer.alloc(ids.length * 8);
  ids.forEach((id, i) => {
    bytes.writeBigUInt64BE(id, i * 8);
  });
  return first8(bytes);
}

/**
 * The token that IDs are derived from. It includes `origin`, which identifies the restored snapshot, so clusters
 * restored from different snapshots share no IDs even if their flags are equal.
 */
const tokenOf = ({ clusterToken }: Founding, origin: string): string =>
  origin === '' ? clusterToken : `${clusterToken}\n${origin}`;

/**
 * Derives a founding member's identity from the configuration. Throws ConfigError if this node is not an initial
 * member, or if there are too many partitions.
 */
export function foundingIdentity(config: Founding, origin: string): Identity {
  const token = tokenOf(config, origin);
  const { partitions, grows = partitions === 0 } = config;
  if (partitions > SLOTS) {
    throw new ConfigError(
      `--partitions: ${partitions} is too large: the maximum is the number of hash slots, ${SLOTS}`,
    );
  }
  return {
    clusterId: clusterId(config.initialCluster, token),
    memberId: memberId(ownEntry(config), token),
    partitions: grows ? limits.partitionsGrownMax : partitions,
    grows,
    joined: false,
    members: foundersIn(config, token),
    changed: false,
    foundsRules: config.routingRules !== undefined,
    origin,
  };
}

/**
 * Returns the identity of a founding member at its first start. Queries the other founding members first, because the
 * cluster may already exist and this member may have lost its data.
 */
async function newFounder(config: NodeConfig, runtime: Runtime): Promise<Identity> {
  const identity = foundingIdentity(config, '');
  const requester = { ...identity, dataDir: config.dataDir };
  const existing = await fetchClusterPartitions({ ...requester, addresses: othersIn(config), runtime });
  return existing === undefined || config.partitions !== 0 ? identity : { ...identity, ...existing };
}

/** Peer addresses of the other members that the configuration names. */
function othersIn(config: NodeConfig): string[] {
  const own = ownEntry(config);
  return config.initialCluster.filter((m) => m !== own).flatMap((m) => m.peerUrls.map(addressOf));
}

function ownEntry(config: Founding): InitialMember {
  const own = config.initialCluster.find((m) => m.name === config.name);
  if (own !== undefined) return own;
  throw new ConfigError(
    `couldn't find local name "${config.name}" in the initial cluster configuration: add ${config.name}=<peer URL> to --initial-cluster, or correct --name`,
  );
}

/**
 * Sends a join request to the members in the configuration. Rejects with ConfigError if none of them accepts this node.
 */
async function joiningIdentity(config: NodeConfig, runtime: Runtime): Promise<Identity> {
  const { peerUrls } = ownEntry(config);
  const { partitions } = config;
  const routingRules = config.routingRules && parseRules(config.routingRules.join()).map(formatRule);
  const response = await requestJoin({ addresses: othersIn(config), peerUrls, partitions, routingRules, runtime });
  const { clusterId, memberId, members } = response;
  const joined = { joined: true, changed: true, foundsRules: false, origin: '' };
  return { clusterId, memberId, partitions: response.partitions, grows: response.grows, members, ...joined };
}

/**
 * Returns the identity recorded in the data directory. On the first start, derives it from the configuration or obtains
 * it from the cluster being joined, and records it. Rejects with ConfigError if no member accepts this node, or if the
 * configured number of partitions differs from the actual one. `first` replaces the --initial-* flags.
 */
export async function identify(
  config: NodeConfig,
  runtime: Runtime,
  first?: () => Promise<Identity>,
): Promise<Identity> {
  const file = identityFileIn(config.dataDir);
  const stored = await runtime.disk.readFile(file);
  if (stored !== undefined) {
    const identity = parse(file, stored, config);
    await checkNotRefused(config.dataDir, identity, runtime);
    checkPartitions(config, identity);
    if (config.grows === true && !identity.grows)
      runtime.logger.warn(
        { dataDir: config.dataDir },
        `--partitions auto has no effect: this cluster was created with --partitions ${identity.partitions}, which cannot be changed`,
      );
    const mismatch = flagMismatch(config, identity);
    if (mismatch !== undefined)
      runtime.logger.warn({ dataDir: config.dataDir }, `--initial-* flags are ignored: ${mismatch}`);
    return identity;
  }
  const joins = config.initialClusterState === 'existing';
  const identity = await (first?.() ?? (joins ? joiningIdentity(config, runtime) : newFounder(config, runtime)));
  await writeIdentity(config, runtime, identity);
  return identity;
}

/** Reads the identity of a stopped member. Rejects with ConfigError or CorruptionError. */
export async function readIdentity(dataDir: string, disk: Disk): Promise<Identity> {
  const file = identityFileIn(dataDir);
  const stored = await disk.readFile(file);
  if (stored === undefined) throw new ConfigError(`${dataDir} is not the data directory of a member`);
  return parse(file, stored, { initialCluster: [], clusterToken: '' });
}

/** Path of the identity file. The file exists as soon as the data directory belongs to a member. */
export const identityFileIn = (dataDir: string): string => `${dataDir}/member/identity.json`;

/** Path of the password hash that `kvctl reset-root-password` leaves for the member's next start. */
export const passwordResetIn = (dataDir: string): string => `${dataDir}/member/root-password`;

/** The paths of a member's data, for the encrypting disk. */
export const dataIn = (dataDir: string) => ({
  dataDir,
  stores: [`${dataDir}/member/state`],
  declareFiles: declareSegments,
  logs: [`${dataDir}/member/log`],
  files: [identityFileIn(dataDir), passwordResetIn(dataDir)],
});

export function writeIdentity(config: Pick<Founding, 'dataDir'>, runtime: Runtime, identity: Identity): Promise<void> {
  return runtime.disk.writeFile(identityFileIn(config.dataDir), encodeJsonFile(JSON.stringify(toRecord(identity))));
}

export const refusalFileIn = (dataDir: string): string => `${dataDir}/member/refused`;

/**
 * Keeps the data, but makes later starts refuse to serve it. Without a contradiction, the data is a second bootstrap of
 * a cluster that is still running.
 */
export const markRefused = (dataDir: string, { disk }: Runtime, contradiction?: Contradiction): Promise<void> =>
  disk.writeFile(refusalFileIn(dataDir), Buffer.from(contradiction ? `${JSON.stringify(contradiction)}\n` : ''));

function parseContradiction(bytes: Uint8Array): Contradiction | undefined {
  try {
    const { reason, isReplaceable } = JSON.parse(Buffer.from(bytes).toString()) as Partial<Contradiction>;
    return typeof reason === 'string' ? { reason, isReplaceable: isReplaceable === true } : undefined;
  } catch {
    return undefined;
  }
}

async function checkNotRefused(dataDir: string, identity: Identity, { disk }: Runtime): Promise<void> {
  const file = refusalFileIn(dataDir);
  const stored = await disk.readFile(file);
  if (stored === undefined) return;
  const override = `Serving this data can lose acknowledged writes. To serve it anyway, delete ${file}`;
  const found = parseContradiction(stored);
  if (found !== undefined) {
    const { clusterId, memberId, lineage } = identity;
    const reason = `${found.reason}. ${override}`;
    const owner = { clusterId, memberId, incarnationId: lineage?.incarnation ?? 0n };
    throw new ContradictionError({ ...found, reason }, owner);
  }
  throw new ConfigError(
    `cluster incarnation mismatch: ${dataDir} holds a second bootstrap of a cluster that still includes this member. Start the member with its original volume. If that is lost, replace the member with "kvctl member remove" and "kvctl member add", and start it with an empty data directory and --initial-cluster-state existing. ${override}`,
  );
}

function checkPartitions({ partitions, dataDir }: NodeConfig, stored: Identity): void {
  if (partitions === 0 || (partitions === stored.partitions && !stored.grows)) return;
  throw new ConfigError(
    `${dataDir} was created with --partitions ${stored.grows ? 'auto' : stored.partitions}, which cannot be changed: start it without --partitions ${partitions}, or create a new cluster with "kvctl snapshot restore --partitions ${partitions}"`,
  );
}

/**
 * Describes a mismatch between the --initial-* flags and the stored identity, if there is one. As in etcd, the flags
 * are ignored once there is data, but a mismatch may mean that the wrong data directory is in use. A mismatch is
 * expected after a membership change. A member that was down during the change does not know of it, so
 * `--initial-cluster-state existing` also suppresses the comparison.
 */
function flagMismatch(config: NodeConfig, stored: Identity): string | undefined {
  const token = tokenOf(config, stored.origin);
  const named = config.initialCluster.find((m) => memberId(m, token) === stored.memberId);
  if (named !== undefined && named.name !== config.name) {
    return `the data belongs to member ${hex(stored.memberId)}, which the flags name ${named.name}`;
  }
  if (stored.changed) return undefined;
  if (config.initialClusterState === 'existing') {
    // No member can have joined a single-member cluster while its only member was down.
    const isAlone = !stored.joined && stored.members.length === 1 && config.initialCluster.length > 1;
    if (!isAlone) return undefined;
    return `the data belongs to cluster ${hex(stored.clusterId)}, which has no other member: to join the cluster that the flags describe, start again without the data directory`;
  }
  const described = clusterId(config.initialCluster, token);
  if (described === stored.clusterId) return undefined;
  return `the data belongs to cluster ${hex(stored.clusterId)}, but the flags describe cluster ${hex(described)}`;
}

type InitialCluster = Pick<Founding, 'initialCluster' | 'clusterToken'>;

const foundersIn = ({ initialCluster }: InitialCluster, token: string): KnownMember[] =>
  initialCluster.map((m) => ({ memberId: memberId(m, token), peerUrls: m.peerUrls }));

/**
 * The initial contents of the member table; empty for a member that joined. Each member publishes its own name later.
 */
export const foundersOf = ({ joined, members }: Identity): Member[] =>
  joined ? [] : members.map((m) => ({ ...Member.empty(), ID: m.memberId, peerURLs: [...m.peerUrls] }));

export const peerAddressesOf = (known: Pick<Identity, 'memberId' | 'members' | 'peerAddresses'>): readonly string[] =>
  known.peerAddresses ?? known.members.flatMap((m) => (m.memberId === known.memberId ? [] : m.peerUrls.map(addressOf)));

const hex = (id: bigint): string => id.toString(16);
const unhex = (text: string): bigint => BigInt(`0x${text}`);

/** The JSON in the identity file. The earliest releases wrote only `format`, `clusterId` and `memberId`. */
interface StoredIdentity extends Partial<Omit<Identity, 'clusterId' | 'memberId' | 'members' | 'lineage' | 'format'>> {
  readonly format: number;
  readonly clusterId: string;
  readonly memberId: string;
  readonly members?: readonly { readonly memberId: string; readonly peerUrls: readonly string[] }[];
  readonly lineage?: StoredLineage;
}

interface StoredLineage {
  readonly incarnation: string;
  readonly formerIncarnation: string;
  readonly legacy: boolean;
  /** Pairs of member ID and directory ID. */
  readonly directories: readonly (readonly [string, string])[];
}

const lineageRecord = ({ incarnation, formerIncarnation, legacy, directories }: Lineage): StoredLineage => ({
  incarnation: hex(incarnation),
  formerIncarnation: hex(formerIncarnation),
  legacy,
  directories: [...directories].map(([member, directory]) => [hex(member), hex(directory)]),
});

const parseLineage = ({ format, lineage }: StoredIdentity): Lineage | undefined =>
  lineage && {
    incarnation: unhex(lineage.incarnation),
    clusterVersion: versionWith(unhex(lineage.incarnation), format),
    formerIncarnation: unhex(lineage.formerIncarnation),
    legacy: lineage.legacy,
    directories: new Map(lineage.directories.map(([member, directory]) => [unhex(member), unhex(directory)])),
  };

const toRecord = ({ origin, lineage, format, ...identity }: Identity): StoredIdentity => ({
  format: formatOf({ lineage, format }),
  ...identity,
  clusterId: hex(identity.clusterId),
  memberId: hex(identity.memberId),
  members: identity.members.map((m) => ({ memberId: hex(m.memberId), peerUrls: m.peerUrls })),
  ...(origin === '' ? {} : { origin }),
  ...(lineage === undefined ? {} : { lineage: lineageRecord(lineage) }),
});

const HEX = /^[0-9a-f]{1,16}$/;

const isValidLineage = (lineage: StoredLineage): boolean =>
  HEX.test(lineage?.incarnation) &&
  HEX.test(lineage.formerIncarnation) &&
  typeof lineage.legacy === 'boolean' &&
  Array.isArray(lineage.directories) &&
  lineage.directories.every((pair) => HEX.test(pair?.[0]) && HEX.test(pair[1]));

const isValidRecord = ({ format, clusterId, memberId, members = [], lineage }: StoredIdentity): boolean =>
  (lineage === undefined ? format <= FORMAT_WITHOUT_INCARNATION || format >= FIRST_FORMAT : isValidLineage(lineage)) &&
  HEX.test(clusterId) &&
  HEX.test(memberId) &&
  Array.isArray(members) &&
  members.every((m) => HEX.test(m?.memberId) && Array.isArray(m.peerUrls));

function parse(file: string, bytes: Uint8Array, config: InitialCluster): Identity {
  const json = decodeJsonFile(file, bytes);
  let record: StoredIdentity | undefined;
  try {
    record = { ...JSON.parse(json) };
  } catch {
    // Invalid JSON is reported below, with the same error as a missing field.
  }
  if (record === undefined || !isValidRecord(record)) {
    throw new CorruptionError(file, 0, 'not a readable identity record', DAMAGE_REMEDY);
  }
  const { format } = record;
  if (!Number.isInteger(format) || format < FORMAT_WITH_LEVEL_LOG || format > NEWEST_CLUSTER_VERSION) {
    throw new ConfigError(
      `${file} has data format ${format}; this version reads formats ${FORMAT_WITH_LEVEL_LOG} to ${NEWEST_CLUSTER_VERSION}`,
    );
  }
  const id = unhex(record.clusterId);
  // Records from the earliest releases do not list the founding members. Use the flags, if they still produce the same
  // cluster ID.
  const first =
    clusterId(config.initialCluster, config.clusterToken) === id ? foundersIn(config, config.clusterToken) : [];
  const lineage = parseLineage(record);
  return {
    clusterId: id,
    memberId: unhex(record.memberId),
    // A record without a partition count belongs to a cluster with one partition.
    partitions: record.partitions ?? 1,
    grows: record.grows ?? false,
    joined: record.joined ?? false,
    members: record.members?.map((m) => ({ memberId: unhex(m.memberId), peerUrls: m.peerUrls })) ?? first,
    changed: record.changed ?? false,
    foundsRules: record.foundsRules ?? false,
    origin: record.origin ?? '',
    lineage,
    ...(format !== formatOf({ lineage }) && { format }),
    ...(Array.isArray(record.peerAddresses) && { peerAddresses: record.peerAddresses.map(String) }),
    ...(record.hasOldRecords === true && { hasOldRecords: true }),
    ...(typeof record.name === 'string' && { name: record.name }),
    ...(record.forcing === undefined ? {} : { forcing: record.forcing }),
    ...(record.forcingBump === undefined ? {} : { forcingBump: record.forcingBump }),
    ...(record.forcingFloor === undefined ? {} : { forcingFloor: record.forcingFloor }),
    ...(record.continuedAt === undefined ? {} : { continuedAt: record.continuedAt }),
    ...(record.proposedSkip === undefined ? {} : { proposedSkip: record.proposedSkip }),
  };
}
