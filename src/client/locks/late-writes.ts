// Places in a queue that nobody waits in.
//
// An attempt to enter that got no answer is repeated. The first one may still be on its way (in a member
// that was cut off, say) and take effect when the place is long left: a key that nobody owns would
// keep all others waiting for as long as the session lives. So whoever leaves such a place looks out
// for it to come back, and removes it.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { nameOf } from '../bytes.js';
import type { Session } from '../lease/session.js';
import type { Watches } from '../watch/watch.js';
import { WatchCompactedError } from '../watch/watcher.js';

export interface Candidate {
  readonly key: Uint8Array;
  /** The create revision of `key`: its place in the queue, and the fencing token once it is first. */
  readonly token: number;
}

interface LateWriteOwner {
  /** The session is a candidate by this key again: it is no late write. */
  isClaimed(session: Session, key: Uint8Array): boolean;
  /** What is at the key, and at which revision; tried for as long as the session lives. */
  read(key: Uint8Array, session: Session): Promise<{ readonly kv: KeyValue | undefined; readonly revision: number }>;
  /** Removes exactly this candidate, however often that has to be tried while the session lives. */
  remove(late: Candidate, session: Session): Promise<void>;
}

export class LateWrites {
  readonly #watches: Watches;
  readonly #owner: LateWriteOwner;
  /**
   * Keys that are looked out for, and the create revisions that appeared at each while its name was claimed:
   * own places, or late writes that came back between the moment in which a place was removed and its answer.
   */
  readonly #expected = new Map<string, Set<number>>();
  /**
   * Create revisions of candidates whose removal was asked for: it may come at any time, so nobody may
   * take such a place as its own.
   */
  readonly #doomed = new Map<string, Set<number>>();

  constructor(watches: Watches, owner: LateWriteOwner) {
    this.#watches = watches;
    this.#owner = owner;
  }

  isDoomed({ key, createRevision }: KeyValue): boolean {
    return this.#doomed.get(nameOf(key))?.has(createRevision) === true;
  }

  /** Removes what appears at `key` from `fromRevision` on, until the session ends. */
  expect(session: Session, key: Uint8Array, fromRevision: number): void {
    const id = nameOf(key);
    if (this.#expected.has(id) || !session.alive) return;
    this.#expected.set(id, new Set());
    this.#lookOut(session, key, fromRevision)
      // The client is closed, or the session over.
      .catch(() => {})
      .finally(() => {
        this.#expected.delete(id);
        this.#doomed.delete(id);
      });
  }

  /** The place is left, its key was gone at `revision`: what appeared there since is nobody's. */
  left(session: Session, key: Uint8Array, revision: number): void {
    const seen = this.#expected.get(nameOf(key));
    if (seen === undefined) return;
    for (const token of seen) if (token > revision) void this.#remove({ key, token }, session);
    seen.clear();
  }

  async #lookOut(session: Session, key: Uint8Array, fromRevision: number): Promise<void> {
    const { signal } = session;
    for (let startRevision = fromRevision; ; ) {
      try {
        for await (const { events } of this.#watches.key(key, { startRevision, ignoreDeletes: true, signal })) {
          for (const { kv } of events) await this.#appeared(session, key, kv);
        }
        return;
      } catch (error) {
        if (!(error instanceof WatchCompactedError)) throw error;
      }
      // The late write may be in what was compacted, or still to come.
      const { kv, revision } = await this.#owner.read(key, session);
      await this.#appeared(session, key, kv);
      startRevision = revision + 1;
    }
  }

  async #appeared(session: Session, key: Uint8Array, kv: KeyValue | undefined): Promise<void> {
    if (kv === undefined) return;
    const token = kv.createRevision;
    if (this.#owner.isClaimed(session, key)) this.#expected.get(nameOf(key))?.add(token);
    else await this.#remove({ key, token }, session);
  }

  /** From the call on nobody takes the place as its own. */
  async #remove(late: Candidate, session: Session): Promise<void> {
    const id = nameOf(late.key);
    const doomed = this.#doomed.get(id) ?? new Set();
    this.#doomed.set(id, doomed.add(late.token));
    await this.#owner.remove(late, session);
  }
}
