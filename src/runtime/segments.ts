// What a log needs of the disk below it.

/** A file of a fixed length, written in place: its blocks are there from the beginning, so that a write changes nothing else. */
export interface SegmentFile {
  readonly path: string;
  readonly length: number;
  read(at: number, bytes: number): Buffer;
  /** With `sync` everything written to this file so far is on stable storage when `done` is called without an error. */
  write(at: number, data: Uint8Array, sync: boolean, done: (error: Error | undefined) => void): void;
  sync(): Promise<void>;
  /** Resolves when the disk is ready for the next one. */
  remove(): Promise<void>;
  close(): Promise<void>;
}

export interface SegmentFolder {
  readonly path: string;
  /** Lengths of new segments: those of a small log are small. */
  readonly lengthMin: number;
  readonly lengthMax: number;
  /** Opens all that are there. */
  open(): Promise<SegmentFile[]>;
  /** A new one, full of zeros; it is on stable storage. `isAwaited`: no batch is written until it is there. Default: always. */
  create(length: number, isAwaited?: () => boolean): Promise<SegmentFile>;
}

/** A segment that holds batches of the log. */
export interface Segment {
  readonly file: SegmentFile;
  readonly first: number;
  /** Where each batch begins. */
  readonly offsets: number[];
  /** Where the next one begins. */
  bytes: number;
}
