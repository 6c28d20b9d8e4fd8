// Streams of the HTTP routes over WebSockets, as etcd's gateway has them: a message each way is a line.

import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { createWebSocketStream, type WebSocket, WebSocketServer } from 'ws';
import type { HttpResponse } from '../../rpc/handlers.js';
import type { MemoryBudget, MemoryHold } from '../../rpc/memory-budget.js';
import type { Carrier } from './exchange.js';

const wanted = ({ headers }: IncomingMessage): string => String(headers.upgrade).toLowerCase();

export const isWebSocket = (request: IncomingMessage): boolean => wanted(request) === 'websocket';

/**
 * The request again, without the wish for another protocol, for whoever reads the connection next. Java's client offers HTTP/2
 * in its first one, and is content with an answer over HTTP/1.1.
 */
export function withoutUpgrade({ method, url, rawHeaders }: IncomingMessage, head: Buffer): Buffer {
  const lines = [`${method} ${url} HTTP/1.1`];
  for (let i = 0; i < rawHeaders.length; i += 2) {
    const name = rawHeaders[i] ?? '';
    if (!/^(?:connection|upgrade|http2-settings)$/i.test(name)) lines.push(`${name}: ${rawHeaders[i + 1]}`);
  }
  return Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), head]);
}

export type AcceptWebSocket = (
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
  serve: (carrier: Carrier) => void,
) => void;

export function createWebSocketAcceptor(messageBytesMax: number, budget: MemoryBudget): AcceptWebSocket {
  const server = new WebSocketServer({ noServer: true, maxPayload: messageBytesMax });
  return (request, socket, head, serve) => {
    server.handleUpgrade(request, socket, head, (webSocket) => {
      chargeFrames(webSocket, socket, budget.forAddress(peerOf(request)));
      serve(carry(webSocket));
    });
  };
}

const peerOf = ({ socket }: IncomingMessage): string => `${socket.remoteAddress}:${socket.remotePort}`;

/** RFC 6455's registry of close codes: try again later. */
const TRY_AGAIN_LATER = 1013;

/** `ws` keeps a message until it is complete; only then does the route see it and charge it to its call. */
function chargeFrames(webSocket: WebSocket, socket: Duplex, memory: MemoryHold): void {
  const onData = ({ length }: Buffer): void => {
    if (memory.take(length)) return;
    socket.off('data', onData);
    webSocket.close(TRY_AGAIN_LATER, memory.budget.refusal().message);
    webSocket.terminate();
  };
  socket.prependListener('data', onData);
  webSocket.on('message', () => memory.add(-memory.bytes));
  // Control frames are not kept. One between the fragments of a message returns only its own bytes.
  const onControl = ({ length }: Buffer): void => memory.add(-Math.min(memory.bytes, length + CONTROL_HEADER_BYTES));
  webSocket.on('ping', onControl).on('pong', onControl);
  socket.once('close', () => memory.close());
}

/** Of a client's frame: two bytes and the mask. */
const CONTROL_HEADER_BYTES = 6;

function carry(webSocket: WebSocket): Carrier {
  const stream = createWebSocketStream(webSocket, { decodeStrings: false });
  let isAnswered = false;
  // Told by 'close', too.
  stream.on('error', () => {});
  /** The line that has begun. */
  let line = '';
  const write = (text: string): boolean => {
    const lines = (line + text).split('\n');
    line = lines.pop() ?? '';
    let goesOn = true;
    for (const each of lines) if (each !== '') goesOn = stream.write(each);
    return goesOn;
  };
  const end = (): void => {
    isAnswered = true;
    if (line !== '') stream.write(line);
    stream.end();
  };
  return {
    body: stream.iterator({ destroyOnReturn: false }),
    answer: ({ body }: HttpResponse) => {
      if (typeof body === 'function') {
        body({ write, onDrain: (fn) => stream.on('drain', fn), end });
        return;
      }
      write(typeof body === 'string' ? body : Buffer.from(body).toString());
      end();
    },
    fail: () => stream.destroy(),
    onClose: (fn) => stream.once('close', () => fn(isAnswered)),
  };
}
