// The port to a backup target: a directory or an S3-compatible bucket (docs/design/backup.md).

export type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

export interface StoredObject {
  readonly key: string;
  readonly bytes: number;
}

/** The target is unreachable or full, or it refused a request. The message never contains credentials. */
export class StoreError extends Error {
  override readonly name: string = 'StoreError';
}

export class MissingObjectError extends StoreError {
  override readonly name = 'MissingObjectError';
}

/** Keys are relative paths with `/` as the separator. Every method rejects with StoreError if the target fails. */
export interface ObjectStore {
  /** The directory or URL, for messages. */
  readonly location: string;
  /** How many operations a caller with many small objects should run at once. */
  readonly concurrency: number;
  /**
   * Stores an object atomically and durably, in bounded memory. An error of `chunks` is passed on and stores nothing.
   * After any other failure the object is either complete or absent.
   */
  put(key: string, chunks: Chunks, signal: AbortSignal): Promise<void>;
  /** Throws MissingObjectError if there is no such object. With `pieceBytes`, a store need not fetch more at a time. */
  get(key: string, signal: AbortSignal, pieceBytes?: number): AsyncGenerator<Uint8Array, void, void>;
  /** Lists the complete objects below `folder`, which is empty or ends with `/`, in no particular order. */
  list(folder: string, signal: AbortSignal): Promise<StoredObject[]>;
  /** Removing an absent object is not an error. */
  remove(key: string, signal: AbortSignal): Promise<void>;
  /** Removes what crashed writers left of uploads below `folder` before the wall-clock time `beforeMs`. */
  removeUnfinished(folder: string, beforeMs: number, signal: AbortSignal): Promise<void>;
}
