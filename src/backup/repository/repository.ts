// Reads and writes the objects of a backup, with optional encryption (docs/design/backup.md).

import type { SnapshotBlock } from '../../../proto/gen/snapshot.js';
import { HEAD_BYTES, keyNameOfFile, openFile, sealFile } from '../../disk/encryption/sealed-file.js';
import { ConfigError, CorruptionError } from '../../errors.js';
import type { Chunks, ObjectStore } from '../../runtime/object-store.js';
import type { Random } from '../../runtime/ports.js';
import type { SourceStatus } from '../changes/source.js';
import { keyNameOf } from '../copy-key.js';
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
  /** Of a writer in a member that has a key for encryption at rest, or that is asked for plaintext copies. */
  readonly member?: MemberKeys | undefined;
}

/** They change while the member runs. */
export interface MemberKeys {
  /** Encrypts new objects unless the backup has keys of its own. Undefined if the operator has asked for plaintext. */
  current(): Uint8Array | undefined;
  all(): readonly Uint8Array[];
}

export class Repository {
  readonly store: ObjectStore;
  readonly #options: RepositoryOptions;

  constructor(store: ObjectStore, options: RepositoryOptions) {
    this.store = store;
    this.#options = options;
  }

  withMemberKeys(member: MemberKeys): Repository {
    return new Repository(this.store, { ...this.#options, member });
  }

  /** Whether encryption concerns this writer at all. */
  get usesKeys(): boolean {
    return this.#options.keys !== undefined || this.#options.member !== undefined;
  }

  /** Whether the key is the member's. It was not chosen for the backup, so another key in the target is no mistake. */
  get followsMember(): boolean {
    return this.#options.keys === undefined && this.#options.member !== undefined;
  }

  /** The name of the key for new objects. The empty name stands for plaintext, here and below. */
  get keyName(): string {
    return keyNameOf(this.#secret);
  }

  canRead(keyName: string): boolean {
    return keyName === '' || (this.#secrets ?? []).some((secret) => keyNameOf(secret) === keyName);
  }

  /** The name of the key that an object needs. It reads only the object's start, and needs no key. */
  async keyNameOf(key: string, signal: AbortSignal): Promise<string> {
    const chunks = this.store.get(key, signal, HEAD_BYTES);
    return (await keyNameOfFile(chunks).finally(() => chunks.return())) ?? '';
  }

  get #secret(): Uint8Array | undefined {
    return this.#options.keys?.[0] ?? this.#options.member?.current();
  }

  get #secrets(): readonly Uint8Array[] | undefined {
    const { keys = [], member } = this.#options;
    const secrets = [...keys, ...(member?.all() ?? [])];
    return secrets.length === 0 ? undefined : secrets;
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
    const [secret, { random }] = [this.#secret, this.#options];
    return this.store.put(key, secret === undefined ? chunks : sealFile(chunks, secret, random), signal);
  }

  async *#get(key: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const chunks = this.store.get(key, signal);
    try {
      yield* openFile(this.#path(key), chunks, this.#secrets, this.#options.random);
    } finally {
      await chunks.return();
    }
  }
}
