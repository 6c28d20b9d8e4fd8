// Reads each partition's part of a cluster snapshot. The code that merges the parts reaches the partitions only through
// this file.

import type { SnapshotBlock } from '../../proto/gen/snapshot.js';
import { crc32 } from '../checksum.js';
import { spoolIn } from '../data-directory/spool-folder.js';
import { KEY_BYTES, Sealer } from '../disk/encryption/sealer.js';
import { CorruptionError, errors, invariant } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { ReplicaView } from '../multiraft/remote/replica-view.js';
import type { StateView } from '../mvcc/state/state-view.js';
import { stateAt } from '../mvcc/state-transfer.js';
import type { Disk, OrderedStore, Random } from '../runtime/ports.js';
import { SerialQueue } from '../runtime/serial.js';
import { remotePart } from './remote-part.js';

type Blocks = AsyncGenerator<SnapshotBlock, void, void>;

/**
 * Yields the contents of a partition (numbered from 1) at exactly `revision`, as in proto/snapshot.proto: a head,
 * leases, changes.
 *
 * - `revision` must have been assigned before the call.
 * - The first block is yielded once the part is frozen. After that, writes, compactions and leader changes do not
 *   affect it, however slowly it is read. It may fail if its member is lost and history is compacted too.
 * - Only a few blocks are held in memory. A caller that stops early must call `return`.
 * - Throws `compacted` instead of yielding the first block if the revision has been compacted, and RpcError if the
 *   partition does not respond in time.
 */
export type ReadPart = (partition: number, revision: number) => Blocks;

type Services = Pick<NodeServices, 'router' | 'runtime' | 'config'>;

/** A node has one spool folder, which only one store can open, so all its snapshots share one spool. */
const spools = new WeakMap<Services['router'], PartitionSpool>();

export function spoolOf({ router, runtime, config }: Services): PartitionSpool {
  const path = spoolIn(config.dataDir);
  // L6: this member may be outside the regions of a partition whose values it spools.
  const sealerOf = () =>
    router.system.store.placement.regions.size > 0 ? temporarySealer(runtime.random, path) : undefined;
  const spool = spools.get(router) ?? new PartitionSpool(runtime.disk, path, sealerOf);
  spools.set(router, spool);
  return spool;
}

/** Encrypts with a new key that exists only in memory, so nobody can read the data from the disk. */
function temporarySealer(random: Random, path: string): Sealer {
  const secret = Buffer.alloc(KEY_BYTES);
  for (let at = 0; at < KEY_BYTES; at += 8) secret.writeBigUInt64BE(random.uint64(), at);
  const current = { id: 1, secret };
  return new Sealer({ current, find: () => current }, random, 'spool', path);
}

/** Reads each part from the local replica, or from the partition's leader if there is no local replica. */
export function partsOf({ router, runtime }: Services): ReadPart {
  return async function* (partition, revision) {
    const group = router.groups[partition - 1];
    invariant(group !== undefined, `a snapshot requested unknown partition ${partition}`);
    const view = await frozenAt(group, revision);
    if (view !== undefined) yield* stateAt(view, revision);
    else yield* remotePart(group, revision, runtime.timers);
  };
}

/**
 * Returns a frozen view of the local replica that includes everything up to `revision`, or undefined if there is no
 * local replica.
 */
async function frozenAt(group: GroupHandle, revision: number): Promise<StateView | undefined> {
  const replica = ReplicaView.of(group);
  if (replica === undefined) return undefined;
  try {
    // Wait until the partition can apply no more writes at or below `revision` (B4). Each such write, including
    // cross-partition transactions, has then been applied here or will never be.
    if (group.closed.revision < revision) await group.readIndex();
    const { closed } = group;
    invariant(closed.revision >= revision, `partition ${group.id} has not closed snapshot revision ${revision}`);
  } catch (error) {
    if (errors.replicaGone.is(error)) return undefined;
    throw error;
  }
  const view = await group.store.frozen();
  if (!replica.isGone) return view;
  // The replica was removed in the meantime, and its data may have been cleared.
  await view.close();
  return undefined;
}

// ---- the spool: a file in etcd's format is built on disk, because it cannot be written in order ----

const CACHE_BYTES = 1024 * 1024;
const WRITE_BUFFER_BYTES = 4 * 1024 * 1024;

function keyOf(part: number, number: number): Buffer {
  const key = Buffer.allocUnsafe(8);
  key.writeUInt32BE(part, 0);
  key.writeUInt32BE(number, 4);
  return key;
}

/** Temporary storage for parts. It exists on disk only while at least one part is open. */
class PartitionSpool {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #sealerOf: () => Sealer | undefined;
  #store: OrderedStore | undefined;
  #references = 0;
  #nextPart = 1;
  /** Serializes opening and removing the store. */
  readonly #queue = new SerialQueue();

  constructor(disk: Disk, path: string, sealerOf: () => Sealer | undefined) {
    this.#sealerOf = sealerOf;
    this.#disk = disk;
    this.#path = path;
  }

  /** The caller must close the returned part. */
  async open(): Promise<SpooledPart> {
    this.#references++;
    try {
      const store = await this.#queue.run(() => this.#opened());
      return new SpooledPart(store, this.#nextPart++, this.#sealerOf(), () => this.#leave());
    } catch (error) {
      await this.#leave();
      throw error;
    }
  }

  async #opened(): Promise<OrderedStore> {
    if (this.#store === undefined) {
      const options = { cacheBytes: CACHE_BYTES, writeBufferBytes: WRITE_BUFFER_BYTES, patient: true };
      this.#store = await this.#disk.openStore(this.#path, options);
    }
    return this.#store;
  }

  #leave(): Promise<void> {
    this.#references--;
    return this.#queue.run(async () => {
      if (this.#references > 0 || this.#store === undefined) return;
      await this.#store.close();
      this.#store = undefined;
      await this.#disk.clear(this.#path);
    });
  }
}

class SpooledPart {
  readonly #store: OrderedStore;
  readonly #part: number;
  readonly #sealer: Sealer | undefined;
  readonly #leave: () => Promise<void>;
  #size = 0;

  constructor(store: OrderedStore, part: number, sealer: Sealer | undefined, leave: () => Promise<void>) {
    this.#sealer = sealer;
    this.#store = store;
    this.#part = part;
    this.#leave = leave;
  }

  async add(plain: Uint8Array): Promise<void> {
    const key = keyOf(this.#part, this.#size++);
    const block = this.#sealer?.seal(key, [plain]) ?? plain;
    const value = Buffer.allocUnsafe(4 + block.length);
    value.writeUInt32LE(crc32(block, crc32(key)), 0);
    value.set(block, 4);
    const batch = this.#store.batch();
    batch.put(key, value);
    await batch.write({ sync: false });
  }

  /** Yields the added blocks in order. Throws CorruptionError. */
  async *blocks(): AsyncGenerator<Uint8Array, void, void> {
    for (let number = 0; number < this.#size; number++) {
      const key = keyOf(this.#part, number);
      const value = this.#store.getSync(key);
      const bytes = value === undefined ? Buffer.alloc(4) : Buffer.from(value.buffer, value.byteOffset, value.length);
      const block = bytes.subarray(4);
      if (bytes.readUInt32LE(0) !== crc32(block, crc32(key))) {
        throw new CorruptionError(this.#store.path, -1, 'a part of a snapshot is damaged', 'Take the snapshot again.');
      }
      yield this.#sealer?.open(key, block, 'a part of a snapshot') ?? block;
    }
  }

  async close(): Promise<void> {
    await this.#store.clear(keyOf(this.#part, 0), keyOf(this.#part + 1, 0)).finally(this.#leave);
  }
}
