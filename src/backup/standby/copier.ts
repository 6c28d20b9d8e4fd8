// Writes a source's changes to the standby's Raft logs: keys and leases to their partitions, and users, limits
// and times to the system group. With --partitions 1 these are one group.

import type { DecidedAnswer } from '../../../proto/gen/answers.js';
import { ChangeBatch } from '../../../proto/gen/changes.js';
import { RangeRequest } from '../../../proto/gen/rpc.js';
import type { SnapshotHead } from '../../../proto/gen/snapshot.js';
import { RecordTime } from '../../../proto/gen/time.js';
import { TxnDecision, TxnName } from '../../../proto/gen/txn.js';
import { SECRET_BYTES } from '../../auth/auth.js';
import { randomBytes } from '../../auth/passwords.js';
import { errors } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import { isRecordedAsStep } from '../../kv/time/recorder.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { LeaderTerm } from '../../multiraft/leadership/leader-term.js';
import { encodePieces, encodeSource } from '../../mvcc/format/standby-commands.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { DIVERGED, StandbyPhase } from '../../mvcc/tables/standby-table.js';
import { NO_TRANSACTION } from '../../mvcc/tables/txn-table.js';
import { SerialQueue } from '../../runtime/serial.js';
import { withoutPlacedValues } from '../../txn/placed-values.js';
import { snapshotAt } from '../../txn/read-snapshots.js';
import type { ChangeSource, SourceStatus } from '../changes/source.js';
import type { Trail } from '../changes/trail.js';
import { BatchLog, proposeTo } from './batch-log.js';
import { LayoutFollower, type LayoutServices } from './layout.js';
import { ownTrail } from './own-trail.js';
import { Roles } from './roles.js';

export type StandbyServices = LayoutServices &
  Pick<NodeServices, 'auth' | 'checkedClock' | 'clusterId' | 'holds' | 'memberId' | 'revisions'>;

type LoadEnd = Pick<SnapshotHead, 'removedRevision' | 'compactRevision' | 'abandoned'>;

const SAMPLE_INTERVAL_MS = 1_000;

/** Belongs to one term of the first partition's leader. Its operations run one at a time. */
export class Copier {
  readonly partition: GroupHandle;
  readonly system: GroupHandle;
  readonly roles: Roles;
  readonly layout: LayoutFollower;
  readonly #services: StandbyServices;
  readonly #term: LeaderTerm;
  readonly #log: BatchLog;
  /** A batch can take several operations of the log. */
  readonly #queue = new SerialQueue();
  /** The source's time in the last sample that this leader has proposed. */
  #sampledMs = 0;
  #hasDiverged = false;
  /** The revision of the user table that all members are known to enforce. */
  #enforcedUsers: number | undefined;

  constructor(services: StandbyServices, term: LeaderTerm) {
    this.partition = services.router.groups[0] as GroupHandle;
    this.system = services.router.system;
    this.#services = services;
    this.#term = term;
    this.#log = new BatchLog(services, term);
    this.roles = new Roles(this.#log);
    this.layout = new LayoutFollower(services, this.#log, this.roles);
  }

  /** Resolves when earlier operations have ended. */
  idle(): Promise<void> {
    return this.#queue.run(async () => {}).then(() => this.#log.exclusively(async () => {}));
  }

  /** Records the source's identity. Rejects if the standby follows another cluster or, unless `replaces`, incarnation. */
  async bind(
    { clusterId, incarnation = 0n }: Pick<SourceStatus, 'clusterId' | 'incarnation'>,
    replaces = false,
  ): Promise<void> {
    const { standby } = this.partition.store;
    if (standby.source === clusterId && standby.incarnation === incarnation) return;
    await this.#log.exclusively(() =>
      this.#term.log(CommandKind.standbyBegin, encodeSource(clusterId, incarnation, replaces)),
    );
  }

  /** Whether the source has left the timeline that the standby has copied. */
  get hasDiverged(): boolean {
    return this.#hasDiverged || this.partition.store.standby.incarnation === DIVERGED;
  }

  /**
   * Records that the source has gone back. It keeps its identity after the rollback of a volume, and etcd may after a
   * restore, so nothing else would show it once the source has compacted the revisions that differ.
   */
  async markDiverged(): Promise<void> {
    this.#hasDiverged = true;
    const { source, incarnation } = this.partition.store.standby;
    await this.bind({ clusterId: source, incarnation: DIVERGED }, incarnation !== 0n);
    // The record decides from now on, and a demotion replaces it.
    this.#hasDiverged = false;
  }

  /** Also repeats a `markDiverged` that has failed. */
  async checkNotDiverged(): Promise<void> {
    if (!this.hasDiverged) return;
    await this.markDiverged();
    throw errors.standbyDiverged(
      'the source was rolled back, restored or recovered, or a forced restart has left gaps here',
    );
  }

  /** With `source`, keys may also move between the standby's partitions, which delays the batch. */
  copy(batch: ChangeBatch, source?: ChangeSource, signal?: AbortSignal): Promise<void> {
    return this.#queue.run(() => this.#copy(batch, source, signal));
  }

  async #copy(whole: ChangeBatch, source?: ChangeSource, signal?: AbortSignal): Promise<void> {
    const { limits: named } = whole;
    const users = whole.usersAhead ?? whole.users;
    const { standby } = this.partition.store;
    // A batch needs a role, and a new or converted standby has none until its leader has logged the first.
    if (standby.role.since === 0) await this.roles.align();
    // Users come first, so that new keys are never readable under older permissions.
    if (users !== undefined || named !== undefined) {
      const secret = randomBytes(this.#services.runtime.random, SECRET_BYTES);
      this.#enforcedUsers = undefined;
      await this.#log.exclusively(() => this.#toSystem({ users: users && { ...users, secret }, limits: named }));
    }
    if (whole.events.length > 0 && standby.phase === StandbyPhase.following) await this.#enforceUsers();
    const rest = await this.layout.advance(whole, source, signal);
    const batch = { ...rest, users: undefined, usersAhead: undefined, limits: undefined, routing: undefined, epoch: 0 };
    const { after, revision, hasAllLeases, leases, endedLeases, compactRevision } = batch;
    await this.#log.exclusively(async () => {
      if (revision > after || hasAllLeases || leases.length + endedLeases.length > 0 || compactRevision > 0)
        await this.#log.commit(batch);
      if (compactRevision > Math.max(0, this.system.store.compactRevision)) await this.#toSystem({ compactRevision });
    });
    this.#recordTime(batch);
  }

  /** U4: a member that lags in the system group would otherwise pass new keys to the watch of a deleted user. */
  async #enforceUsers(): Promise<void> {
    const { users } = this.system.store;
    if (this.#enforcedUsers === users.revision) return;
    await this.system.readIndex();
    const { revision } = users;
    await this.#services.auth.enforced();
    this.#enforcedUsers = revision;
  }

  /** Whether the standby has the key with a lease. */
  async isLeased(key: Uint8Array): Promise<boolean> {
    const snapshot = snapshotAt([this.#services.router.forKey(key)], this.partition.store.revision);
    const { kvs } = await snapshot.range({ ...RangeRequest.empty(), key, keysOnly: true, serializable: true });
    return kvs.some(({ lease }) => lease !== 0n);
  }

  /** The end of the standby's own timeline. */
  trail(): Promise<Trail> {
    return ownTrail(this.#services.router);
  }

  /**
   * Logs idempotency records as a decision without participants. A record
   * does not name its keys, so every partition gets it.
   */
  storeRecords(records: readonly DecidedAnswer[]): Promise<void> {
    const { router } = this.#services;
    const store = (group: GroupHandle): Promise<void>[] => {
      const { view } = router.routes;
      const confinedTo = (key: Uint8Array) => (view.confinedTo(key) === group.id ? undefined : view.confinedTo(key));
      const answers = records.map((record) => withoutPlacedValues(record, { table: view.table, confinedTo }));
      return [
        proposeTo(group, CommandKind.txnDecide, TxnDecision.encode({ name: NO_TRANSACTION, answers })),
        proposeTo(group, CommandKind.txnForget, TxnName.encode(NO_TRANSACTION)),
      ];
    };
    return this.#log.exclusively(async () => {
      this.#term.check();
      await Promise.all(router.inUse.flatMap(store));
    });
  }

  /** Records by when the source had reached a revision, at most once per second of the source's clock. */
  #recordTime({ revision, timeMs }: ChangeBatch): void {
    const { store } = this.system;
    const { last } = store.times;
    if (timeMs === 0 || Math.abs(timeMs - this.#sampledMs) < SAMPLE_INTERVAL_MS) return;
    const isNew = revision > (last?.revision ?? 0) && timeMs >= (last?.latestMs ?? 0) + SAMPLE_INTERVAL_MS;
    if (!isNew && !isRecordedAsStep(store, timeMs)) return;
    this.#sampledMs = timeMs;
    const sample = { revision, latestMs: timeMs, keepsLater: true };
    // After a failure the next sample covers these revisions too.
    proposeTo(this.system, CommandKind.recordTime, RecordTime.encode(sample)).catch(() => {});
  }

  async #toSystem(fields: Partial<ChangeBatch>): Promise<void> {
    await this.system.readIndex();
    const { revision, standby } = this.system.store;
    const { step } = standby;
    // A later leader's first batch raises the step, so a deposed leader cannot overwrite it with older tables.
    await this.partition.confirmLeadership();
    this.#term.check();
    const batch = { ...ChangeBatch.empty(), ...fields, after: revision, revision };
    for (const piece of encodePieces(step, batch, limits.snapshotChunkBytes))
      await proposeTo(this.system, CommandKind.standbyChanges, piece);
  }

  /** A cluster that has rejoined abandons its earlier revisions, so that its backup starts a new history. */
  async finishLoad({ removedRevision, compactRevision, abandoned: copied }: LoadEnd): Promise<void> {
    const { reloads, hasServed } = this.partition.store.standby.failover;
    const own = (reloads || hasServed) && compactRevision > 1 ? [{ after: 0, until: compactRevision }] : [];
    const abandoned = [...own, ...copied.filter(({ after }) => after >= (own[0]?.until ?? 0))];
    if (abandoned.length > 0) await this.#log.exclusively(() => this.#toSystem({ abandoned }));
    await this.roles.finishLoad(removedRevision, Math.max(0, compactRevision));
  }
}
