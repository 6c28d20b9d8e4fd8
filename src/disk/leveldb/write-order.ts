// Wraps the writes of one LevelDB, to add the guarantees of OrderedStore that LevelDB lacks.
//
// When its memtable is full, LevelDB starts a new log without syncing the previous one, and a later synced write covers
// only the new log. So if there were unsynced writes, a synced write also syncs the older logs.
//
// LevelDB keeps appending after a record that it could not write, and recovery does not find those later records.
// Invariant: a write is acknowledged only when every write that may precede it in the log is known to have succeeded.
// The thread pool runs writes, and reports their results, in any order. So those are all writes that have started before
// its own result arrives. Writes still run concurrently: only an acknowledgement waits, and not for any later write.

export class StoreWrites {
  /** Syncs every log but the newest. */
  readonly #syncOlderLogs: () => Promise<void>;
  /** Counts of unsynced writes: started, in flight, and known to be durable. */
  #begun = 0;
  #inFlight = 0;
  #durable = 0;
  /** One promise for each write whose result has not arrived. It never rejects, and waits for no other write. */
  readonly #unreported = new Set<Promise<void>>();
  #failure: unknown;

  constructor(syncOlderLogs: () => Promise<void>) {
    this.#syncOlderLogs = syncOlderLogs;
  }

  async unsynced(write: () => Promise<void>): Promise<void> {
    this.#refuseAfterFailure();
    this.#begun++;
    this.#inFlight++;
    const report = this.#expectResult();
    try {
      await write();
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#inFlight--;
    }
    const others = report();
    if (others !== undefined) await others;
    this.#refuseAfterFailure();
  }

  async synced(write: () => Promise<void>): Promise<void> {
    this.#refuseAfterFailure();
    // An unsynced write in flight may be ordered after this one, so it cannot be counted as durable.
    const before = this.#inFlight === 0 ? this.#begun : this.#durable;
    // The result includes the syncs, because the kernel may report a failure to only one of two concurrent ones.
    const report = this.#expectResult();
    try {
      await write();
      if (this.#begun > this.#durable) await this.#syncOlderLogs();
    } catch (error) {
      this.#fail(error);
    }
    const others = report();
    if (others !== undefined) await others;
    this.#refuseAfterFailure();
    this.#durable = Math.max(this.#durable, before);
  }

  /** Runs a write to another file of the store, which is refused after a failure but has no place in the log. */
  async independent(write: () => Promise<void>): Promise<void> {
    this.#refuseAfterFailure();
    await write().catch((error: unknown) => this.#fail(error));
    this.#refuseAfterFailure();
  }

  /**
   * Registers a write. Call the returned function once its result has arrived and a failure has been recorded. That returns
   * a promise for the results that its acknowledgement must wait for, if there are any.
   */
  #expectResult(): () => Promise<unknown> | undefined {
    let resolve: () => void;
    const result = new Promise<void>((arrived) => {
      resolve = arrived;
    });
    this.#unreported.add(result);
    return () => {
      this.#unreported.delete(result);
      resolve();
      return this.#failure === undefined && this.#unreported.size > 0 ? Promise.all(this.#unreported) : undefined;
    };
  }

  #fail(error: unknown): void {
    this.#failure ??= error;
  }

  #refuseAfterFailure(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }
}
