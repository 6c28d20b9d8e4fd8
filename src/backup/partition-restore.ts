// Reads from a backup the keys with which a partition that has lost all its replicas starts again
// (docs/design/recovery.md).

import { EventType, type KeyValue } from '../../proto/gen/kv.js';
import type { SnapshotChange, SnapshotHead } from '../../proto/gen/snapshot.js';
import { toName } from '../bytes.js';
import { ConfigError, invariant } from '../errors.js';
import { limits } from '../limits.js';
import type { Missing } from './repository/missing-markers.js';
import { fullId } from './repository/names.js';
import type { Repository } from './repository/repository.js';
import { chooseHistory, openBackup } from './repository/restore-point.js';
import type { SnapshotSource } from './snapshot-source.js';

export interface PartitionContents {
  readonly head: SnapshotHead;
  /** It has every change of the partition up to this revision. */
  readonly revision: number;
  readonly keys: number;
  /** The keys that are left out because they have a lease (P8). */
  readonly leasedKeys: number;
  /** Reads the backup again, and yields at least one page. Each key is in one page. */
  pages(): AsyncGenerator<{ readonly kvs: KeyValue[]; readonly last: boolean }, void, void>;
}

/** Allows for the revisions and the framing of an encoded key. */
const KEY_OVERHEAD_BYTES = 48;
const LEASED = -1;

/**
 * `open` is called once for each pass, and must return the same snapshot each time. This pass reads all of it, so damage
 * is found before a recovery begins. Memory holds the names of the partition's keys, but no values.
 */
async function readPartition(
  open: () => Promise<SnapshotSource>,
  partition: number,
  belongs: (key: Uint8Array) => boolean,
): Promise<PartitionContents> {
  let head: SnapshotHead | undefined;
  async function* changes(): AsyncGenerator<SnapshotChange & { readonly kv: KeyValue }> {
    for await (const block of (await open()).blocks()) {
      head ??= block.head;
      for (const { kv, ...change } of block.events) if (kv !== undefined && belongs(kv.key)) yield { ...change, kv };
    }
  }
  /** For each existing key, the position of its last change, or LEASED. */
  const live = new Map<string, number>();
  let arrivals = { revision: 0, names: new Set<string>() };
  let position = 0;
  for await (const { type, kv, came } of changes()) {
    const name = toName(kv.key);
    // A key that moves leaves one partition and arrives in another at the same revision, in either order.
    if (came !== arrivals.revision && came > 0) arrivals = { revision: came, names: new Set() };
    if (type === EventType.PUT && came > 0) arrivals.names.add(name);
    if (type === EventType.PUT) live.set(name, kv.lease === 0n ? position : LEASED);
    else if (came === 0 || !arrivals.names.has(name)) live.delete(name);
    position++;
  }
  invariant(head !== undefined, 'the snapshot has no header block');
  let leasedKeys = 0;
  for (const at of live.values()) if (at === LEASED) leasedKeys++;
  return {
    head,
    revision: head.missing.find((one) => one.partition === partition)?.after ?? head.revision,
    keys: live.size - leasedKeys,
    leasedKeys,
    async *pages() {
      let [kvs, bytes, at]: [KeyValue[], number, number] = [[], 0, 0];
      for await (const { kv } of changes()) {
        if (live.get(toName(kv.key)) !== at++) continue;
        const size = kv.key.length + kv.value.length + KEY_OVERHEAD_BYTES;
        if (kvs.length > 0 && bytes + size > limits.snapshotChunkBytes) {
          yield { kvs, last: false };
          [kvs, bytes] = [[], 0];
        }
        kvs.push(kv);
        bytes += size;
      }
      yield { kvs, last: true };
    },
  };
}

/**
 * Reads a partition from the newest point of a continuous backup that has it. Without `history`, the backup must hold exactly one
 * history of the cluster. Rejects with ConfigError, or with the errors of a restore.
 */
export async function readPartitionFromBackup(
  repository: Repository,
  wanted: { readonly clusterId: bigint; readonly history: string | undefined; readonly partition: number },
  belongs: (key: Uint8Array) => boolean,
  signal: AbortSignal,
): Promise<PartitionContents> {
  const { location } = repository.store;
  const cluster = wanted.clusterId.toString(16);
  const catalogs = (await repository.catalogs(signal)).filter(({ history }) => history.split('-')[1] === cluster);
  if (catalogs.length === 0) throw new ConfigError(`${location} holds no backup of this cluster (${cluster})`);
  const { history, ranges } = chooseHistory(location, catalogs, wanted.history);
  const lacksIt = ({ partition, after }: Missing): boolean => partition === wanted.partition && after === 0;
  const range = ranges.findLast(({ missing }) => !missing.some(lacksIt));
  if (range === undefined) throw new ConfigError(`${history} has no full snapshot with partition ${wanted.partition}`);
  // The point is fixed, because the backup may grow between the passes.
  const target = { history, snapshot: fullId(range.full), revision: range.end.revision };
  return readPartition(async () => (await openBackup(repository, target, signal)).source, wanted.partition, belongs);
}
