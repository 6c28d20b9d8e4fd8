// The options with which a group's state machine is opened.

import type { NodeId } from '../raft/raft-types.js';
import type { Logger, Timers } from '../runtime/ports.js';
import type { GroupState } from '../storage/storage-types.js';
import type { KeyOwnershipOf } from './tables/routing-record.js';

export interface MvccOptions {
  readonly self: NodeId;
  readonly state: GroupState;
  readonly quotaBytes: number;
  /**
   * True if writes carry cluster-wide revisions from the sequencer, so other groups may have newer ones. Default false.
   */
  readonly sequenced?: boolean;
  /** With several partitions: which keys belong to this group. */
  readonly keyOwnershipOf?: KeyOwnershipOf | undefined;
  readonly logger?: Logger;
  /** Timers for delayed flushes. Without them, every batch is flushed as soon as it is applied. */
  readonly timers?: Timers;
  /** Whether a mass deletion may be stored unfinished. Default true. Tests compare a store with one that may not. */
  readonly mayDeferDeletions?: (() => boolean) | undefined;
}
