// Removes orphaned keys from a queue.
//
// A request to join a queue is retried if it gets no response. The first attempt may still be in flight, for example in
// a partitioned member, and be applied long after the session has left the queue. The resulting key would block all
// other candidates while the session lives. So after such a retry, the session watches its key and deletes it if it
// reappears.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { nameOf } from '../base/bytes.js';
import type { Session } from '../lease/session.js';
import type { Watches } from '../watch/watch.js';
import { WatchCompactedError } from '../watch/watcher.js';

export interface Candidate {
  readonly key: Uint8Array;
  /** The create revision of `key`: its position in the queue, and its fencing token once it is admitted. */
  readonly token: number;
}

interface LateWriteOwner {
  /** Whether the session has rejoined the queue with this key, in which case the key is not an orphan. */
  isClaimed(session: Session, key: Uint8Array): boolean;
  /** Reads the key, retrying while the session lives. */
  read(key: Uint8Array, session: Session): Promise<{ readonly kv: KeyValue | undefined; readonly revision: number }>;
  /** Deletes the key only if it still has this create revision, retrying while the session lives. */
  remove(late: Candidate, session: Session): Promise<void>;
}

export class LateWrites {
  readonly #watches: Watches;
  readonly #owner: LateWriteOwner;
  /**
   * For each watched key, the create revisions that appeared while the session was in that queue. They come either from
   * the session's current request, or from a delayed one that was applied between a deletion and its response.
   */
  readonly #watched = new Map<string, Set<number>>();
  /**
   * For each key, the create revisions whose deletion has been requested. The deletion can be applied at any time, so
   * the session must not reuse them.
   */
  readonly #doomed = new Map<string, Set<number>>();

  constructor(watches: Watches, owner: LateWriteOwner) {
    this.#watches = watches;
    this.#owner = owner;
  }

  isDoomed({ key, createRevision }: KeyValue): boolean {
    return this.#doomed.get(nameOf(key))?.has(createRevision) === true;
  }

  /**
   * Watches `key` from `fromRevision` until the session ends, and deletes it whenever a delayed request to join the
   * queue recreates it.
   */
  expect(session: Session, key: Uint8Array, fromRevision: number): void {
    const id = nameOf(key);
    if (this.#watched.has(id) || !session.alive) return;
    this.#watched.set(id, new Set());
    this.#watchForOrphans(session, key, fromRevision)
      // The watch fails when the client is closed or the session ends.
      .catch(() => {})
      .finally(() => {
        this.#watched.delete(id);
        this.#doomed.delete(id);
      });
  }

  /**
   * Called when the session has left the queue and `key` was absent at `revision`. Deletes the key if a delayed request
   * has recreated it since.
   */
  left(session: Session, key: Uint8Array, revision: number): void {
    const seen = this.#watched.get(nameOf(key));
    if (seen === undefined) return;
    for (const token of seen) if (token > revision) void this.#remove({ key, token }, session);
    seen.clear();
  }

  async #watchForOrphans(session: Session, key: Uint8Array, fromRevision: number): Promise<void> {
    const { signal } = session;
    for (let startRevision = fromRevision; ;) {
      try {
        for await (const { events } of this.#watches.key(key, { startRevision, ignoreDeletes: true, signal })) {
          for (const { kv } of events) await this.#appeared(session, key, kv);
        }
        return;
      } catch (error) {
        if (!(error instanceof WatchCompactedError)) throw error;
      }
      // The delayed write of the key may have been compacted already, or may still be in flight.
      const { kv, revision } = await this.#owner.read(key, session);
      await this.#appeared(session, key, kv);
      startRevision = revision + 1;
    }
  }

  async #appeared(session: Session, key: Uint8Array, kv: KeyValue | undefined): Promise<void> {
    if (kv === undefined) return;
    const token = kv.createRevision;
    if (this.#owner.isClaimed(session, key)) this.#watched.get(nameOf(key))?.add(token);
    else await this.#remove({ key, token }, session);
  }

  /**
   * Deletes an orphaned key. The pending deletion is recorded before the first await, so that the session cannot reuse
   * the key.
   */
  async #remove(late: Candidate, session: Session): Promise<void> {
    const id = nameOf(late.key);
    this.#doomed.getOrInsertComputed(id, () => new Set()).add(late.token);
    await this.#owner.remove(late, session);
  }
}
