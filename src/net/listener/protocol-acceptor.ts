// The interface through which the listener passes a connection to the code for its protocol.

import type { Socket } from 'node:net';

/** What the TLS handshake established about a client. */
export interface Caller {
  readonly commonName?: string | undefined;
  /** If set, the reason why all of the client's requests are rejected. */
  readonly refusal?: string | undefined;
}

/** Serves connections of one protocol. */
export interface Acceptor {
  /** `head` holds the bytes already read from the socket. */
  accept(socket: Socket, head: Buffer, caller?: Caller): void;
  /** Begins shutdown: accepts no more calls and ends open-ended streams. With `isLast`, ends all remaining calls. */
  stop(isLast: boolean): void;
}
