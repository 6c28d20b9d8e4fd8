// Streams a partition's part of a snapshot from its leader. Nothing is written to disk, because the member may have no
// space for the part, or be outside its regions.

import {
  PartBlock,
  ReadPart,
  type SnapshotBlock,
  type SnapshotChange,
  type SnapshotHead,
} from '../../proto/gen/snapshot.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import type { NodeId } from '../raft/raft-types.js';
import type { Timer, Timers } from '../runtime/ports.js';

/** Attempts in a row that may fail without a new record. An attempt fails if the connection to its member is lost. */
const ATTEMPTS_MAX = 10;

/** Yields the part as `ReadPart` describes it. If its member is lost, the next leader continues it where possible. */
export async function* remotePart(
  group: GroupHandle,
  revision: number,
  timers: Timers,
): AsyncGenerator<SnapshotBlock, void, void> {
  const sent = new SentRecords();
  for (let attempt = 1; ; attempt++) {
    const transfer = new Transfer(group, revision, timers);
    try {
      // A small part is complete before its head is yielded, so nothing can interrupt it afterwards.
      await transfer.filled();
      for (let block = await transfer.next(); block !== undefined; block = await transfer.next()) {
        const rest = sent.unsentOf(block);
        if (rest === undefined) continue;
        attempt = 0;
        yield rest;
      }
      return sent.checkComplete();
    } catch (error) {
      if (sent.hasHead && errors.compacted.is(error)) throw errors.timeoutConnectionLost();
      if (!errors.timeoutConnectionLost.is(error) || sent.differs || attempt === ATTEMPTS_MAX) throw error;
    } finally {
      transfer.close();
    }
  }
}

const unsigned = (id: bigint): bigint => BigInt.asUintN(64, id);
const revisionOf = ({ kv, came }: SnapshotChange): number => came || (kv?.modRevision ?? 0);

/**
 * Skips what an earlier transfer has yielded. Replicas remove compacted history at different times, and a mixture of two
 * could have a key's put without its deletion. So another replica continues only above its compaction revision, or if
 * it has the same compaction revision and as many changes up to the position.
 */
class SentRecords {
  #head: SnapshotHead | undefined;
  #lastLease = -1n;
  #position = { revision: 0, sub: 0 };
  #changes = 0;
  #isRepeating = false;
  /** The changes that the current transfer has yet to repeat. Undefined if their number does not matter. */
  #repeats: number | undefined;
  /** Whether the current transfer cannot continue the earlier ones. */
  differs = false;

  get hasHead(): boolean {
    return this.#head !== undefined;
  }

  /** Returns undefined if nothing is new. Throws timeoutConnectionLost. */
  unsentOf(block: SnapshotBlock): SnapshotBlock | undefined {
    if (block.head !== undefined) return this.#begin(block.head) ? block : undefined;
    const leases = this.#changes > 0 ? [] : block.leases.filter(({ ID }) => unsigned(ID) > this.#lastLease);
    const events = this.#isRepeating ? block.events.filter((change) => this.#isNew(change)) : block.events;
    if (events.length > 0) this.#isRepeating = false;
    if (this.#repeats !== undefined) this.#repeats -= block.events.length - events.length;
    const [lease, change] = [leases.at(-1), events.at(-1)];
    if (lease === undefined && change === undefined) return undefined;
    this.checkComplete();
    if (lease !== undefined) this.#lastLease = unsigned(lease.ID);
    if (change !== undefined) this.#position = { revision: revisionOf(change), sub: change.sub };
    this.#changes += events.length;
    return { head: undefined, leases, events };
  }

  #isNew(change: SnapshotChange): boolean {
    return (revisionOf(change) - this.#position.revision || change.sub - this.#position.sub) > 0;
  }

  /** Returns whether this is the first transfer. */
  #begin(head: SnapshotHead): boolean {
    const first = this.#head;
    this.#head ??= head;
    this.#repeats = undefined;
    if (first === undefined) return true;
    this.#isRepeating = true;
    if (this.#position.revision > Math.max(head.compactRevision, first.compactRevision)) return false;
    this.#require(head.compactRevision === first.compactRevision && head.removedRevision >= first.removedRevision);
    this.#repeats = this.#changes;
    return false;
  }

  /** Throws timeoutConnectionLost unless the current transfer has repeated exactly what was yielded. */
  checkComplete(): void {
    this.#require((this.#repeats ?? 0) === 0);
  }

  #require(continues: boolean): void {
    this.differs = !continues;
    if (!continues) throw errors.timeoutConnectionLost();
  }
}

/** Reads a little ahead in one member's frozen state, and keeps the cursor from expiring while the caller pauses. */
class Transfer {
  readonly #group: GroupHandle;
  readonly #revision: number;
  readonly #timer: Timer;
  readonly #queue: { readonly block: SnapshotBlock; readonly bytes: number }[] = [];
  #queuedBytes = 0;
  #cursor = 0;
  #member: NodeId | undefined;
  #isOver = false;
  /** The request in flight. One that has failed stays here. */
  #pending: Promise<void> | undefined;

  constructor(group: GroupHandle, revision: number, timers: Timers) {
    this.#group = group;
    this.#revision = revision;
    this.#timer = timers.every(limits.requestTimeoutMs / 4, () => this.#request(true));
    this.#readAhead();
  }

  async filled(): Promise<void> {
    while (this.#pending !== undefined) await this.#pending;
  }

  /** Resolves to undefined after the last block. */
  async next(): Promise<SnapshotBlock | undefined> {
    while (this.#queue.length === 0 && this.#pending !== undefined) await this.#pending;
    const first = this.#queue.shift();
    this.#queuedBytes -= first?.bytes ?? 0;
    this.#readAhead();
    return first?.block;
  }

  close(): void {
    this.#isOver = true;
    this.#timer.cancel();
  }

  #readAhead(): void {
    if (this.#queuedBytes < limits.snapshotPartAheadBytes) this.#request(false);
  }

  #request(onlyRenews: boolean): void {
    if (this.#isOver || this.#pending !== undefined) return;
    const request = ReadPart.encode({ revision: this.#revision, cursor: this.#cursor, onlyRenews });
    // Never retry this request: it advances the cursor, so a repeat would skip a block.
    this.#pending = this.#group
      .callLeader(PeerMethod.readPart, request, limits.requestTimeoutMs, { once: true, keeper: this.#member })
      .catch((error: unknown) => {
        // A member that falls silent during a transfer counts as lost.
        throw this.#cursor !== 0 && errors.timeout.is(error) ? errors.timeoutConnectionLost() : error;
      })
      .then((response) => this.#received(response));
    // `next` throws the error.
    this.#pending.catch(() => this.close());
  }

  #received(response: Uint8Array): void {
    const { block, cursor, memberId } = PartBlock.decode(response);
    if (block !== undefined) {
      this.#queue.push({ block, bytes: response.length });
      this.#queuedBytes += response.length;
    }
    [this.#cursor, this.#member, this.#pending] = [cursor, memberId, undefined];
    if (cursor === 0) this.close();
    this.#readAhead();
  }
}
