// Finds how much a restore of a snapshot stores in each slot, in bounded memory (docs/design/backup.md).

import { compressSync } from 'snappy';
import { EventType } from '../../../proto/gen/kv.js';
import type { SnapshotBlock, SnapshotChange, SnapshotHead } from '../../../proto/gen/snapshot.js';
import { SLOTS, SlotMap } from '../../../proto/slots.js';
import { crc32 } from '../../checksum.js';
import { limits } from '../../limits.js';
import { changeBytes } from '../../mvcc/format/state-records.js';
import { type FirstLayout, sourceRunsOf } from '../first-layout.js';

/** The bytes that count against the space quota. */
export class DataSizes {
  /** One entry for each slot, followed by one for each partition of placement rules. */
  readonly #bytes: Float64Array;
  /** A low estimate of the bytes on disk for each of these. Undefined unless the data was measured. */
  readonly diskShare: number | undefined;

  constructor(bytes: Float64Array, diskShare?: number) {
    this.#bytes = bytes;
    this.diskShare = diskShare;
  }

  get bySlot(): Float64Array {
    return this.#bytes.subarray(0, SLOTS);
  }

  byPartition({ groups, slots: { runs }, placed }: FirstLayout): Map<number, number> {
    const sizes = new Map(groups.map((partition) => [partition, 0]));
    const add = (partition: number, from: number, to: number): void => {
      const bytes = this.#bytes.subarray(from, to).reduce((sum, one) => sum + one, 0);
      sizes.set(partition, (sizes.get(partition) ?? 0) + Math.round(bytes));
    };
    for (const [i, { first, partition }] of runs.entries()) add(partition, first, runs[i + 1]?.first ?? SLOTS);
    for (const [i, { partition }] of placed.entries()) add(partition, SLOTS + i, SLOTS + i + 1);
    return sizes;
  }
}

/** The sizes in the head, spread evenly over each partition's slots. What has no other place is spread over all slots. */
export function recordedSizes(head: SnapshotHead, { placed }: FirstLayout): DataSizes {
  const all = new Float64Array(SLOTS + placed.length);
  const source = new SlotMap(1, [], sourceRunsOf(head, head.partitions));
  const perSlot = new Map<number, number>();
  let restBytes = 0;
  for (const { partition, bytes } of head.sizes) {
    const rule = placed.findIndex((one) => one.partition === partition);
    if (rule >= 0) all[SLOTS + rule] = bytes;
    else if (source.slotOwners.includes(partition)) perSlot.set(partition, bytes / source.slotsOf(partition));
    else restBytes += bytes;
  }
  for (let slot = 0; slot < SLOTS; slot++)
    all[slot] = (perSlot.get(source.partitionOfSlot(slot)) ?? 0) + restBytes / SLOTS;
  return new DataSizes(all);
}

/** Reads all blocks. Versions that a compaction at `compactRevision` removes do not count. */
export async function measure(
  blocks: AsyncIterable<SnapshotBlock>,
  { slots, placed }: FirstLayout,
  compactRevision: number,
  isEncrypted = false,
): Promise<DataSizes> {
  const all = new Float64Array(SLOTS + placed.length);
  const add = (index: number, bytes: number): void => {
    all[index] = (all[index] as number) + bytes;
  };
  const survivors = new NewestVersions();
  // Small current values are stored a second time, with their keys.
  const inlined = new NewestVersions();
  const inlineBytesMax = isEncrypted ? limits.encryptedInlineValueBytesMax : limits.inlineValueBytesMax;
  let [readBytes, compressedBytes] = [0, 0];
  for await (const { events } of blocks) {
    let blockBytes = 0;
    for (const { type, kv, came } of events) {
      const isPut = type === EventType.PUT;
      // An arrival in another partition repeats a put, unless that has been compacted.
      if (kv === undefined || (came > 0 && (!isPut || came > compactRevision))) continue;
      const home = slots.placedIn(kv.key);
      const index = home === undefined ? slots.slotOf(kv.key) : SLOTS + placed.findIndex((p) => p.partition === home);
      const bytes = changeBytes({ type: isPut ? 'put' : 'delete', kv, moved: came > 0 });
      const hash = Math.imul(crc32(kv.key), HASH_MULTIPLIER);
      inlined.replace(hash, index, kv.value.length <= inlineBytesMax ? kv.value.length : 0);
      if (kv.modRevision > compactRevision) add(index, bytes);
      else survivors.replace(hash, index, isPut ? bytes : 0);
      blockBytes += bytes;
    }
    readBytes += blockBytes;
    compressedBytes += blockBytes * compressedShareOf(events);
  }
  for (const { index, bytes } of survivors.estimates()) add(index, bytes);
  const countedBytes = all.reduce((sum, bytes) => sum + bytes, 1);
  const storedBytes = inlined.estimates().reduce((sum, { bytes }) => sum + bytes, countedBytes);
  return new DataSizes(all, (storedBytes / countedBytes) * (compressedBytes / Math.max(1, readBytes)));
}

const COMPRESSION_SAMPLE_BYTES = 16 * 1024;

/** Compresses the first keys and values. Their revisions are left out, so the result errs on the low side. */
function compressedShareOf(events: readonly SnapshotChange[]): number {
  const pieces: Uint8Array[] = [];
  let bytes = 0;
  for (const { kv } of events) {
    if (kv === undefined || bytes >= COMPRESSION_SAMPLE_BYTES) break;
    pieces.push(kv.key, kv.value);
    bytes += changeBytes({ type: 'put', kv });
  }
  return bytes === 0 ? 0 : Math.min(1, compressSync(Buffer.concat(pieces)).length / bytes);
}

/** An odd multiplier that spreads the similar checksums of similar keys. */
const HASH_MULTIPLIER = 0x9e3779b1;

interface SampledVersion {
  /** Its position in DataSizes. */
  readonly index: number;
  readonly bytes: number;
}

/**
 * A sample of the keys' newest versions. A version is in it with the probability `bytes / threshold`, and then stands
 * for `threshold` bytes. The key's hash decides, so all members get the same result. It is exact for few keys.
 */
class NewestVersions {
  readonly #byHash = new Map<number, SampledVersion>();
  #thresholdBytes = 1;

  /** `bytes` is 0 for a deletion. */
  replace(hash: number, index: number, bytes: number): void {
    if (this.#includes(hash, bytes)) this.#byHash.set(hash, { index, bytes });
    else this.#byHash.delete(hash);
    while (this.#byHash.size > limits.restoreSampleKeys) {
      this.#thresholdBytes *= 2;
      for (const [other, version] of this.#byHash)
        if (!this.#includes(other, version.bytes)) this.#byHash.delete(other);
    }
  }

  #includes(hash: number, bytes: number): boolean {
    return (hash >>> 0) / 2 ** 32 < bytes / this.#thresholdBytes;
  }

  estimates(): SampledVersion[] {
    return [...this.#byHash.values()].map(({ index, bytes }) => ({
      index,
      bytes: Math.max(bytes, this.#thresholdBytes),
    }));
  }
}
