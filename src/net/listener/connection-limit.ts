// Limits the connections of all listeners. Each uses a file descriptor, and the stores fail without spare descriptors,
// because they may create or reopen files at any time.

import type { Socket } from 'node:net';
import { ConfigError } from '../../errors.js';
import type { ConnectionCounts } from '../../rpc/handlers.js';
import { openFilesMax, STORE_SHARE } from '../../runtime/open-file-limit.js';

/**
 * Descriptors reserved for everything else: logs, files being written, peers, listeners, probes, connections being
 * rejected and Node itself. etcd reserves the same number.
 */
const RESERVED = 150;
/** Connections that the metrics listeners accept beyond the limit, so that clients cannot make the probes fail. */
export const PROBE_CONNECTIONS = 16;
const OPEN_FILES_MIN = 256;
/** The connections from peers that `RESERVED` covers, and the most that are set aside for them. */
const PEERS = { included: 32, max: 256 };

/** Connections that the peer listeners accept beyond the limit, so that clients cannot isolate the member. */
const peerConnectionsFor = (openFiles: number): number => Math.min(Math.floor(openFiles / 32), PEERS.max);

/** The connection limit for a given open-file limit. Throws ConfigError if the open-file limit is too low. */
export function connectionsFor(openFiles: number): number {
  if (openFiles < OPEN_FILES_MIN) {
    throw new ConfigError(
      `this process may open ${openFiles} files, but needs at least ${OPEN_FILES_MIN}: raise the limit, for example with ulimit -n 65536`,
    );
  }
  return (
    Math.floor(openFiles * (1 - STORE_SHARE)) - RESERVED - Math.max(0, peerConnectionsFor(openFiles) - PEERS.included)
  );
}

/** @internal */
export class Connections implements ConnectionCounts {
  readonly max: number;
  open = 0;
  refused = 0;
  untrusted = 0;
  /** Connections to the peer listeners, minus those that are set aside. Any excess counts towards `max`. */
  #peerExcess: number;

  constructor(max: number, peersReserved = 0) {
    this.max = max;
    this.#peerExcess = -peersReserved;
  }

  /** Like `admit`, for a peer listener. */
  admitPeer(socket: Socket): boolean {
    if (this.#peerExcess >= Math.max(0, this.max - this.open)) return false;
    this.#peerExcess++;
    socket.once('close', () => this.#peerExcess--);
    return true;
  }

  /** Counts the connection until it closes. Returns false if the limit is reached. */
  admit(socket: Socket, isProbe = false): boolean {
    if (this.open + Math.max(0, this.#peerExcess) >= this.max + (isProbe ? PROBE_CONNECTIONS : 0)) {
      this.refused++;
      return false;
    }
    this.open++;
    socket.once('close', () => this.open--);
    return true;
  }
}

let processConnections: Connections | undefined;

/** The connection counter that all listeners of this process share, because they share its file descriptors. */
export function connectionsOfProcess(): Connections {
  processConnections ??= new Connections(connectionsFor(openFilesMax()), peerConnectionsFor(openFilesMax()));
  return processConnections;
}
