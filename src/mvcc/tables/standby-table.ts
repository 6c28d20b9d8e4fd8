// The replicated position of a standby cluster, and the pieces of a batch that is not complete yet.

import { asBuffer } from '../../bytes.js';
import type { GroupState, StateBatch } from '../../storage/storage-types.js';
import { metaKey } from '../format/state-records.js';
import { Followed } from './observable-record.js';

/** A group passes through these in order, and never goes back. */
export const StandbyPhase = { none: 0, loading: 1, following: 2, promoted: 3 } as const;
export type StandbyPhase = (typeof StandbyPhase)[keyof typeof StandbyPhase];

/** [phase u8][source cluster ID u64][step f64]. A cluster that never was a standby has no such record. */
const POSITION = metaKey('standby');
const pieceKey = (index: number): Buffer => metaKey(`standby-piece/${index}`);

export type StandbyView = Readonly<Pick<StandbyTable, 'phase' | 'source' | 'step' | 'isReadOnly' | 'onChange'>>;

/** Listeners are notified when the phase changes. */
export class StandbyTable extends Followed {
  phase: StandbyPhase = StandbyPhase.none;
  /** The source's cluster ID. */
  source = 0n;
  /** The number of applied batches. A revision is no position, because leases change without one. */
  step = 0;
  /** Payloads of the staged pieces. Invariant: they are the first pieces of one batch, for the current step. */
  pieces: Uint8Array[] = [];

  get isReadOnly(): boolean {
    return this.phase === StandbyPhase.loading || this.phase === StandbyPhase.following;
  }

  load(state: GroupState): void {
    const before = this.phase;
    const record = asBuffer(state.getSync(POSITION) ?? Buffer.alloc(17));
    this.phase = record[0] as StandbyPhase;
    this.source = record.readBigUInt64LE(1);
    this.step = record.readDoubleLE(9);
    this.pieces = [];
    while (this.isReadOnly) {
      const piece = state.getSync(pieceKey(this.pieces.length));
      if (piece === undefined) break;
      this.pieces.push(piece);
    }
    if (this.phase !== before) this.changed();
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
  advance(batch: StateBatch, { phase = this.phase, source = this.source, step = this.step }): void {
    const before = this.phase;
    Object.assign(this, { phase, source, step });
    this.dropPieces(batch);
    const record = Buffer.allocUnsafe(17);
    record[0] = phase;
    record.writeBigUInt64LE(source, 1);
    record.writeDoubleLE(step, 9);
    batch.put(POSITION, record);
    if (phase !== before) this.changed();
  }
}
