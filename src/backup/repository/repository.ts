// Reads and writes the objects of a backup, with optional encryption (docs/design/backup.md).

import type { SnapshotBlock } from '../../../proto/gen/snapshot.js';
import { openFile, sealFile } from '../../disk/encryption/sealed-file.js';
import { ConfigError, CorruptionError } from '../../errors.js';
import type { Chunks, ObjectStore } from '../../runtime/object-store.js';
import type { Random } from '../../runtime/ports.js';
import type { SourceStatus } from '../changes/source.js';
import { encodeSnapshot, SnapshotFormat, SnapshotReader } from '../snapshot-file.js';
import type { SnapshotSource } from '../snapshot-source.js';
import { type Catalog, catalogOf } from './catalog.js';
import { DAMAGE_ADVICE, decodeLogObject, encodeLogObject } from './log-object.js';
import { type Marker, markerKey } from './missing-markers.js';
import {
  divergedKey,
  type Full,
  historyOf,
  LAYOUT,
  type LogObject,
  type LogObjectName,
  logObjectKey,
  parseDiverged,
  timelineName,
  timelineOf,
} from './names.js';

export interface RepositoryOptions {
  /** The first key encrypts new objects, and each may decrypt old ones. Without keys, objects are not encrypted. */
  readonly keys?: readonly Uint8Array[] | undefined;
  readonly random: Random;
}

export class Repository {
  readonly store: ObjectStore;
  readonly #options: RepositoryOptions;

  constructor(store: ObjectStore, options: RepositoryOptions) {
    this.store = store;
    this.#options = options;
  }

  /** One catalog for each history. Rejects with ConfigError if a newer version wrote one of them. */
  async catalogs(signal: AbortSignal): Promise<Catalog[]> {
    const objects = await this.store.list('', signal);
    const names = new Set<string>();
    for (const history of objects.flatMap(({ key }) => historyOf(key) ?? [])) {
      if (history.layout !== LAYOUT) {
        throw new ConfigError(
          `${this.#path(history.name)} has format ${history.layout}, this version reads ${LAYOUT}: use the version that wrote it, or a newer one`,
        );
      }
      names.add(history.name);
    }
    const objectsOf = (name: string) => objects.filter(({ key }) => key.startsWith(`${name}/`));
    return [...names].sort().map((name) => catalogOf(name, objectsOf(name)));
  }

  async catalog(history: string, signal: AbortSignal): Promise<Catalog> {
    return catalogOf(history, await this.store.list(`${history}/`, signal));
  }

  /** The history to which a writer of this cluster appends: its newest one, or a new one if the cluster has left that. */
  async currentHistory({ clusterId, incarnation }: SourceStatus, signal: AbortSignal): Promise<string> {
    let newest = 0;
    for (const object of await this.store.list('', signal)) {
      const count = timelineOf(historyOf(object.key)?.name ?? '', clusterId, incarnation);
      if (count !== undefined) newest = Math.max(newest, count + Number(parseDiverged(object) !== undefined));
    }
    return timelineName(clusterId, incarnation, newest);
  }

  /** Records that the cluster has left the timeline of the runs up to `epoch`. */
  markDiverged(history: string, epoch: number, signal: AbortSignal): Promise<void> {
    return this.store.put(divergedKey(history, epoch), [], signal);
  }

  markMissing(history: string, marker: Marker, signal: AbortSignal): Promise<void> {
    return this.store.put(markerKey(history, marker), [], signal);
  }

  writeFull(key: string, blocks: AsyncIterable<SnapshotBlock>, signal: AbortSignal): Promise<void> {
    // The format number precedes the blocks, so it must allow everything that they may contain.
    return this.#put(key, encodeSnapshot(blocks, Math.max(...Object.values(SnapshotFormat)) as SnapshotFormat), signal);
  }

  readFull({ key, revision, timeMs }: Full, signal: AbortSignal): SnapshotSource {
    const path = this.#path(key);
    const reader = new SnapshotReader(path, this.#get(key, signal));
    return {
      async *blocks() {
        for await (const block of reader.blocks()) {
          const { head } = block;
          if (head !== undefined && (head.revision !== revision || head.timeMs !== timeMs)) {
            throw new CorruptionError(path, -1, 'it was renamed, or belongs to another backup', DAMAGE_ADVICE);
          }
          yield block;
        }
      },
    };
  }

  /** `batches` are encoded ChangeBatch messages. */
  writeLogObject(history: string, name: LogObjectName, batches: Chunks, signal: AbortSignal): Promise<void> {
    const key = logObjectKey(history, name);
    return this.#put(key, encodeLogObject(key, batches), signal);
  }

  /** Yields the encoded batches with the sequence numbers `from` to `to`. */
  async *readLogObject(object: LogObject, from: number, to: number, signal: AbortSignal): AsyncGenerator<Buffer> {
    const { key, first, last } = object;
    let seq = first;
    for await (const batch of decodeLogObject(this.#path(key), key, last - first + 1, this.#get(key, signal))) {
      if (seq > to) return;
      if (seq++ >= from) yield batch;
    }
  }

  #path(key: string): string {
    return `${this.store.location}/${key}`;
  }

  #put(key: string, chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void> {
    const { keys: [secret] = [], random } = this.#options;
    return this.store.put(key, secret === undefined ? chunks : sealFile(chunks, secret, random), signal);
  }

  async *#get(key: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const chunks = this.store.get(key, signal);
    try {
      yield* openFile(this.#path(key), chunks, this.#options.keys, this.#options.random);
    } finally {
      await chunks.return();
    }
  }
}
