// Makes a standby that has other data equal to its source, by writing only the differences (docs/design/standby.md).

import { ChangeBatch } from '../../../proto/gen/changes.js';
import { EventType, KeyValue } from '../../../proto/gen/kv.js';
import type { SnapshotChange, SnapshotRouting } from '../../../proto/gen/snapshot.js';
import { KeyCursor } from '../../../proto/gen/standby.js';
import { toName } from '../../bytes.js';
import { Code, errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { ChangeSource } from '../changes/source.js';
import type { Copier, StandbyServices } from './copier.js';
import {
  bytesOf,
  copyOf,
  hasFewKeysAt,
  isSame,
  ownKeysAt,
  type ReadKeys,
  readKeyPage,
  tombstoneOf,
} from './key-pages.js';

export interface ReloadSource {
  readonly changes: ChangeSource;
  readonly readKeys: ReadKeys;
  /** Makes the source continue well above this cluster's revision, unless it is etcd or below cluster version 9. */
  skipRevisions(): Promise<unknown>;
}

interface Difference {
  /** The source's version. A tombstone has the version 0. */
  readonly kv: KeyValue;
  /** The mod revision of the version that it replaces. 0 if that is absent, or came from the source. */
  readonly replaces: number;
}

const deletionAt = (revision: number, { key }: KeyValue): SnapshotChange => ({
  type: EventType.DELETE,
  kv: tombstoneOf(key, revision),
  sub: 0,
  came: revision,
});

/** A change from another revision is written like a key move, which keeps the mod revision and is no watch event. */
function changeAt(revision: number, kv: KeyValue): SnapshotChange {
  if (kv.version === 0) return deletionAt(revision, kv);
  return { type: EventType.PUT, kv, sub: 0, came: kv.modRevision === revision ? 0 : revision };
}

/**
 * One attempt. It stores no position: the next attempt compares all keys again, and finds fewer differences.
 *
 * Invariant: with `#pending` applied, the keys before `#cursor` are those of the source at `#revision`.
 */
export class Reload {
  readonly #services: StandbyServices;
  readonly #copier: Copier;
  readonly #source: ReloadSource;
  readonly #signal: AbortSignal;
  #revision = 0;
  /** Undefined once all keys have been compared. */
  #cursor: KeyCursor | undefined = KeyCursor.empty();
  readonly #pending = new Map<string, Difference>();
  /** The bytes that were added to `#pending` since it was last written. */
  #addedBytes = 0;
  /** The source's layout. etcd has none. */
  #routing: SnapshotRouting | undefined;

  constructor(services: StandbyServices, copier: Copier, source: ReloadSource, signal: AbortSignal) {
    this.#services = services;
    this.#copier = copier;
    this.#source = source;
    this.#signal = signal;
  }

  get #ownRevision(): number {
    return this.#copier.partition.store.revision;
  }

  async run(): Promise<void> {
    const { router, runtime } = this.#services;
    const { clock } = runtime;
    const { changes, readKeys } = this.#source;
    const readAtRevision: ReadKeys = (request) => readKeys({ ...request, revision: this.#revision });
    this.#revision = (await changes.status(this.#signal)).revision;
    if (this.#revision < this.#ownRevision) await this.#source.skipRevisions();
    // F9: a recovered partition may have lost a lease whose stubs remain. Its keys are written again to renew those
    // stubs, or else the next promotion would delete the keys.
    const rewritesLeased = router.system.store.placement.recovery !== undefined;
    // Users and leases come before the keys, as in a first load.
    await this.#advance();
    if (this.#routing !== undefined) await this.#divide(this.#routing);
    for (let advancedMs = clock.monotonicMs(); this.#cursor !== undefined;) {
      const { pairs, next } = await readKeyPage(ownKeysAt(router, this.#ownRevision), readAtRevision, this.#cursor);
      for (const { key, own, source = tombstoneOf(key, 0) } of pairs)
        if (own === undefined || !isSame(own, source) || (rewritesLeased && own.lease !== 0n))
          this.#add(source, own?.modRevision);
      this.#cursor = next;
      await this.#writeIfFull();
      if (clock.monotonicMs() - advancedMs < limits.reloadAdvanceMs) continue;
      await this.#advance();
      advancedMs = clock.monotonicMs();
    }
    const { timeMs } = await this.#advance();
    await this.#write([...this.#pending.values()], this.#revision, timeMs);
    this.#signal.throwIfAborted();
    await this.#copier.finishLoad({ removedRevision: 0, compactRevision: this.#revision, abandoned: [] });
  }

  /**
   * Takes the source's partitions before its keys, which may not fit on the members of fewer. A cluster with many keys takes
   * them after the reload, because it cannot be promoted until then, and would first have to move keys that it may replace.
   */
  async #divide(routing: SnapshotRouting): Promise<void> {
    const { router } = this.#services;
    const { layout } = this.#copier;
    if (!(await hasFewKeysAt(router, this.#ownRevision))) return;
    const nextRevision = (): number => this.#ownRevision + limits.standbySpareRevisions;
    // The last write of the reload needs two revisions.
    const lacksRevisions = (): boolean => nextRevision() + 2 > this.#revision;
    while (layout.isDividing(routing)) {
      if (lacksRevisions()) {
        // A source that is itself a standby refuses.
        await this.#source.skipRevisions().catch((e) => e.code === Code.failedPrecondition || Promise.reject(e));
        await this.#advance();
        if (lacksRevisions()) break;
      }
      const batch = { ...ChangeBatch.empty(), after: this.#ownRevision, revision: nextRevision(), routing };
      this.#signal.throwIfAborted();
      await this.#copier.copy(batch, this.#source.changes, this.#signal);
      if (layout.problem !== '') break;
    }
    // The pages of the reload leave no revisions for further steps.
    layout.reset();
    // An earlier leader may have created the partitions.
    if (router.inUse.length > 1) await layout.awaitReplicas(this.#signal);
  }

  #add(kv: KeyValue, replaces = 0): void {
    const name = toName(kv.key);
    this.#pending.set(name, { kv: copyOf(kv), replaces: this.#pending.get(name)?.replaces ?? replaces });
    this.#addedBytes += bytesOf(kv);
  }

  /** Moves on to the source's newest revision, and copies its leases, users and limits. Resolves to the last batch. */
  async #advance(): Promise<ChangeBatch> {
    let [hasLeases, hasUsers] = [false, false];
    for await (const batch of this.#source.changes.follow(this.#revision, this.#signal)) {
      await this.#copy(this.#ownRevision, { ...batch, events: [], routing: undefined, compactRevision: 0, timeMs: 0 });
      for (const { type, kv = KeyValue.empty() } of batch.events)
        if (this.#cursor === undefined || Buffer.compare(kv.key, this.#cursor.key) < 0)
          this.#add(type === EventType.PUT ? kv : tombstoneOf(kv.key, 0));
      this.#revision = batch.revision;
      this.#routing = batch.routing ?? this.#routing;
      await this.#writeIfFull();
      hasLeases ||= batch.hasAllLeases;
      hasUsers ||= batch.users !== undefined;
      if (hasLeases && hasUsers) return batch;
    }
    throw errors.contextCanceled();
  }

  async #writeIfFull(): Promise<void> {
    if (this.#addedBytes < limits.reloadPageBytes) return;
    // This write takes two revisions, and the last one needs two more.
    if (this.#ownRevision + 4 > this.#revision) {
      if (this.#addedBytes > limits.reloadHeldBytesMax) await this.#failForRevisions();
      return;
    }
    // The history will begin at `#revision`, so its puts must be events at exactly that revision.
    const older = [...this.#pending.values()].filter(({ kv }) => kv.modRevision < this.#revision);
    await this.#write(older, this.#ownRevision + 2);
  }

  async #write(differences: readonly Difference[], revision: number, timeMs = 0): Promise<void> {
    // Both clusters may have used a revision. A moved key with the stored mod revision would be skipped as a duplicate.
    const colliding = differences.filter(({ kv, replaces }) => kv.version > 0 && kv.modRevision === replaces);
    const needed = Math.sign(colliding.length) + Math.sign(differences.length);
    if (this.#ownRevision + needed > revision) await this.#failForRevisions();
    const events = [
      ...colliding.map(({ kv }) => deletionAt(revision - 1, kv)),
      ...differences.map(({ kv }) => changeAt(revision, kv)),
    ];
    await this.#copy(revision, { events, timeMs });
    for (const { kv } of differences) this.#pending.delete(toName(kv.key));
    this.#addedBytes = 0;
  }

  #copy(revision: number, fields: Partial<ChangeBatch>): Promise<void> {
    this.#signal.throwIfAborted();
    return this.#copier.copy({ ...ChangeBatch.empty(), ...fields, after: this.#ownRevision, revision });
  }

  async #failForRevisions(): Promise<never> {
    await this.#source.skipRevisions();
    throw errors.standbyRejected(
      `the reload has used all revisions up to the source's (${this.#revision}), and continues once that has risen`,
    );
  }
}
