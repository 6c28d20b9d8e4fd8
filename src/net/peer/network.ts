// Node-to-node streams over gRPC (hexkeep.peer.v1.Peer/Exchange), with frames as raw bytes. Each stream has its own
// connection.

import { connect, createServer, type Server, type Socket } from 'node:net';
import { hostAndPort, hostOf, isSecure, socketHostOf, socketPathOf } from '../../config.js';
import { ConfigError, explainTlsError } from '../../errors.js';
import { limits } from '../../limits.js';
import { every } from '../../runtime/intervals.js';
import type { Link, Listener, Logger, Network, Timer } from '../../runtime/ports.js';
import { isErrorOf } from '../../value-kinds.js';
import type { AssemblyBudget } from '../http2/messages.js';
import { connectionsOfProcess } from '../listener/connection-limit.js';
import { ADDRESS_TIMEOUT_MS } from '../lookup.js';
import { listenOnTcp, type TcpListenOptions } from '../tcp-listen.js';
import type { TlsIdentity } from '../tls/credentials.js';
import { secureToPeer } from '../tls/dial.js';
import { createTlsAcceptor, RefusalLog, type TlsAcceptor } from '../tls/tls-acceptor.js';
import { listenOnUnixSocket, pipeName } from '../unix-socket.js';
import { HostAddresses } from './host-addresses.js';
import { AcceptedLink } from './inbound.js';
import { LIVENESS_CHECK_MS, type PeerLink } from './link.js';
import { CallingLink } from './outbound.js';
import { connectThrough, proxyFor } from './proxy.js';
import { unpinned } from './seeds.js';

const SILENCE_MS_MIN = 1_000;
/**
 * Each member needs at most two connections. The rest is headroom for dead connections that have not been detected yet.
 */
const CONNECTIONS_MAX = 1_000;

const FLAGS = { ca: '--peer-trusted-ca-file', own: '--peer-cert-file' };
const UNTRUSTED = "the peer closed the connection: check its log to see whether it rejected this member's certificate";

type Failure = Pick<NodeJS.ErrnoException, 'code' | 'syscall' | 'message'>;

/**
 * Whether the failure is a network error, unrelated to certificates. A disconnect during the handshake may be about
 * certificates: it has the code ECONNRESET but no system call.
 */
const isNetworkFailure = ({ code = '', syscall }: Failure): boolean =>
  syscall !== undefined && /^(?:ECONN|ENOENT|EHOST|ETIMEDOUT)/.test(code);

const listenError = (address: string, { message }: Error): ConfigError =>
  new ConfigError(`cannot listen on ${address} for peers (${message}): free the port or choose another`);

type Listening = Pick<TcpListenOptions, 'listed' | 'warn'>;

export interface NetworkOptions {
  /** How long a peer may be silent before its connection counts as dead. Set to the election timeout. */
  readonly silenceMs?: number | undefined;
  /** Whether to connect to members through the gRPC proxy that the environment variables specify. */
  readonly isProxied?: boolean | undefined;
  /** The certificates that members use to authenticate each other at `https://` addresses. */
  readonly tls?: PeerTls | undefined;
  /** The member's peer addresses, and where to report one that is served only in part. */
  readonly listening?: Listening | undefined;
}

export interface PeerTls {
  readonly identity: TlsIdentity;
  readonly logger: Logger;
  /** The identity of the member's client listeners, if they have a CA file. */
  readonly clients?: TlsIdentity | undefined;
}

const portOf = (address: string): number => Number(address.slice(address.lastIndexOf(':') + 1));

async function listenAt(
  address: string,
  listening: Listening,
  serve: (socket: Socket) => void,
): Promise<readonly Server[]> {
  const connections = connectionsOfProcess();
  const onSocket = (socket: Socket): void => (connections.admitPeer(socket) ? serve(socket) : void socket.destroy());
  const newServer = (): Server => {
    const server = createServer({ noDelay: true }, onSocket);
    server.maxConnections = CONNECTIONS_MAX;
    return server;
  };
  const path = socketPathOf(address);
  if (path === undefined) return (await listenOnTcp(address, { ...listening, createServer: newServer })).servers;
  const server = newServer();
  await listenOnUnixSocket(server, path);
  return [server];
}

/** If a name has several addresses, Node reports their errors in an AggregateError that has no message of its own. */
const whyNotConnected = (error: Error): string =>
  isErrorOf(AggregateError, error) ? error.errors.map(whyNotConnected).join('; ') : error.message;

export class GrpcNetwork implements Network {
  readonly #silenceMs: number;
  readonly #isProxied: boolean;
  readonly #tls: PeerTls | undefined;
  readonly #listening: Listening;
  /** Logs TLS failures of outgoing connections. */
  readonly #refused: RefusalLog | undefined;
  /** The addresses whose latest TLS connection was closed without a response. */
  readonly #closedEarly = new Set<string>();
  /** Links that are still open. */
  readonly #links = new Set<PeerLink>();
  readonly #assembling: AssemblyBudget = { bytesMax: limits.peerFramesAssemblingBytesMax, bytes: 0 };
  readonly #hosts = new HostAddresses();
  #livenessTimer: Timer | undefined;

  constructor({ silenceMs = SILENCE_MS_MIN, isProxied = false, tls, listening = {} }: NetworkOptions = {}) {
    this.#silenceMs = Math.max(SILENCE_MS_MIN, silenceMs);
    this.#isProxied = isProxied;
    this.#tls = tls;
    this.#listening = listening;
    this.#refused = tls && new RefusalLog(tls.logger, 'TLS connection to a peer failed');
  }

  /** Adds the link to the periodic liveness check, whose timer runs while any link is open. */
  #watch(link: PeerLink): void {
    this.#links.add(link);
    this.#livenessTimer ??= every(LIVENESS_CHECK_MS, () => {
      for (const each of this.#links) each.checkLiveness(this.#silenceMs);
    });
  }

  #forget(link: PeerLink): void {
    this.#links.delete(link);
    if (this.#links.size > 0) return;
    this.#livenessTimer?.cancel();
    this.#livenessTimer = undefined;
  }

  get admitsClients(): boolean {
    if (this.#tls?.clients === undefined) return false;
    const { identity, clients } = this.#tls;
    const { allowedCommonNames = [], allowedHosts = [] } = identity.config;
    return allowedCommonNames.length + allowedHosts.length === 0 && identity.trust.overlaps(clients.trust);
  }

  async listen(address: string, accept: (link: Link) => void): Promise<Listener> {
    const accepted = new Set<PeerLink>();
    const { trustedCaFile, selfMade } = this.#tls?.identity.config ?? {};
    // The TLS acceptor then serves only callers with a certificate of that CA. One of a public CA would prove nothing.
    const isVerified = isSecure(address) && trustedCaFile !== undefined && selfMade === undefined;
    const serve = (socket: Socket): void => {
      const link = new AcceptedLink(socket, this.#assembling, accept, isVerified && !this.admitsClients);
      accepted.add(link);
      this.#watch(link);
      socket.once('close', () => {
        accepted.delete(link);
        this.#forget(link);
      });
    };
    const acceptor = isSecure(address) ? this.#tlsAcceptor(address, serve) : undefined;
    let servers: readonly Server[];
    try {
      servers = await listenAt(
        hostAndPort(address),
        this.#listening,
        acceptor === undefined ? serve : (socket) => acceptor.accept(socket),
      );
    } catch (error) {
      throw error instanceof ConfigError ? error : listenError(address, error as Error);
    }
    return {
      close: async () => {
        for (const server of servers) server.close();
        acceptor?.close();
        for (const link of accepted) link.close();
      },
    };
  }

  /** Creates a TLS acceptor that passes each verified connection to `serve`. */
  #tlsAcceptor(address: string, serve: (socket: Socket) => void): TlsAcceptor {
    if (this.#tls === undefined) {
      throw new ConfigError(
        `cannot listen on ${address} for peers: there is no certificate: give --peer-cert-file and --peer-key-file`,
      );
    }
    return createTlsAcceptor({
      ...this.#tls,
      caller: 'peer',
      protocols: ['h2'],
      onConnection: (socket, { refusal }) => {
        if (refusal === undefined) serve(socket);
        else socket.destroy();
      },
    });
  }

  /** `pinned` may name the IP address to connect to; see `pinnedTo`. */
  dial(pinned: string): Link {
    const { address, ip } = unpinned(pinned);
    const target = hostAndPort(address);
    const secure = isSecure(address);
    const link: CallingLink = new CallingLink({
      authority: socketPathOf(target) === undefined ? target : 'localhost',
      scheme: secure ? 'https' : 'http',
      assembling: this.#assembling,
      onEnd: () => this.#forget(link),
    });
    this.#watch(link);
    const wasClosedEarly = this.#closedEarly.delete(address);
    const open = (socket: Socket): void =>
      secure ? this.#secure(socket, address, link, wasClosedEarly) : link.open(socket);
    try {
      this.#connect(target, ip, link, open);
    } catch (error) {
      link.fail((error as Error).message);
    }
    return link;
  }

  /** Resolves the host name on every dial, because a restarted member may have a new address. */
  #connect(target: string, ip: string | undefined, link: CallingLink, open: (socket: Socket) => void): void {
    const host = hostOf(target);
    const path = socketPathOf(target);
    // By default, members connect directly: a proxy in the environment is usually meant for external traffic.
    const proxy = this.#isProxied && path === undefined ? proxyFor(host) : undefined;
    const fail = (reason: string): void => link.fail(reason);
    if (proxy !== undefined) {
      link.await(connectThrough(proxy, target, open, fail));
      return;
    }
    const socket =
      path !== undefined
        ? connect({ path: pipeName(path) })
        : connect({
            host: ip ?? host,
            port: portOf(target),
            noDelay: true,
            lookup: this.#hosts.lookup,
            autoSelectFamilyAttemptTimeout: ADDRESS_TIMEOUT_MS,
          });
    socket.on('error', (error) => link.fail(whyNotConnected(error)));
    socket.once('connect', () => open(socket));
    link.await(socket);
  }

  #secure(raw: Socket, address: string, link: CallingLink, wasClosedEarly: boolean): void {
    const path = socketPathOf(address);
    const host = path === undefined ? hostOf(hostAndPort(address)) : socketHostOf(path);
    let isSecured = false;
    const lost = (error: Failure): void => {
      if (link.isClosed || link.hasReceived || (!isSecured && isNetworkFailure(error))) return link.fail(error.message);
      // A peer that rejects our certificate just closes the connection.
      const reason = isSecured ? UNTRUSTED : (explainTlsError(error.message, FLAGS) ?? error.message);
      // So does a peer that is stopping, but it refuses the next connection.
      const isClosedEarly = isSecured || error.code === 'ECONNRESET';
      if (isClosedEarly) this.#closedEarly.add(address);
      if (!isClosedEarly || wasClosedEarly) this.#refused?.add(address, reason);
      link.fail(reason);
    };
    const socket = secureToPeer(raw, {
      host,
      tls: this.#tls,
      onVerified: (verified) => {
        isSecured = true;
        verified.once('end', () => lost({ message: 'closed by the other side' }));
        link.open(verified);
      },
      onRevoked: (reason) => this.#refused?.add(address, reason),
    });
    socket.on('error', lost);
    link.await(socket);
  }
}
