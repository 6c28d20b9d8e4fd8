// Supplies snapshots to members that repair their state. An applied state holds only committed entries, so any replica
// can supply one, without a leader or a quorum.

import { Frame, type MemberQuery, type ReplicaOffer } from '../../../proto/gen/peer.js';
import { crc32 } from '../../checksum.js';
import { errors, messageOf } from '../../errors.js';
import { limits } from '../../limits.js';
import type { MultiRaft } from '../../multiraft/host.js';
import type { Group } from '../../multiraft/replica/group.js';
import { hasCorruptAlarm, WHOLE_CLUSTER } from '../../mvcc/apply/corrupt-alarm.js';
import { mayHold } from '../../mvcc/tables/region-checks.js';
import { membersOf } from '../../raft/conf-change.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Link } from '../../runtime/ports.js';
import { FrameReader } from './frame-reader.js';

export class RepairSource {
  readonly #host: MultiRaft;
  readonly #system: Group;
  readonly #clusterId: bigint;
  /** At most one transfer for each member. */
  readonly #transfers = new Map<NodeId, FrameReader>();
  #isClosed = false;

  constructor(host: MultiRaft, system: Group, clusterId: bigint) {
    this.#host = host;
    this.#system = system;
    this.#clusterId = clusterId;
  }

  offers(query: MemberQuery): ReplicaOffer[] {
    return this.#offered(query).map(({ id, store }) => ({
      group: id,
      index: store.appliedIndex,
      term: store.appliedTerm,
    }));
  }

  #offered({ clusterId, memberId, repair }: MemberQuery): Group[] {
    const { alarms, memberTable, placement } = this.#system.store;
    if (repair === undefined || clusterId !== this.#clusterId || !memberTable.members.has(memberId)) return [];
    if (this.#isClosed || [this.#host.self, WHOLE_CLUSTER].some((id) => hasCorruptAlarm(alarms, id))) return [];
    // The member may still have the log of a replica that has moved away. It discards that replica once it runs.
    const mayReceive = ({ id, store }: Group): boolean =>
      membersOf(store.confState).has(memberId) || mayHold(placement.regions.get(id), memberTable.regions.get(memberId));
    return [...this.#host.groups].filter((group) => group.store.appliedIndex > 0 && !group.isTied && mayReceive(group));
  }

  /** Sends the requested snapshot, and closes the stream. Never rejects. */
  async send(query: MemberQuery, link: Link): Promise<void> {
    const { memberId } = query;
    const { timers, logger } = this.#host.runtime;
    const group = this.#offered(query).find(({ id }) => id === query.repair?.group);
    if (group === undefined) return link.close();
    const acknowledgements = new FrameReader(link, timers);
    this.#transfers.get(memberId)?.close();
    this.#transfers.set(memberId, acknowledgements);
    const fields = { group: group.id, peer: memberId.toString(16) };
    logger.info(fields, 'sending a snapshot for the repair of a peer');
    try {
      const { chunks, ...meta } = await group.store.exportSnapshot();
      let seq = 0;
      let inFlight = 0;
      const send = async (data: Uint8Array, last: boolean): Promise<void> => {
        link.send(Frame.encode({ chunk: { group: group.id, meta, seq: seq++, last, crc32: crc32(data), data } }));
        for (inFlight++; inFlight >= (last ? 1 : limits.repairChunksInFlightMax); inFlight--)
          await acknowledgements.next();
      };
      for await (const data of chunks) await send(data, false);
      // An alarm may have been raised for this member meanwhile.
      if (!this.#offered(query).includes(group)) throw errors.replicaGone();
      // The receiver closes the stream once it has the last chunk.
      await send(Buffer.alloc(0), true).catch(() => {});
    } catch (error) {
      logger.warn({ ...fields, error: messageOf(error) }, 'sending a snapshot for the repair of a peer failed');
    } finally {
      acknowledgements.close();
      if (this.#transfers.get(memberId) === acknowledgements) this.#transfers.delete(memberId);
    }
  }

  /** A member that repairs its state asks again. */
  endTransfers(): void {
    for (const transfer of this.#transfers.values()) transfer.close();
  }

  close(): void {
    this.#isClosed = true;
    this.endTransfers();
  }
}
