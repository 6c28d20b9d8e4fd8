// Keeps a client that has TLS settings from connecting without TLS.

import { hostOf, isLoopback } from './address.js';
import { parseEndpoint } from './endpoints.js';

/** Whether the endpoint's scheme, `http://` or `unix://`, rules out TLS. Throws TypeError for an invalid endpoint. */
export const isPlaintext = (endpoint: string): boolean => parseEndpoint(endpoint, {}).tls === undefined;

/**
 * Whether the endpoint is without TLS and on this machine. Scripts for etcdctl often give such an endpoint together with
 * certificates that are meant for others, which is harmless unless a password or a token is sent.
 */
export function isLocalPlaintext(endpoint: string): boolean {
  const { address, tls } = parseEndpoint(endpoint, {});
  return tls === undefined && (address.startsWith('unix:') || isLoopback(hostOf(address)));
}

/** For a client with TLS settings. Throws TypeError if one of its endpoints rules out TLS. */
export function checkEncrypted(endpoints: readonly string[]): void {
  const plain = endpoints.find(isPlaintext);
  if (plain === undefined) return;
  const scheme = plain.startsWith('unix') ? 'unixs' : 'https';
  throw new TypeError(
    `endpoint "${plain}" is not encrypted, although TLS settings are given: write ${scheme}://, or remove those settings`,
  );
}
