// Makes grpc-js encrypt its connections by the rules of tls.ts.

import type { TlsOptions } from './environment.js';
import { grpc } from './grpc-js.js';
import { createSecurer, type Securer } from './tls.js';

/** The credentials of grpc-js cannot accept a chain that OpenSSL rejects, so these use its connector interface instead. */
class VerifyingCredentials extends grpc.ChannelCredentials {
  readonly #secure: Securer;

  constructor(secure: Securer) {
    super();
    this.#secure = secure;
  }

  _isSecure(): boolean {
    return true;
  }

  _equals(other: grpc.ChannelCredentials): boolean {
    return other === this;
  }

  _createSecureConnector(
    _target: unknown,
    _options: unknown,
    callCredentials = grpc.CallCredentials.createEmpty(),
  ): grpc.experimental.SecureConnector {
    return {
      connect: async (socket) => ({ socket: await this.#secure(socket), secure: true }),
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => callCredentials,
      destroy() {},
    };
  }
}

/** Undefined options: not encrypted. `name`: the server's certificate must be for it. Throws TypeError for unusable certificates and keys. */
export function createCredentials(tls: TlsOptions | undefined, name: string): grpc.ChannelCredentials {
  if (tls === undefined) return grpc.credentials.createInsecure();
  return new VerifyingCredentials(createSecurer(tls, name, ['h2']));
}
