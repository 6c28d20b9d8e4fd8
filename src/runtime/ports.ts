// The ports: interfaces to the clock, timers, randomness, disk and network. Each has a real implementation and a
// deterministic one (jepsen-lite/runtime), and both pass the tests in test/support/compliance. The server's logic reads
// the clock, draws random numbers, sets timers and opens sockets or files only through them.

export interface Clock {
  /** Monotonic milliseconds, possibly fractional, unrelated to the time of day. */
  monotonicMs(): number;
  /** Milliseconds since the epoch. This clock may jump, so only logs and labels may depend on it. */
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
  /** The timer's function is not called after this returns. Idempotent. */
  cancel(): void;
}

export interface Timers {
  after(delayMs: number, fn: () => void): Timer;
  every(intervalMs: number, fn: () => void): Timer;
  /** Runs `fn` once, after the work that is already queued in this event-loop tick. */
  defer(fn: () => void): void;
  /** Measures the work within a tick. Undefined in a simulation, where work takes no time. */
  monotonicMs?(): number;
}

/** Bounds of a scan, in byte order. Absent bounds are open. */
export interface KeyRange {
  readonly gte?: Uint8Array;
  readonly gt?: Uint8Array;
  readonly lt?: Uint8Array;
  readonly lte?: Uint8Array;
  readonly reverse?: boolean;
  readonly limit?: number;
  /** The caller does not need values, so the store may omit them. */
  readonly keysOnly?: boolean;
  /**
   * A hint that makes long scans cheaper: a key that is not below the range, and that no deleted records follow.
   * @internal
   */
  readonly fence?: Uint8Array;
}

export interface StoreIterator {
  /** Returns up to `count` more entries. Only an empty array marks the end; a short one does not. */
  nextMany(count: number): Promise<[key: Uint8Array, value: Uint8Array][]>;
  close(): Promise<void>;
}

/** A batch copies keys and values when they are added, so callers may reuse their buffers. */
export interface StoreBatch {
  put(key: Uint8Array, value: Uint8Array): void;
  del(key: Uint8Array): void;
  readonly length: number;
  /**
   * Writes the batch atomically. With `sync`, the batch and all earlier writes to this store are durable when the
   * promise resolves. Call it at most once. It also rejects if an earlier write to the store has failed.
   */
  write(options: { readonly sync: boolean }): Promise<void>;
}

/** A point-in-time view of a store. The caller must close it. */
export interface StoreSnapshot {
  /** Reads one of the keys that were passed to `snapshot`. No other key can be read synchronously. */
  preloaded(key: Uint8Array): Uint8Array | undefined;
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  iterate(range: KeyRange): StoreIterator;
  close(): Promise<void>;
}

/** A position in a block file: how many blocks, and how many bytes of their content, precede it. */
export interface BlockPlace {
  readonly number: number;
  readonly offset: number;
}

/** Consecutive blocks of one file, with the length of the content of each. */
export interface BlockRun extends BlockPlace {
  readonly file: string;
  readonly lengths: readonly number[];
}

/** Append-only files of opaque, checksummed blocks. Their names consist of digits and hyphens. */
export interface BlockFiles {
  /**
   * Writes blocks at `at`, which is the end of the previous append; {0,0} creates the file (replacing any of that name).
   * Blocks and the file's name are durable when it resolves. The caller does not change `blocks`, and appends to one
   * file do not overlap. A crash may leave any bytes after the last acknowledged block. The caller never appends to a
   * file that an earlier process wrote.
   */
  append(file: string, at: BlockPlace, blocks: readonly Uint8Array[]): Promise<void>;
  /**
   * Both reads throw CorruptionError (path, offset, remedy) for a damaged, misplaced, truncated or missing block. The
   * buffers are the caller's.
   */
  readSync(run: BlockRun): Buffer[];
  /**
   * Yields to the event loop before it reads, so the files must not be removed until it has settled. With `skipsDamage`, a
   * block that is not intact is returned as an empty buffer.
   */
  read(runs: readonly BlockRun[], skipsDamage?: boolean): Promise<Buffer[][]>;
  list(): Promise<string[]>;
  /**
   * Missing files are ignored. Need not be durable. Removals are paced, so this may take long. If a file cannot be removed,
   * it removes the others and then rejects.
   */
  remove(files: readonly string[]): Promise<void>;
  /**
   * Declares that a file of an earlier process must be intact up to `end`, for background verification. Appends declare
   * themselves. Damage that the verification finds is ignored if `isDamageHarmless` then resolves to true.
   */
  declare(file: string, end: BlockPlace, isDamageHarmless?: () => Promise<boolean>): void;
  /**
   * Whether the file's first block, `run`, is encrypted with an older data key than the current one. Always false
   * without encryption.
   */
  hasOldKey(run: BlockRun): boolean;
  /** Whether the files and their store are encrypted. Default false. */
  readonly isEncrypted?: boolean | undefined;
}

/** The block files of a store, which can also be copied without knowing the places of their blocks. */
export interface StoreFiles extends BlockFiles {
  /**
   * The blocks of a file up to the first one that is incomplete or fails its checksum. Rejects with CorruptionError if that
   * one is before the file's declared end.
   */
  intactBlocks(file: string): Promise<Buffer[]>;
  /** The intact blocks of a damaged file, by number. @internal */
  salvageBlocks?(file: string): Promise<(Buffer | undefined)[]>;
}

/**
 * An ordered key-value store on disk: LevelDB, or in the simulation memory that loses unsynced writes in a crash.
 *
 * Writes take effect in order. After any crash, including a power failure, the store holds a prefix of its writes that
 * includes the last acknowledged synced write. So if a write survived, all earlier writes did too. Everything that a
 * store holds right after it is opened is durable.
 *
 * After a failed write the content of the disk is unknown, so all later writes are rejected until the store is
 * reopened.
 */
export interface OrderedStore {
  readonly path: string;
  /** They are closed and removed with the store. A failed append counts as a failed write of the store. */
  readonly files: StoreFiles;
  /** The caller may reuse the memory of `key` afterwards. */
  getSync(key: Uint8Array): Uint8Array | undefined;
  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
  batch(): StoreBatch;
  /** The iterator sees the state at the moment of this call, and no later write. */
  iterate(range: KeyRange): StoreIterator;
  /** `fence` is a hint: the caller reads no key above it but those of `preload`, and no deleted records follow it. */
  snapshot(preload?: readonly Uint8Array[], fence?: Uint8Array): StoreSnapshot;
  /** Removes every key in [gte, lt). Not atomic; safe to repeat after a crash. */
  clear(gte: Uint8Array, lt: Uint8Array): Promise<void>;
  /**
   * Reclaims the space of removed keys. Safe to run concurrently with any other call. Rejects if the store is closed
   * meanwhile.
   */
  compactRange(gte: Uint8Array, lt: Uint8Array): Promise<void>;
  /**
   * Removes what the last compaction has left of removed records: files that readers were using, and keys in the store's
   * own metadata. Resolves to false if readers or writers prevent that for now. A store that leaves nothing lacks this method.
   * @internal
   */
  purge?(): Promise<boolean>;
  approximateBytes(gte: Uint8Array, lt: Uint8Array): Promise<number>;
  close(): Promise<void>;
}

/** The keys in [start, end), as latin1 strings. */
export interface LostRecords {
  readonly start: string;
  readonly end: string;
}

export const ALL_RECORDS: LostRecords = { start: '', end: '\uffff' };

/** What a salvaged store lacks. The records that it has are those of one prefix of its writes. */
export interface Salvage {
  /** A key in these ranges that has no record may have had one. */
  readonly lost: LostRecords[];
  /** Whether there are signs that later writes are missing. */
  mayBeOutdated: boolean;
}

export interface StoreOptions {
  /** Opens what is intact in a damaged store, and records here what is not. That destroys the store, so use a copy. @internal */
  readonly salvage?: Salvage;
  readonly cacheBytes?: number;
  readonly writeBufferBytes?: number;
  /** Tables that stay open, each with a descriptor or a mapping. At least 64; by default up to 990. */
  readonly openTablesMax?: number | undefined;
  /** Default true. Compression is not worth its cost for short-lived data. */
  readonly compression?: boolean;
  /**
   * Marks writes as background work that no client waits for: they may queue behind those of other stores with this
   * option. Default false.
   */
  readonly patient?: boolean;
  /**
   * Shrinks the write buffer by a random amount, so that replicas with the same writes do not all compact at once.
   * Default false.
   */
  readonly staggered?: boolean;
  /**
   * Turns on background checksum verification of the store's files. Once that has found damage, this is called
   * repeatedly until the store is closed. It is also called if the store has failed in other background work.
   */
  readonly onDamage?: (error: Error) => void;
}

/**
 * An append-only log of consecutively numbered batches of bytes, stored in segment files that are reused.
 *
 * A batch is atomic. After any crash, including a power failure, the log holds a prefix of its batches that includes
 * the last acknowledged synced batch.
 */
export interface DiskLog {
  readonly path: string;
  /** The number that the next appended batch will get. */
  readonly next: number;
  /**
   * The first batch of each segment, and the bytes that its batches occupy. Oldest first; appends go to the last
   * segment.
   */
  readonly segments: readonly { readonly first: number; readonly bytes: number }[];
  /**
   * Appends a batch. With `sync`, the batch and all earlier ones are durable when `done` is called without an error.
   * The caller must wait for `done` before it reuses `data` or appends again. After a failed append all later ones fail
   * until the log is reopened. `onStep` is called after each further disk operation that the batch has to wait for.
   */
  append(data: Uint8Array, sync: boolean, done: (error: Error | undefined) => void, onStep?: () => void): void;
  /** Reads a batch that has been written and not released. Throws CorruptionError if it is damaged. */
  read(batch: number): Uint8Array;
  /** Declares that no batch below `batch` is needed any more. Segments that hold only such batches are reused. */
  release(batch: number): void;
  /**
   * Makes the next batch start a new file, and removes all existing files instead of reusing them. `done` is called
   * once they are removed, which requires a release of their batches and then a synced batch, or when the log fails or
   * closes. Call it between two batches, and not again before `done`.
   */
  retire(done: (error: Error | undefined) => void): void;
  /** The ID of the data key that encrypts new batches, starting at 1. Undefined if the log is not encrypted. */
  readonly keyId?: number;
  close(): Promise<void>;
}

export interface DiskLock {
  /** Idempotent. */
  release(): Promise<void>;
}

/** The file in the folder of a store or a log that identifies the member and data directory it belongs to. */
export const STAMP_FILE = 'stamp.json';
/** Folders inside that of a store: the store that a repair builds, and the one that it has replaced. */
export const REPAIR_FOLDER = 'repair';
export const DAMAGED_FOLDER = 'damaged';

export interface FolderInfo {
  /** Equal for all paths that lead to the same folder. */
  readonly id: string;
  /** Whether the path is a symbolic link, or on another device than its parent. */
  readonly isVolume: boolean;
}

/** Space that a member sets aside, so that it can go on writing for a while after its disk has filled up. */
export interface SpaceReserve {
  /** What a file system lacks, for the operator. Undefined if all have enough space and inodes. */
  readonly shortage: string | undefined;
  /** Whether the free space and the reserve together suffice to open the stores, and no other program takes them. Default false. */
  readonly coversStart?: boolean;
  /** Bytes that can be written to the file system of `folder` without a shortage. Undefined if that is unknown. */
  spareBytes?(folder: string): Promise<number | undefined>;
  /** Builds up the reserve. From now on a write that the reserve cannot cover waits for space, where that is possible. */
  start(): void;
  /** Makes waiting writes go ahead or fail. Idempotent. The space stays set aside for the next start. */
  close(): Promise<void>;
}

/** A file without a name, which disappears when it is closed or the process ends. Nobody can read it from the disk. */
export interface TemporaryFile {
  /** Stands for the file in error messages. */
  readonly path: string;
  readonly size: number;
  /** Wait for one append before the next. */
  append(data: Uint8Array): Promise<void>;
  /** Returns a new buffer, which is shorter than `bytes` only at the end of the file. */
  read(position: number, bytes: number): Promise<Buffer>;
  close(): Promise<void>;
}

export interface Disk {
  /**
   * Opens the reserve of the file systems of `folders`, and releases what opening their stores needs. Folders that do
   * not exist are ignored. A disk without this method keeps no reserve.
   */
  openReserve?(folders: readonly string[]): Promise<SpaceReserve>;
  /**
   * Takes the exclusive lock that is kept in the folder `path`, until it is released or the process ends. Rejects with
   * ConfigError if any process, including this one, holds the lock or has one of `stores` open.
   */
  lock(path: string, stores: readonly string[]): Promise<DiskLock>;
  /**
   * Opens or creates a store. Rejects with CorruptionError (file, offset, remedy) if a file is damaged, and with
   * ConfigError if the folder is in use by another process or is not writable.
   */
  openStore(path: string, options?: StoreOptions): Promise<OrderedStore>;
  /** Whether this folder holds a store, or the remains of one. */
  hasStore(path: string): Promise<boolean>;
  /** Durably removes the store in this folder, and leaves other files. Safe to repeat after a crash. */
  removeStore(path: string): Promise<void>;
  /**
   * Durably moves a closed store to the folder `to`, and leaves other files. Safe to repeat after a crash. A member whose
   * disk lacks this method is not repaired from its peers.
   */
  moveStore?(from: string, to: string): Promise<void>;
  /**
   * Opens or creates a log. Unlike `openStore`, it does not detect another process that has it open. `replay` receives
   * every stored batch in order, possibly including released ones; the bytes are valid only during the call.
   */
  openLog(path: string, replay: (data: Uint8Array, batch: number) => void): Promise<DiskLog>;
  /** Whether this folder holds a log segment. A log creates its first segment when its first batch is appended. */
  hasLog(path: string): Promise<boolean>;
  /**
   * Durably removes the store, the log and the ownership file (`STAMP_FILE`) in this folder, none of which may be open.
   * It also clears `REPAIR_FOLDER` and `DAMAGED_FOLDER`.
   * Other entries are kept. The folder is kept if it has other entries, or is a symbolic link or a mount point. Safe to
   * repeat after a crash.
   */
  clear(path: string): Promise<void>;
  exists(path: string): Promise<boolean>;
  /**
   * Resolves to undefined if the folder does not exist. Only disks that can have links and mount points implement it.
   */
  folderInfo?(path: string): Promise<FolderInfo | undefined>;
  /** Atomically and durably replaces a small file. */
  writeFile(path: string, data: Uint8Array): Promise<void>;
  readFile(path: string): Promise<Uint8Array | undefined>;
  /** Durably removes a file, or a folder with everything in it. Use `clear` for a folder that an operator may have set up. */
  remove(path: string): Promise<void>;
  /** Bytes that files under `path` occupy. Missing and unreadable entries count as 0, and links below `path` are not followed. */
  usedBytes(path: string): Promise<number>;
  /**
   * Creates a file in `folder`, whose appends fail before the member runs out of space. Without this method, snapshots in
   * etcd's format are built in memory.
   */
  readonly temporaryFile?: ((folder: string, label: string) => Promise<TemporaryFile>) | undefined;
}

/** One side of a stream between two nodes. Frames arrive complete, in order and at most once. */
export interface Link {
  /**
   * Sends a frame. Returns false if the transport's buffer is full; then wait for `onDrain`. Frames sent after close
   * are dropped.
   */
  send(frame: Uint8Array): boolean;
  onFrame(fn: (frame: Uint8Array) => void): void;
  onDrain(fn: () => void): void;
  /** Called once, also for a dial that fails. `reason` is for logs. */
  onClose(fn: (reason: string) => void): void;
  /** Closes the stream. Frames sent just before are still delivered only if this is the accepting side. */
  close(): void;
  /** Payload bytes so far, including those of an incomplete frame. They tell a slow link from a silent one. */
  readonly receivedBytes?: number;
  /** Whether the dialing side has presented a certificate that only members have. Only the accepting side has it. */
  readonly isCertified?: boolean;
  /** Sets how long the other side may be unresponsive before the link closes. The default is about an election timeout. */
  setSilenceTimeout?(ms: number): void;
}

export interface Listener {
  close(): Promise<void>;
}

/** Node-to-node transport. Addresses are `host:port`. */
export interface Network {
  listen(address: string, accept: (link: Link) => void): Promise<Listener>;
  dial(address: string): Link;
  /** Whether the certificate of a client passes for a peer's, and certificates therefore prove no membership. */
  readonly admitsClients?: boolean;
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
  /** The newest lines that were logged, as JSON objects, oldest first. Absent if the logger retains none. */
  recentLines?(): string[];
}

/** Looks into the process. A member that shares its process with others has none. */
export interface ProcessInspector {
  residentBytes(): number;
  /** Records a CPU profile until the promise resolves, and returns it as gzipped JSON. Only one may run at a time. */
  profileCpu(until: Promise<void>): Promise<Uint8Array>;
}

/**
 * A file of records, one per line, written asynchronously. Records that the disk cannot take are dropped and counted.
 */
export interface RecordFile {
  /** `json` is a serialized object. The file inserts a timestamp before its fields. */
  write(json: string): void;
  readonly written: number;
  readonly lost: number;
  /** Resolves once all earlier records are written or dropped. It does not wait long for a stalled disk. */
  close(): Promise<void>;
}

/**
 * The scrypt parameters of RFC 7914: log2 of the cost N, block size r and parallelization p. One derivation takes 128 ·
 * N · r bytes.
 */
export interface ScryptCost {
  readonly log2N: number;
  readonly r: number;
  readonly p: number;
}

/** Derives a key of `bytes` bytes from a password, without blocking the event loop. */
export type Scrypt = (password: string, salt: Uint8Array, cost: ScryptCost, bytes: number) => Promise<Uint8Array>;

/** Verifies a password against a bcrypt hash, as etcd stores it, without blocking the event loop. */
export type VerifyBcrypt = (password: string, hash: string) => Promise<boolean>;

/** Hashes a password with bcrypt and a new salt, without blocking the event loop. */
export type HashBcrypt = (password: string, cost: number) => Promise<string>;

/** The current load of this process. */
export interface Workload {
  /** The recent utilization of the event loop, from 0 to 1. */
  readonly busy: number;
  /** The parts of the node that could not tolerate a pause. While there is one, no log write runs on the event loop. */
  readonly timeCritical?: Set<object>;
}

export interface ProcessMemory {
  /** The machine's memory, or the cgroup's limit if that is lower. */
  readonly totalBytes: number;
  /** The limit of the JavaScript heap. */
  readonly heapBytes: number;
}

export interface Runtime {
  /** Undefined if unknown, as in a simulation. */
  readonly memory?: ProcessMemory;
  readonly scrypt: Scrypt;
  /** Undefined in a simulation, where no bcrypt hash matches. */
  readonly verifyBcrypt?: VerifyBcrypt;
  /** Undefined in a simulation, which always uses scrypt. */
  readonly hashBcrypt?: HashBcrypt;
  readonly clock: Clock;
  readonly random: Random;
  readonly timers: Timers;
  readonly disk: Disk;
  readonly network: Network;
  readonly logger: Logger;
  readonly workload: Workload;
}
