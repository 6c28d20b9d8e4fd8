// Wraps the writes of one LevelDB, to add the guarantees of OrderedStore that LevelDB lacks.
//
// When its memtable is full, LevelDB starts a new log without syncing the previous one, and a later synced write covers
// only the new log. So if there were unsynced writes, a synced write also syncs the older logs.

export class StoreWrites {
  /** Syncs every log but the newest. */
  readonly #syncOlderLogs: () => Promise<void>;
  /** Counts of unsynced writes: started, in flight, and known to be durable. */
  #begun = 0;
  #inFlight = 0;
  #durable = 0;
  #failure: unknown;

  constructor(syncOlderLogs: () => Promise<void>) {
    this.#syncOlderLogs = syncOlderLogs;
  }

  async unsynced(write: () => Promise<void>): Promise<void> {
    this.#refuseAfterFailure();
    this.#begun++;
    this.#inFlight++;
    try {
      await write();
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#inFlight--;
    }
    this.#refuseAfterFailure();
  }

  async synced(write: () => Promise<void>): Promise<void> {
    this.#refuseAfterFailure();
    // An unsynced write in flight may be ordered after this one, so it cannot be counted as durable.
    const before = this.#inFlight === 0 ? this.#begun : this.#durable;
    try {
      await write();
      if (this.#begun > this.#durable) await this.#syncOlderLogs();
    } catch (error) {
      this.#fail(error);
    }
    this.#refuseAfterFailure();
    this.#durable = Math.max(this.#durable, before);
  }

  /** Runs a write to another file of the store, which shares only the rule for failures. */
  async independent(write: () => Promise<void>): Promise<void> {
    this.#refuseAfterFailure();
    await write().catch((error: unknown) => this.#fail(error));
    this.#refuseAfterFailure();
  }

  #fail(error: unknown): void {
    this.#failure ??= error;
  }

  /** LevelDB may keep appending after a record that a full disk cut short, and recovery would not find those writes. */
  #refuseAfterFailure(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }
}
