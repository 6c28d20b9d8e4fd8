// The part of a repair that a running node does. It stops the node for a repair when its member has the CORRUPT alarm.
// After a repair it disarms that alarm, and later removes the old state.

import { AlarmAction, AlarmRequest, AlarmType } from '../../../proto/gen/rpc.js';
import type { NodeConfig } from '../../config.js';
import type { DataDirectory } from '../../data-directory/data-directory.js';
import type { IdentityFile } from '../../data-directory/identity-file.js';
import { readRepairRecord, writeRepairRecord } from '../../data-directory/repair-record.js';
import { DivergedError, repairObstacles } from '../../errors/repair-errors.js';
import { limits } from '../../limits.js';
import type { MultiRaft } from '../../multiraft/host.js';
import type { Jobs } from '../../multiraft/jobs.js';
import type { Group } from '../../multiraft/replica/group.js';
import { hasCorruptAlarm } from '../../mvcc/apply/corrupt-alarm.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { isQuorum } from '../../raft/quorum.js';
import { RepairClient } from './repair-client.js';
import type { StateRepair } from './state-repair.js';

export interface RepairWatcherOptions {
  readonly config: NodeConfig;
  readonly data: DataDirectory;
  readonly identityFile: IdentityFile;
  readonly host: MultiRaft;
  readonly system: Group;
  readonly jobs: Jobs;
  readonly repair: StateRepair;
}

export class RepairWatcher {
  readonly #options: RepairWatcherOptions;
  #mustDisarm: boolean;
  #mayHaveOldState: boolean;
  #isPolling = false;
  #isClosed = false;

  /** Sets no timer for a member that has never had an alarm or a repair. */
  constructor(options: RepairWatcherOptions) {
    const { data, system, jobs } = options;
    this.#options = options;
    this.#mustDisarm = data.repairs.step === 'disarm';
    this.#mayHaveOldState = data.repairs.completed > 0;
    if (this.#mayHaveOldState)
      jobs.onEveryMember('damaged-state-removal', limits.damagedStateCheckMs, () => this.#removeOldState());
    system.onVisible(() => this.#pollIfNeeded());
    this.#pollIfNeeded();
  }

  close(): void {
    this.#isClosed = true;
  }

  get #hasAlarm(): boolean {
    return hasCorruptAlarm(this.#options.system.store.alarms, this.#options.host.self);
  }

  #pollIfNeeded(): void {
    if (this.#isPolling || !(this.#mustDisarm || this.#hasAlarm)) return;
    this.#isPolling = true;
    this.#options.jobs.onEveryMember('state-repair', limits.repairRetryMs, () =>
      this.#mustDisarm ? this.#disarm() : this.#stopIfDiverged(),
    );
  }

  /** Disarming makes the leaders compare the replicas again. */
  async #disarm(): Promise<void> {
    const { config, data, host, system, repair } = this.#options;
    await system.readIndex();
    if (this.#hasAlarm) {
      const request = { action: AlarmAction.DEACTIVATE, memberID: host.self, alarm: AlarmType.CORRUPT };
      const { error } = await system.propose(CommandKind.alarm, AlarmRequest.encode(request));
      if (error !== undefined) throw error;
    }
    if (this.#isClosed) return;
    await writeRepairRecord(config.dataDir, repair.runtime.disk, { ...data.repairs, step: undefined });
    this.#mustDisarm = false;
  }

  /** A diverged member can still vote, so it stops only if a repair can succeed and no group needs its vote. */
  async #stopIfDiverged(): Promise<void> {
    const { config, identityFile, host, system, repair } = this.#options;
    if (!this.#hasAlarm || repair.hasFailedRecently) return;
    const obstacle = repair.obstacle(await readRepairRecord(config.dataDir, repair.runtime.disk));
    if (obstacle !== undefined) throw new Error(obstacle);
    const client = new RepairClient(config, identityFile.durable, host.runtime);
    await client.query();
    // A member that replays its log may see an alarm that has been disarmed since.
    await system.readIndex();
    if (!this.#hasAlarm || this.#isClosed) return;
    // Of several members with the alarm, the one with the lowest ID goes first.
    const stays = (member: bigint): boolean =>
      host.peer(member)?.up === true && (member > host.self || !hasCorruptAlarm(system.store.alarms, member));
    for (const { id, store } of host.groups) {
      if (store.appliedIndex === 0) continue;
      if (!client.offers.some(({ group }) => group === id)) throw new Error(repairObstacles.noSource(id));
      if (!isQuorum(store.confState, stays)) throw new Error(repairObstacles.noQuorum);
    }
    host.fail(new DivergedError());
  }

  async #removeOldState(): Promise<void> {
    const { data, host, repair } = this.#options;
    const { clock, disk, logger } = repair.runtime;
    const isExpired = clock.wallMs() - data.repairs.completedMs >= limits.damagedStateKeepMs;
    if (!this.#mayHaveOldState || !(isExpired || host.disks.isFull)) return;
    if (await disk.exists(data.damagedState)) {
      await disk.clear(data.damagedState);
      logger.info({ path: data.damagedState }, 'removed the state that a repair had replaced');
    }
    this.#mayHaveOldState = false;
  }
}
