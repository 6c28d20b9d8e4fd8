// Limits on what callers may ask for, as the system group's state has them. What they mean is the server's: src/server/limits.

import { type LimitChange, type NamedLimit, LimitTable as Record } from '../../../proto/gen/limits.js';
import { EMPTY } from '../../../proto/wire.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { GroupState, StateBatch } from '../../storage/types.js';
import { metaKey } from '../format/state-records.js';
import { Followed } from './observable-record.js';

const LIMITS = metaKey('limits');

/** Of a cluster that begins with them. */
export function putFirstLimits(batch: StateBatch, table: Record | undefined): void {
  if (table !== undefined) batch.put(LIMITS, Record.encode(table));
}

/** What others may read. */
export interface LimitTableView {
  /** Grows with every change; 0: there was none. */
  readonly revision: number;
  readonly limits: readonly NamedLimit[];
  /** Called in the turn in which a change is applied, or came with a snapshot. */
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

  /** Throws RpcError, having changed nothing, when it can not be. */
  change(batch: StateBatch, { name, limit }: LimitChange): void {
    const others = this.limits.filter((known) => known.name !== name);
    if (limit.length === 0 && others.length === this.limits.length) throw errors.limitNotFound();
    if (limit.length > 0 && others.length >= limits.callLimitsMax) throw errors.tooManyLimits();
    const all = limit.length === 0 ? others : [...others, { name, limit }];
    this.limits = all.sort((a, b) => (a.name < b.name ? -1 : 1));
    this.revision++;
    batch.put(LIMITS, Record.encode({ revision: this.revision, limits: this.limits }));
    this.changed();
  }
}
