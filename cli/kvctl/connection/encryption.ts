// Decides whether a connection of kvctl may go without TLS.
//
// Invariant: a command with TLS settings sends no password or token as plaintext, whoever has chosen the endpoint.

import { hostOf, isLoopback } from '../../../src/client/connection/address.js';
import { parseEndpoint } from '../../../src/client/connection/endpoints.js';
import { checkEncrypted } from '../../../src/client/connection/plaintext.js';
import type { TlsOptions } from '../../../src/client/index.js';

export interface Protection {
  /** What the flags give. */
  readonly tls: TlsOptions | undefined;
  /** --insecure-skip-tls-verify enables no TLS, but shows that TLS is expected. */
  readonly skipsVerification?: boolean;
  /** From --endpoints or --discovery-srv. Any other endpoint comes from the member list, and is asked for no keys. */
  readonly configured: readonly string[];
  readonly sendsSecret: boolean;
}

/** Whether the endpoint's scheme, `http://` or `unix://`, rules out TLS. Throws TypeError for an invalid endpoint. */
const isPlaintext = (endpoint: string): boolean => parseEndpoint(endpoint, {}).tls === undefined;

/** Scripts for etcdctl often give such an endpoint together with certificates that are meant for others. */
function isLocalPlaintext(endpoint: string): boolean {
  const { address } = parseEndpoint(endpoint);
  return isPlaintext(endpoint) && (address.startsWith('unix:') || isLoopback(hostOf(address)));
}

/** Returns the TLS options of a connection to `endpoints`. Throws TypeError if it lacks the TLS that was asked for. */
export function tlsFor(endpoints: readonly string[], protection: Protection): TlsOptions | undefined {
  const { tls, skipsVerification = false, configured, sendsSecret } = protection;
  const isLearned = (endpoint: string): boolean => !configured.includes(endpoint) && isPlaintext(endpoint);
  const learned = endpoints.find(isLearned);
  const usesTls = tls !== undefined || configured.every((endpoint) => /^(https|unixs):/.test(endpoint));
  if (learned !== undefined && usesTls && sendsSecret)
    throw new TypeError(
      `a member advertises ${learned}, which would get the password or token unencrypted: give its https:// URL in --endpoints instead of using --cluster`,
    );
  if (tls === undefined && !(skipsVerification && sendsSecret)) return undefined;
  if (!sendsSecret && endpoints.every((endpoint) => isLocalPlaintext(endpoint) || isLearned(endpoint)))
    return undefined;
  checkEncrypted(endpoints, tls);
  return tls;
}

/** The URLs of one member that may be used. If none may, it returns all, so that the member is not left out in silence. */
export function permittedUrls(urls: readonly string[], protection: Protection): readonly string[] {
  const permitted = urls.filter((url) => {
    try {
      tlsFor([url], protection);
      return true;
    } catch {
      return false;
    }
  });
  return permitted.length > 0 ? permitted : urls;
}
