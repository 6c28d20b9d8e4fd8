// Plain HTTP/1.1 on the client port: exact paths, and WebSockets on the same ones.

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { toldOf } from '../../errors.js';
import type { HttpResponse, HttpRoutes } from '../../rpc/handlers.js';
import type { MemoryBudget } from '../../rpc/memory-budget.js';
import { type Answering, answeringBy, type Carrier, Exchange, plain } from './exchange.js';
import type { Acceptor } from './listener.js';
import { createWebSocketAcceptor, isWebSocket, withoutUpgrade } from './websocket.js';

function carry(request: IncomingMessage, response: ServerResponse): Carrier {
  const answer = ({ status, headers, body }: HttpResponse): void => {
    if (typeof body === 'function') {
      response.writeHead(status, headers);
      response.flushHeaders();
      body({
        write: (piece) => response.write(piece),
        onDrain: (fn) => response.on('drain', fn),
        end: () => response.end(),
      });
      return;
    }
    const length = typeof body === 'string' ? Buffer.byteLength(body) : body.length;
    response.writeHead(status, { ...headers, 'content-length': length });
    const said = request.method === 'HEAD' ? '' : body;
    if (request.complete) {
      response.end(said);
      return;
    }
    // Many callers send all they have before they look for an answer: the connection may not end before that.
    response.write(said);
    request.once('close', () => response.end());
    request.resume();
  };
  return {
    // A body that is not read to its end must not cut the connection: there is an answer to give.
    body: request.iterator({ destroyOnReturn: false }),
    answer,
    fail: (error) => {
      if (response.headersSent) response.destroy();
      else answer(plain(500, `${toldOf(error).message}\n`));
    },
    onClose: (fn) => {
      response.once('finish', () => request.resume());
      response.once('close', () => fn(response.writableFinished));
    },
  };
}

/** Its requests are answered one after the other, also when they come all at once. */
interface Connection {
  readonly exchanges: Set<Exchange>;
  /** Resolves when the last of them is over. */
  turn: Promise<void>;
}

/** Requests of one connection that wait for the answers before theirs. While there are more, nothing is read from it. */
const WAITING_MAX = 100;
/** Nobody hears then that the caller has gone: in such silence it is taken for that. */
const UNREAD_TIMEOUT_MS = 60_000;

class HttpAcceptor implements Acceptor {
  readonly #answering: Answering;
  readonly #server: Server;
  /** A server that does not listen itself does not track them. */
  readonly #connections = new Map<Socket, Connection>();
  #isClosing = false;

  constructor(routes: HttpRoutes, bodyBytesMax: number, budget: MemoryBudget) {
    this.#answering = answeringBy(routes);
    this.#server = createServer({ noDelay: true, keepAliveTimeout: 0 }, (request, response) => {
      void this.#serve(request, request.method, carry(request, response));
    });
    this.#server.on('clientError', (_error, socket) => {
      if (socket.writable) socket.end('HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n');
      else socket.destroy();
    });
    const acceptWebSocket = createWebSocketAcceptor(bodyBytesMax, budget);
    this.#server.on('upgrade', (request, socket, head) => {
      if (!isWebSocket(request)) this.#begin(socket as Socket, withoutUpgrade(request, head));
      // Whoever opens one can not choose a method; everything that takes messages is a POST.
      else acceptWebSocket(request, socket, head, (carrier) => void this.#serve(request, 'POST', carrier));
    });
  }

  accept(socket: Socket, head: Buffer): void {
    const connection: Connection = { exchanges: new Set(), turn: Promise.resolve() };
    this.#connections.set(socket, connection);
    socket.once('close', () => {
      this.#connections.delete(socket);
      // Those whose turn had not come hear it from nobody else.
      for (const exchange of connection.exchanges) exchange.close(false);
    });
    this.#begin(socket, head);
  }

  #begin(socket: Socket, head: Buffer): void {
    socket.unshift(head);
    this.#server.emit('connection', socket);
    socket.resume();
  }

  /** Never rejects. */
  async #serve(message: IncomingMessage, method: string | undefined, carrier: Carrier): Promise<void> {
    const { socket } = message;
    const connection = this.#connections.get(socket);
    if (connection === undefined) return;
    const exchange = new Exchange(carrier);
    carrier.onClose((isAnswered) => {
      exchange.close(isAnswered);
      connection.exchanges.delete(exchange);
      if (connection.exchanges.size === WAITING_MAX - 1) {
        socket.setTimeout(0);
        socket.resume();
      }
      if (this.#isClosing && connection.exchanges.size === 0) socket.end();
    });
    const { turn } = connection;
    connection.exchanges.add(exchange);
    // Node reads on at the end of each request that it has got.
    if (connection.exchanges.size >= WAITING_MAX) {
      socket.setTimeout(UNREAD_TIMEOUT_MS);
      process.nextTick(() => socket.pause());
    }
    connection.turn = exchange.over;
    try {
      await turn;
      if (!exchange.isOver) carrier.answer(await this.#answer(message, method, carrier.body, exchange));
    } catch (error) {
      carrier.fail(error);
    }
  }

  #answer(
    { url: target = '/', headers, socket }: IncomingMessage,
    method = 'GET',
    body: Carrier['body'],
    exchange: Exchange,
  ): Promise<HttpResponse> {
    const request = {
      target,
      method,
      headers: Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, String(value)])),
      body,
      // A caller on a Unix socket has no address.
      peer: `${socket.remoteAddress ?? ''}:${socket.remotePort ?? 0}`,
      isPlaintextHttp1: !('encrypted' in socket),
    };
    return this.#answering(request, exchange);
  }

  stop(isLast: boolean): void {
    this.#isClosing = true;
    for (const [socket, { exchanges }] of this.#connections) {
      // Later, one without any is taking its last bytes.
      if (!isLast && exchanges.size === 0) socket.destroy();
      for (const exchange of exchanges) exchange.stop(isLast);
    }
  }
}

/** `bodyBytesMax`: of one message on a WebSocket; a route bounds what it reads of other bodies. */
export const createHttpAcceptor = (routes: HttpRoutes, bodyBytesMax: number, budget: MemoryBudget): Acceptor =>
  new HttpAcceptor(routes, bodyBytesMax, budget);
