// Makes the changes of a command visible and announces them. A deletion of many keys is only recorded here; its keys are
// removed afterwards (state/deletion-sweep.ts). Both ways store the same records, so each replica chooses for itself.

import { toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { type AnnouncedChange, WriteTxn } from '../eval/write-txn.js';
import type { DeferredDeletion } from '../format/deferred-deletions.js';
import { NO_END } from '../format/key-range.js';
import { unlink } from '../state/deletion-sweep.js';
import type { Memory } from '../state/memory.js';
import { PendingDeletion, PendingDeletions } from '../state/pending-deletions.js';
import { type MayChange, type MvccEvent, type RevisionEvents, SUB_BY_KEY } from '../state-machine-types.js';

export interface CommitHost {
  readonly memory: Memory;
  /** Called synchronously when a change becomes visible. */
  readonly listeners: readonly ((events: RevisionEvents) => void)[];
  /** Called synchronously when keys move in from, or out to, another partition. */
  readonly moveListeners: readonly ((events: RevisionEvents) => void)[];
  /** Called synchronously when a mass deletion becomes visible. */
  readonly massDeletionListeners: readonly ((mayChange: MayChange) => void)[];
  /** See MvccOptions. */
  mayDeferDeletions(): boolean;
}

export type Changes = Pick<WriteTxn, 'revision' | 'changes'> & Partial<Pick<WriteTxn, 'deferred'>>;

export class Commits {
  readonly #host: CommitHost;
  /** The keys of leases that the command at this log index has deleted. One command may expire many leases. */
  #leaseKeys = { index: 0, count: 0, bytes: 0 };

  constructor(host: CommitHost) {
    this.#host = host;
  }

  /**
   * Whether a deletion of `ownKeys` keys makes the changes of its command too many or too large for one event-loop tick. `bytes`
   * counts the values that were read so far. The average size of a key often tells before any is.
   */
  readonly shouldDefer = (changes: number, bytes: number, ownKeys: number): boolean => {
    const { liveBytes, keyCount } = this.#host.memory.counters;
    // The size of a command bounds the number of its small deletions, as it does for single keys.
    const keys = ownKeys < limits.sweptKeysMin ? ownKeys : changes;
    const expectedBytes = Math.max(bytes, (keys * liveBytes) / keyCount);
    return (
      (keys > limits.massDeletionKeys || expectedBytes > limits.massDeletionBytes) && this.#host.mayDeferDeletions()
    );
  };

  commit({ revision, changes, deferred }: Changes): void {
    const isPart = deferred !== undefined && deferred.length > 0;
    if (changes.length === 0 && !isPart) return;
    const { memory, listeners, moveListeners } = this.#host;
    const { counters, versions, batch, leases } = memory;
    counters.revision = revision;
    const events: MvccEvent[] = [];
    if (!memory.deletions.isEmpty) this.#unlinkHidden(changes);
    let reserved = 0;
    for (const change of changes) {
      for (; isPart && (deferred[reserved]?.sub ?? change.sub) < change.sub; reserved++) memory.history.reserve();
      versions.record(change, batch, counters, leases);
      if (change.moved !== true) events.push(this.#eventOf(change, revision));
    }
    if (isPart) this.#defer(deferred, changes);
    if (!memory.deletions.isEmpty)
      for (const { name, kv } of changes) if (kv.lease !== 0n) memory.deletions.attached(kv.lease, name);
    if (events.length < changes.length) {
      const moved = { revision, events: changes.filter((change) => change.moved === true) };
      for (const listener of moveListeners) listener(moved);
    }
    if (events.length === 0) return;
    const changed = isPart ? { revision, events, isPart } : { revision, events };
    for (const listener of listeners) listener(changed);
  }

  #eventOf({ type, sub, kv, prev, old }: AnnouncedChange, revision: number): MvccEvent {
    if (old === null) return { type, sub, kv, prev: undefined };
    if (old.kv !== prev) return { type, sub, kv, prev, replaced: old.kv };
    if (old.separateBytes === undefined) return { type, sub, kv, prev };
    const { history } = this.#host.memory;
    const readPrev = history.later(old, { revision, sub });
    return { type, sub, kv, prev, prevBytes: old.separateBytes, readPrev, isPrevLost: history.isClosed };
  }

  /** A key that is created again may still be stored in the version that a mass deletion has deleted. */
  #unlinkHidden(changes: Changes['changes']): void {
    const { memory, listeners } = this.#host;
    for (const { name, old } of changes) {
      const stored = old === null && memory.deletions.covers(name) ? memory.versions.stored(name) : null;
      const deletion = stored && memory.deletions.of(name, stored);
      if (stored === null || !deletion) continue;
      const part = {
        revision: deletion.record.revision,
        events: [unlink(memory, deletion, name, stored)],
        isPart: true,
      };
      for (const listener of listeners) listener(part);
    }
  }

  #defer(deletions: readonly DeferredDeletion[], changes: Changes['changes']): void {
    const { memory, massDeletionListeners } = this.#host;
    const pending = new PendingDeletions(
      deletions.map((one) => new PendingDeletion(one, (id) => memory.leases.takeKeys(id))),
    );
    memory.versions.defer(pending);
    memory.history.reserve();
    memory.deletionsChanged();
    const mayChange: MayChange = ({ start, end }) =>
      changes.length > limits.searchedChangesMax ||
      changes.some(({ name }) => start <= name && name < end) ||
      pending.overlaps({ start, end });
    for (const listener of massDeletionListeners) listener(mayChange);
  }

  /**
   * Deletes the keys of these leases in one revision, in byte order, so that the order is the same on all members and
   * across partitions. `index` is the command's log index.
   */
  deleteKeysOf(ids: readonly bigint[], revision: number, index: number): void {
    const { memory } = this.#host;
    const txn = new WriteTxn(memory, revision, SUB_BY_KEY);
    const leases = [...new Set(ids)].filter((id) => memory.leases.keyCount(id) > 0);
    if (leases.length === 0) return;
    if (this.#leaseKeys.index !== index) this.#leaseKeys = { index, count: 0, bytes: 0 };
    const total = this.#leaseKeys;
    const count = leases.reduce((sum, id) => sum + memory.leases.keyCount(id), 0);
    total.count += count;
    const isLarge = (): boolean => this.shouldDefer(total.count, total.bytes + txn.replacedBytes, count);
    const names = isLarge() ? [] : leases.flatMap((id) => memory.leases.keys(id).map(toName)).sort();
    for (const name of names) if (!isLarge()) txn.deleteKey(name);
    const isComplete = !isLarge();
    total.bytes += txn.replacedBytes;
    if (isComplete) return this.commit(txn);
    // Releases before 0.1.0 left attachments of missing keys. A lease that has only those takes no revision.
    // [compat:data]
    const exists = (name: string): boolean => memory.withoutValue(name) !== null;
    if (!leases.some((id) => memory.leases.someKey(id, exists))) return;
    const deletion = { revision: txn.revision, id: SUB_BY_KEY, sub: SUB_BY_KEY, start: '', end: NO_END, leases };
    this.commit({ revision: txn.revision, changes: [], deferred: [deletion] });
  }
}
