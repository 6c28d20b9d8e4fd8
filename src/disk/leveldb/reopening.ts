// Bounds a LevelDB's manifest and its info log. Both grow with every flush and compaction, and LevelDB starts new ones only
// when it is opened. So a store reopens its LevelDB while it serves. Both files also name keys, which a purge removes in
// the same way.
//
// Invariant: no write takes effect from the last flush until every deferred read has its iterator. So the tables have all
// records for a synchronous read, which cannot wait, and a deferred read sees the state at the moment of its call.

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { CorruptionError } from '../../errors.js';
import { limits } from '../../limits.js';
import { explainOpenFailure, failedRead } from '../../runtime/io-errors.js';
import { startTimer } from '../../timer.js';
import { syncFolder } from '../os/sync.js';
import { longWork } from '../os/thread-pool.js';
import { resetCompactionPointers } from './compaction-pointers.js';
import type { Gate } from './gate.js';
import type { Db } from './pinned.js';
import type { ReadCheck } from './read-check.js';

export interface ReopeningOptions {
  readonly db: Db;
  readonly sync: boolean;
  readonly check: ReadCheck;
  readonly reads: Gate;
  readonly writes: Gate;
  /**
   * Moves the records of all completed writes into tables, without passing the gates, and then deletes the empty key.
   * LevelDB skips the flush in silence if it cannot create its next log.
   */
  readonly flush: () => Promise<void>;
  readonly isClosing: () => boolean;
  /** Called if the manifest is damaged, or LevelDB stays closed. */
  readonly onFailure: (error: Error) => void;
}

/** After an attempt has been given up, the manifest grows by this share of its limit before the next one. */
const RETRY_SHARE = 1 / 16;

/** A log with only the deletion of the empty key: the headers of its record and batch, a type and a length. */
const FLUSHED_LOG_BYTES = 7 + 12 + 2;

export class Reopening {
  readonly #options: ReopeningOptions;
  /** The manifest's length at which the next attempt is due. Undefined until a new manifest has been measured. */
  #dueBytes: number | undefined;
  #isRunning = false;

  constructor(options: ReopeningOptions) {
    this.#options = options;
  }

  /** Call it after the check has followed the manifest. */
  startIfDue(): void {
    if (this.#isRunning) return;
    const { check, onFailure } = this.#options;
    // A new manifest lists all tables, so the work of reopening stays in proportion to LevelDB's own.
    this.#dueBytes ??= 2 * check.manifestBytes + limits.manifestGrowthBytes;
    if (check.manifestBytes < this.#dueBytes) return;
    this.#isRunning = true;
    // The lane also keeps manual compactions out.
    void longWork
      .run(() => this.#attempt())
      .catch((error: unknown) => {
        // Any other error has left LevelDB open, and the next write reports it if it lasts.
        if (error instanceof CorruptionError) onFailure(error);
        return false;
      })
      .then((isReopened) => {
        this.#dueBytes = isReopened ? undefined : check.manifestBytes + RETRY_SHARE * limits.manifestGrowthBytes;
        this.#isRunning = false;
      });
  }

  /**
   * Reopens LevelDB, so that it names only the keys of its present tables, and deletes all other tables. Resolves to false if
   * the attempt was given up.
   */
  purge(): Promise<boolean> {
    return longWork.run(async () => {
      if (!(await this.#attempt(true))) return false;
      this.#dueBytes = undefined;
      const { db, sync } = this.#options;
      await rm(join(db.location, 'LOG.old'), { force: true });
      if (sync) await syncFolder(db.location);
      return true;
    });
  }

  /** Gives up if a write, a compaction or a read lasts long, such as the view of a snapshot. */
  async #attempt(resetsPointers = false): Promise<boolean> {
    const { check, reads, writes, flush, isClosing } = this.#options;
    // This leaves little for the flush during which writes wait.
    await flush();
    try {
      if (!(await writes.shut(limits.reopenWaitMs))) return false;
      // LevelDB first finishes a running compaction, which can take seconds.
      const impatience = startTimer(limits.reopenFlushMs, () => writes.open());
      await flush().finally(() => impatience.cancel());
      if (writes.isOpen) return false;
      check.verifyManifest();
      if (check.logBytes !== FLUSHED_LOG_BYTES) return false;
      // Only here may reads be deferred, because no write can pass them.
      if (!(await reads.shut(limits.reopenWaitMs)) || isClosing()) return false;
      return await this.#reopen(resetsPointers);
    } finally {
      reads.open();
      writes.open();
    }
  }

  /** LevelDB's log has no record that matters, so this needs none of the protection of log-replay.ts. */
  async #reopen(resetsPointers: boolean): Promise<boolean> {
    const { db, sync, check, reads, writes, isClosing, onFailure } = this.#options;
    try {
      check.expectNewManifest();
      await db.close();
      if (isClosing()) return false;
      const isComplete = !resetsPointers || (await resetCompactionPointers(db.location));
      if (isClosing()) return false;
      await db.open({ createIfMissing: false });
      check.reopened();
      reads.open();
      // LevelDB does not sync the rename of CURRENT.
      if (sync) await syncFolder(db.location);
      return isComplete;
    } catch (error) {
      if (isClosing()) return false;
      const cause = error instanceof CorruptionError ? error : explainOpenFailure(db.location, error);
      // After a failed read the node opens its stores as at a start, which also waits for space.
      const failure =
        cause instanceof CorruptionError
          ? cause
          : failedRead(db.location, 'EIO', `LevelDB could not be reopened (${cause.message})`);
      onFailure(failure);
      reads.open(failure);
      writes.open(failure);
      return false;
    }
  }
}
