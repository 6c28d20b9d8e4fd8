// The disks and certificates of a member that runs on a real machine, for its metrics.

import { isSecure, type NodeConfig } from '../config.js';
import { spaceAt } from '../disk/os/space.js';
import type { TlsIdentity } from '../net/tls/credentials.js';
import { expiriesOf } from '../net/tls/expiry.js';
import { openedIdentity } from '../net/tls/shared-identity.js';
import type { DiskSpace, Machine } from '../observability/metrics/figures.js';
import type { Logger } from '../runtime/ports.js';

type Side = 'client' | 'peer';

/** The certificates of the sides that use TLS, after a look at their files. */
function identitiesOf(config: NodeConfig, logger: Logger): (readonly [Side, TlsIdentity])[] {
  const { clientTls, peerTls, listenPeerUrls, advertisePeerUrls } = config;
  const hasSecurePeers = [...listenPeerUrls, ...advertisePeerUrls].some(isSecure);
  const sides = [
    ['client', clientTls],
    ['peer', hasSecurePeers ? peerTls : undefined],
  ] as const;
  return sides.flatMap(([side, tls]) => {
    const identity = tls && openedIdentity(tls, `${side}s`);
    identity?.refresh(logger);
    return identity === undefined ? [] : [[side, identity] as const];
  });
}

async function diskOf(directory: DiskSpace['directory'], path: string | undefined): Promise<DiskSpace[]> {
  if (path === undefined) return [];
  const space = await spaceAt(path);
  return space === undefined
    ? []
    : [{ directory, path, availableBytes: space.availableBytes, sizeBytes: space.sizeBytes }];
}

export function realMachine(config: NodeConfig, logger: Logger): Machine {
  return {
    certificates: async () =>
      identitiesOf(config, logger).flatMap(([side, identity]) =>
        expiriesOf(identity).map(({ suffix, ...rest }) => ({ use: `${side}${suffix}` as const, ...rest })),
      ),
    tlsFiles: async () =>
      identitiesOf(config, logger).flatMap(([side, identity]) =>
        identity.files.map(({ suffix, ...rest }) => ({ use: `${side}${suffix}` as const, ...rest })),
      ),
    disks: async () => [...(await diskOf('data', config.dataDir)), ...(await diskOf('log', config.walDir))],
  };
}
