// Builds this member's Hello and checks that of a peer. If the cluster ID, bootstrap ID (incarnation), member ID or
// protocol version does not match, the connection is refused with the reason before any other traffic.

import type { Frame, Hello, MemberQueryInit, PeerLineageInit, Resumption } from '../../../proto/gen/peer.js';
import { REMOVED } from '../../errors.js';
import { NEWEST_CLUSTER_VERSION, OLDEST_CLUSTER_VERSION } from '../../features.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import { VERSION } from '../../version.js';
import type { Admission } from './admission.js';
import type { Connection } from './connection.js';
import { type Login, NO_LOGIN } from './gate.js';
import type { Peer } from './peer.js';

/** Incremented when the meaning of frames changes. */
const PROTOCOL_VERSION = 3;
/**
 * Used by clusters that add partitions on demand. It excludes releases without that feature, which would misroute keys.
 */
const GROWING_PROTOCOL_VERSION = 4;

/** The flags in a Hello. Flag 1 is unused. */
const KEEPS_PROMISES = 2;

const REPEATED_WARNING_MS = 60_000;
const WARNINGS_KNOWN_MAX = 100;

const NO_HELLO = 'the connection did not start with a handshake: check that only members use the peer port';

const unproven = (them: string, us: string): string =>
  `a connection in the name of member ${them} did not prove that it comes from that member, which a cluster with a login requires: if it does, let member ${us} reach it at its peer URL in "kvctl member list", or give the members peer certificates`;

export interface HandshakeOptions {
  readonly self: NodeId;
  readonly clusterId: bigint;
  readonly partitions: number;
  /** Whether the cluster adds partitions on demand (see Identity). Defaults to false. */
  readonly grows?: boolean;
  readonly runtime: Runtime;
  /**
   * As a voter, the node elects no other leader for a fixed time after acknowledging a ReadIndex heartbeat. Leader
   * leases rely on this (A3).
   */
  readonly keepsPromises?: boolean;
  /** This member's `--upgrade-finish-after`. */
  readonly finishAfterMs?: number;
}

export class Handshakes {
  readonly self: NodeId;
  readonly clusterId: bigint;
  /** Monotonic time at which this node started. */
  readonly runsSinceMs: number;
  admission: Admission | undefined;
  login: Login = NO_LOGIN;
  /** Members that do not support this cluster version are refused. */
  clusterVersion = OLDEST_CLUSTER_VERSION;
  /** Removed members, which are refused with that reason. */
  removed: ReadonlySet<NodeId> = new Set();
  readonly #partitions: number;
  readonly #protocolVersion: number;
  readonly #runtime: Runtime;
  readonly #onRemoved: (by: NodeId | undefined) => void;
  readonly #settings: Pick<Hello, 'features' | 'upgradeFinishAfterMs' | 'startedMs'>;
  /** When each refusal was last logged. */
  readonly #warnedMs = new Map<string, number>();

  constructor(options: HandshakeOptions, onRemoved: (by: NodeId | undefined) => void) {
    const { self, clusterId, partitions, grows = false, runtime, keepsPromises } = options;
    this.self = self;
    this.clusterId = clusterId;
    this.runsSinceMs = runtime.clock.monotonicMs();
    this.#partitions = partitions;
    this.#protocolVersion = grows ? GROWING_PROTOCOL_VERSION : PROTOCOL_VERSION;
    this.#runtime = runtime;
    this.#onRemoved = onRemoved;
    this.#settings = {
      features: keepsPromises === true ? KEEPS_PROMISES : 0,
      upgradeFinishAfterMs: Math.min(Math.ceil(options.finishAfterMs ?? 0), Number.MAX_SAFE_INTEGER),
      startedMs: Math.trunc(runtime.clock.wallMs()),
    };
  }

  /** With `toMemberId`, the query invites that member to send its Hello. Release 0.6.0 knows no other invitation. */
  query(toMemberId: NodeId = 0n): MemberQueryInit {
    const { clusterId, self, login } = this;
    return { clusterId, memberId: self, knowsGrowing: true, toMemberId, loginRevision: login.revision };
  }

  sendHello(connection: Connection, to: NodeId, resumption: Resumption | undefined): void {
    const hello = {
      clusterId: this.clusterId,
      memberId: this.self,
      toMemberId: to,
      protocolVersion: this.#protocolVersion,
      serverVersion: VERSION,
      partitions: this.#partitions,
      logVersion: NEWEST_CLUSTER_VERSION,
      resumption,
      uptimeMs: 1 + Math.round(this.#runtime.clock.monotonicMs() - this.runsSinceMs),
      loginRevision: this.login.revision,
      ...this.#settings,
    };
    connection.send({ hello, lineage: this.admission?.describe(to) });
  }

  /** Checks a Hello that should come from `peer`, and records it there. Returns false if either side refuses. */
  admit(connection: Connection, frame: Frame, peer: Peer | undefined): boolean {
    const { hello, lineage } = frame;
    const { admission } = this;
    if (frame.refused !== '') return this.wasRefused(connection, frame);
    if (hello === undefined) return this.#refuse(connection, NO_HELLO);
    const mismatch = this.#checkCluster(hello, peer?.id);
    if (mismatch !== undefined) return this.#refuse(connection, mismatch);
    if (admission !== undefined && lineage === undefined) return this.#refuse(connection, NO_HELLO);
    // Check first that the peer's data comes from the same bootstrap of the cluster. Otherwise its membership is
    // meaningless.
    const refusal = (lineage && admission?.examine(lineage)) ?? this.#checkMember(hello, peer);
    if (refusal !== undefined) return this.#refuse(connection, refusal, admission?.describe(hello.memberId));
    if (lineage !== undefined) admission?.merge(lineage);
    this.#record(peer as Peer, hello, frame);
    return true;
  }

  #record(peer: Peer, hello: Hello, { lineage }: Frame): void {
    peer.lineage = lineage;
    const { clock } = this.#runtime;
    if (peer.startedMs !== hello.startedMs) peer.firstSeenMs = clock.monotonicMs();
    peer.runsSinceMs = Math.min(peer.firstSeenMs, clock.monotonicMs() - (hello.uptimeMs - 1));
    peer.startedMs = hello.startedMs;
    peer.release = hello.serverVersion;
    peer.finishAfterMs = hello.upgradeFinishAfterMs;
    peer.clusterVersion = hello.logVersion;
    peer.keepsPromises = (hello.features & KEEPS_PROMISES) !== 0;
  }

  wasRefused(connection: Connection, { refused, lineage }: Frame): false {
    this.#warn(refused, 'a peer refused this node');
    connection.close(`refused: ${refused}`);
    if (lineage !== undefined) this.admission?.examine(lineage);
    // Ignore a removal notice from another bootstrap of the cluster, which may have removed a different member with
    // this ID.
    const fits = this.admission === undefined || (lineage !== undefined && this.admission.fits(lineage));
    if (refused === REMOVED && fits) this.#onRemoved(lineage?.memberId);
    return false;
  }

  /** Refuses a connection without a proof. Nothing in its first frame has any effect. */
  refuseUnproven(connection: Connection, claimed: NodeId, { hello, query }: Frame): void {
    if (hello === undefined && query === undefined) return void this.#refuse(connection, NO_HELLO);
    const mismatch = hello && this.#checkCluster(hello, undefined);
    this.#refuse(connection, mismatch ?? unproven(claimed.toString(16), this.self.toString(16)));
  }

  /** Logs that a member which knows no challenges can be neither believed nor dialed. */
  warnOfUnproven(member: NodeId): void {
    this.#warn(unproven(member.toString(16), this.self.toString(16)), 'refused a peer');
  }

  #refuse(connection: Connection, refused: string, lineage?: PeerLineageInit): false {
    this.#warn(refused, 'refused a peer');
    connection.send({ refused, lineage });
    connection.linger(refused);
    return false;
  }

  /** Logs a refusal at most once a minute, since it recurs at every connection attempt. */
  #warn(reason: string, message: string): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    const key = `${message}: ${reason}`;
    if (nowMs - (this.#warnedMs.get(key) ?? -Infinity) < REPEATED_WARNING_MS) return;
    if (this.#warnedMs.size >= WARNINGS_KNOWN_MAX) this.#warnedMs.clear();
    this.#warnedMs.set(key, nowMs);
    this.#runtime.logger.warn({ reason }, message);
  }

  #checkCluster(hello: Hello, expected: NodeId | undefined): string | undefined {
    const [them, us] = [hello.memberId.toString(16), this.self.toString(16)];
    if (hello.clusterId !== this.clusterId) {
      const [theirs, ours] = [hello.clusterId.toString(16), this.clusterId.toString(16)];
      return `cluster ID mismatch: member ${them} belongs to cluster ${theirs}, member ${us} to ${ours}: check the peer addresses. If one of them is a new member that should join the other, delete its data directory and restart it with the settings that "kvctl member add" prints. If both were just restored, restore them again from one file, with the same flags`;
    }
    if (hello.protocolVersion !== this.#protocolVersion) {
      const isOther = [PROTOCOL_VERSION, GROWING_PROTOCOL_VERSION].includes(hello.protocolVersion);
      const why = isOther
        ? `: only one of members ${them} and ${us} is set up for --partitions auto, which is fixed at the first start: delete the data directory of the new member and restart it without --partitions`
        : '';
      return `peer protocol mismatch: member ${them} uses version ${hello.protocolVersion}, member ${us} version ${this.#protocolVersion}${why}`;
    }
    // With different partition counts, the same group ID would cover different keys.
    if (hello.partitions !== 0 && hello.partitions !== this.#partitions) {
      return `member ${them} was first started with --partitions ${hello.partitions}, member ${us} with ${this.#partitions}: delete the data directory of the new member and restart it without --partitions`;
    }
    if (hello.logVersion < this.clusterVersion) {
      return `the release of member ${them} is too old: it supports cluster versions up to ${hello.logVersion}, and the cluster is at version ${this.clusterVersion}; upgrade the member`;
    }
    if (hello.toMemberId !== this.self)
      return `this is member ${us}, not member ${hello.toMemberId.toString(16)}: check the peer URLs in "kvctl member list"`;
    if (expected !== undefined && hello.memberId !== expected)
      return `expected member ${expected.toString(16)} at this address, but found ${them}: check the peer URLs in "kvctl member list"`;
    return undefined;
  }

  #checkMember(hello: Hello, peer: Peer | undefined): string | undefined {
    const them = hello.memberId.toString(16);
    if (this.removed.has(hello.memberId)) return REMOVED;
    if (peer === undefined)
      return `member ${them} is not part of the cluster: if it was just added, it is accepted once its peer has caught up`;
    // Two processes with one member's data could vote twice, so the second is refused while the first responds.
    const responds = peer.up && peer.stream?.link !== undefined;
    if (responds && hello.startedMs !== 0 && peer.startedMs !== 0 && hello.startedMs !== peer.startedMs) {
      return `member ${them} is already connected from another process: if this persists, one process is running on a copy of the other's data directory; stop that process`;
    }
    return undefined;
  }
}
