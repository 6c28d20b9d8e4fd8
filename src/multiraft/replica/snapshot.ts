// Raft snapshots: sends a group's state to a follower whose log is too far behind, and installs a received one. Also
// discards the state when the group no longer needs this node's replica.

import { type PeerCall, SnapshotChunk } from '../../../proto/gen/peer.js';
import type { RoutingTable } from '../../../proto/gen/routing.js';
import { crc32 } from '../../checksum.js';
import { isFailedRead } from '../../errors/failed-reads.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { initialStateRecords } from '../../mvcc/initial-state.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { firstConf } from '../../raft/conf-change.js';
import { message } from '../../raft/message.js';
import {
  type HardState,
  type Message,
  MessageType,
  NO_NODE,
  type NodeId,
  type SnapshotMeta,
} from '../../raft/raft-types.js';
import type { Logger, Runtime, Timers } from '../../runtime/ports.js';
import { backoffMs, retryPauses } from '../../runtime/retry.js';
import { SerialQueue } from '../../runtime/serial.js';
import { sleep } from '../../runtime/sleep.js';
import type { GroupState, StateReplacement } from '../../storage/storage-types.js';
import { PeerMethod } from '../group-handle.js';
import type { Peer, ReplyFn } from '../transport/peer.js';
import { metaFromWire } from '../transport/wire.js';
import { giveUp } from './reconcile.js';
import type { GroupParts } from './replica-context.js';

/** The range of the random first snapshot ID, large enough that IDs from before and after a restart rarely collide. */
const IDS = 2 ** 32;

/**
 * Sends a snapshot as one request per chunk. The receiver responds after storing a chunk, which bounds the data in
 * flight.
 */
export class SnapshotSender {
  readonly #group: number;
  readonly #store: MvccStore;
  readonly #runtime: Pick<Runtime, 'logger' | 'random' | 'timers'>;
  readonly #sending = new Set<NodeId>();
  /** The first ID is random, because snapshots sent before a restart may still be in flight. */
  #nextId = 0;

  constructor(group: number, store: MvccStore, runtime: Pick<Runtime, 'logger' | 'random' | 'timers'>) {
    this.#group = group;
    this.#store = store;
    this.#runtime = runtime;
  }

  /** Resolves to whether `peer` has installed the snapshot. Never completes synchronously. */
  async send(peer: Peer | undefined, term: number): Promise<boolean> {
    if (peer?.up !== true || peer.snapshotsSending >= limits.snapshotsPerPeerMax) {
      await sleep(this.#runtime.timers, retryPauses.requestMs);
      return false;
    }
    // Allow one transfer per peer at a time.
    if (this.#sending.has(peer.id)) return false;
    this.#sending.add(peer.id);
    peer.snapshotsSending++;
    try {
      return await this.#send(peer, term);
    } catch (error) {
      if (!isFailedRead(error)) throw error;
      this.#runtime.logger.warn({ group: this.#group, error: String(error) }, 'reading a snapshot failed; retrying');
      await sleep(this.#runtime.timers, limits.readRetryMs);
      return false;
    } finally {
      this.#sending.delete(peer.id);
      peer.snapshotsSending--;
    }
  }

  async #send(peer: Peer, term: number): Promise<boolean> {
    const snapshot = await this.#store.exportSnapshot();
    const { index, term: logTerm, confState } = snapshot;
    if (this.#nextId === 0) this.#nextId = 1 + this.#runtime.random.below(IDS);
    const meta = { index, term: logTerm, confState, id: this.#nextId++ };
    const log = this.#runtime.logger.child({ group: this.#group, peer: peer.id.toString(16), index: meta.index });
    log.info({}, 'sending a snapshot');
    try {
      let seq = 0;
      let held: Uint8Array | undefined;
      const flight = new Flight();
      for await (const data of snapshot.chunks) {
        if (held !== undefined) await flight.add(this.#chunk(peer, term, meta, seq++, held, false));
        held = data;
      }
      await flight.add(this.#chunk(peer, term, meta, seq, held ?? Buffer.alloc(0), true));
      await flight.all();
      log.info({ chunks: seq + 1 }, 'the peer installed the snapshot');
      return true;
    } catch (error) {
      log.warn({ error: String(error) }, 'sending a snapshot failed; retrying');
      return false;
    }
  }

  #chunk(
    peer: Peer,
    term: number,
    meta: Parameters<typeof SnapshotChunk.encode>[0]['meta'],
    seq: number,
    data: Uint8Array,
    last: boolean,
  ): Promise<void> {
    const body = SnapshotChunk.encode({ group: this.#group, meta, seq, last, crc32: crc32(data), data, term });
    return new Promise((resolve, reject) => {
      peer.call(this.#group, PeerMethod.snapshotChunk, term, body, (error) => {
        if (error === undefined) resolve();
        else reject(error);
      });
    });
  }
}

/** Limits the chunks in flight to limits.snapshotChunksInFlightMax. */
class Flight {
  #open: Promise<void>[] = [];

  async add(chunk: Promise<void>): Promise<void> {
    // A chunk that fails while an earlier one is awaited must not cause an unhandled rejection.
    chunk.catch(() => {});
    this.#open.push(chunk);
    if (this.#open.length >= limits.snapshotChunksInFlightMax) await this.#open.shift();
  }

  async all(): Promise<void> {
    await Promise.all(this.#open);
  }
}

type ReceiverHost = Pick<InstallerHost, 'timers' | 'logger' | 'isDiskExhausted'>;

interface ReceivedSnapshot {
  readonly from: NodeId;
  readonly term: number;
  readonly meta: SnapshotMeta;
  readonly replacement: StateReplacement;
  nextSeq: number;
}

/**
 * Writes chunks to a staging copy of the group's state. The live state is replaced atomically, and only when Raft
 * accepts the snapshot.
 *
 * Invariant: that copy does not keep the disk full. A write that waits for space cannot be cancelled, so the copy is
 * dropped before it comes to that.
 */
class SnapshotReceiver {
  readonly #state: GroupState;
  readonly #store: MvccStore;
  readonly #onBegin: (snapshot: ReceivedSnapshot) => void;
  #incoming: ReceivedSnapshot | undefined;
  /**
   * Serializes chunks in arrival order. A complete snapshot is used before the next transfer starts, which would clear
   * the staging area.
   */
  readonly #chunks = new SerialQueue();
  #busy = 0;
  readonly #host: ReceiverHost;
  readonly #closing = new AbortController();
  #stagedBytes = 0;
  /** Snapshots in a row that did not fit on the disk. */
  #refusals = 0;

  constructor(state: GroupState, store: MvccStore, host: ReceiverHost, onBegin: (snapshot: ReceivedSnapshot) => void) {
    this.#host = host;
    this.#onBegin = onBegin;
    this.#state = state;
    this.#store = store;
  }

  /** Whether all received chunks have been stored and used. */
  get isIdle(): boolean {
    return this.#busy === 0;
  }

  get isStaging(): boolean {
    return this.#incoming !== undefined || !this.isIdle;
  }

  /**
   * Stores a chunk, and calls `use` with the snapshot after the last one. Rejects if the chunk is damaged or out of
   * order.
   */
  receive(from: NodeId, body: Uint8Array, use: (whole: ReceivedSnapshot) => Promise<void>): Promise<void> {
    const chunk = SnapshotChunk.decode(body);
    this.#busy++;
    return this.#chunks.run(async () => {
      try {
        const whole = await this.#take(from, chunk);
        if (whole !== undefined) await use(whole);
      } finally {
        this.#busy--;
      }
    });
  }

  /** Drops the chunks of an unfinished transfer. */
  async abandon(): Promise<void> {
    const incoming = this.#incoming;
    this.#incoming = undefined;
    await incoming?.replacement.abort();
  }

  /** Drops an unfinished transfer that the log has overtaken, as under a new leader. No other would replace it. */
  applied(index: number): void {
    if (this.#incoming === undefined || this.#incoming.meta.index > index || !this.isIdle) return;
    // The state store reports a failed removal itself.
    this.abandon().catch(() => {});
  }

  close(): void {
    this.#closing.abort();
  }

  /** Delays the refusal, because the leader starts again as soon as it has it. */
  async #refuseForSpace(): Promise<never> {
    const pauseMs = backoffMs(this.#refusals++, limits.snapshotNoSpacePauseMsMin, limits.snapshotNoSpacePauseMsMax);
    const fields = { group: this.#state.group, receivedBytes: this.#stagedBytes, pauseMs };
    this.#host.logger.error(fields, 'a snapshot does not fit on the disk; dropping it until the next attempt');
    await this.abandon();
    await sleep(this.#host.timers, pauseMs, this.#closing.signal);
    throw errors.snapshotWithoutSpace();
  }

  async #take(from: NodeId, chunk: SnapshotChunk): Promise<ReceivedSnapshot | undefined> {
    if (chunk.meta === undefined) throw errors.snapshotChunkWithoutMetadata();
    if (crc32(chunk.data) !== chunk.crc32) throw errors.snapshotChunkDamaged();
    const meta = metaFromWire(chunk.meta);
    if (chunk.seq === 0) await this.#begin(from, chunk.term, meta);
    const incoming = this.#incoming;
    if (
      incoming === undefined ||
      incoming.from !== from ||
      incoming.meta.id !== meta.id ||
      incoming.nextSeq !== chunk.seq
    ) {
      throw errors.snapshotChunkOutOfOrder();
    }
    if (this.#stagedBytes > limits.snapshotInReserveBytesMax && this.#host.isDiskExhausted())
      return this.#refuseForSpace();
    this.#stagedBytes += chunk.data.length;
    incoming.nextSeq++;
    if (chunk.data.length > 0) await this.#store.importChunk(incoming.replacement, chunk.data);
    if (!chunk.last) return undefined;
    this.#refusals = 0;
    this.#incoming = undefined;
    return incoming;
  }

  async #begin(from: NodeId, term: number, meta: SnapshotMeta): Promise<void> {
    await this.abandon();
    this.#stagedBytes = 0;
    this.#incoming = { from, term, meta, replacement: this.#state.replace(), nextSeq: 0 };
    this.#onBegin(this.#incoming);
  }
}

export interface InstallerHost {
  readonly self: NodeId;
  readonly timers: Timers;
  readonly logger: Logger;
  isDiskExhausted(): boolean;
  /** Passes a message to the Raft core and processes its output. */
  take(message: Message): void;
  /** Drops the entries queued for apply and waits for the batch in progress. */
  drain(): Promise<void>;
}

export class Installer {
  readonly #parts: Pick<GroupParts, 'id' | 'log' | 'state' | 'store'>;
  readonly #host: InstallerHost;
  readonly #receiver: SnapshotReceiver;
  #arrived: ReceivedSnapshot | undefined;
  /** True while the state is being replaced. The Raft core's output is not processed meanwhile. */
  busy = false;
  #closed = false;

  constructor(parts: Pick<GroupParts, 'id' | 'log' | 'state' | 'store'>, host: InstallerHost) {
    this.#parts = parts;
    this.#host = host;
    this.#receiver = new SnapshotReceiver(parts.state, parts.store, host, (begun) =>
      this.#log(begun, 'receiving a snapshot'),
    );
  }

  #log({ from, meta }: ReceivedSnapshot, text: string): void {
    this.#host.logger.info({ group: this.#parts.id, peer: from.toString(16), index: meta.index }, text);
  }

  /** Whether no snapshot is being received or installed. */
  get isIdle(): boolean {
    return !this.busy && this.#receiver.isIdle;
  }

  /** Whether a snapshot takes disk space that the store's size does not include yet. */
  get isStaging(): boolean {
    return this.#receiver.isStaging;
  }

  applied(index: number): void {
    this.#receiver.applied(index);
  }

  chunkFrom(from: NodeId, call: PeerCall, reply: ReplyFn): void {
    this.#receiver.receive(from, call.body, (complete) => this.#offer(complete)).then(() => reply(undefined), reply);
  }

  /** Installs the first state of a group like a snapshot from a leader, with the same recovery after a crash. */
  async installFirst(term: number, voters: readonly NodeId[], routing: RoutingTable | undefined): Promise<void> {
    const meta = { index: 1, term, confState: firstConf(voters), id: 0 };
    const replacement = this.#parts.state.replace();
    await replacement.put(initialStateRecords(meta.confState, routing));
    await this.#offer({ from: NO_NODE, term, meta, replacement, nextSeq: 0 });
  }

  /** Passes a complete snapshot to the core. Resolves when it is installed or found to be obsolete. */
  async #offer(complete: ReceivedSnapshot): Promise<void> {
    const { self, take } = this.#host;
    await this.#untilReplaced();
    this.#arrived = complete;
    const { from, term, meta } = complete;
    let isAccepted = false;
    try {
      take(message(MessageType.snapshot, self, term, { from, snapshot: meta }));
      isAccepted = this.busy;
    } finally {
      if (!isAccepted) {
        this.#arrived = undefined;
        await complete.replacement.abort();
      }
    }
    if (!isAccepted) {
      if (this.#parts.store.appliedIndex < meta.index) throw errors.snapshotNotAccepted();
      return;
    }
    await this.#untilReplaced();
    if (from !== NO_NODE) this.#log(complete, 'installed a snapshot');
  }

  /**
   * Waits for the replacement in progress. Rejects once the replica is closed, since it may never end then; the next
   * start completes it.
   */
  async #untilReplaced(): Promise<void> {
    while (this.busy) {
      if (this.#closed) throw errors.stopped();
      await sleep(this.#host.timers, 1);
    }
  }

  close(): void {
    this.#closed = true;
    this.#receiver.close();
  }

  /** Replaces the state with the received snapshot. The caller must then restart the log and call `installed`. */
  async install(meta: SnapshotMeta): Promise<void> {
    const arrived = this.#arrived;
    if (arrived?.meta.index !== meta.index) throw new Error('Raft accepted a snapshot whose data was not received');
    const { store } = this.#parts;
    await this.#host.drain();
    await store.suspend();
    await arrived.replacement.finish({ index: meta.index, term: meta.term });
    await store.reload();
  }

  installed(): void {
    this.busy = false;
    this.#arrived = undefined;
  }

  /** Removes the log and the state. No snapshot chunk may be in progress. */
  async discard(hardState: HardState): Promise<void> {
    const { log, state, store } = this.#parts;
    await this.#host.drain();
    await store.suspend();
    await this.#receiver.abandon();
    await giveUp(log, state, hardState);
    await store.reload();
  }
}
