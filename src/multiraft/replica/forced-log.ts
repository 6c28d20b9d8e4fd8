// Commits entries to a dormant replica's log without a quorum, to recover a partition (rule P3 of docs/design/rules.md).
// The entries reach the Raft core as if a leader had sent them, so they are stored and applied like any others.

import { errors, invariant } from '../../errors.js';
import { encodeConfChange, isJoint, membersOf } from '../../raft/conf-change.js';
import { message } from '../../raft/message.js';
import { type ConfChange, EntryType, type Message, MessageType, type NodeId } from '../../raft/raft-types.js';
import type { Timers } from '../../runtime/ports.js';
import { sleep } from '../../runtime/sleep.js';
import type { GroupParts } from './replica-context.js';

export interface ForcedLogHost {
  readonly self: NodeId;
  readonly timers: Timers;
  /** Passes a message to the Raft core and processes its output. */
  take(message: Message): void;
  isClosed(): boolean;
}

export class ForcedLog {
  readonly #parts: Pick<GroupParts, 'raft' | 'log' | 'state' | 'store'>;
  readonly #host: ForcedLogHost;

  constructor(parts: Pick<GroupParts, 'raft' | 'log' | 'state' | 'store'>, host: ForcedLogHost) {
    this.#parts = parts;
    this.#host = host;
  }

  /** The term of the last entry in the log. */
  get lastTerm(): number {
    const { log } = this.#parts;
    return log.term(log.lastIndex) ?? 0;
  }

  /** Appends a command in `term`, and resolves when it and all earlier entries are applied. Empty data is a no-op. */
  commit(term: number, data: Uint8Array): Promise<void> {
    return this.#commit(term, EntryType.normal, data);
  }

  /** Makes this replica the only member of its group. The whole log must be applied. */
  async removeOthers(term: number): Promise<void> {
    const { store } = this.#parts;
    const change = (...changes: ConfChange[]): Promise<void> =>
      this.#commit(term, EntryType.confChange, encodeConfChange(changes, false));
    const { self } = this.#host;
    if (isJoint(store.confState)) await change();
    await change({ type: 'addVoter', node: self });
    for (const node of membersOf(store.confState)) if (node !== self) await change({ type: 'remove', node });
  }

  /** Resolves when everything that is applied now would survive a power failure. */
  async sync(): Promise<void> {
    const { store, state } = this.#parts;
    await (await store.frozen()).close();
    await state.sync();
  }

  async #commit(term: number, type: EntryType, data: Uint8Array): Promise<void> {
    const { raft } = this.#parts;
    const { self, timers, take, isClosed } = this.#host;
    const index = raft.lastIndex + 1;
    const entries = [{ term, index, type, data }];
    take(message(MessageType.append, self, term, { index: index - 1, logTerm: this.lastTerm, commit: index, entries }));
    invariant(raft.commit === index, `entry ${index} of a partition recovery was not accepted`);
    while (raft.status().applied < index) {
      if (isClosed()) throw errors.stopped();
      await sleep(timers, 1);
    }
  }
}
