// Makes grpc-js encrypt its connections by the rules of tls.ts, and end the connection attempts of a closed channel.

import type { Socket } from 'node:net';
import type { TlsOptions } from '../base/environment.js';
import { grpc } from './grpc-js.js';
import { createSecurer, type Securer } from './tls.js';

type OnConnected = (socket: Socket) => void;

/** The credentials of grpc-js cannot accept a chain that OpenSSL rejects, so these use its connector interface instead. */
class ConnectorCredentials extends grpc.ChannelCredentials {
  /** Undefined if connections are not encrypted. */
  readonly #secure: Securer | undefined;
  readonly #onConnected: OnConnected | undefined;

  constructor(secure: Securer | undefined, onConnected: OnConnected | undefined) {
    super();
    this.#secure = secure;
    this.#onConnected = onConnected;
  }

  _isSecure(): boolean {
    return this.#secure !== undefined;
  }

  _equals(other: grpc.ChannelCredentials): boolean {
    return other === this;
  }

  _createSecureConnector(
    _target: unknown,
    _options: unknown,
    callCredentials = grpc.CallCredentials.createEmpty(),
  ): grpc.experimental.SecureConnector {
    /**
     * A connector serves one address, and makes one attempt at a time. `bytesBefore` is what the socket had read when HTTP/2
     * began, such as the response of a proxy.
     */
    let latest: { readonly socket: Socket; readonly bytesBefore: number } | undefined;
    let isDestroyed = false;
    const checkOpen = (): void => {
      if (isDestroyed) throw new Error('the channel is closed');
    };
    return {
      connect: async (tcp) => {
        // grpc-js closes the socket after a rejection.
        checkOpen();
        latest = { socket: tcp, bytesBefore: Number.POSITIVE_INFINITY };
        const socket = (await this.#secure?.(tcp)) ?? tcp;
        latest = { socket, bytesBefore: socket.bytesRead };
        this.#onConnected?.(socket);
        return { socket, secure: this._isSecure() };
      },
      // grpc-js calls this before each attempt. It repeats a failed attempt even if the channel was closed during the backoff.
      waitForReady: async () => checkOpen(),
      getCallCredentials: () => callCredentials,
      // grpc-js closes a connection only after the server's first frame, which a hung server never sends.
      destroy() {
        isDestroyed = true;
        if (latest !== undefined && latest.socket.bytesRead <= latest.bytesBefore) latest.socket.destroy();
      },
    };
  }
}

/** Undefined options: not encrypted. `name`: the server's certificate must be for it. Throws TypeError for unusable certificates and keys. */
export const createCredentials = (
  tls: TlsOptions | undefined,
  name: string,
  onConnected?: OnConnected,
): grpc.ChannelCredentials => new ConnectorCredentials(tls && createSecurer(tls, name, ['h2']), onConnected);
