// Replaces the state of a closed node with snapshots from its peers (docs/design/operation.md). All groups share one
// LevelDB, so all are replaced.
//
// Invariants: the entries, terms and votes in the log do not change, so to Raft a repair is a restart. The old state
// does not change until the new one is complete and durable.

import type { NodeConfig } from '../../config.js';
import { openCheckedDisk } from '../../data-directory/data-directory.js';
import { hasOldVersion, readIdentity, systemGroupOf } from '../../data-directory/member-identity.js';
import {
  type RepairRecord,
  repairRecordIn,
  settleRepair,
  statePlaceOf,
  writeRepairRecord,
} from '../../data-directory/repair-record.js';
import { isWithin } from '../../disk/os/folders.js';
import { relocatedDisk } from '../../disk/relocated-disk.js';
import { isFailedRead } from '../../errors/failed-reads.js';
import { DivergedError, NoSourceError, notRepaired, repairObstacles } from '../../errors/repair-errors.js';
import { CorruptionError, DAMAGE_REMEDY, messageOf, RemovedError, RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import { removeBlockPages } from '../../migrations/block-pages.js';
import { migrateLog } from '../../migrations/level-log.js';
import { recordSegments } from '../../migrations/old-identity.js';
import { refuseOldMembers, whileCountingForQuorum } from '../../migrations/upgrade-quorum.js';
import { isFull } from '../../runtime/io-errors.js';
import { DAMAGED_FOLDER, REPAIR_FOLDER, type Runtime, STAMP_FILE } from '../../runtime/ports.js';
import { sleep } from '../../runtime/sleep.js';
import { formsOf, LockedDirectory } from '../../storage/locked-directory.js';
import { openLogStore } from '../../storage/shared-log.js';
import { openStateStore } from '../../storage/shared-state.js';
import { Stamps } from '../../storage/stamps.js';
import type { GroupLog, GroupState } from '../../storage/storage-types.js';
import { continues, type Offer, RepairClient } from './repair-client.js';

export const REPAIR_BEGINS = 'the state of this member is damaged or has diverged; repairing it from peers';

/** A missing, stale or foreign state has another remedy, because it points to a wrong mount. */
export function needsRepair(error: unknown, dataDir: string): error is CorruptionError | DivergedError {
  if (error instanceof DivergedError) return true;
  if (!(error instanceof CorruptionError) || error.remedy !== DAMAGE_REMEDY) return false;
  // A repair needs the stamp to know that the log is current.
  if (error.file.endsWith(`/${STAMP_FILE}`)) return false;
  return (
    error.file === 'member/state' || formsOf(`${dataDir}/member/state`).some((folder) => isWithin(error.file, folder))
  );
}

/** The repairs of one process, whose nodes follow one another. */
export class StateRepair {
  readonly #config: NodeConfig;
  /** Its disk does not encrypt. */
  readonly runtime: Runtime;
  readonly #joinTokens: () => readonly string[];
  #failedMs = Number.NEGATIVE_INFINITY;
  /** While a repair copies: the record without that repair. */
  #uncounted: RepairRecord | undefined;

  constructor(config: NodeConfig, runtime: Runtime, joinTokens: () => readonly string[]) {
    const { encryption } = config;
    // Key changes are for running nodes. The next one reads the keys again.
    this.#config = {
      ...config,
      encryption: encryption && { ...encryption, keys: () => encryption.keys(), onChange: () => {} },
    };
    this.runtime = runtime;
    this.#joinTokens = joinTokens;
  }

  get hasFailedRecently(): boolean {
    return this.runtime.clock.monotonicMs() - this.#failedMs < limits.repairPauseMs;
  }

  /** Why no repair may begin, whatever the peers have. */
  obstacle(record: RepairRecord): string | undefined {
    if (this.runtime.disk.moveStore === undefined) return repairObstacles.unsupported;
    const { length } = this.#recent(record);
    return length < limits.repairsMax
      ? undefined
      : repairObstacles.tooMany(length, repairRecordIn(this.#config.dataDir));
  }

  #recent({ beganMs }: RepairRecord): number[] {
    return beganMs.filter((ms) => Math.abs(this.runtime.clock.wallMs() - ms) < limits.repairWindowMs);
  }

  /**
   * Resolves when the node can be opened again, or `signal` has aborted. A diverged state can be opened without a repair.
   * Otherwise it rejects with `cause`, to which it adds the obstacle, with RemovedError, or with a failed read.
   */
  async run(cause: Error, signal: AbortSignal): Promise<void> {
    const { disk, logger, clock } = this.runtime;
    logger.error({ error: cause.message.replace(` ${DAMAGE_REMEDY}`, '') }, REPAIR_BEGINS);
    const directory = await LockedDirectory.lock(this.#config, disk);
    try {
      await this.#repair(directory, cause instanceof CorruptionError ? cause.file : 'diverged', signal);
    } catch (error) {
      // This frees the space of an incomplete copy. If it fails too, the next start repeats it.
      await settleRepair(directory, disk).catch(() => {});
      if (isFull(error) || isFailedRead(error) || error instanceof NoSourceError) await this.#uncount().catch(() => {});
      if (error instanceof RemovedError) throw error;
      if (signal.aborted) return;
      if (isFailedRead(error)) throw error;
      this.#failedMs = clock.monotonicMs();
      const obstacle = isFull(error) ? repairObstacles.noSpace : messageOf(error).replace(`. ${DAMAGE_REMEDY}`, '');
      logger.error({ error: obstacle }, 'repairing the state from peers failed');
      if (cause instanceof DivergedError) return;
      cause.message = cause.message.replace(DAMAGE_REMEDY, () => notRepaired(obstacle, this.#config.dataDir));
      throw cause;
    } finally {
      this.#uncounted = undefined;
      await directory.release();
    }
  }

  /** A lack of space or of a source says nothing about the hardware, and must not prevent a repair once it has ended. */
  async #uncount(): Promise<void> {
    if (this.#uncounted !== undefined)
      await writeRepairRecord(this.#config.dataDir, this.runtime.disk, this.#uncounted);
  }

  async #repair(directory: LockedDirectory, cause: string, signal: AbortSignal): Promise<void> {
    const config = this.#config;
    const { dataDir } = config;
    const { disk: physical, clock, logger } = this.runtime;
    const startMs = clock.monotonicMs();
    let record = await settleRepair(directory, physical);
    const obstacle = this.obstacle(record);
    if (obstacle !== undefined) throw new Error(obstacle);
    const places = new Map<string, string>();
    const relocated = { ...this.runtime, disk: relocatedDisk(directory.disk, places) };
    const { disk, keys } = await openCheckedDisk(directory, new Stamps(directory), config.encryption, relocated);
    // Encryption authenticates the path, so the new state is written under the path of the old one.
    for (const form of formsOf(directory.state)) places.set(form, `${form}/${REPAIR_FOLDER}`);
    const runtime = { ...this.runtime, disk };
    const isEncrypted = keys !== undefined;
    const place = statePlaceOf(directory, isEncrypted);
    const evidence = `${place}/${DAMAGED_FOLDER}`;

    const identity = await readIdentity(dataDir, disk);
    if (identity.forcing !== 'done' && (identity.forcing !== undefined || config.forceNewCluster === true))
      throw new Error(repairObstacles.forcing);
    const client = new RepairClient(config, identity, runtime, this.#joinTokens);
    if (client.addresses.size === 0) throw new Error(repairObstacles.noPeer);
    if (hasOldVersion(identity)) await refuseOldMembers(identity, { config, runtime });

    await migrateLog(dataDir, disk);
    const logStore = await openLogStore(runtime, directory.log);
    try {
      const logs: GroupLog[] = [];
      for (let group = systemGroupOf(identity); group <= identity.partitions; group++) {
        const log = await logStore.openGroup(group);
        // A replica without entries has acknowledged nothing, and starts like a new or a discarded one.
        if (log.lastIndex > 0) logs.push(log);
      }
      // Waiting for peers changes nothing, so it does not count towards the limit.
      await whileCountingForQuorum(identity, { config, runtime }, async () => {
        for (const log of logs) await this.#withSource(client, log, signal, async () => {});
      });
      this.#uncounted = record;
      record = { ...record, beganMs: [...this.#recent(record), clock.wallMs()] };
      await writeRepairRecord(dataDir, physical, record);
      await physical.clear(evidence);
      await physical.clear(`${place}/${REPAIR_FOLDER}`);
      const states = await openStateStore(runtime, directory.state);
      try {
        for (const log of logs) await this.#copy(client, log, await states.openGroup(log.group), signal);
      } finally {
        await states.close();
      }
    } finally {
      await logStore.close();
    }
    await recordSegments(dataDir, runtime, identity);
    await removeBlockPages(directory);
    this.#uncounted = undefined;
    const completion = { completed: record.completed + 1, completedMs: clock.wallMs(), cause };
    await writeRepairRecord(dataDir, physical, { ...record, ...completion, isEncrypted, step: 'moveOld' });
    await settleRepair(directory, physical);
    const tookMs = Math.round(clock.monotonicMs() - startMs);
    logger.warn({ evidence, tookMs }, 'repaired the state from peers; check the disk and memory of this member');
  }

  #copy(client: RepairClient, log: GroupLog, state: GroupState, signal: AbortSignal): Promise<void> {
    return this.#withSource(client, log, signal, (offer) => {
      const { group, address } = offer;
      this.runtime.logger.info({ group, address }, 'receiving a snapshot for the repair');
      return client.copy(offer, log, state, signal);
    });
  }

  /** Calls `use` with one suitable offer after another, until it succeeds or the time since the first failure is up. */
  async #withSource(
    client: RepairClient,
    log: GroupLog,
    signal: AbortSignal,
    use: (offer: Offer) => Promise<void>,
  ): Promise<void> {
    const { clock, timers, logger } = this.runtime;
    const { group } = log;
    for (let deadlineMs: number | undefined; ; await sleep(timers, limits.repairRetryMs, signal)) {
      signal.throwIfAborted();
      // An unreachable peer delays each query, so the first round uses the offers that are known.
      if (deadlineMs !== undefined || client.offers.length === 0) await client.query();
      for (const offer of client.offers.filter((each) => each.group === group && continues(log, each))) {
        try {
          return await use(offer);
        } catch (error) {
          if (!(error instanceof RpcError) || signal.aborted) throw error;
          logger.warn(
            { group, address: offer.address, error: error.message },
            'receiving a snapshot for the repair failed',
          );
        }
      }
      if (deadlineMs === undefined) logger.warn({ group }, 'waiting for a peer with a healthy replica');
      deadlineMs ??= clock.monotonicMs() + limits.repairWaitMs;
      if (clock.monotonicMs() >= deadlineMs) throw new NoSourceError(repairObstacles.noSource(group));
    }
  }
}
