// Records the history of the store across restores. Each restore begins a new history with a part of the last one.

import assert from 'node:assert/strict';
import { KVService, SpaceReserve } from '../../../../proto/gen/rpc.js';
import { SnapshotReader } from '../../../../src/backup/snapshot-file.js';
import { type Client, type Keys, op } from '../../../../src/client/index.js';
import { restoreInPlace } from '../../../sim/restore-in-place.js';
import { changeOf } from '../history.js';
import type { Scene } from '../scene.js';
import type { EraChange } from './history-types.js';
import { startOf } from './inputs.js';
import { meaningOf } from './keys.js';
import { OldKeys, oldMeaningOf } from './migration/old-keys.js';
import type { Call, Records } from './records.js';

const TRACED_CHARS_MAX = 500;

export class Timeline {
  /** By era. */
  readonly histories: EraChange[][] = [];
  readonly #scene: Scene;
  readonly #records: Records;
  readonly #oldKeys = new OldKeys();
  /** Its machine has no faults. */
  client: Client;

  constructor(scene: Scene, records: Records) {
    this.#scene = scene;
    this.#records = records;
    this.client = this.#connect();
    this.#record([], 1).catch(scene.report);
  }

  get keys(): Keys {
    const { namespace } = this.#scene;
    return namespace === '' ? this.client : this.client.namespace(namespace);
  }

  /** The history since the last restore, with the part that the restore has kept. */
  get history(): readonly EraChange[] {
    return this.histories.at(-1) ?? [];
  }

  #connect(): Client {
    return this.#scene.cluster.client('observer', { retryWrites: true, callTimeoutMs: 30_000 });
  }

  async #record(history: EraChange[], startRevision: number): Promise<void> {
    const era = this.histories.push(history) - 1;
    for await (const { events } of this.keys.watch.prefix('', { startRevision })) {
      for (const [revision, changes] of Map.groupBy(events.map(changeOf), (change) => change.revision)) {
        for (const { key, value } of changes)
          this.#scene.trace?.(`revision ${revision}: ${key} = ${value?.slice(0, TRACED_CHARS_MAX)}`);
        this.#records.revision = revision;
        for (const change of this.#oldKeys.translate(changes)) {
          const meaning = meaningOf(change.key) ?? oldMeaningOf(change);
          const recorded = { ...change, era, atMs: this.#scene.nowMs, meaning };
          history.push(recorded);
          this.#learnFrom(recorded);
        }
      }
    }
  }

  /** Notes the owners of the lanes, and the IDs that the library has generated. */
  #learnFrom({ key, value, meaning }: EraChange): void {
    const { owners, calls } = this.#records;
    if (value === undefined) return void owners.delete(key);
    if (key.endsWith('/owner')) owners.set(key, value);
    if (meaning?.kind !== 'call' && meaning?.kind !== 'send') return;
    const call = calls.get(startOf(JSON.parse(value).input)) as Call;
    if (call.kind === 'call') call.id ??= meaning.name;
    else call.name = meaning.name;
  }

  /** The keys that exist at the end of the history, with their last changes. */
  present(): Map<string, EraChange> {
    const last = new Map(this.history.map((change) => [change.key, change]));
    return new Map([...last].filter(([, { value }]) => value !== undefined));
  }

  /** Resolves to a revision after all writes so far, once the history has it. */
  async catchUp(): Promise<number> {
    const mark = { success: [op.put(`${this.#scene.namespace}mark`, '')], reserve: SpaceReserve.FULL_RESERVE };
    const revision = (await this.client.call(KVService.txn, mark, 'write')).header?.revision ?? 0;
    while ((this.history.at(-1)?.revision ?? 0) < revision) await this.#scene.sleep(2);
    return revision;
  }

  /** Takes a snapshot, and restores it after `meanwhile`. */
  async restore(meanwhile: () => Promise<unknown>): Promise<void> {
    const scene = this.#scene;
    const pieces: Uint8Array[] = [];
    await this.catchUp();
    for await (const piece of this.client.maintenance.snapshot()) pieces.push(piece);
    async function* file(): AsyncGenerator<Uint8Array> {
      yield* pieces;
    }
    const open = (): SnapshotReader => new SnapshotReader('snapshot', file());
    const revision = (await open().blocks().next()).value?.head?.revision;
    assert(revision !== undefined);
    await meanwhile();
    const start = scene.nextId();
    await this.catchUp();
    this.client.close();
    scene.trace?.(`restore of revision ${revision}`);
    // Without a bump, the new history uses the revisions of the lost writes again.
    const bumpRevision = scene.pick([0, 0, 10_000]);
    await restoreInPlace(scene.cluster, open, { bumpRevision });
    this.#records.restores.push({ start, end: scene.nextId() });
    this.client = this.#connect();
    const kept = this.history.filter((change) => change.revision <= revision);
    this.#records.revision = revision;
    this.#records.owners.clear();
    for (const change of kept) this.#learnFrom(change);
    this.#record(kept, revision + bumpRevision + 1).catch(scene.report);
    await this.catchUp();
  }
}
