// Keeps a client that has TLS settings from connecting without TLS.

import type { TlsOptions } from '../base/environment.js';
import { parseEndpoint } from './endpoints.js';

/** For a client that was given a TLS setting. Throws TypeError if one of its endpoints would not use TLS. */
export function checkEncrypted(endpoints: readonly string[], tls: TlsOptions | undefined): void {
  const plain = endpoints.find((endpoint) => parseEndpoint(endpoint, tls).tls === undefined);
  if (plain === undefined) return;
  const scheme = plain.startsWith('unix:') ? 'unixs' : 'https';
  throw new TypeError(
    `endpoint "${plain}" is not encrypted, although TLS settings are given: write ${scheme}://, or remove those settings`,
  );
}
