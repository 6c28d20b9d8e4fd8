// Creates the data directory of a member of a new cluster from a snapshot (docs/design/backup.md).
//
// Each member is restored independently from a snapshot with the same contents, and writes only its own partitions. A group's replicas then
// have the same state at the same log index, so the cluster needs no seed member and is consistent from the start.

import { createHash } from 'node:crypto';
import { FactorSource, MemberRecords, Placement } from '../../proto/gen/placement.js';
import { RoutingTable } from '../../proto/gen/routing.js';
import type {
  AbandonedRange,
  SnapshotBlock,
  SnapshotHead,
  SnapshotMember,
  SnapshotPlacement,
} from '../../proto/gen/snapshot.js';
import type { EncryptionConfig } from '../config.js';
import { isEtcdDataDir } from '../data-directory/data-directory.js';
import {
  dataIn,
  type Founding,
  foundingIdentity,
  type Identity,
  identityFileIn,
  writeIdentity,
} from '../data-directory/member-identity.js';
import { hasUnfinishedRestore, markRestore, restoreMarkerIn } from '../data-directory/unfinished-restore.js';
import { keyFileIn, openDisk } from '../disk/encryption/open-disk.js';
import { ConfigError, invariant } from '../errors.js';
import { giveUp } from '../multiraft/replica/reconcile.js';
import { firstConf, sortedIds } from '../raft/conf-change.js';
import type { ConfState } from '../raft/raft-types.js';
import type { Disk, Runtime } from '../runtime/ports.js';
import { formsOf, LockedDirectory } from '../storage/locked-directory.js';
import type { LogStore } from '../storage/shared-log.js';
import { Stamps } from '../storage/stamps.js';
import { openStores, type Stores } from '../storage/stores.js';
import type { KnownHistory } from './continuation.js';
import { failingWithLog } from './offline/stopped-members.js';
import { ContentDigest } from './restoring/content-digest.js';
import { continueByClock } from './restoring/continue-by-clock.js';
import { type Beginning, endOf, type RevisionOptions, SnapshotLoader } from './restoring/loader.js';
import { type DataSizes, measure } from './restoring/measure.js';
import { fullestOf, type MemberOptions, type RestorePlan, RestorePlanner } from './restoring/plan.js';
import { checkDisk, checkQuota, type SpaceCheckOptions } from './restoring/space-check.js';
import { checkHasRoot, checkRootIsKnown, hashForRestore, withRootHash } from './root-password.js';
import { type SnapshotSource, withHead } from './snapshot-source.js';
import { restoredState } from './standby/pairs.js';

export interface RestoreOptions extends Founding, RevisionOptions, MemberOptions, SpaceCheckOptions {
  /**
   * Continues at the revision of the clock, in place of `bumpRevision` and `continueAt`. The value is what the records of
   * earlier recoveries and the backup say.
   */
  readonly continuesByClock?: KnownHistory | undefined;
  /** Directory for the write-ahead log. Default: inside the data directory. */
  readonly walDir?: string | undefined;
  /** Encryption of the new data directory. */
  readonly encryption?: EncryptionConfig | undefined;
  /**
   * Number of partitions. 0 keeps the setting of the snapshot's cluster: the same number, or automatic partitioning.
   */
  readonly partitions: number;
  /** Omits the snapshot's placement rules. Otherwise a restore keeps them, or fails. */
  readonly dropsPlacement?: boolean | undefined;
  /** Replaces root's password. All members must be given the same one. */
  readonly rootPassword?: string | undefined;
  /** Stops the restore, which then removes what it wrote and rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Called after each block with the revision that has been reached, and the snapshot's. Measuring counts as the first half. */
  readonly onProgress?: ((revision: number, last: number) => void) | undefined;
}

export interface Restored {
  readonly identity: Identity;
  /** The revision of the snapshot. */
  readonly revision: number;
  /** The revision at which the cluster continues, unless it takes another member's proposal. */
  readonly continuesAt: number;
  /** The partitions that have a group, and those of them that this member holds. */
  readonly partitions: readonly number[];
  readonly held: readonly number[];
  /** The zone and the region in which this member is expected. */
  readonly member: SnapshotMember;
  /** The keys in `held`. */
  readonly keys: number;
  readonly leases: number;
  /** The snapshot's placement rules, whether they were kept or dropped. */
  readonly placement: readonly SnapshotPlacement[];
  /** The kept rules in whose regions no member is known to be. Any member may hold their keys. */
  readonly unmetPlacement: readonly SnapshotPlacement[];
  /** What the snapshot lacks. */
  readonly missing: SnapshotHead['missing'];
}

const notEmpty = (flag: string, path: string): ConfigError =>
  new ConfigError(`${flag} "${path}" is not empty: choose another --${flag}, or move it away`);

/**
 * Restores the snapshot into `dataDir` and `walDir`, which must not contain a member's data. On failure, removes
 * everything that it wrote. Other programs' files are left alone. What an interrupted restore left is replaced. The
 * snapshot's routing rules apply unless `routingRules` is given. Rejects with ConfigError or CorruptionError.
 */
export async function restore(file: SnapshotSource, given: RestoreOptions, on: Runtime): Promise<Restored> {
  // Read the head before creating any folder: most invalid files are detected by their first bytes.
  return withHead(file, async (head, blocks) => {
    if (given.rootPassword !== undefined) checkHasRoot(head.users);
    else checkRootIsKnown(head.users);
    // Check before locking too, so that no lock folder is created in a directory that is then rejected.
    await refuseMember(given, on.disk);
    const options = { ...resolved(given, head), ...continuationOf(given, head, on) };
    const { compactRevision } = endOf(head, options).end;
    const planner = new RestorePlanner(head, options);
    const digest = new ContentDigest();
    digest.add({ head, leases: [], events: [] });
    const firstPass = watched(digested(blocks, digest), head, options, [0, file.again ? 0.5 : 1]);
    const isEncrypted = given.encryption !== undefined;
    const sizes = file.again && (await measure(firstPass, planner.preferred, compactRevision, isEncrypted));
    const plan = planner.plan(sizes);
    checkQuota(fullestOf(plan), planner.quotaBytes, Boolean(given.quotaBytes), options);
    const rest = sizes ? watched(readAgain(file, digest), head, options, [0.5, 1]) : firstPass;
    return restorePlanned({ digest, head, blocks: rest, planner, plan, sizes }, options, on);
  });
}

type Blocks = AsyncIterable<SnapshotBlock>;
type PlannedOptions = RestoreOptions & { readonly proposedSkip?: AbandonedRange };

/** Throws ConfigError if the clock is wrong. */
function continuationOf(
  given: RestoreOptions,
  head: SnapshotHead,
  { clock }: Runtime,
): Pick<PlannedOptions, 'continueAt' | 'proposedSkip'> {
  const { continuesByClock: recorded, initialCluster, warn } = given;
  if (recorded === undefined) return {};
  const { warning, ...continuation } = continueByClock(head, recorded, initialCluster.length === 1, clock.wallMs());
  if (warning !== undefined) warn?.(warning);
  return continuation;
}

interface PlannedSource {
  /** Complete once `blocks` have been read. */
  readonly digest: ContentDigest;
  readonly head: SnapshotHead;
  readonly blocks: Blocks;
  readonly planner: RestorePlanner;
  readonly plan: RestorePlan;
  /** Undefined if the source was not measured. */
  readonly sizes: DataSizes | undefined;
}

/** Fills in what the options leave to the snapshot. Throws ConfigError if they describe no member. */
function resolved(given: RestoreOptions, head: SnapshotHead): RestoreOptions & { readonly grows: boolean } {
  const grows = given.grows ?? (given.partitions === 0 && head.grows);
  const { partitions } = foundingIdentity({ ...given, grows, partitions: given.partitions || head.partitions }, '');
  const rules = head.routing?.rules.length ? head.routing.rules : undefined;
  return { ...given, routingRules: given.routingRules ?? rules, grows, partitions };
}

/** Stops when the restore is interrupted, and reports the blocks as the progress between two fractions of the whole. */
async function* watched(
  blocks: Blocks,
  head: SnapshotHead,
  options: RestoreOptions,
  [from, to]: readonly [number, number],
): Blocks {
  for await (const block of blocks) {
    options.signal?.throwIfAborted();
    yield block;
    const newest = block.events.at(-1);
    if (newest === undefined) continue;
    const revision = newest.came || newest.kv?.modRevision || 0;
    options.onProgress?.(Math.floor(from * head.revision + (to - from) * revision), head.revision);
  }
}

async function* digested(blocks: Blocks, digest: ContentDigest): Blocks {
  for await (const block of blocks) {
    digest.add(block);
    yield block;
  }
}

async function* readAgain(file: SnapshotSource, first: ContentDigest): Blocks {
  const second = await file.again?.();
  invariant(second !== undefined, 'the source cannot be read twice');
  const digest = new ContentDigest();
  yield* digested(second.blocks(), digest);
  if (!digest.value.equals(first.value)) throw new ConfigError('the snapshot changed while it was read: restore again');
}

async function refuseMember(given: RestoreOptions, disk: Disk): Promise<void> {
  const hasMember = (await disk.exists(identityFileIn(given.dataDir))) || (await isEtcdDataDir(given, disk));
  if (hasMember) throw notEmpty('data-dir', given.dataDir);
}

/** The folders on these paths that do not exist yet, each before its parent. */
async function missingFolders(paths: readonly string[], disk: Disk): Promise<string[]> {
  const missing = new Set<string>();
  for (const path of paths) {
    for (let at = path; at !== '' && !(await disk.exists(at)); at = at.replace(/\/*[^/]+\/*$/, '')) missing.add(at);
  }
  return [...missing].sort((a, b) => b.length - a.length);
}

async function restorePlanned(source: PlannedSource, given: PlannedOptions, on: Runtime): Promise<Restored> {
  const { disk } = on;
  const { dataDir, walDir } = given;
  const created = await missingFolders([...(walDir === undefined ? [] : [walDir]), `${dataDir}/member`], disk);
  const directory = await LockedDirectory.lock(given, disk);
  const removeCreated = async (): Promise<void> => {
    await directory.removeLocks();
    // Another process may have filled a WAL directory between the check above and the lock.
    for (const folder of created) if (!(await disk.hasLog(folder))) await disk.clear(folder);
  };
  try {
    await refuseMember(given, disk);
    if (await hasUnfinishedRestore(given, disk)) {
      // Another member may have started to use the WAL directory since.
      await new Stamps(directory).refuseForeign();
      await removeMember(directory);
    }
    const found = await directory.findData();
    if (found !== undefined) {
      await removeCreated();
      throw found.isInWalDir ? notEmpty('wal-dir', found.place) : notEmpty('data-dir', dataDir);
    }
    try {
      await checkDisk(source.plan.storedBytes.get(given.name) ?? 0, source.sizes?.diskShare, given);
      // A first start that failed to join may have left an encryption key file.
      await disk.remove(keyFileIn(dataDir));
      await markRestore(given, disk);
      const restored = await fill(source, given, { ...on, disk: directory.disk }, directory);
      await disk.remove(restoreMarkerIn(dataDir));
      return restored;
    } catch (error) {
      await removeMember(directory);
      await removeCreated();
      throw error;
    }
  } finally {
    await directory.release();
  }
}

/** Removes the identity file first and the marker last, so that no member can start from partly removed data. */
async function removeMember(directory: LockedDirectory): Promise<void> {
  const { disk, dataDir, log, state } = directory;
  await disk.remove(identityFileIn(dataDir));
  for (const folder of [...formsOf(state), ...formsOf(log)]) await disk.clear(folder);
  await new Stamps(directory).remove();
  await disk.remove(keyFileIn(dataDir));
  await disk.remove(restoreMarkerIn(dataDir));
}

async function fill(
  source: PlannedSource,
  options: PlannedOptions,
  on: Runtime,
  directory: LockedDirectory,
): Promise<Restored> {
  const { dataDir, encryption } = options;
  const stamps = new Stamps(directory);
  const folder = `${dataDir}/member`;
  await stamps.remove();
  const { disk, keys } = await openDisk(on, { encryption, ...dataIn(dataDir), isNested: directory.hasNestedStore });
  const runtime = { ...on, disk };
  const restored = await withStores(folder, runtime, (stores) => writeGroups(source, options, stores, on));
  // Reopening flushes LevelDB's own logs into synced tables, and checks every file once.
  await withStores(folder, runtime, async () => {});
  await stamps.renew(restored.identity, keys !== undefined, on.random);
  options.signal?.throwIfAborted();
  // Write the identity last: without it, no member can start from an incomplete restore.
  await writeIdentity(options, runtime, restored.identity);
  return restored;
}

async function writeGroups(
  source: PlannedSource,
  options: PlannedOptions,
  { log, state }: Stores,
  on: Runtime,
): Promise<Restored> {
  const { digest, head, planner, plan } = source;
  const { layout, holders } = plan;
  const { name, rootPassword, continueAt, proposedSkip } = options;
  const held = layout.groups.filter((partition) => holders.get(partition)?.includes(name));
  const loader = new SnapshotLoader({ ...options, head, layout, held }, state);
  await loader.load(source.blocks);
  const rootHash = rootPassword === undefined ? undefined : await hashForRestore(rootPassword, digest.value, on);
  const users = head.users && rootHash !== undefined ? withRootHash(head.users, rootHash) : head.users;
  const origin = originOf(source, options, rootHash);
  const continuedAt = proposedSkip?.until ?? continueAt;
  const identity = { ...foundingIdentity(options, origin), continuedAt, proposedSkip };
  const { placement, members } = tablesOf(source, options, origin);
  const failover = restoredState(head);
  const { bytes, revision, ...figures } = await loader.finish({ users, placement, members, failover });
  // The head of a source that was not measured may have no sizes.
  if (fullestOf(plan) <= planner.quotaBytes) checkQuota(bytes, planner.quotaBytes, false, options);
  await failingWithLog(log, async () => {
    for (const group of loader.groups) {
      const voters = placement.partitions.find(({ partition }) => partition === group)?.voters;
      const conf = firstConf(voters ?? identity.members.map(({ memberId }) => memberId));
      // The system group gets its voters with the member table, at the first start.
      if (group !== loader.systemGroup) await loader.writeConf(group, conf);
      await beginLog(log, group, loader.beginningOf(group), conf);
    }
    // Without the mark of a discarded replica, the first start would bootstrap these groups with no keys.
    for (const group of layout.groups)
      if (!held.includes(group)) await giveUp(await log.openGroup(group), await state.openGroup(group), undefined);
  });
  return {
    ...figures,
    revision: head.revision,
    continuesAt: continuedAt ?? revision,
    identity,
    partitions: layout.groups,
    held,
    member: planner.members.find((member) => member.name === name) as SnapshotMember,
    placement: head.routing?.placement ?? [],
    unmetPlacement: planner.unmet,
    missing: head.missing,
  };
}

/** The plan as the system group stores it, with the member IDs that `origin` gives. */
function tablesOf({ head, planner, plan }: PlannedSource, options: RestoreOptions, origin: string) {
  const { members: founders } = foundingIdentity(options, origin);
  const ids = new Map(options.initialCluster.map(({ name }, i) => [name, founders[i]?.memberId]));
  const idOf = (name: string): bigint => ids.get(name) as bigint;
  const { replicationFactor } = planner;
  const factorSource = options.replicationFactor ? FactorSource.OPERATOR : FactorSource.RESTORED;
  const placement = {
    ...(replicationFactor > 0 && { replicationFactor, factorSource }),
    partitions: [...plan.holders].map(([partition, names]) => ({ partition, voters: sortedIds(names.map(idOf)) })),
    sequencerRegion: options.dropsPlacement === true ? undefined : head.routing?.sequencerRegion || undefined,
  };
  // The locations keep replicas from moving while the members start. A member cannot change a recorded region that
  // placement rules rely on (L2), so with such rules a region that is only presumed is left out.
  const records = planner.members.map(({ name, zone, region }) => {
    const isRecorded = plan.layout.placed.length === 0 || options.memberRegions?.has(name) === true;
    return { memberId: idOf(name), zone, region: isRecorded ? region : '' };
  });
  return { placement, members: records.filter(({ zone, region }) => zone !== '' || region !== '') };
}

/** Each open table keeps its index and filter in memory. Without this limit, a restore's memory would grow with the data. */
const OPEN_TABLES_MAX = 90;

async function withStores<T>(folder: string, runtime: Runtime, use: (stores: Stores) => Promise<T>): Promise<T> {
  const stores = await openStores(folder, runtime, OPEN_TABLES_MAX);
  try {
    return await use(stores);
  } finally {
    await stores.state.close().finally(() => stores.log.close());
  }
}

/**
 * A hash of the snapshot's contents, the options and the plan, from which the new IDs are derived. It separates the new cluster from
 * the original one, and from members restored from other contents or with other options, which would have different state
 * at the same log index.
 */
function originOf(source: PlannedSource, options: PlannedOptions, rootHash: string | undefined): string {
  const { digest, head, plan } = source;
  const { partitions, grows, bumpRevision, markCompacted, continueAt = head.revision } = options;
  const { placement, members } = tablesOf(source, options, '');
  const tables = [
    RoutingTable.encode(plan.layout.table ?? {}),
    Placement.encode(placement),
    MemberRecords.encode({ records: members }),
  ].map((table) => Buffer.from(table).toString('hex'));
  const how = JSON.stringify([
    ...[partitions, grows, bumpRevision, markCompacted, continueAt, rootHash, tables],
    // A member without a proposal could serve before the cluster has skipped.
    ...(options.proposedSkip === undefined ? [] : ['proposed']),
    ...(head.completeRevision === 0 ? [] : endOf(head, options).abandoned),
  ]);
  return createHash('sha256').update(digest.value).update(how).digest('hex').slice(0, 32);
}

async function beginLog(store: LogStore, group: number, first: Beginning, confState: ConfState): Promise<void> {
  const log = await store.openGroup(group);
  const hardState = { term: first.term, vote: 0n, commit: first.index };
  await new Promise<void>((resolve) => {
    log.submit({ entries: [], hardState, snapshot: { ...first, confState, id: 0 } }, true, resolve);
  });
}
