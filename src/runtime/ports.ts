// What the outside world looks like to the rest of the code. `real/` implements it on Node,
// `sim/` deterministically from a seed; `compliance/` holds the suite that both pass. No other
// folder may read a clock, draw a random number, set a timer, or open a socket or file.

export interface Clock {
  /** Milliseconds, never going back, not related to the time of day; may have a fraction. */
  monotonicMs(): number;
  /** Milliseconds since the epoch. May jump. Nothing but logs and labels may depend on it. */
  wallMs(): number;
}

export interface Random {
  /** Uniform in [0, 1). */
  float(): number;
  /** Uniform in [0, bound). */
  below(bound: number): number;
  /** Uniform 64 bits, unsigned. */
  uint64(): bigint;
}

export interface Timer {
  /** No call of the timer's function after this returns. Idempotent. */
  cancel(): void;
}

export interface Timers {
  after(delayMs: number, fn: () => void): Timer;
  every(intervalMs: number, fn: () => void): Timer;
  /** Runs `fn` once, after the work that is already queued in this turn of the event loop. */
  defer(fn: () => void): void;
}

/** Bounds of a scan, in byte order. Absent bounds are open. */
export interface KeyRange {
  readonly gte?: Uint8Array;
  readonly gt?: Uint8Array;
  readonly lt?: Uint8Array;
  readonly lte?: Uint8Array;
  readonly reverse?: boolean;
  readonly limit?: number;
  /** Nobody looks at the values: they may be missing. */
  readonly keysOnly?: boolean;
}

export interface StoreIterator {
  /** Up to `count` further entries. Fewer does not mean the end: only an empty array does. */
  nextMany(count: number): Promise<[key: Uint8Array, value: Uint8Array][]>;
  close(): Promise<void>;
}

export interface StoreBatch {
  put(key: Uint8Array, value: Uint8Array): void;
  del(key: Uint8Array): void;
  readonly length: number;
  /**
   * Writes all of it or nothing. With `sync` it is on stable storage, together with everything
   * written to this store before, when the promise resolves. A batch is written at most once.
   * Rejects also when an earlier write of the store has failed.
   */
  write(options: { readonly sync: boolean }): Promise<void>;
}

/** The state of a store at one moment. Must be closed. */
export interface StoreSnapshot {
  getSync(key: Uint8Array): Uint8Array | undefined;
  iterate(range: KeyRange): StoreIterator;
  close(): Promise<void>;
}

/**
 * An ordered key-value store on disk (LevelDB; in the simulation, memory that forgets what was
 * not synced when its node crashes).
 *
 * Writes take effect one after another. After a crash of any kind, a power failure included, the store holds all of
 * them up to some point and none behind it, and that point is not before the last synced write that was answered.
 * So whatever is read back tells truly of all that was written before it. What a store holds when it has been opened is
 * on stable storage.
 *
 * After a failed write nobody knows what is on the disk: every later one is rejected, too, until the store has been
 * closed and opened again.
 */
export interface OrderedStore {
  readonly path: string;
  getSync(key: Uint8Array): Uint8Array | undefined;
  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
  batch(): StoreBatch;
  /** The iterator sees the state at the moment of this call, and no later write. */
  iterate(range: KeyRange): StoreIterator;
  snapshot(): StoreSnapshot;
  /** Removes every key in [gte, lt). Not atomic; safe to repeat after a crash. */
  clear(gte: Uint8Array, lt: Uint8Array): Promise<void>;
  /** Reclaims the space of removed keys. Safe beside every other call; rejects when the store is closed meanwhile. */
  compactRange(gte: Uint8Array, lt: Uint8Array): Promise<void>;
  approximateBytes(gte: Uint8Array, lt: Uint8Array): Promise<number>;
  close(): Promise<void>;
}

export interface StoreOptions {
  readonly cacheBytes?: number;
  readonly writeBufferBytes?: number;
  /** Default true. Not worth it for data that is removed again soon. */
  readonly compression?: boolean;
  /** No caller waits for its writes: while the disk is busy they may wait for those of other such stores. Default false. */
  readonly patient?: boolean;
  /** Others get the same writes: its buffer is smaller by chance, so that they do not all merge tables at one moment. Default false. */
  readonly staggered?: boolean;
  /** Turns on the background scrub of the store's files, and is called when it finds damage. */
  readonly onDamage?: (error: Error) => void;
}

/**
 * Batches of bytes on disk, one behind the other, numbered without a gap. They lie in segments, which are used again.
 *
 * A batch is there whole or not at all. After a crash of any kind, a power failure included, the log holds all batches up
 * to some number and none behind it, and that is not before the last synced one that was answered.
 */
export interface DiskLog {
  readonly path: string;
  /** Number that the next batch has. */
  readonly next: number;
  /** Of its segments: the first batch in each, and the bytes that its batches take. Oldest first; the last one is written to. */
  readonly segments: readonly { readonly first: number; readonly bytes: number }[];
  /**
   * Writes a batch behind the others. With `sync` it is on stable storage, together with everything written before, when
   * `done` is called without an error. One at a time: `data` may be used again, and the next batch written, from then on.
   * After a failed write every later one fails, until the log has been closed and opened again.
   */
  append(data: Uint8Array, sync: boolean, done: (error: Error | undefined) => void): void;
  /** A batch that has been written and not been released. Throws CorruptionError when it is not what was written. */
  read(batch: number): Uint8Array;
  /** No batch below this one is needed any more: segments that hold none but such are used again. */
  release(batch: number): void;
  /**
   * Makes the next batch start a new file, and removes all present files instead of reusing them. `done` is called when they are
   * gone, which takes a release of their batches and then a synced batch, or when the log fails or closes. Call it between two
   * batches, and not again before `done`.
   */
  retire(done: (error: Error | undefined) => void): void;
  /** The number of the data key that seals new batches, from 1. Undefined: the log is not encrypted. */
  readonly keyId?: number;
  close(): Promise<void>;
}

export interface DiskLock {
  /** Idempotent. */
  release(): Promise<void>;
}

/** The file in the folder of a store or a log that says whose data it is. */
export const STAMP_FILE = 'stamp.json';

export interface FolderInfo {
  /** Equal for all paths that lead to the same folder. */
  readonly id: string;
  /** Whether the path is a symbolic link, or on another device than its parent. */
  readonly isVolume: boolean;
}

export interface Disk {
  /**
   * Takes the exclusive lock that is kept in the folder `path`, until it is released or the process ends. Rejects with
   * ConfigError when it is held, also by this process, or when one of `stores` is open.
   */
  lock(path: string, stores: readonly string[]): Promise<DiskLock>;
  /**
   * Opens or creates. Rejects with CorruptionError (file, offset, remedy) when a file is damaged,
   * and with ConfigError when the folder is in use by another process or cannot be written.
   */
  openStore(path: string, options?: StoreOptions): Promise<OrderedStore>;
  /** Whether a store, or something of one, is in this folder. */
  hasStore(path: string): Promise<boolean>;
  /** Removes the store in this folder, durably, and nothing else that is there. Safe to repeat after a crash. */
  removeStore(path: string): Promise<void>;
  /**
   * Opens or creates, as openStore does, but does not see who else has it open. `replay` is given every batch that is
   * there, in order; its bytes are only there during the call. Batches from before the last release may be among them.
   */
  openLog(path: string, replay: (data: Uint8Array, batch: number) => void): Promise<DiskLog>;
  /** Whether this folder holds a segment of a log. A log gets its first one with its first batch. */
  hasLog(path: string): Promise<boolean>;
  /**
   * Durably removes the store, the log and the stamp in this folder, none of which may be open. Other entries stay, and so
   * does the folder if it has any, or is a symbolic link or a mount point. Safe to repeat after a crash.
   */
  clear(path: string): Promise<void>;
  exists(path: string): Promise<boolean>;
  /** Undefined: there is no such folder. Only a disk that can have links and mount points implements it. */
  folderInfo?(path: string): Promise<FolderInfo | undefined>;
  /** A small file, replaced atomically and synced. */
  writeFile(path: string, data: Uint8Array): Promise<void>;
  readFile(path: string): Promise<Uint8Array | undefined>;
  /** Durably removes a file, or a folder with everything in it. Use `clear` for a folder that an operator may have set up. */
  remove(path: string): Promise<void>;
  /** Bytes that files under `path` occupy. Missing and unreadable entries count as 0, and links below `path` are not followed. */
  usedBytes(path: string): Promise<number>;
}

/** One side of a stream between two nodes: whole frames, in order, none twice. */
export interface Link {
  /** Sends a frame. False when the transport's buffer is full: wait for onDrain. Dropped after close. */
  send(frame: Uint8Array): boolean;
  onFrame(fn: (frame: Uint8Array) => void): void;
  onDrain(fn: () => void): void;
  /** Called once, also for a dial that fails. `reason` is for logs. */
  onClose(fn: (reason: string) => void): void;
  /** What was sent just before arrives only if the other side had dialled. */
  close(): void;
}

export interface Listener {
  close(): Promise<void>;
}

/** Node-to-node transport. Addresses are `host:port`. */
export interface Network {
  listen(address: string, accept: (link: Link) => void): Promise<Listener>;
  dial(address: string): Link;
}

export interface LogFields {
  readonly [field: string]: unknown;
}

/** Structured log (pino's shape). */
export interface Logger {
  debug(fields: LogFields, message: string): void;
  info(fields: LogFields, message: string): void;
  warn(fields: LogFields, message: string): void;
  error(fields: LogFields, message: string): void;
  child(fields: LogFields): Logger;
}

/** A file of records, one a line, that nobody waits for: what the disk does not take is lost, and counted. */
export interface RecordFile {
  /** `json`: an object's. The file puts the time before its fields. */
  write(json: string): void;
  readonly written: number;
  readonly lost: number;
  /** Resolves when the records given before are in the file, or lost: soon in any case. */
  close(): Promise<void>;
}

/** Of RFC 7914: N as its logarithm, block size, and how often. One derivation takes 128 · N · r bytes. */
export interface ScryptCost {
  readonly log2N: number;
  readonly r: number;
  readonly p: number;
}

/** Derives `bytes` from a password, beside the event loop. */
export type Scrypt = (password: string, salt: Uint8Array, cost: ScryptCost, bytes: number) => Promise<Uint8Array>;

/** How much this process has to do. */
export interface Workload {
  /** The share of time, from 0 to 1, for which its event loop has worked lately. */
  readonly busy: number;
}

export interface ProcessMemory {
  /** The machine's memory, or the cgroup's limit if that is lower. */
  readonly totalBytes: number;
  /** The limit of the JavaScript heap. */
  readonly heapBytes: number;
}

export interface Runtime {
  /** Undefined: unknown, as in a simulation. */
  readonly memory?: ProcessMemory;
  readonly scrypt: Scrypt;
  readonly clock: Clock;
  readonly random: Random;
  readonly timers: Timers;
  readonly disk: Disk;
  readonly network: Network;
  readonly logger: Logger;
  readonly workload: Workload;
}
