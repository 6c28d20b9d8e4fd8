// Who a member is: 64-bit IDs derived from the configuration, as etcd derives them, and the record
// of them in the data directory.

import { createHash } from 'node:crypto';
import { Member } from '../proto/gen/rpc.js';
import { SLOTS } from '../proto/slots.js';
import { addressOf, type InitialMember, type NodeConfig } from './config.js';
import { ConfigError, CorruptionError, DAMAGE_REMEDY } from './errors.js';
import { limits } from './limits.js';
import { downgraded, type Lineage } from './multiraft/transport/lineage.js';
import { askToJoin, partitionsThere } from './placement/join.js';
import { formatRule, parseRules } from './placement/rules.js';
import type { Runtime } from './runtime/ports.js';

export interface KnownMember {
  readonly memberId: bigint;
  readonly peerUrls: readonly string[];
}

export interface Identity {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** Of those that the cluster may come to have, if it grows. */
  readonly partitions: number;
  /** It began with one partition that holds everything, and splits that as it grows. */
  readonly grows: boolean;
  /** It joined a cluster that others had founded. */
  readonly joined: boolean;
  /**
   * Of a founder: all founders, which is what the configuration of every group begins with; of one that joined: whom
   * it was told of.
   */
  readonly members: readonly KnownMember[];
  /** Members have come, gone or moved: the flags that it was founded with describe it no more. */
  readonly changed: boolean;
  /** A founder that was started with routing rules: the cluster is to begin with them. */
  readonly foundsRules: boolean;
  /** Names the snapshot that the cluster began with; empty: it began with nothing. */
  readonly origin: string;
  /** Which history of the cluster the data belongs to. Undefined: this release has not started the member yet. */
  readonly lineage?: Lineage | undefined;
}

/** What a cluster is founded by. */
export type Founding = Pick<
  NodeConfig,
  'name' | 'dataDir' | 'initialCluster' | 'clusterToken' | 'partitions' | 'grows' | 'routingRules'
>;

/** Raised when the layout of the data directory changes in a way that needs a migration. */
const FORMAT = 5;
/** As 5, while the member knows no incarnation: until then it can go back to the previous release as it is. */
export const FORMAT_WITHOUT_INCARNATION = 4;
/** As 4, without blocks of changes in the state. */
const FORMAT_WITHOUT_BLOCKS = 3;
/** As 3, with the log in a LevelDB: the first start takes it over. */
export const FORMAT_WITH_LEVEL_LOG = 2;
const FORMATS: readonly number[] = [FORMAT_WITH_LEVEL_LOG, FORMAT_WITHOUT_BLOCKS, FORMAT_WITHOUT_INCARNATION, FORMAT];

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

/** What IDs are made with: clusters that began differently have none in common, whatever their flags. */
const tokenOf = ({ clusterToken }: Founding, origin: string): string =>
  origin === '' ? clusterToken : `${clusterToken}\n${origin}`;

/** Identity of a founder by configuration. Throws ConfigError when this node is not among the initial members, or of too many partitions. */
export function foundingIdentity(config: Founding, origin: string): Identity {
  const token = tokenOf(config, origin);
  const { partitions, grows = partitions === 0 } = config;
  if (partitions > SLOTS) {
    throw new ConfigError(`--partitions: ${partitions} is too large: the keys have ${SLOTS} slots to be divided by`);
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

/** Asks the other founders first: the cluster may exist already, and this member may have been part of it and lost its data. */
async function newFounder(config: NodeConfig, runtime: Runtime): Promise<Identity> {
  const identity = foundingIdentity(config, '');
  const asker = { ...identity, peerUrls: ownEntry(config).peerUrls, dataDir: config.dataDir };
  const there = await partitionsThere({ ...asker, addresses: othersIn(config), runtime });
  return there === undefined || config.partitions !== 0 ? identity : { ...identity, ...there };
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

/** Asks the members that the configuration names. Rejects with ConfigError when none takes this node in. */
async function joiningIdentity(config: NodeConfig, runtime: Runtime): Promise<Identity> {
  const { peerUrls } = ownEntry(config);
  const { partitions } = config;
  const routingRules = config.routingRules && parseRules(config.routingRules.join()).map(formatRule);
  const answer = await askToJoin({ addresses: othersIn(config), peerUrls, partitions, routingRules, runtime });
  const { clusterId, memberId, members } = answer;
  const joined = { joined: true, changed: true, foundsRules: false, origin: '' };
  return { clusterId, memberId, partitions: answer.partitions, grows: answer.grows, members, ...joined };
}

/**
 * Who this member is: by the record in its data directory; at the first start by the configuration, or by what the
 * members of the cluster say that it joins, and then recorded. Rejects with ConfigError when nobody takes the node in,
 * or it has another number of partitions than it is told.
 */
export async function identify(config: NodeConfig, runtime: Runtime): Promise<Identity> {
  const file = identityFileIn(config.dataDir);
  const stored = await runtime.disk.readFile(file);
  if (stored !== undefined) {
    const identity = parse(file, stored, config);
    await checkNotRefused(config.dataDir, runtime);
    checkPartitions(config, identity);
    if (config.grows === true && !identity.grows)
      runtime.logger.warn(
        { dataDir: config.dataDir },
        `--partitions auto has no effect: this cluster was made with --partitions ${identity.partitions}, which can not change`,
      );
    const mixUp = mixUpIn(config, identity);
    if (mixUp !== undefined)
      runtime.logger.warn({ dataDir: config.dataDir }, `--initial-* flags are ignored: ${mixUp}`);
    return identity;
  }
  const joins = config.initialClusterState === 'existing';
  const identity = await (joins ? joiningIdentity(config, runtime) : newFounder(config, runtime));
  await writeIdentity(config, runtime, identity);
  return identity;
}

/** A data directory has it from the moment on in which it belongs to a member. */
export const identityFileIn = (dataDir: string): string => `${dataDir}/member/identity.json`;

/** Where a member has its data, for a disk that encrypts it. */
export const dataIn = (dataDir: string) => ({
  dataDir,
  stores: [`${dataDir}/member/state`],
  logs: [`${dataDir}/member/log`],
  files: [identityFileIn(dataDir)],
});

export function writeIdentity(config: Founding, runtime: Runtime, identity: Identity): Promise<void> {
  return runtime.disk.writeFile(identityFileIn(config.dataDir), Buffer.from(`${JSON.stringify(toRecord(identity))}\n`));
}

/**
 * Says that the data directory has this format, which it must have in all other respects. By default the newest: earlier releases refuse
 * it from then on, as what they know of it will be out of date. Only for whoever has locked it: another process may be one of those.
 * A format of an earlier release has no incarnation.
 */
export async function writeFormat(dataDir: string, runtime: Runtime, format?: number): Promise<void> {
  const file = identityFileIn(dataDir);
  const stored = await runtime.disk.readFile(file);
  if (stored === undefined) throw new ConfigError(`${dataDir} is not the data directory of a member`);
  const record = JSON.parse(Buffer.from(stored).toString('utf8')) as StoredIdentity;
  const known = record.lineage && parseLineage(record.lineage);
  const lineage = known !== undefined && (format ?? FORMAT) < FORMAT ? downgraded(known) : known;
  const next = { ...record, format: format ?? formatOf(lineage), lineage: lineage && lineageRecord(lineage) };
  if (JSON.stringify(next) === JSON.stringify(record)) return;
  await runtime.disk.writeFile(file, Buffer.from(`${JSON.stringify(next)}\n`));
}

/** From now on the flags of this member need not describe the cluster as it began. */
export async function recordChange(config: NodeConfig, runtime: Runtime, identity: Identity): Promise<void> {
  if (!identity.changed) await writeIdentity(config, runtime, { ...identity, changed: true });
}

const refusalFileIn = (dataDir: string): string => `${dataDir}/member/refused`;

/** The data is a second bootstrap of a cluster that still runs. It is kept, but no later start serves it. */
export const markRefused = (dataDir: string, { disk }: Runtime): Promise<void> =>
  disk.writeFile(refusalFileIn(dataDir), Buffer.alloc(0));

async function checkNotRefused(dataDir: string, { disk }: Runtime): Promise<void> {
  const file = refusalFileIn(dataDir);
  if (!(await disk.exists(file))) return;
  throw new ConfigError(
    `cluster incarnation mismatch: ${dataDir} holds a second bootstrap of a cluster that still counts on this member. Start the member with its original volume. If that is lost, replace the member with "kvctl member remove" and "kvctl member add", and start it with an empty data directory and --initial-cluster-state existing. To serve this data anyway, delete ${file}`,
  );
}

function checkPartitions({ partitions, dataDir }: NodeConfig, stored: Identity): void {
  if (partitions === 0 || (partitions === stored.partitions && !stored.grows)) return;
  throw new ConfigError(
    `${dataDir} was made with --partitions ${stored.grows ? 'auto' : stored.partitions}, which can not change: start it without --partitions ${partitions}, or copy the keys into a new cluster`,
  );
}

/**
 * The flags of a founder describe the cluster as it began. etcd ignores them once there is data, and so does this; what
 * they say all the same may be the sign of a data directory in the wrong place. Once the membership has changed they may
 * well say something else. Who was down meanwhile does not know that: then `--initial-cluster-state existing` says it.
 */
function mixUpIn(config: NodeConfig, stored: Identity): string | undefined {
  const token = tokenOf(config, stored.origin);
  const named = config.initialCluster.find((m) => memberId(m, token) === stored.memberId);
  if (named !== undefined && named.name !== config.name) {
    return `the data belongs to member ${hex(stored.memberId)}, which they call ${named.name}`;
  }
  if (stored.changed) return undefined;
  if (config.initialClusterState === 'existing') {
    // Nobody can have joined it while it was down.
    const isAlone = !stored.joined && stored.members.length === 1 && config.initialCluster.length > 1;
    if (!isAlone) return undefined;
    return `the data belongs to cluster ${hex(stored.clusterId)}, which has no other member: to join the one that they describe, start again without the data directory`;
  }
  const described = clusterId(config.initialCluster, token);
  if (described === stored.clusterId) return undefined;
  return `the data belongs to cluster ${hex(stored.clusterId)}, they describe cluster ${hex(described)}`;
}

const foundersIn = ({ initialCluster }: Founding, token: string): KnownMember[] =>
  initialCluster.map((m) => ({ memberId: memberId(m, token), peerUrls: m.peerUrls }));

/** What the member table begins with: of one that joined, nothing. They tell their names themselves. */
export const foundersOf = ({ joined, members }: Identity): Member[] =>
  joined ? [] : members.map((m) => ({ ...Member.empty(), ID: m.memberId, peerURLs: [...m.peerUrls] }));

const hex = (id: bigint): string => id.toString(16);
const unhex = (text: string): bigint => BigInt(`0x${text}`);

/** As the first versions had it, too: they knew no more than the first three. */
interface StoredIdentity extends Partial<Omit<Identity, 'clusterId' | 'memberId' | 'members' | 'lineage'>> {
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

const parseLineage = ({ incarnation, formerIncarnation, legacy, directories }: StoredLineage): Lineage => ({
  incarnation: unhex(incarnation),
  formerIncarnation: unhex(formerIncarnation),
  legacy,
  directories: new Map(directories.map(([member, directory]) => [unhex(member), unhex(directory)])),
});

const formatOf = (lineage: Lineage | undefined): number =>
  (lineage?.incarnation ?? 0n) === 0n ? FORMAT_WITHOUT_INCARNATION : FORMAT;

const toRecord = ({ origin, lineage, ...identity }: Identity): StoredIdentity => ({
  format: formatOf(lineage),
  ...identity,
  clusterId: hex(identity.clusterId),
  memberId: hex(identity.memberId),
  members: identity.members.map((m) => ({ memberId: hex(m.memberId), peerUrls: m.peerUrls })),
  ...(origin === '' ? {} : { origin }),
  ...(lineage === undefined ? {} : { lineage: lineageRecord(lineage) }),
});

const HEX = /^[0-9a-f]{1,16}$/;

const isWholeLineage = (lineage: StoredLineage): boolean =>
  HEX.test(lineage?.incarnation) &&
  HEX.test(lineage.formerIncarnation) &&
  typeof lineage.legacy === 'boolean' &&
  Array.isArray(lineage.directories) &&
  lineage.directories.every((pair) => HEX.test(pair?.[0]) && HEX.test(pair[1]));

const isWhole = ({ format, clusterId, memberId, members = [], lineage }: StoredIdentity): boolean =>
  (lineage === undefined ? format !== FORMAT : isWholeLineage(lineage)) &&
  HEX.test(clusterId) &&
  HEX.test(memberId) &&
  Array.isArray(members) &&
  members.every((m) => HEX.test(m?.memberId) && Array.isArray(m.peerUrls));

function parse(file: string, bytes: Uint8Array, config: NodeConfig): Identity {
  let record: StoredIdentity | undefined;
  try {
    record = { ...JSON.parse(Buffer.from(bytes).toString('utf8')) };
  } catch {
    // The same error as for a record that lacks a field.
  }
  if (record === undefined || !isWhole(record)) {
    throw new CorruptionError(file, 0, 'not a readable identity record', DAMAGE_REMEDY);
  }
  const { format } = record;
  if (!FORMATS.includes(format)) {
    throw new ConfigError(
      `${file} has data format ${format}; this version reads formats ${FORMAT_WITH_LEVEL_LOG} to ${FORMAT}`,
    );
  }
  const id = unhex(record.clusterId);
  // Records of the first versions do not name the founders: the flags do, if they are still those of the first start.
  const first =
    clusterId(config.initialCluster, config.clusterToken) === id ? foundersIn(config, config.clusterToken) : [];
  return {
    clusterId: id,
    memberId: unhex(record.memberId),
    // Where no record says how many there are, there is one.
    partitions: record.partitions ?? 1,
    grows: record.grows ?? false,
    joined: record.joined ?? false,
    members: record.members?.map((m) => ({ memberId: unhex(m.memberId), peerUrls: m.peerUrls })) ?? first,
    changed: record.changed ?? false,
    foundsRules: record.foundsRules ?? false,
    origin: record.origin ?? '',
    lineage: record.lineage && parseLineage(record.lineage),
  };
}
