// Brings the data of a stopped member to the cluster version and the only layout that a node serves (docs/design/storage.md).
// Every step can be repeated, so any start completes an interrupted migration.

import { bytesText } from '../bytes.js';
import type { NodeConfig } from '../config.js';
import type { ClosedStores } from '../data-directory/data-directory.js';
import {
  formatOf,
  hasOldVersion,
  type Identity,
  systemGroupOf,
  withOldestVersion,
  writeIdentity,
} from '../data-directory/member-identity.js';
import { ConfigError } from '../errors.js';
import { OLDEST_CLUSTER_VERSION } from '../features.js';
import { limits } from '../limits.js';
import { getCounters } from '../mvcc/format/state-records.js';
import { openStateStore, type StateStore } from '../storage/shared-state.js';
import type { GroupState, StateGeneration } from '../storage/storage-types.js';
import { hasBlockPages, migrateBlockPages } from './block-pages.js';
import { hasLevelLog, migrateLog } from './level-log.js';
import { migrateState } from './old-state.js';
import {
  convertToSegments,
  hasOldLayout,
  hasSegments,
  removeUnusedLayout,
  uncountedKeys,
} from './records/conversion.js';
import { afterQuorum, refuseOldMembers } from './upgrade-quorum.js';

export interface MigrationOptions {
  readonly config: NodeConfig;
  readonly signal?: AbortSignal | undefined;
  /** Runs work that can outlast a liveness probe. */
  whileServingProbes<T>(work: () => Promise<T>): Promise<T>;
}

/** A directory gets this format only from release 0.4.0 or later, which converts and counts at its start. */
const CHECKED_FORMAT = 9;
/** With this first index of its log, a state removes none of its other generations. */
const UNKNOWN_LOG = Number.POSITIVE_INFINITY;

/** Resolves to the identity to start with. Rejects with ConfigError, with CorruptionError, or with the reason of `signal`. */
export async function migrateOldData(
  identity: Identity,
  closed: ClosedStores,
  options: MigrationOptions,
): Promise<Identity> {
  const { directory, runtime } = closed;
  const { config } = options;
  if (hasOldVersion(identity)) await refuseOldMembers(identity, { config, runtime });
  else if (
    identity.hasOldRecords !== true &&
    !(await hasLevelLog(config.dataDir, runtime.disk)) &&
    !(await hasBlockPages(directory))
  )
    return identity;
  // Even if nothing needs converting, counting the keys of a large member takes long.
  return options.whileServingProbes(() => new OldData(identity, { ...options, ...closed }).migrate());
}

interface Partition {
  readonly state: GroupState;
  readonly disk: StateGeneration;
}

class OldData {
  #identity: Identity;
  readonly #options: MigrationOptions & ClosedStores;
  #store: StateStore | undefined;
  #withRecords: Partition[] = [];
  #miscounted: Partition[] = [];

  constructor(identity: Identity, options: MigrationOptions & ClosedStores) {
    this.#identity = identity;
    this.#options = options;
  }

  async migrate(): Promise<Identity> {
    try {
      const system = await this.#examine();
      // An interrupted conversion may hold the space that it needs.
      if (hasOldVersion(this.#identity) && this.#identity.hasOldRecords !== true)
        for (const partition of this.#withRecords)
          if (!hasSegments(partition.disk)) await this.#requireSpace(partition);
      // Nothing has been changed up to the quorum, so the release that wrote the directory can still start on it.
      await afterQuorum(
        () => this.#identity,
        system,
        this.#options,
        () => this.#change(),
      );
      return this.#identity;
    } finally {
      await this.#close();
    }
  }

  async #change(): Promise<void> {
    const { config, directory, isEncrypted, runtime } = this.#options;
    if (hasOldVersion(this.#identity)) await this.#raise();
    await migrateLog(config.dataDir, runtime.disk);
    if (await hasBlockPages(directory)) {
      await this.#close();
      await migrateBlockPages(directory, isEncrypted);
      if (this.#identity.hasOldRecords === true) await this.#examine();
    }
    if (this.#identity.hasOldRecords === true) await this.#convertAll();
  }

  /** Opens the state, finds the partitions that need work, and returns the state of the system group. It reads no block file. */
  async #examine(): Promise<GroupState> {
    const { config, runtime } = this.#options;
    const store = await openStateStore(runtime, `${config.dataDir}/member/state`);
    [this.#store, this.#withRecords, this.#miscounted] = [store, [], []];
    const states: GroupState[] = [];
    const mustCount = formatOf(this.#identity) < CHECKED_FORMAT || this.#identity.hasOldRecords === true;
    for (let group = systemGroupOf(this.#identity); group <= this.#identity.partitions; group++) {
      const state = await store.openGroup(group, UNKNOWN_LOG);
      const disk = state.hold();
      states.push(state);
      if (await hasOldLayout(disk)) this.#withRecords.push({ state, disk });
      if (mustCount && hasSegments(disk) && (await uncountedKeys(disk)) > 0) this.#miscounted.push({ state, disk });
    }
    return states[0] as GroupState;
  }

  async #close(): Promise<void> {
    const store = this.#store;
    this.#store = undefined;
    await store?.close();
  }

  /** The mark of the remaining work is written with the format, which would otherwise hide that work from the next start. */
  async #raise(): Promise<void> {
    const fields = { from: formatOf(this.#identity), to: OLDEST_CLUSTER_VERSION };
    const hasWork = this.#withRecords.length + this.#miscounted.length > 0;
    await this.#record({ ...withOldestVersion(this.#identity), ...(hasWork && { hasOldRecords: true }) });
    this.#options.runtime.logger.warn(fields, 'raised the data format; releases before 0.6.0 no longer open this data');
  }

  async #convertAll(): Promise<void> {
    const { runtime, signal } = this.#options;
    const { logger, clock } = runtime;
    const startMs = clock.monotonicMs();
    for (const partition of this.#withRecords) {
      const { state, disk } = partition;
      logger.info({ group: state.group, bytes: getCounters(disk).sizeBytes }, 'converting the data to segments');
      await removeUnusedLayout(disk);
      if (!hasSegments(disk)) await this.#makeSpace(partition);
      await convertToSegments(disk, signal);
    }
    for (const partition of this.#miscounted) {
      await this.#makeSpace(partition);
      await migrateState(partition.state, logger);
    }
    for (const { state } of [...this.#withRecords, ...this.#miscounted]) await state.sync();
    logger.info({}, 'freeing the disk space of the old records');
    await this.#freeOldRecords();
    await this.#record({ hasOldRecords: undefined });
    logger.info({ durationMs: Math.round(clock.monotonicMs() - startMs) }, 'converted the data to segments');
  }

  /** LevelDB would keep the deleted records for ever, because nothing is written near them any more. */
  async #freeOldRecords(): Promise<void> {
    await this.#store?.compactAll();
  }

  /** What an earlier partition or attempt has left may be the space that is missing. */
  async #makeSpace(partition: Partition): Promise<void> {
    if ((await this.#missingBytes(partition)) === 0) return;
    await this.#freeOldRecords();
    await this.#requireSpace(partition);
  }

  async #requireSpace(partition: Partition): Promise<void> {
    const bytes = await this.#missingBytes(partition);
    if (bytes === 0) return;
    throw new ConfigError(
      `the data in ${this.#options.config.dataDir} must be converted, which takes a second copy of partition ${partition.state.group}: free another ${bytesText(bytes)} on its disk, and start the member again`,
    );
  }

  async #missingBytes({ disk }: Partition): Promise<number> {
    const { space } = this.#options;
    const { sizeBytes, keyCount } = getCounters(disk);
    // Uncompressed, segments have all changes and a record for each key. Compressed, they are smaller than the records.
    const uncompressedBytes = sizeBytes + Math.min(sizeBytes, keyCount * limits.inlineValueBytesMax);
    return Math.max(0, Math.min(uncompressedBytes, await space.usedBytes()) - (await space.spareBytes()));
  }

  async #record(change: Partial<Identity>): Promise<void> {
    const identity = { ...this.#identity, ...change };
    await writeIdentity(this.#options.config, this.#options.runtime, identity);
    this.#identity = identity;
  }
}
