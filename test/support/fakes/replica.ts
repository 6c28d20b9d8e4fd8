// One group's state machine on an in-memory disk. Commands are applied one at a time, as if from its log.

import { CompactionRequest } from '../../../proto/gen/rpc.js';
import { encodeCommand, stamp } from '../../../src/mvcc/format/command.js';
import type { MvccOptions } from '../../../src/mvcc/options.js';
import { type MvccStore, openMvcc } from '../../../src/mvcc/state-machine.js';
import { type ApplyResult, CommandKind } from '../../../src/mvcc/state-machine-types.js';
import { EntryType } from '../../../src/raft/raft-types.js';
import { MemoryState } from './memory-state.js';

const SELF = 1n;

export class Replica {
  readonly state: MemoryState;
  readonly store: MvccStore;
  #result: ApplyResult | undefined;

  protected constructor(state: MemoryState, store: MvccStore) {
    this.state = state;
    this.store = store;
    store.onApplied((_, result) => {
      this.#result = result;
    });
  }

  static async on(state = new MemoryState(), sequenced = false, options?: Partial<MvccOptions>): Promise<Replica> {
    return new Replica(state, await Replica.store(state, sequenced, options));
  }

  /**
   * If `sequenced` is true, each command arrives with its revision already assigned; otherwise the store assigns
   * revisions itself.
   */
  protected static store(state: MemoryState, sequenced: boolean, options?: Partial<MvccOptions>): Promise<MvccStore> {
    return openMvcc({ self: SELF, state, quotaBytes: 1e9, sequenced, ...options });
  }

  async run(kind: CommandKind, payload: Uint8Array, revision = 0, fence = 0): Promise<ApplyResult> {
    const index = this.store.appliedIndex + 1;
    const plain = encodeCommand(kind, SELF, index, payload, fence);
    const data = revision > 0 ? stamp(plain, revision) : plain;
    await this.store.apply([{ index, term: 1, type: EntryType.normal, data }]);
    return this.#result as ApplyResult;
  }

  /** Resolves when the history has been removed and its garbage collected. */
  async compact(revision = this.store.revision): Promise<void> {
    const { error } = await this.run(CommandKind.compact, CompactionRequest.encode({ revision }));
    if (error !== undefined) throw error;
    await this.store.backgroundWork();
  }
}
