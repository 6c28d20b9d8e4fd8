// A member's part in the continuous backup that kvd's flags configure.
//
// The connected follower with the lowest ID writes, so that full snapshots do not slow the leader. Every other member
// watches the target and writes if it stops growing. Members may disagree for a moment, which the format tolerates.

import { MissingKeyError } from '../../disk/encryption/sealed-file.js';
import type { NodeServices } from '../../kv/node-services.js';
import { StandbyPhase } from '../../mvcc/tables/standby-table.js';
import { isQuorum } from '../../raft/quorum.js';
import { memberSource } from '../changes/member-source.js';
import { copyKeyOf } from '../copy-key.js';
import type { Repository } from '../repository/repository.js';
import { completeBackup } from './completion.js';
import { BackupRunner } from './runner.js';
import { type BackupSchedule, type BackupStats, backupLimits } from './settings.js';

type Services = Pick<
  NodeServices,
  | 'checkedClock'
  | 'clusterId'
  | 'config'
  | 'holds'
  | 'jobs'
  | 'keys'
  | 'memberId'
  | 'revisions'
  | 'router'
  | 'runtime'
  | 'watch'
>;

const LACKS_KEY =
  'backup: this member cannot continue the backup without its key: give it --backup-encryption-key-file, or --plaintext-copies in place of that flag to stop encrypting';

export interface MemberBackupSettings extends BackupSchedule {
  readonly repository: Repository;
}

export class MemberBackup {
  readonly stats: BackupStats;
  readonly repository: Repository;
  readonly #services: Services;
  readonly #isConnected: (id: bigint) => boolean;
  readonly #runner: BackupRunner;
  #isStarted = false;
  #isClosed = false;
  #role: { readonly isWriter: boolean; readonly stop: AbortController; readonly ended: Promise<void> } | undefined;

  constructor(services: Services, settings: MemberBackupSettings, isConnected: (id: bigint) => boolean) {
    this.#services = services;
    this.#isConnected = isConnected;
    const keys = { current: () => copyKeyOf(services), all: () => services.keys?.operatorKeys() ?? [] };
    const { repository } = settings;
    const { encryption, plaintextCopies } = services.config;
    const followsMember = encryption !== undefined || plaintextCopies === true;
    this.repository = followsMember ? repository.withMemberKeys(keys) : repository;
    const { timers, random, logger } = services.runtime;
    const runtime = { clock: services.checkedClock, timers, random, logger };
    this.#runner = new BackupRunner({
      ...settings,
      repository: this.repository,
      source: memberSource(services, { skipsUnreachable: true }),
      runtime,
      onFailure: (error) => {
        if (error instanceof MissingKeyError) logger.error({ error: error.message }, LACKS_KEY);
      },
    });
    this.stats = this.#runner.stats;
  }

  /** Call it once the member has joined its cluster. */
  start(): this {
    this.#isStarted = true;
    this.#services.jobs.onEveryMember('backup-role', backupLimits.roleCheckMs, () => this.#checkRole());
    return this;
  }

  /**
   * Call it before a clean stop, once the member accepts no more requests. It waits until the backup has the writes that
   * this member knows. If the others cannot go on without it, that includes those that they acknowledge meanwhile.
   */
  async complete(isLeaving: (id: bigint) => boolean): Promise<void> {
    const { clusterId, memberId: self, router, revisions, runtime } = this.#services;
    const { memberTable, standby } = router.system.store;
    // A member that stops soon after its start has acknowledged writes before the first check of its role.
    if (this.#isStarted && this.#role === undefined) this.#checkRole();
    if (this.#role === undefined || standby.phase === StandbyPhase.loading) return;
    const formQuorum = (has: (id: bigint) => boolean): boolean => isQuorum(router.system.store.confState, has);
    const known = (): number => Math.max(revisions?.known ?? 0, ...router.inUse.map(({ store }) => store.revision));
    const atStop = known();
    // A standby acknowledges no writes, and its source may never pause.
    const othersGoOn = (): boolean =>
      standby.isReadOnly || formQuorum((id) => id !== self && this.#isConnected(id) && !isLeaving(id));
    await completeBackup({
      repository: this.repository,
      runtime,
      stats: this.stats,
      wanted: () => ({ clusterId, incarnation: memberTable.incarnation, revision: othersGoOn() ? atStop : known() }),
      hasQuorum: () => formQuorum((id) => id === self || this.#isConnected(id)),
    });
  }

  /** It does not wait for the target, which may hang. The next writer copies what is missing. */
  close(): void {
    this.#isClosed = true;
    this.#role?.stop.abort();
  }

  #checkRole(): void {
    const { router, memberId: self } = this.#services;
    const { leader } = router.system.leadership;
    // A member keeps its role during an election. One without a role takes one, because its stop may not wait for a leader.
    if ((leader === 0n && this.#role !== undefined) || this.#isClosed) return;
    const { members, leaving } = router.system.store.memberTable;
    const followers = [...members]
      .filter(([id, { isLearner }]) => id !== leader && !isLearner && !leaving.has(id))
      .map(([id]) => id)
      .filter((id) => id === self || this.#isConnected(id));
    const isWriter = self === (followers.find((id) => followers.every((other) => id <= other)) ?? leader);
    const before = this.#role;
    if (before?.isWriter === isWriter) return;
    before?.stop.abort();
    const stop = new AbortController();
    const ended = Promise.resolve(before?.ended).then(() => this.#runner.run(stop.signal, !isWriter));
    this.#role = { isWriter, stop, ended };
  }
}
