// The file interfaces on which a segmented log is built.

/** A preallocated file of fixed length that is written in place, so a write changes no file system metadata. */
export interface LogFile {
  readonly path: string;
  readonly length: number;
  /** The result may use the memory of `spare`, an earlier result. */
  read(at: number, bytes: number, spare?: Buffer): Buffer;
  /** With `sync` everything written to this file so far is on stable storage when `done` is called without an error. */
  write(at: number, data: Uint8Array, sync: boolean, done: (error: Error | undefined) => void): void;
  sync(): Promise<void>;
  /** Removes the file. Resolves when the disk is ready for the next removal. */
  remove(): Promise<void>;
  close(): Promise<void>;
}

export interface LogFolder {
  readonly path: string;
  /** The range of lengths for new log files. A small log gets small log files. */
  readonly lengthMin: number;
  readonly lengthMax: number;
  /** Whether data whose sync has failed may stay readable in a cache, where no later sync writes it. */
  readonly cachesFailedWrites?: boolean;
  /** Whether a log file has its full length after any crash. */
  readonly hasDurableLengths?: boolean;
  /** Opens all existing log files. */
  open(): Promise<LogFile[]>;
  /**
   * Creates a durable, zero-filled log file. `isAwaited` returns whether a batch is blocked waiting for it; the default
   * is always. It is called as the file grows. On a full disk the log file may be shorter, down to `neededBytes`.
   */
  create(length: number, isAwaited?: () => boolean, neededBytes?: number): Promise<LogFile>;
}

/** A log file that holds batches of the log. */
export interface UsedFile {
  readonly file: LogFile;
  readonly first: number;
  /** The offset of each batch. */
  readonly offsets: number[];
  /** The offset at which the next batch starts. */
  bytes: number;
}
