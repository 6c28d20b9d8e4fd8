// Decides whether a connection of kvctl may go without TLS.
//
// Invariant: a command with TLS settings sends no password or token as plaintext, whoever has chosen the endpoint.

import { checkEncrypted, isLocalPlaintext, isPlaintext } from '../../src/client/connection/plaintext.js';
import type { TlsOptions } from '../../src/client/index.js';

export interface Protection {
  /** What the flags give. */
  readonly tls: TlsOptions | undefined;
  /** From --endpoints or --discovery-srv. Any other endpoint comes from the member list, and is asked for no keys. */
  readonly configured: readonly string[];
  readonly sendsSecret: boolean;
}

/** Returns the TLS options of a connection to `endpoints`. Throws TypeError if it lacks the TLS that was asked for. */
export function tlsFor(endpoints: readonly string[], protection: Protection): TlsOptions | undefined {
  const { tls, configured, sendsSecret } = protection;
  const isLearned = (endpoint: string): boolean => !configured.includes(endpoint) && isPlaintext(endpoint);
  const learned = endpoints.find(isLearned);
  const usesTls = tls !== undefined || configured.every((endpoint) => /^(https|unixs):/.test(endpoint));
  if (learned !== undefined && usesTls && sendsSecret)
    throw new TypeError(
      `a member advertises ${learned}, which would get the password or token unencrypted: give its https:// URL in --endpoints instead of using --cluster`,
    );
  if (tls === undefined) return undefined;
  if (!sendsSecret && endpoints.every((endpoint) => isLocalPlaintext(endpoint) || isLearned(endpoint)))
    return undefined;
  checkEncrypted(endpoints);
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
