// Brings the data of a cluster version that is too old to the version and the only layout that a node serves, before the node
// opens it (docs/design/membership.md). Every step can be repeated, so any start completes an interrupted conversion.

import { systemGroupOf } from '../../backup/offline/stopped-replica.js';
import { bytesText } from '../../bytes.js';
import type { NodeConfig } from '../../config.js';
import type { DiskSpace } from '../../data-directory/data-directory.js';
import {
  formatOf,
  hasOldVersion,
  type Identity,
  withOldestVersion,
  writeIdentity,
} from '../../data-directory/member-identity.js';
import { UPGRADING } from '../../errors/waiting-reasons.js';
import { ConfigError } from '../../errors.js';
import { OLDEST_CLUSTER_VERSION } from '../../features.js';
import { limits } from '../../limits.js';
import {
  convertToSegments,
  hasRecords,
  hasSegments,
  removeUnusedLayout,
  uncountedKeys,
} from '../../mvcc/compat/conversion.js';
import { getCounters } from '../../mvcc/format/state-records.js';
import { openMvcc } from '../../mvcc/state-machine.js';
import { NO_NODE } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import type { ListenerDeps } from '../../server/server.js';
import { openStateStore, type StateStore } from '../../storage/shared-state.js';
import type { GroupState, StateGeneration } from '../../storage/storage-types.js';
import { whileServingProbes } from '../waiting-listeners.js';
import { afterQuorum, refuseOldMembers } from './upgrade-quorum.js';

export interface OldDataOptions extends Pick<ListenerDeps, 'createFront'> {
  readonly config: NodeConfig;
  readonly runtime: Runtime;
  readonly space: DiskSpace;
  readonly signal?: AbortSignal;
}

/** A directory gets this format only from release 0.4.0 or later, which converts and counts at its start. */
const CHECKED_FORMAT = 9;
/** With this first index of its log, a state removes none of its other generations. */
const UNKNOWN_LOG = Number.POSITIVE_INFINITY;

/** Whether a state may have the defect of release 0.2.0 that `uncountedKeys` finds. */
export const mayBeMiscounted = (identity: Identity): boolean => formatOf(identity) < CHECKED_FORMAT;

/**
 * Resolves to the identity to start with. The caller holds the directory lock, and has no store open. Rejects with
 * ConfigError, with CorruptionError, or with the reason of `signal`.
 */
export async function convertOldData(identity: Identity, options: OldDataOptions): Promise<Identity> {
  if (!hasOldVersion(identity) && identity.hasOldRecords !== true) return identity;
  const { config, runtime, createFront } = options;
  if (hasOldVersion(identity)) await refuseOldMembers(identity, options);
  const store = await openStateStore(runtime, `${config.dataDir}/member/state`);
  try {
    // Even if nothing needs converting, counting the keys of a large member can outlast a liveness probe.
    return await whileServingProbes(config, { createFront, logger: runtime.logger }, UPGRADING, () =>
      new OldData(identity, store, options).convert(),
    );
  } finally {
    await store.close();
  }
}

interface Partition {
  readonly state: GroupState;
  readonly disk: StateGeneration;
}

class OldData {
  #identity: Identity;
  readonly #store: StateStore;
  readonly #options: OldDataOptions;
  readonly #withRecords: Partition[] = [];
  readonly #miscounted: Partition[] = [];

  constructor(identity: Identity, store: StateStore, options: OldDataOptions) {
    this.#identity = identity;
    this.#store = store;
    this.#options = options;
  }

  async convert(): Promise<Identity> {
    const system = await this.#examine();
    const isOld = hasOldVersion(this.#identity);
    // An interrupted conversion may hold the space that it needs.
    if (isOld && this.#identity.hasOldRecords !== true)
      for (const partition of this.#withRecords) if (!hasSegments(partition.disk)) await this.#requireSpace(partition);
    // Nothing has been changed up to the quorum, so the release that wrote the directory can still start on it.
    await afterQuorum(
      () => this.#identity,
      system,
      this.#options,
      async () => {
        if (isOld) await this.#raise();
        if (this.#identity.hasOldRecords === true) await this.#convertAll();
      },
    );
    return this.#identity;
  }

  /** Finds the partitions that need work, and returns the state of the system group. */
  async #examine(): Promise<GroupState> {
    const states: GroupState[] = [];
    const mustCount = mayBeMiscounted(this.#identity) || this.#identity.hasOldRecords === true;
    for (let group = systemGroupOf(this.#identity); group <= this.#identity.partitions; group++) {
      const state = await this.#store.openGroup(group, UNKNOWN_LOG);
      const disk = state.hold();
      states.push(state);
      if (await hasRecords(disk)) this.#withRecords.push({ state, disk });
      if (mustCount && hasSegments(disk) && (await uncountedKeys(disk)) > 0) this.#miscounted.push({ state, disk });
    }
    return states[0] as GroupState;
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
      const options = { self: NO_NODE, state: partition.state, quotaBytes: 0, logger, mayBeMiscounted: () => true };
      await (await openMvcc(options)).close();
    }
    logger.info({}, 'freeing the disk space of the old records');
    await this.#freeOldRecords();
    await this.#record({ hasOldRecords: undefined });
    logger.info({ durationMs: Math.round(clock.monotonicMs() - startMs) }, 'converted the data to segments');
  }

  /** LevelDB would keep the deleted records for ever, because nothing is written near them any more. */
  #freeOldRecords(): Promise<void> {
    return this.#store.compactAll();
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
