// A partition's state in the commit of a standby's batches (rules Y1 to Y3 of docs/design/standby.md).

import { StandbyStage } from '../../../proto/gen/standby_log.js';
import { TxnName } from '../../../proto/gen/txn.js';
import { EMPTY } from '../../../proto/wire.js';
import type { GroupState, StateBatch } from '../../storage/storage-types.js';
import { metaKey } from '../format/state-records.js';
import { isNewer, nameIn, sameName } from './txn-table.js';

const NAME = metaKey('standby-batch');
const stagedKey = (index: number): Buffer => metaKey(`standby-staged/${index}`);

export class StagedPart {
  /** In the first partition, the last decided batch. In the others, the newest one that was staged or fenced. */
  name = TxnName.empty();
  /** Invariant: these are the first pieces of the batch `name`. */
  #pieces: StandbyStage[] = [];

  /** Y3: the partition may close no later revision, because the staged part may have been decided. */
  get closableRevision(): number {
    return this.#pieces[0]?.after ?? Number.POSITIVE_INFINITY;
  }

  load(state: GroupState): void {
    this.name = TxnName.decode(state.getSync(NAME) ?? EMPTY);
    this.#pieces = [];
    while (this.name.term > 0) {
      const piece = state.getSync(stagedKey(this.#pieces.length));
      if (piece === undefined) break;
      this.#pieces.push(StandbyStage.decode(piece));
    }
  }

  /** Returns false, and changes nothing, if the piece is outdated or out of order. */
  stage(batch: StateBatch, payload: Uint8Array): boolean {
    const copy = Buffer.from(payload);
    const piece = StandbyStage.decode(copy);
    if (piece.index === 0) this.fence(batch, nameIn(piece));
    if (!sameName(nameIn(piece), this.name) || piece.index !== this.#pieces.length) return false;
    batch.put(stagedKey(piece.index), copy);
    this.#pieces.push(piece);
    return true;
  }

  /** The encoded part of a batch; undefined if it is not staged. */
  of(name: TxnName): Buffer | undefined {
    if (!sameName(name, this.name) || this.#pieces.length === 0) return undefined;
    return Buffer.concat(this.#pieces.map(({ data }) => data));
  }

  /** Ends all batches before `name`. */
  fence(batch: StateBatch, name: TxnName): void {
    if (!isNewer(name, this.name)) return;
    this.drop(batch);
    this.name = name;
    batch.put(NAME, TxnName.encode(name));
  }

  drop(batch: StateBatch): void {
    for (const index of this.#pieces.keys()) batch.del(stagedKey(index));
    this.#pieces = [];
  }
}
