// The client listener: gRPC and plain HTTP on one port, with or without TLS. A connection's first bytes identify its
// protocol.

import { createServer, type Server, type Socket } from 'node:net';
import { hostAndPort, isSecure, socketPathOf } from '../../config.js';
import { ConfigError } from '../../errors.js';
import { limits } from '../../limits.js';
import type { RpcListener, RpcListenerOptions } from '../../rpc/handlers.js';
import { defaultBudgetBytes, MemoryBudget } from '../../rpc/memory-budget.js';
import type { Timer } from '../../runtime/ports.js';
import { processMemory } from '../../runtime/process-memory.js';
import { realTimers } from '../../runtime/real.js';
import { tickBudgetOf } from '../../runtime/tick-budget.js';
import { listenOnTcp, type TcpListenOptions } from '../tcp-listen.js';
import { sharedIdentity } from '../tls/shared-identity.js';
import { createTlsAcceptor, type TlsAcceptor } from '../tls/tls-acceptor.js';
import { listenOnUnixSocket } from '../unix-socket.js';
import { createGrpcAcceptor } from './acceptor.js';
import { readClientHello } from './connection-input.js';
import { connectionsOfProcess } from './connection-limit.js';
import { Refusals, refuse } from './connection-refusals.js';
import { HeldConnections } from './held-connections.js';
import { createHttpAcceptor } from './http1.js';
import type { Caller } from './protocol-acceptor.js';

/** The start of the HTTP/2 connection preface. No HTTP/1.1 method starts this way. */
const HTTP2_HEAD = Buffer.from('PRI ', 'latin1');
/** The first byte of a TLS handshake. */
const TLS_HANDSHAKE = 0x16;
const PROTOCOLS = ['h2', 'http/1.1'];
const TLS_REQUIRED = 'this port is encrypted: write https:// before the address';
/** The exact text of Go's servers, which some programs match. */
const TLS_REQUIRED_OVER_HTTP = 'Client sent an HTTP request to an HTTPS server.';

/** A new connection is closed if it stays silent this long before its protocol is known. */
const FIRST_BYTES_TIMEOUT_MS = 60_000;
/**
 * TCP keep-alive detects clients whose machine is gone. There is no idle timeout, because clients keep connections for
 * later requests and a watch may be silent for days.
 */
const KEEP_ALIVE_MS = 60_000;
/** Time allowed at shutdown for the final responses to reach clients. */
const LINGER_MS = 200;

/**
 * Detects the protocol from the first bytes. `take` is called with the socket paused and this function's event
 * listeners removed.
 */
function sniff(socket: Socket, timeoutMs: number, take: (isHttp2: boolean, head: Buffer) => void): void {
  let head: Buffer = Buffer.alloc(0);
  const onData = (chunk: Buffer): void => {
    head = head.length === 0 ? chunk : Buffer.concat([head, chunk]);
    const seen = Math.min(head.length, HTTP2_HEAD.length);
    const maybeHttp2 = head.subarray(0, seen).equals(HTTP2_HEAD.subarray(0, seen));
    if (maybeHttp2 && seen < HTTP2_HEAD.length) return;
    // Pause before removing the data listener, so that no data is lost before the next reader attaches.
    socket.pause();
    socket.off('data', onData);
    socket.off('error', onError);
    socket.off('timeout', onTimeout);
    socket.setTimeout(0);
    take(maybeHttp2, head);
  };
  const onError = (): void => {
    socket.destroy();
  };
  const onTimeout = (): void => {
    socket.destroy();
  };
  socket.setTimeout(timeoutMs);
  socket.on('timeout', onTimeout);
  socket.on('error', onError);
  socket.on('data', onData);
}

/** Returns the servers, and the address with the port that they got. Rejects with ConfigError. */
async function listen(
  address: string,
  options: TcpListenOptions,
): Promise<{ readonly servers: readonly Server[]; readonly bound: string }> {
  const path = socketPathOf(address);
  if (path !== undefined) {
    const server = options.createServer();
    await listenOnUnixSocket(server, path);
    return { servers: [server], bound: address };
  }
  try {
    const { servers, port } = await listenOnTcp(address, options);
    return { servers, bound: address.replace(/\d+$/, String(port)) };
  } catch (cause) {
    if (cause instanceof ConfigError) throw cause;
    throw new ConfigError(listenError(address, cause as NodeJS.ErrnoException), { cause });
  }
}

function listenError(address: string, error: NodeJS.ErrnoException): string {
  switch (error.code) {
    case 'EADDRINUSE':
      return `cannot listen on ${address}: the port is in use by another process; stop it or choose another port`;
    case 'EACCES':
      return `cannot listen on ${address}: permission denied; choose a port above 1023 or run with permission to bind it`;
    case 'EADDRNOTAVAIL':
    case 'EAFNOSUPPORT':
      return `cannot listen on ${address}: this machine has no such address; listen on one of its own or on 0.0.0.0`;
    default:
      return `cannot listen on ${address}: ${error.message}`;
  }
}

/** Returns undefined if no address uses TLS. Rejects with ConfigError if the certificates are missing or unusable. */
async function openTlsAcceptor(
  { listen, tls, logger }: RpcListenerOptions,
  onConnection: (socket: Socket, caller: Caller) => void,
): Promise<TlsAcceptor | undefined> {
  const address = listen.find(isSecure);
  if (address === undefined) return undefined;
  if (tls === undefined || logger === undefined) {
    throw new ConfigError(`cannot listen on ${address}: there is no certificate: give --cert-file and --key-file`);
  }
  const options = {
    identity: await sharedIdentity(tls, 'clients'),
    logger,
    caller: 'client' as const,
    protocols: PROTOCOLS,
  };
  return createTlsAcceptor({ ...options, onConnection });
}

/**
 * Listens on every address in `options.listen`, and rejects with ConfigError if one cannot be bound. `connections`
 * enforces the connection limit; the default is shared by the whole process.
 */
export async function createFront(
  options: RpcListenerOptions,
  connections = connectionsOfProcess(),
): Promise<RpcListener> {
  const budget = options.budget ?? new MemoryBudget(defaultBudgetBytes(processMemory()), realTimers);
  const grpc = createGrpcAcceptor(options, budget);
  const http = createHttpAcceptor(options.http, options.receiveBytesMax * limits.jsonBytesPerByte, budget);
  const ticks = tickBudgetOf(realTimers);
  const servers: Server[] = [];
  const http2 = options.grpcAfter === undefined ? grpc : new HeldConnections(grpc, options.grpcAfter);
  const acceptors = [http2, http];
  const served = new Set<Socket>();
  /** Sockets whose protocol is not known yet, or whose TLS handshake has not begun. */
  const undecided = new Set<Socket>();
  const refused = new Refusals();
  /** Set by `close`. Resolves when the last client has disconnected. */
  let empty: Promise<void> | undefined;
  let onEmpty: (() => void) | undefined;
  let deadlines: Timer[] = [];
  options.observer?.connections?.(connections);

  const detectProtocol = (socket: Socket, take: (isHttp2: boolean, head: Buffer) => void): void => {
    undecided.add(socket);
    socket.once('close', () => undecided.delete(socket));
    sniff(socket, FIRST_BYTES_TIMEOUT_MS, (isHttp2, head) => {
      undecided.delete(socket);
      take(isHttp2, head);
    });
  };
  const serveDetected = (socket: Socket, isHttp2: boolean, head: Buffer, caller?: Caller): void => {
    served.add(socket);
    socket.once('close', () => {
      served.delete(socket);
      if (served.size === 0) onEmpty?.();
    });
    socket.setKeepAlive(true, KEEP_ALIVE_MS);
    (isHttp2 ? http2 : http).accept(socket, head, caller);
  };
  const accept = (socket: Socket, caller?: Caller): void =>
    detectProtocol(socket, (isHttp2, head) => serveDetected(socket, isHttp2, head, caller));
  const rejectConnection = (socket: Socket, reason: string, status: string): void =>
    refused.add(socket, () => sniff(socket, 0, (isHttp2) => refuse(socket, isHttp2, reason, status)));
  const tlsAcceptor = await openTlsAcceptor(options, (socket, caller) => {
    const { refusal } = caller;
    if (refusal === undefined) {
      accept(socket, caller);
      return;
    }
    connections.untrusted++;
    refused.add(socket, () =>
      sniff(socket, 0, (isHttp2, head) => {
        if (isHttp2) grpc.accept(socket, head, caller);
        else refuse(socket, false, refusal, '403 Forbidden');
      }),
    );
  });
  const beginHandshake = (socket: Socket, head: Buffer, isProbe: boolean): void => {
    const begin = (): void => {
      undecided.delete(socket);
      tlsAcceptor?.accept(socket);
    };
    // A liveness probe that timed out behind a crowd of clients would get the member restarted.
    if (isProbe) {
      socket.unshift(head);
      begin();
      return;
    }
    undecided.add(socket);
    readClientHello(socket, head, ticks.handshakes, begin);
  };
  const acceptTls = (socket: Socket, isProbe: boolean, allowsPlain: boolean): void =>
    detectProtocol(socket, (isHttp2, head) => {
      if (head[0] === TLS_HANDSHAKE) beginHandshake(socket, head, isProbe);
      else if (allowsPlain) serveDetected(socket, isHttp2, head);
      else
        refused.add(socket, () => {
          if (isHttp2) grpc.accept(socket, head, { refusal: TLS_REQUIRED });
          else refuse(socket, false, TLS_REQUIRED_OVER_HTTP, '400 Bad Request');
        });
    });
  const stopListening = (): void => {
    for (const server of servers) server.close();
  };
  const addresses: string[] = [];
  const warn = (message: string): void => options.logger?.warn({}, message);
  // As in etcd, an address that is listed with and without TLS has one listener, which serves both.
  const withBoth = options.listen
    .filter((address) => isSecure(address) && !address.endsWith(':0'))
    .map(hostAndPort)
    .filter((address) => options.listen.includes(address));
  try {
    for (const address of options.listen) {
      if (withBoth.includes(address)) {
        addresses.push(address);
        continue;
      }
      const isProbe = options.probeAddresses?.includes(address) ?? false;
      const allowsPlain = withBoth.includes(hostAndPort(address));
      const serve = isSecure(address) ? (socket: Socket) => acceptTls(socket, isProbe, allowsPlain) : accept;
      const onSocket = (socket: Socket): void => {
        ticks.accepted();
        if (connections.admit(socket, isProbe)) serve(socket);
        // No error can be sent before the TLS handshake.
        else if (isSecure(address)) socket.destroy();
        else
          rejectConnection(
            socket,
            `this member has ${connections.max} connections, which is its limit`,
            '503 Service Unavailable',
          );
      };
      const listening = await listen(hostAndPort(address), {
        createServer: () => createServer({ noDelay: true, pauseOnConnect: false }, onSocket),
        listed: options.listen,
        warn,
      });
      servers.push(...listening.servers);
      addresses.push(listening.bound);
    }
  } catch (error) {
    stopListening();
    throw error;
  }

  return {
    addresses,
    connectionsMax: connections.max,
    async close(graceMs) {
      stopListening();
      for (const socket of undecided) socket.destroy();
      refused.close();
      tlsAcceptor?.close();
      empty ??= new Promise((resolve) => {
        onEmpty = resolve;
        if (served.size === 0) resolve();
      });
      for (const acceptor of acceptors) acceptor.stop(false);
      // If `close` is called again, the latest grace period replaces the earlier one.
      for (const timer of deadlines) timer.cancel();
      deadlines = [
        realTimers.after(graceMs, () => {
          for (const acceptor of acceptors) acceptor.stop(true);
        }),
        realTimers.after(graceMs + LINGER_MS, () => {
          for (const socket of served) socket.destroy();
        }),
      ];
      await empty;
      for (const timer of deadlines) timer.cancel();
    },
  };
}
