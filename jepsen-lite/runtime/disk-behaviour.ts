// What the simulated stores and logs need from their disk.

/** `unknown`: the write failed, but may still have reached the disk. */
export type WriteOutcome = 'written' | 'lost' | 'unknown';

/** The timing and faults that the simulated disk applies to a store. */
export interface SimDiskBehaviour {
  /** The most entries that one read of an iterator returns. By default they are few. */
  entriesPerRead?: number;
  /** Called with each value that is put into a batch. */
  readonly onData?: ((store: string, data: Uint8Array) => void) | undefined;
  /** Calls `done` when a write finishes, with the error for its caller. */
  write(
    store: string,
    records: number,
    bytes: number,
    sync: boolean,
    done: (outcome: WriteOutcome, error: Error | undefined) => void,
  ): void;
  /** Syncs a log. Rejects if the disk is failing. */
  syncLog(): Promise<void>;
  /** Calls `done` when a log has been flushed to a table. */
  flush(done: () => void): void;
  /** Resolves to `found` after a simulated read latency. */
  read<T>(found: T): Promise<T>;
  /** Throws if this read fails. */
  checkRead?(): void;
  /** The key whose record a read of `key` gets: `key` itself, unless the read is misdirected. */
  misdirect(key: string, keys: () => readonly string[]): string;
}
