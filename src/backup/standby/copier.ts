// Writes a source's changes to the standby's Raft logs: keys and leases to the first partition, and users, limits, rules
// and times to the system group. With --partitions 1 these are one group.

import type { DecidedAnswer } from '../../../proto/gen/answers.js';
import { ChangeBatch } from '../../../proto/gen/changes.js';
import { RoutingEdit, type RoutingEditInit } from '../../../proto/gen/routing.js';
import type { SnapshotHead } from '../../../proto/gen/snapshot.js';
import { RecordTime } from '../../../proto/gen/time.js';
import { TxnDecision, TxnName } from '../../../proto/gen/txn.js';
import { SECRET_BYTES } from '../../auth/auth.js';
import { randomBytes } from '../../auth/passwords.js';
import { errors } from '../../errors.js';
import { features, isEnabled } from '../../features.js';
import type { NodeServices } from '../../kv/node-services.js';
import { isRecordedAsStep } from '../../kv/time/recorder.js';
import { limits } from '../../limits.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import type { LeaderTerm } from '../../multiraft/leadership/leader-term.js';
import {
  encodePieces,
  encodeSource,
  encodeStep,
  encodeSuccession,
  type Succession,
} from '../../mvcc/format/standby-commands.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { compactionCovering } from '../../mvcc/tables/abandoned-revisions.js';
import { StandbyPhase } from '../../mvcc/tables/standby-table.js';
import { parseRule, sameRules } from '../../placement/routing/routing-rules.js';
import type { SourceStatus } from '../changes/source.js';

export type StandbyServices = Pick<NodeServices, 'router' | 'runtime'> & Partial<Pick<NodeServices, 'checkedClock'>>;

const SAMPLE_INTERVAL_MS = 1_000;
/** Replaces the incarnation of a source that has gone back, so that `bind` rejects it from then on. */
const DIVERGED = 1n;
/** No coordinator has the term 0. */
const NO_TRANSACTION: TxnName = { term: 0, number: 1 };

export async function proposeTo(group: GroupHandle, kind: CommandKind, payload: Uint8Array): Promise<void> {
  const { error } = await group.propose(kind, payload);
  if (error !== undefined) throw error;
}

const withSuccession = (step: Buffer, succession: Succession | undefined): Buffer =>
  succession === undefined ? step : Buffer.concat([step, encodeSuccession(succession)]);

/** Belongs to one term of the first partition's leader. Its operations run one at a time. */
export class Copier {
  readonly partition: GroupHandle;
  readonly system: GroupHandle;
  readonly #services: StandbyServices;
  readonly #term: LeaderTerm;
  #last: Promise<unknown> = Promise.resolve();
  /** The source's time in the last sample that this leader has proposed. */
  #sampledMs = 0;
  #hasDiverged = false;

  constructor(services: StandbyServices, term: LeaderTerm) {
    this.partition = services.router.groups[0] as GroupHandle;
    this.system = services.router.system;
    this.#services = services;
    this.#term = term;
  }

  #enqueue(work: () => Promise<unknown>): Promise<void> {
    const done = this.#last.then(async () => void (await work()));
    this.#last = done.catch(() => {});
    return done;
  }

  /** Resolves when earlier operations have ended. */
  idle(): Promise<void> {
    return this.#enqueue(async () => {});
  }

  /** Records the source's identity. Rejects if the standby follows another cluster or, unless `replaces`, incarnation. */
  async bind(
    { clusterId, incarnation = 0n }: Pick<SourceStatus, 'clusterId' | 'incarnation'>,
    replaces = false,
  ): Promise<void> {
    const { standby } = this.partition.store;
    if (standby.source === clusterId && standby.incarnation === incarnation) return;
    await this.#enqueue(() => this.#term.log(CommandKind.standbyBegin, encodeSource(clusterId, incarnation, replaces)));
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
    // Releases before 0.2.0 replace only an unknown incarnation. [compat:peer]
    if (incarnation === 0n || isEnabled(this.system.store, features.standbyDivergence))
      await this.bind({ clusterId: source, incarnation: DIVERGED }, incarnation !== 0n);
  }

  /** Also repeats a `markDiverged` that has failed. */
  async checkNotDiverged(): Promise<void> {
    if (!this.hasDiverged) return;
    await this.markDiverged();
    throw errors.standbyDiverged('the source was rolled back to an earlier state, or restored');
  }

  copy(batch: ChangeBatch): Promise<void> {
    return this.#enqueue(async () => {
      const { users, limits: named, routing, ...rest } = batch;
      // Users come first, so that new keys are never readable under older permissions.
      if (users !== undefined || named !== undefined) {
        const secret = randomBytes(this.#services.runtime.random, SECRET_BYTES);
        await this.#toSystem({ users: users && { ...users, secret }, limits: named });
      }
      const hasLeases = rest.hasAllLeases || rest.leases.length + rest.endedLeases.length > 0;
      if (rest.revision > rest.after || hasLeases || rest.compactRevision > 0) {
        for (const piece of encodePieces(this.partition.store.standby.step, rest, limits.snapshotChunkBytes))
          await this.#term.log(CommandKind.standbyChanges, piece);
      }
      if (rest.compactRevision > Math.max(0, this.system.store.compactRevision))
        await this.#toSystem({ compactRevision: rest.compactRevision });
      if (routing !== undefined) await this.#copyRules(routing.rules);
      this.#recordTime(batch);
    });
  }

  /** Logs idempotency records as a decision without participants, which every release applies in the same way. */
  storeRecords(answers: readonly DecidedAnswer[]): Promise<void> {
    return this.#enqueue(() =>
      Promise.all([
        this.#term.log(CommandKind.txnDecide, TxnDecision.encode({ name: NO_TRANSACTION, answers })),
        this.#term.log(CommandKind.txnForget, TxnName.encode(NO_TRANSACTION)),
      ]),
    );
  }

  /** Records by when the source had reached a revision, at most once per second of the source's clock. */
  #recordTime({ revision, timeMs }: ChangeBatch): void {
    const { store } = this.system;
    const { last } = store.times;
    if (timeMs === 0 || Math.abs(timeMs - this.#sampledMs) < SAMPLE_INTERVAL_MS) return;
    const isNew = revision > (last?.revision ?? 0) && timeMs >= (last?.latestMs ?? 0) + SAMPLE_INTERVAL_MS;
    if (!isNew && !isRecordedAsStep(store, timeMs)) return;
    this.#sampledMs = timeMs;
    const sample = { revision, latestMs: timeMs, keepsLater: isEnabled(store, features.steppedTimes) };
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

  /** These are ordinary routing changes. They move no keys, because one partition owns all slots. */
  async #copyRules(texts: readonly string[]): Promise<void> {
    await this.system.readIndex();
    const wanted = texts.map((text) => parseRule(text));
    const { rules } = this.system.store.routing.table;
    const edits: RoutingEditInit[] = [
      ...rules.filter((a) => !wanted.some((b) => sameRules([a], [b]))).map(({ prefix }) => ({ remove: prefix })),
      ...wanted.filter((a) => !rules.some((b) => sameRules([a], [b]))).map((add) => ({ add })),
    ];
    for (const edit of edits) {
      await this.partition.confirmLeadership();
      this.#term.check();
      await this.system.callLeader(PeerMethod.routingChange, RoutingEdit.encode(edit));
    }
  }

  async finishLoad({ removedRevision, compactRevision, abandoned }: SnapshotHead): Promise<void> {
    const storesRanges = isEnabled(this.system.store, features.abandonedRevisions);
    if (storesRanges && abandoned.length > 0) await this.#enqueue(() => this.#toSystem({ abandoned }));
    const compacted = storesRanges ? compactRevision : compactionCovering(abandoned, compactRevision);
    await this.#logStep(CommandKind.standbyLoaded, removedRevision, compacted);
  }

  /** Makes the partition writable. Its next write gets a revision above `revision`. */
  async promote(revision: number, compactRevision: number): Promise<void> {
    await this.#logStep(CommandKind.standbyPromote, revision, compactRevision);
  }

  /** Like `promote`, for a standby that has everything. It records that the source's clients may continue here. */
  async succeed(incarnationId = this.partition.store.standby.incarnation): Promise<void> {
    const { revision, standby } = this.partition.store;
    const { store } = this.system;
    const source = { clusterId: standby.source, incarnationId };
    const succession = { ...source, promotedIncarnationId: store.memberTable.incarnation };
    const recorded = isEnabled(store, features.succession) ? succession : undefined;
    await this.#logStep(CommandKind.standbyPromote, revision, 0, recorded);
  }

  async #logStep(kind: CommandKind, revision: number, compactRevision: number, succession?: Succession): Promise<void> {
    const { standby } = this.partition.store;
    await this.#enqueue(() =>
      this.#term.log(kind, withSuccession(encodeStep(standby.step, revision, compactRevision), succession)),
    );
    await this.alignSystem();
  }

  /** Brings the system group to the partition's phase. The partition decides, and a crash may come in between. */
  alignSystem(): Promise<void> {
    return this.#enqueue(async () => {
      const { system, partition } = this;
      for (await system.readIndex(); system.store.standby.phase < partition.store.standby.phase; ) {
        const { phase, step } = system.store.standby;
        const payload = encodeStep(step, 0, partition.store.compactRevision);
        if (phase === StandbyPhase.none) await proposeTo(system, CommandKind.standbyBegin, encodeSource(0n));
        else if (phase === StandbyPhase.loading) await proposeTo(system, CommandKind.standbyLoaded, payload);
        else
          await proposeTo(
            system,
            CommandKind.standbyPromote,
            withSuccession(payload, partition.store.standby.succession),
          );
      }
    });
  }
}
