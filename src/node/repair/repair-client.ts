// Finds the peers that can supply snapshots for a repair, and copies a snapshot from one of them.

import { type Challenge, Frame, type ReplicaOffer } from '../../../proto/gen/peer.js';
import { crc32 } from '../../checksum.js';
import { addressOf, type NodeConfig } from '../../config.js';
import { type Identity, peerAddressesOf } from '../../data-directory/member-identity.js';
import { errors, RemovedError } from '../../errors.js';
import { limits } from '../../limits.js';
import { Connection } from '../../multiraft/transport/connection.js';
import { areDifferentHistories, EARLIER_RELEASE, lineageOf } from '../../multiraft/transport/lineage.js';
import { queryMember } from '../../multiraft/transport/member-query.js';
import { runsAtOldVersion } from '../../multiraft/transport/old-peers.js';
import { Prover } from '../../multiraft/transport/prover.js';
import { importRecords } from '../../mvcc/history/segments/segment-transfer.js';
import { decodeChunk } from '../../mvcc/state-transfer.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Link, Listener, Runtime } from '../../runtime/ports.js';
import type { Position } from '../../storage/prefixed-records.js';
import type { GroupLog, GroupState, StateReplacement } from '../../storage/storage-types.js';
import { FrameReader } from './frame-reader.js';

export interface Offer extends ReplicaOffer {
  readonly address: string;
  readonly memberId: NodeId;
}

/** Whether a replica with this log can start from a state at this position: no entry is missing or contradicted. */
export function continues(log: GroupLog, { index, term }: Position): boolean {
  const commit = Math.max(log.hardState.commit, log.firstIndex - 1);
  return index <= commit ? log.term(index) === term : term >= (log.term(commit) ?? 0);
}

/** A state that the log does not contain needs a newer generation, as after any snapshot (reconcile.ts). */
const generationFor = (log: GroupLog, { index, term }: Position): number =>
  (log.snapshot().generation ?? 0) + (log.term(index) === term ? 0 : 1);

export class RepairClient {
  /** The member table is part of the damaged state, so these come from the identity, the flags and other members. */
  readonly addresses: Set<string>;
  /** The result of the last query, with the newest states first. */
  offers: readonly Offer[] = [];
  readonly #dataDir: string;
  readonly #listenPeerUrls: readonly string[];
  readonly #identity: Identity;
  readonly #runtime: Runtime;
  /** The secret of the user table is part of the damaged state, so the join tokens are its only keys. */
  readonly #prover: Prover;

  constructor(
    config: NodeConfig,
    identity: Identity,
    runtime: Runtime,
    joinTokens: () => readonly string[] = () => [],
  ) {
    const { dataDir, initialCluster, name } = config;
    const { clusterId, memberId: self } = identity;
    this.#listenPeerUrls = config.listenPeerUrls;
    this.#prover = new Prover({ clusterId, self, clock: runtime.clock, keys: joinTokens });
    this.#dataDir = dataDir;
    this.#identity = identity;
    this.#runtime = runtime;
    const named = initialCluster.flatMap((member) => (member.name === name ? [] : member.peerUrls));
    this.addresses = new Set([...peerAddressesOf(identity), ...named.map(addressOf)]);
  }

  /** Rejects with RemovedError. */
  async query(): Promise<void> {
    const offers = await Promise.all([...this.addresses].map((address) => this.#offersAt(address)));
    this.offers = offers.flat().sort((a, b) => b.index - a.index);
  }

  async #offersAt(address: string): Promise<Offer[]> {
    const { clusterId, memberId, lineage = EARLIER_RELEASE } = this.#identity;
    const response = await queryMember(this.#runtime, address, { clusterId, memberId, repair: {} });
    if (response?.clusterId !== clusterId || response.lineage === undefined) return [];
    if (response.lineage.memberId === memberId || areDifferentHistories(lineage, lineageOf(response.lineage)))
      return [];
    if (response.removed) throw new RemovedError(memberId.toString(16), this.#dataDir);
    for (const learned of peerAddressesOf({ memberId, members: response.members })) this.addresses.add(learned);
    // Such a member may have a state that no release since 0.4.0 has converted or counted.
    if (runsAtOldVersion(response.lineage)) return [];
    const source = { address, memberId: response.lineage.memberId };
    return response.offers.map((offer) => ({ ...offer, ...source }));
  }

  /** Resolves when the empty `state` durably holds the snapshot. After an RpcError it can be repeated. */
  async copy(source: Offer, log: GroupLog, state: GroupState, signal: AbortSignal): Promise<void> {
    const { address } = source;
    const { clusterId, memberId } = this.#identity;
    const { network, timers, clock, logger } = this.#runtime;
    const link = network.dial(address);
    const frames = new FrameReader(link, timers);
    signal.addEventListener('abort', frames.close);
    try {
      link.send(Frame.encode({ query: { clusterId, memberId, repair: { copies: true, group: log.group } } }));
      let replacement: StateReplacement | undefined;
      let [bytes, loggedMs] = [0, clock.monotonicMs()];
      for (let seq = 0; ; seq++) {
        signal.throwIfAborted();
        let frame = await frames.next();
        if (frame.challenge !== undefined) frame = await this.#prove(frame.challenge, source, link, frames);
        if (frame.refused !== '') throw errors.repairUnproven();
        const { chunk } = frame;
        if (chunk?.meta === undefined) throw errors.snapshotChunkWithoutMetadata();
        if (chunk.seq !== seq) throw errors.snapshotChunkOutOfOrder();
        if (crc32(chunk.data) !== chunk.crc32) throw errors.snapshotChunkDamaged();
        if (!continues(log, chunk.meta)) throw errors.snapshotNotAccepted();
        replacement ??= state.replace(generationFor(log, chunk.meta));
        if (chunk.last) return await replacement.finish(chunk.meta);
        await importRecords(replacement, decodeChunk(chunk.data));
        link.send(Frame.encode({ chunk: { seq } }));
        bytes += chunk.data.length;
        if (clock.monotonicMs() - loggedMs < limits.repairProgressMs) continue;
        loggedMs = clock.monotonicMs();
        logger.info({ group: log.group, address, bytes }, 'still receiving a snapshot for the repair');
      }
    } finally {
      signal.removeEventListener('abort', frames.close);
      frames.close();
    }
  }

  /** Resolves to the source's next frame. No node runs during a repair, so this listens for the source's call back. */
  async #prove(challenge: Challenge, source: Offer, link: Link, frames: FrameReader): Promise<Frame> {
    const runtime = this.#runtime;
    const connections = new Set<Connection>();
    const accept = (accepted: Link): void => {
      const connection = new Connection(accepted, runtime, connections);
      connection.onFrame = ({ query }) => {
        if (query?.challenge !== undefined) connection.send({ answer: this.#prover.confirm(query) });
        connection.close('this member is repairing its state');
      };
      connection.start();
    };
    const listeners: Listener[] = [];
    try {
      for (const url of this.#listenPeerUrls) listeners.push(await runtime.network.listen(addressOf(url), accept));
      link.send(Frame.encode(this.#prover.prove(challenge, source.memberId)));
      return await frames.next();
    } finally {
      for (const connection of [...connections]) connection.close('closed by this member');
      await Promise.all(listeners.map((listener) => listener.close()));
    }
  }
}
