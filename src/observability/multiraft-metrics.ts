// Metrics of Raft groups and peer streams, read from counters that multiraft/ already maintains.

import { BUCKETS } from './metrics/distribution.js';
import type { Figures } from './metrics/figures.js';
import type { Sources } from './sources.js';

export interface GroupCounters {
  /** This node's Raft proposals: `size` is the number pending, and `failures` the number that have failed. */
  readonly proposals: { readonly size: number; readonly failures: number };
  readonly reads: { readonly size: number; readonly slowRounds: number; readonly failedRounds: number };
  readonly isQuiet: boolean;
  readonly leadership: { readonly isLeader: boolean };
}

export interface PeerCounters {
  readonly up: boolean;
  readonly pendingCalls: number;
  readonly sentFrames: number;
  readonly sentBytes: number;
  readonly droppedMessages?: number;
  readonly reconnects?: number;
  readonly queuedBytes?: number;
  readonly receivedBytes: number;
}

export interface TransportCounters {
  readonly peers: ReadonlyMap<bigint, PeerCounters>;
}

export function addGroupCounters(sources: Sources, groups: readonly GroupCounters[]): void {
  const sum = (value: (group: GroupCounters) => number) => () => groups.reduce((n, group) => n + value(group), 0);
  const quiescent = sum((g) => (g.isQuiet ? 1 : 0));
  const quiescentHelp = 'Raft groups on this node that are idle and receive no ticks.';
  sources.gauge(
    'etcd_server_proposals_pending',
    'The current number of pending proposals to commit.',
    sum((g) => g.proposals.size),
  );
  sources.gauge(
    'hexkeep_reads_pending',
    'Linearizable reads that are waiting for ReadIndex confirmation.',
    sum((g) => g.reads.size),
  );
  sources.counter(
    'etcd_server_slow_read_indexes_total',
    'ReadIndex rounds that timed out, or whose response came too late to be used.',
    sum((g) => g.reads.slowRounds),
  );
  sources.counter(
    'etcd_server_read_indexes_failed_total',
    'ReadIndex rounds that a leader change or an error has ended. Their reads are retried.',
    sum((g) => g.reads.failedRounds),
  );
  sources.gauge(
    'hexkeep_groups',
    'Raft groups that this node serves, with or without a local replica, including the system group and unused partitions.',
    () => groups.length,
  );
  sources.gauge('hexkeep_groups_quiescent', quiescentHelp, quiescent);
  sources.gauge('hexkeep_groups_quiet', `${quiescentHelp} The same as hexkeep_groups_quiescent.`, quiescent);
  sources.gauge(
    'hexkeep_groups_leading',
    'Raft groups that this node leads.',
    sum((g) => (g.leadership.isLeader ? 1 : 0)),
  );
  sources.counter(
    'etcd_server_proposals_failed_total',
    'The total number of failed proposals seen.',
    sum((g) => g.proposals.failures),
  );
}

export function addPeerCounters(
  sources: Sources,
  self: bigint,
  { peers }: TransportCounters,
  probed: Figures['peers'],
): void {
  const each = (value: (peer: PeerCounters) => number) => () =>
    Array.from(peers, ([id, peer]) => [id.toString(16), value(peer)] as const);
  sources.gauges(
    'hexkeep_peer_up',
    'Whether the stream to a peer is up.',
    'peer',
    each((peer) => (peer.up ? 1 : 0)),
  );
  sources.add(
    {
      name: 'etcd_network_active_peers',
      help: 'Whether the stream to a peer is up. The same as hexkeep_peer_up.',
      type: 'gauge',
      labels: ['Local', 'Remote'],
    },
    () => Array.from(peers, ([id, { up }]) => [[self.toString(16), id.toString(16)], Number(up)]),
  );
  sources.gauges(
    'hexkeep_peer_calls_pending',
    'Requests to a peer that are waiting for a response.',
    'peer',
    each((peer) => peer.pendingCalls),
  );
  sources.gauges(
    'hexkeep_peer_queued_bytes',
    'Bytes of data that are waiting to be sent to a peer.',
    'peer',
    each((peer) => peer.queuedBytes ?? 0),
  );
  sources.counters(
    'hexkeep_peer_reconnects_total',
    'Times that the stream to a peer has continued on a new connection.',
    'peer',
    each((peer) => peer.reconnects ?? 0),
  );
  sources.counters(
    'hexkeep_peer_sent_frames_total',
    'Frames sent to a peer. A frame batches the messages of one event-loop tick.',
    'peer',
    each((peer) => peer.sentFrames),
  );
  sources.counters(
    'etcd_network_peer_sent_bytes_total',
    'The total number of bytes sent to peers.',
    'To',
    each((peer) => peer.sentBytes),
  );
  sources.counters(
    'etcd_network_peer_received_bytes_total',
    'The total number of bytes received from peers.',
    'From',
    each((peer) => peer.receivedBytes),
  );
  sources.counters(
    'etcd_network_peer_sent_failures_total',
    'Raft messages to a peer that were dropped, and probes that failed or whose response is overdue.',
    'To',
    () =>
      Array.from(peers, ([id, { droppedMessages = 0 }]) => [
        id.toString(16),
        droppedMessages + (probed.get(id)?.failures ?? 0),
      ]),
  );
  sources.add(
    {
      name: 'etcd_network_peer_round_trip_time_seconds',
      help: 'Round-trip time of a probe on the stream to a peer, including the event-loop delay of both members.',
      type: 'histogram',
      labels: ['To'],
      buckets: BUCKETS.roundTrip,
    },
    () => Array.from(probed, ([id, { roundTrip }]) => [[id.toString(16)], roundTrip]),
  );
}
