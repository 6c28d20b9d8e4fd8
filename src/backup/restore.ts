// Creates the data directory of a member of a new cluster from a snapshot (docs/design/backup.md).
//
// Each member is restored independently from the same file. All members then have the same state at the same log index
// in each group, so the cluster needs no seed member and is consistent from the start.

import { createHash } from 'node:crypto';
import type {
  AbandonedRange,
  SnapshotBlock,
  SnapshotHead,
  SnapshotLease,
  SnapshotPlacement,
} from '../../proto/gen/snapshot.js';
import type { UserTable } from '../../proto/gen/users.js';
import { FIRST_PARTITION, homeOfLease, SlotMap, SYSTEM_GROUP } from '../../proto/slots.js';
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
import { features } from '../features.js';
import { limits } from '../limits.js';
import { firstConf } from '../multiraft/replica/open.js';
import { ENDED_LEASE, ttlSecondsOf } from '../mvcc/format/snapshot-lease.js';
import type { Layout } from '../mvcc/history/open-history.js';
import { ownerOf } from '../mvcc/state-machine-types.js';
import { type HistoryEnd, HistoryWriter } from '../mvcc/state-transfer.js';
import { CREATION_TERM } from '../placement/replicas/partition-groups.js';
import type { ConfState } from '../raft/raft-types.js';
import type { Disk, Runtime } from '../runtime/ports.js';
import { formsOf, LockedDirectory } from '../storage/locked-directory.js';
import type { LogStore } from '../storage/shared-log.js';
import type { StateStore } from '../storage/shared-state.js';
import { Stamps } from '../storage/stamps.js';
import { openStores, type Stores } from '../storage/stores.js';
import { type FirstLayout, firstLayout, type LayoutOptions } from './first-layout.js';
import { checkHasRoot, hashForRestore, withRootHash } from './root-password.js';
import type { SnapshotSource } from './snapshot-source.js';

export interface RestoreOptions extends Founding {
  /** Directory for the write-ahead log. Default: inside the data directory. */
  readonly walDir?: string | undefined;
  /** Encryption of the new data directory. */
  readonly encryption?: EncryptionConfig | undefined;
  /**
   * Number of partitions. 0 keeps the setting of the snapshot's cluster: the same number, or automatic partitioning.
   */
  readonly partitions: number;
  /** Added to the snapshot's revision, because clients may have seen later revisions than the snapshot has. */
  readonly bumpRevision: number;
  /**
   * Marks history as compacted at the newest revision, so that clients which resume a watch must read the keys again.
   */
  readonly markCompacted: boolean;
  /**
   * The revision at which the cluster continues, instead of `bumpRevision`. The revisions between the snapshot's and
   * this one count as compacted, and older history stays readable.
   */
  readonly continueAt?: number | undefined;
  /** Omits the snapshot's placement rules. Otherwise a restore keeps them, or fails. */
  readonly dropsPlacement?: boolean | undefined;
  /** Replaces root's password. All members must be given the same one. */
  readonly rootPassword?: string | undefined;
  /** Stops the restore, which then removes what it wrote and rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Called after each block with the revision that has been reached, and the snapshot's revision. */
  readonly onProgress?: ((revision: number, last: number) => void) | undefined;
}

export interface Restored {
  readonly identity: Identity;
  readonly revision: number;
  readonly keys: number;
  readonly leases: number;
  /** The snapshot's placement rules, whether they were kept or dropped. */
  readonly placement: readonly SnapshotPlacement[];
  /** What the snapshot lacks. */
  readonly missing: SnapshotHead['missing'];
}

/** Every group's log starts after this entry, which represents the snapshot. */
const BEGINNING = { index: 1, term: 1 };
type Beginning = typeof BEGINNING;
/**
 * The incarnation of every restored lease. A lease's incarnation is the log index of its grant; this value is unique
 * because no grant can be at the first index of a log (F6).
 */
const INCARNATION = 1;

/**
 * Added to the revision of the user table. A JWT contains the revision at which it was issued, and the original cluster
 * may have advanced past the snapshot. The bump also invalidates tokens without an `epoch` claim: those of releases
 * before 0.1.0 and of other issuers. [compat:data]
 */
const AUTH_REVISION_BUMP = 1_000_000_000;

const notEmpty = (flag: string, path: string): ConfigError =>
  new ConfigError(`${flag} "${path}" is not empty: choose another --${flag}, or move it away`);

/**
 * Restores the snapshot into `dataDir` and `walDir`, which must not contain a member's data. On failure, removes
 * everything that it wrote. Other programs' files are left alone. What an interrupted restore left is replaced. The
 * snapshot's routing rules apply unless `routingRules` is given. Rejects with ConfigError or CorruptionError.
 */
export async function restore(file: SnapshotSource, given: RestoreOptions, on: Runtime): Promise<Restored> {
  const blocks = file.blocks();
  try {
    // Read the head before creating any folder: most invalid files are detected by their first bytes.
    const head = (await blocks.next()).value?.head;
    invariant(head !== undefined, 'the snapshot has no header block');
    if (given.rootPassword !== undefined) checkHasRoot(head.users);
    return await restoreOpened({ file, head, blocks }, given, on);
  } finally {
    await blocks.return();
  }
}

interface OpenedSource {
  readonly file: SnapshotSource;
  readonly head: SnapshotHead;
  /** The blocks after the head. */
  readonly blocks: AsyncIterable<SnapshotBlock>;
}

/** The folders on these paths that do not exist yet, each before its parent. */
async function missingFolders(paths: readonly string[], disk: Disk): Promise<string[]> {
  const missing = new Set<string>();
  for (const path of paths) {
    for (let at = path; at !== '' && !(await disk.exists(at)); at = at.replace(/\/*[^/]+\/*$/, '')) missing.add(at);
  }
  return [...missing].sort((a, b) => b.length - a.length);
}

async function restoreOpened(source: OpenedSource, given: RestoreOptions, on: Runtime): Promise<Restored> {
  const { disk } = on;
  const { dataDir, walDir } = given;
  const hasMember = async (): Promise<boolean> =>
    (await disk.exists(identityFileIn(dataDir))) || isEtcdDataDir(given, disk);
  // Check before locking too, so that no lock folder is created in a directory that is then rejected.
  if (await hasMember()) throw notEmpty('data-dir', dataDir);
  const created = await missingFolders([...(walDir === undefined ? [] : [walDir]), `${dataDir}/member`], disk);
  const directory = await LockedDirectory.lock(given, disk);
  const removeCreated = async (): Promise<void> => {
    await directory.removeLocks();
    // Another process may have filled a WAL directory between the check above and the lock.
    for (const folder of created) if (!(await disk.hasLog(folder))) await disk.clear(folder);
  };
  try {
    if (await hasMember()) throw notEmpty('data-dir', dataDir);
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
  { file, head, blocks }: OpenedSource,
  given: RestoreOptions,
  on: Runtime,
  directory: LockedDirectory,
): Promise<Restored> {
  const { dataDir, encryption } = given;
  const stamps = new Stamps(directory);
  const grows = given.grows ?? (given.partitions === 0 && head.grows);
  const options = {
    ...given,
    routingRules: given.routingRules ?? head.routing?.rules,
    placement: given.dropsPlacement === true ? [] : (head.routing?.placement ?? []),
    grows,
    partitions: grows ? limits.partitionsGrownMax : given.partitions || head.partitions,
  };
  const folder = `${dataDir}/member`;
  await stamps.remove();
  const { disk, keys } = await openDisk(on, { encryption, ...dataIn(dataDir), isNested: directory.hasNestedStore });
  const runtime = { ...on, disk };
  const restored = await withStores(folder, runtime, async ({ log, state }) => {
    const loader = new SnapshotLoader(options, state, 'segments');
    await loader.load(head, blocks);
    const { rootPassword } = options;
    const rootHash = rootPassword === undefined ? undefined : await hashForRestore(rootPassword, file.digest, on);
    const users = head.users && rootHash !== undefined ? withRootHash(head.users, rootHash) : head.users;
    const figures = await loader.finish(head, users);
    const origin = originOf(file, head, options, rootHash);
    const continued = given.continueAt === undefined ? {} : { continuedAt: given.continueAt };
    const identity = { ...foundingIdentity(options, origin), restoredFormat: features.segments.since, ...continued };
    const conf = firstConf(identity.members.map(({ memberId }) => memberId));
    await loader.foundCreatedGroups(conf);
    for (const group of loader.groups) await beginLog(log, group, loader.beginningOf(group), conf);
    return { identity, ...figures, placement: head.routing?.placement ?? [], missing: head.missing };
  });
  // Reopening flushes LevelDB's own logs into synced tables, and checks every file once.
  await withStores(folder, runtime, async () => {});
  await stamps.renew(restored.identity, keys !== undefined, on.random);
  given.signal?.throwIfAborted();
  // Write the identity last: without it, no member can start from an incomplete restore.
  await writeIdentity(options, runtime, restored.identity);
  return restored;
}

/** Open tables are mapped into memory. Without this limit, a restore's resident memory would grow with the data. */
const OPEN_TABLES_MAX = 90;

async function withStores<T>(folder: string, runtime: Runtime, use: (stores: Stores) => Promise<T>): Promise<T> {
  const stores = await openStores(folder, runtime, { openTablesMax: OPEN_TABLES_MAX });
  try {
    return await use(stores);
  } finally {
    await stores.state.close().finally(() => stores.log.close());
  }
}

/**
 * A hash of the snapshot and the restore options, from which the new IDs are derived. It separates the new cluster from
 * the original one, and from members restored from another file or with other options, which would have different state
 * at the same log index.
 */
function originOf(
  file: SnapshotSource,
  head: SnapshotHead,
  options: LoadOptions,
  rootHash: string | undefined,
): string {
  const { partitions, grows, routingRules = [], bumpRevision, markCompacted, continueAt = head.revision } = options;
  const how = JSON.stringify([
    partitions,
    routingRules,
    bumpRevision,
    markCompacted,
    ...(grows === true ? ['grows'] : []),
    // Hash the bump of the user table's revision too, because releases before 0.1.0 restore users without it.
    // [compat:data]
    ...(head.users === undefined ? [] : [AUTH_REVISION_BUMP]),
    ...(rootHash === undefined ? [] : [rootHash]),
    ...(options.placement?.length ? ['placement'] : []),
    ...(continueAt === head.revision ? [] : [{ continueAt }]),
    // Members that a release before 0.2.0 has restored could keep the cluster at a version without segments.
    // [compat:data]
    'segments',
  ]);
  return createHash('sha256').update(file.digest).update(how).digest('hex').slice(0, 32);
}

async function beginLog(store: LogStore, group: number, first: Beginning, confState: ConfState): Promise<void> {
  const log = await store.openGroup(group);
  const hardState = { term: first.term, vote: 0n, commit: first.index };
  await new Promise<void>((resolve, reject) => {
    store.onFailure(reject);
    log.submit({ entries: [], hardState, snapshot: { ...first, confState, id: 0 } }, true, resolve);
  });
}

type LoadOptions = LayoutOptions &
  Pick<RestoreOptions, 'bumpRevision' | 'markCompacted' | 'continueAt' | 'signal' | 'onProgress'>;

/** The revisions of the new cluster. Throws ConfigError. */
function endOf(head: SnapshotHead, options: LoadOptions): { end: HistoryEnd; abandoned: AbandonedRange[] } {
  const { bumpRevision, markCompacted, continueAt } = options;
  const revision = continueAt ?? head.revision + bumpRevision;
  // Leave at least as many revisions for later writes as are skipped.
  if (!Number.isSafeInteger(revision + (revision - head.revision))) {
    const flag = continueAt === undefined ? `--bump-revision=${bumpRevision}` : `--continue-at=${continueAt}`;
    throw new ConfigError(`${flag} is too large: revisions must stay below 2^53, also after later writes`);
  }
  if (revision < head.revision) {
    throw new ConfigError(`--continue-at=${revision} is below the restored revision, ${head.revision}`);
  }
  const compactRevision = markCompacted ? revision : head.compactRevision;
  const ranges = [...head.abandoned, { after: head.revision, until: revision }];
  return {
    end: { revision, compactRevision, removedRevision: head.removedRevision, revisionBound: revision },
    abandoned: ranges.filter(({ after, until }) => until > Math.max(after, compactRevision)),
  };
}

/** Distributes the contents of a snapshot among the groups of the new cluster. Call `load`, then `finish`. */
export class SnapshotLoader {
  readonly #options: LoadOptions;
  readonly #state: Pick<StateStore, 'openGroup'>;
  readonly #stateLayout: Layout;
  readonly #layout: FirstLayout;
  readonly #slots: SlotMap;
  readonly #writers: HistoryWriter[] = [];
  readonly #leases = new Map<bigint, Omit<SnapshotLease, 'ID'>>();

  constructor(options: LoadOptions, state: Pick<StateStore, 'openGroup'>, stateLayout: Layout) {
    this.#stateLayout = stateLayout;
    this.#options = options;
    this.#state = state;
    this.#layout = firstLayout(options);
    const { table } = this.#layout;
    this.#slots = new SlotMap(options.partitions, table?.rules ?? [], table?.slots, table?.placed);
  }

  /** The numbers of all groups that were written. */
  get groups(): readonly number[] {
    const partitions = this.#writers.map((_, i) => i + FIRST_PARTITION);
    return this.#options.partitions === 1 ? partitions : [SYSTEM_GROUP, ...partitions];
  }

  /** The entry that represents the snapshot. A member discards a created group whose term is below CREATION_TERM (M14). */
  beginningOf(group: number): Beginning {
    return this.#isCreated(group) ? { ...BEGINNING, term: CREATION_TERM } : BEGINNING;
  }

  #isCreated(group: number): boolean {
    return this.#options.grows === true && group > FIRST_PARTITION;
  }

  /** Stores the voters of the groups of placement rules. The other groups get theirs at the member's first start. */
  async foundCreatedGroups(conf: ConfState): Promise<void> {
    for (const group of this.groups) if (this.#isCreated(group)) await this.#writer(group).writeConf(conf);
  }

  async load(head: SnapshotHead, blocks: AsyncIterable<SnapshotBlock>): Promise<void> {
    // Fail before the history is written.
    endOf(head, this.#options);
    for (let partition = FIRST_PARTITION; partition <= this.#layout.lastPartition; partition++) {
      this.#writers.push(
        new HistoryWriter(
          await this.#state.openGroup(partition),
          head.unconfirmed || head.missing.length > 0,
          this.#stateLayout,
        ),
      );
    }
    for await (const block of blocks) {
      this.#options.signal?.throwIfAborted();
      for (const lease of block.leases) this.#leases.set(lease.ID, lease);
      for (const event of block.events) {
        await this.#writer(this.#slots.partitionOf(event.kv?.key ?? Buffer.alloc(0))).add(event);
      }
      const newest = block.events.at(-1);
      if (newest !== undefined) this.#options.onProgress?.(newest.came || newest.kv?.modRevision || 0, head.revision);
    }
    await this.#writeLeases();
  }

  #writer(partition: number): HistoryWriter {
    return this.#writers[partition - FIRST_PARTITION] as HistoryWriter;
  }

  /**
   * Writes each lease to its home partition (the one that tracks its deadline), with a list of the other partitions
   * that have keys attached to it. Each of those gets a stub record of the lease (F1).
   */
  async #writeLeases(): Promise<void> {
    const holders = new Map<bigint, Set<number>>([...this.#leases.keys()].map((id) => [id, new Set()]));
    for (const [i, { leased }] of this.#writers.entries()) {
      for (const id of leased.values()) {
        if (!holders.has(id)) holders.set(id, new Set());
        holders.get(id)?.add(i + FIRST_PARTITION);
      }
    }
    for (const [id, all] of holders) {
      const { ending, owner, ownerRevision, ...ttl } = this.#leases.get(id) ?? ENDED_LEASE;
      const home = homeOfLease(id, this.#layout.table?.leaseHomes || this.#writers.length);
      const partitions = [...all].filter((partition) => partition !== home);
      const life = { id, incarnation: INCARNATION };
      const lease = {
        ...life,
        ttlSeconds: ttlSecondsOf(ttl),
        revoking: ending,
        partitions,
        owner: ownerOf(owner, ownerRevision),
      };
      await this.#writer(home).addLease(lease);
      for (const partition of partitions) await this.#writer(partition).addStub(life);
    }
  }

  async finish(
    head: SnapshotHead,
    userTable: UserTable | undefined,
  ): Promise<Omit<Restored, 'identity' | 'placement' | 'missing'>> {
    const { end, abandoned } = endOf(head, this.#options);
    const several = this.#options.partitions > 1;
    const system = several
      ? [new HistoryWriter(await this.#state.openGroup(SYSTEM_GROUP), false, this.#stateLayout)]
      : [];
    const all = [...system, ...this.#writers];
    const users = userTable && { ...userTable, revision: userTable.revision + AUTH_REVISION_BUMP };
    all[0]?.addAccess(users, head.limits);
    all[0]?.addAbandoned(abandoned);
    all[0]?.addPlacement(this.#layout.placement);
    let keys = 0;
    for (const [i, writer] of all.entries()) {
      writer.addRouting(this.#layout.table);
      await writer.finish(end, this.beginningOf(this.groups[i] as number));
      keys += writer.keyCount;
    }
    return { revision: end.revision, keys, leases: this.#leases.size };
  }
}
