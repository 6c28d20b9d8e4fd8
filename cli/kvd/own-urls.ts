// Checks that --initial-cluster and --initial-advertise-peer-urls describe the same member. As in etcd, they may name
// it differently, such as by host name and by address.

import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { hostOf, type NodeConfig, socketPathOf } from '../../src/config.js';
import { ConfigError } from '../../src/errors.js';

/**
 * Timeout and retry interval of name resolution, as in etcd. A pod's DNS record may appear only after the pod has
 * started.
 */
const RESOLVE_TIMEOUT_MS = 30_000;
const RESOLVE_RETRY_MS = 1_000;

type Peers = Pick<NodeConfig, 'name' | 'initialCluster' | 'advertisePeerUrls'>;
type HostsMatch = (a: string, b: string) => boolean;

const hostIn = (url: string): string => hostOf(url.slice(url.indexOf('//') + 2));
const schemeAndPort = (url: string): string => url.replace(/\/\/.*:/, '');

/** Normalises an IPv6 address, which has several spellings. */
const canonical = (address: string): string =>
  isIP(address) === 6 && URL.canParse(`http://[${address}]`) ? new URL(`http://[${address}]`).hostname : address;

/** Returns an error message for the first URL that only one of the two flags has, or undefined if they match. */
function mismatch({ name, initialCluster, advertisePeerUrls }: Peers, hostsMatch: HostsMatch): string | undefined {
  const own = initialCluster.find((member) => member.name === name)?.peerUrls ?? [];
  const isAmong = (urls: readonly string[], url: string): boolean =>
    urls.includes(url) ||
    (socketPathOf(url) === undefined &&
      urls.some((other) => schemeAndPort(other) === schemeAndPort(url) && hostsMatch(hostIn(other), hostIn(url))));
  const missing = own.find((url) => !isAmong(advertisePeerUrls, url));
  if (missing !== undefined) {
    return `--initial-cluster has ${name}=${missing} but missing from --initial-advertise-peer-urls=${advertisePeerUrls.join(',')}`;
  }
  const extra = advertisePeerUrls.find((url) => !isAmong(own, url));
  if (extra === undefined) return undefined;
  const all = initialCluster.flatMap((member) => member.peerUrls.map((url) => `${member.name}=${url}`));
  return `--initial-advertise-peer-urls has ${extra} but missing from --initial-cluster=${all.join(',')}`;
}

/** Throws ConfigError for a mismatch that name resolution cannot remove. */
export function checkOwnUrls(peers: Peers): void {
  const problem = mismatch(peers, (a, b) => isIP(a) === 0 || isIP(b) === 0 || canonical(a) === canonical(b));
  if (problem !== undefined) throw new ConfigError(problem);
}

export interface Resolver {
  /** Rejects if the name has no address. */
  addressesOf(host: string): Promise<readonly string[]>;
  readonly timeoutMs: number;
  readonly retryMs: number;
}

const SYSTEM_RESOLVER: Resolver = {
  addressesOf: async (host) => (await lookup(host, { all: true })).map(({ address }) => address),
  timeoutMs: RESOLVE_TIMEOUT_MS,
  retryMs: RESOLVE_RETRY_MS,
};

/** Rejects with ConfigError unless hosts that differ share an address. Resolves no name if the flags agree as written. */
export async function checkResolvedOwnUrls(peers: Peers, resolver = SYSTEM_RESOLVER): Promise<void> {
  if (mismatch(peers, (a, b) => canonical(a) === canonical(b)) === undefined) return;
  const own = peers.initialCluster.find((member) => member.name === peers.name)?.peerUrls ?? [];
  const urls = [...own, ...peers.advertisePeerUrls].filter((url) => socketPathOf(url) === undefined);
  const deadlineMs = performance.now() + resolver.timeoutMs;
  for (;;) {
    const addresses = new Map<string, readonly string[]>();
    for (const host of new Set(urls.map(hostIn))) {
      const found = isIP(host) === 0 ? await resolver.addressesOf(host).catch(() => []) : [host];
      addresses.set(host, found.map(canonical));
    }
    const of = (host: string): readonly string[] => addresses.get(host) ?? [];
    const problem = mismatch(peers, (a, b) => of(a).some((address) => of(b).includes(address)));
    if (problem === undefined) return;
    const names = [...addresses.keys()].filter((host) => isIP(host) === 0);
    if (names.every((host) => of(host).length > 0) || performance.now() >= deadlineMs) {
      const results = names.map((host) => `${host} resolves to ${of(host).join(', ') || 'no address'}`);
      throw new ConfigError(`${problem} (${results.join('; ')})`);
    }
    await sleep(resolver.retryMs);
  }
}
