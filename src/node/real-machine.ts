// The disks and certificates of a member that runs on a real machine, for its metrics.

import { isSecure, type NodeConfig } from '../config.js';
import { spaceAt } from '../disk/os/space.js';
import { followExpiry } from '../net/tls/expiry.js';
import type { CertificateExpiry, DiskSpace, Machine } from '../observability/metrics/figures.js';

function certificatesOf(config: NodeConfig, side: 'client' | 'peer'): () => Promise<CertificateExpiry[]> {
  const { listenClientUrls, listenClientHttpUrls = [], listenMetricsUrls, listenPeerUrls, advertisePeerUrls } = config;
  const [tls, urls] =
    side === 'client'
      ? [config.clientTls, [...listenClientUrls, ...listenClientHttpUrls, ...listenMetricsUrls]]
      : [config.peerTls, [...listenPeerUrls, ...advertisePeerUrls]];
  if (tls === undefined || !urls.some(isSecure)) return async () => [];
  const expiries = followExpiry(tls);
  return async () => (await expiries()).map(({ suffix, ...rest }) => ({ use: `${side}${suffix}`, ...rest }));
}

async function diskOf(directory: DiskSpace['directory'], path: string | undefined): Promise<DiskSpace[]> {
  if (path === undefined) return [];
  const space = await spaceAt(path);
  return space === undefined
    ? []
    : [{ directory, path, availableBytes: space.availableBytes, sizeBytes: space.sizeBytes }];
}

export function realMachine(config: NodeConfig): Machine {
  const client = certificatesOf(config, 'client');
  const peer = certificatesOf(config, 'peer');
  return {
    certificates: async () => [...(await client()), ...(await peer())],
    disks: async () => [...(await diskOf('data', config.dataDir)), ...(await diskOf('log', config.walDir))],
  };
}
