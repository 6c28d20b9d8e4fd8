// The replicated position of a standby cluster, and the pieces of a batch that is not complete yet.

import { FailoverState, type FailoverStateInit } from '../../../proto/gen/standby.js';
import { StandbyRole } from '../../../proto/gen/standby_log.js';
import { asBuffer } from '../../bytes.js';
import type { GroupState, StateBatch } from '../../storage/storage-types.js';
import { decodeSuccession, encodeSuccession, type Succession } from '../format/standby-commands.js';
import { metaKey } from '../format/state-records.js';
import { Followed } from './observable-record.js';
import { StagedPart } from './standby-part.js';

/** A group passes through these in order. From cluster version 9 on, a change of its role can also take it back. */
export const StandbyPhase = { none: 0, loading: 1, following: 2, promoted: 3 } as const;
export type StandbyPhase = (typeof StandbyPhase)[keyof typeof StandbyPhase];

/** Replaces the source's incarnation once the standby is no longer on its timeline, so that it is rejected from then on. */
export const DIVERGED = 1n;

/**
 * [phase u8][source u64][incarnation u64][step f64][timeMs f64][checksum u32]. A cluster that never was a standby has no
 * such record.
 */
export const STANDBY_POSITION = metaKey('standby');
const POSITION_BYTES = 37;
const SUCCESSION = metaKey('standby-succession');
const ROLE = metaKey('standby-role');
const NO_FAILOVER = FailoverState.empty();
const pieceKey = (index: number): Buffer => metaKey(`standby-piece/${index}`);

type Position = Pick<StandbyTable, 'phase' | 'source' | 'incarnation' | 'step' | 'timeMs' | 'checksum'>;

export type StandbyView = Readonly<
  Position &
    Pick<StandbyTable, 'isReadOnly' | 'succession' | 'role' | 'failover' | 'onChange'> & {
      part: Readonly<Pick<StagedPart, 'name' | 'closableRevision'>>;
    }
>;

/** For a restored group. The role keeps the number 0, so that later entries apply as at a replica without this record. */
export function putFirstFailover(batch: StateBatch, failover: FailoverStateInit): void {
  batch.put(ROLE, StandbyRole.encode({ failover }));
}

/**
 * Whether a read-only cluster has served the clients of its pair. Release 0.5.0 also stored `hasServed` after a drill, and
 * no fork. Later releases give a fork to every former primary that follows (`reloadingState`). [compat:data]
 */
export const isFormerPrimary = ({ hasServed, forkRevision, superseded, pause }: FailoverState): boolean =>
  hasServed && (forkRevision > 0 || superseded || pause !== undefined);

/** Listeners are notified when the phase or the role changes. */
export class StandbyTable extends Followed {
  phase: StandbyPhase = StandbyPhase.none;
  /** The source's cluster ID and incarnation. 0 while they are unknown. */
  source = 0n;
  incarnation = 0n;
  /** The source's wall clock at the last applied batch. */
  timeMs = 0;
  /** A checksum of the events of the first load. An interrupted load continues only from a snapshot that matches it. */
  checksum = 0;
  /** The number of applied batches. A revision is no position, because leases change without one. */
  step = 0;
  /** Payloads of the staged pieces. Invariant: they are the first pieces of one batch, for the current step. */
  pieces: Uint8Array[] = [];
  /** Set by a promotion that lost nothing. The source's clients may then continue here. */
  succession: Succession | undefined;
  /** The last change of the role. Its number is 0 below cluster version 9. */
  role = StandbyRole.empty();
  readonly part = new StagedPart();

  get failover(): FailoverState {
    return this.role.failover ?? NO_FAILOVER;
  }

  get isReadOnly(): boolean {
    return this.phase === StandbyPhase.loading || this.phase === StandbyPhase.following;
  }

  load(state: GroupState): void {
    const { phase, role } = this;
    const record = asBuffer(state.getSync(STANDBY_POSITION) ?? Buffer.alloc(POSITION_BYTES));
    this.phase = record[0] as StandbyPhase;
    this.source = record.readBigUInt64LE(1);
    this.incarnation = record.readBigUInt64LE(9);
    this.step = record.readDoubleLE(17);
    this.timeMs = record.readDoubleLE(25);
    this.checksum = record.readUInt32LE(33);
    this.succession = decodeSuccession(state.getSync(SUCCESSION) ?? Buffer.of());
    this.role = StandbyRole.decode(state.getSync(ROLE) ?? Buffer.of());
    this.part.load(state);
    this.pieces = [];
    while (this.isReadOnly) {
      const piece = state.getSync(pieceKey(this.pieces.length));
      if (piece === undefined) break;
      this.pieces.push(piece);
    }
    if (this.phase !== phase || this.role.number !== role.number) this.changed();
  }

  succeed(batch: StateBatch, succession: Succession | undefined): void {
    this.succession = succession;
    if (succession === undefined) batch.del(SUCCESSION);
    else batch.put(SUCCESSION, encodeSuccession(succession));
  }

  /** Stores the role together with the position that it leads to. */
  takeRole(batch: StateBatch, role: StandbyRole, position: Partial<Position>): void {
    const { phase } = this;
    this.role = role;
    batch.put(ROLE, StandbyRole.encode(role));
    this.advance(batch, position);
    if (this.phase === phase) this.changed();
  }

  stage(batch: StateBatch, payload: Uint8Array): void {
    const copy = Buffer.from(payload);
    batch.put(pieceKey(this.pieces.length), copy);
    this.pieces.push(copy);
  }

  dropPieces(batch: StateBatch): void {
    for (const index of this.pieces.keys()) batch.del(pieceKey(index));
    this.pieces = [];
  }

  /** Stores a new position, and drops the pieces that were staged for the old one. */
  advance(batch: StateBatch, change: Partial<Position>): void {
    const before = this.phase;
    Object.assign(this, change);
    this.dropPieces(batch);
    if (!this.isReadOnly) this.part.drop(batch);
    const record = Buffer.allocUnsafe(POSITION_BYTES);
    record[0] = this.phase;
    record.writeBigUInt64LE(this.source, 1);
    record.writeBigUInt64LE(this.incarnation, 9);
    record.writeDoubleLE(this.step, 17);
    record.writeDoubleLE(this.timeMs, 25);
    record.writeUInt32LE(this.checksum, 33);
    batch.put(STANDBY_POSITION, record);
    if (this.phase !== before) this.changed();
  }
}
