// The limits configured for callers, stored in the system group's state. src/server/quotas interprets and enforces
// them.

import { type LimitChange, type NamedLimit, LimitTable as Record } from '../../../proto/gen/limits.js';
import { EMPTY } from '../../../proto/wire.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { GroupState, StateBatch } from '../../storage/storage-types.js';
import { metaKey } from '../format/state-records.js';
import { Followed } from './observable-record.js';

const LIMITS = metaKey('limits');

/** Writes the initial limits of a new cluster. */
export function putFirstLimits(batch: StateBatch, table: Record | undefined): void {
  if (table !== undefined) batch.put(LIMITS, Record.encode(table));
}

/** Read-only view of the limit table. */
export interface LimitTableView {
  /** Increases with every change; 0 before the first. */
  readonly revision: number;
  readonly limits: readonly NamedLimit[];
  /** `fn` is called synchronously when a change is applied or arrives in a snapshot. */
  onChange(fn: () => void): void;
}

export class LimitTable extends Followed implements LimitTableView {
  revision = 0;
  limits: readonly NamedLimit[] = [];

  load(state: GroupState): void {
    const before = this.revision;
    ({ revision: this.revision, limits: this.limits } = Record.decode(state.getSync(LIMITS) ?? EMPTY));
    if (this.revision !== before) this.changed();
  }

  /**
   * Sets a limit, or deletes it if `limit` is empty. If the change is rejected, throws RpcError and changes nothing.
   */
  change(batch: StateBatch, { name, limit }: LimitChange): void {
    const others = this.limits.filter((known) => known.name !== name);
    if (limit.length === 0 && others.length === this.limits.length) throw errors.limitNotFound();
    if (limit.length > 0 && others.length >= limits.callLimitsMax) throw errors.tooManyLimits();
    const all = limit.length === 0 ? others : [...others, { name, limit }];
    this.#store(
      batch,
      all.sort((a, b) => (a.name < b.name ? -1 : 1)),
    );
  }

  /** On a standby: replaces the limits with the source's. */
  copy(batch: StateBatch, given: Record): void {
    const encoded = Buffer.from(Record.encode({ limits: given.limits }));
    if (!encoded.equals(Record.encode({ limits: this.limits }))) this.#store(batch, Record.decode(encoded).limits);
  }

  #store(batch: StateBatch, all: readonly NamedLimit[]): void {
    this.limits = all;
    this.revision++;
    batch.put(LIMITS, Record.encode({ revision: this.revision, limits: this.limits }));
    this.changed();
  }
}
