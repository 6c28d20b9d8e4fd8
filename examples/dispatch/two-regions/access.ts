// The users of the two-region demo. Each cluster has its own, with the permissions that docs/guide/regions.md lists.

import { readFileSync } from 'node:fs';
import { MIRRORED_PREFIX, SHARED_COUNTER } from '../../../cli/kvctl/cluster/local-regions.js';
import { Client, type PermissionKind, RegionalClient, type RegionalOptions } from '../../../src/client/index.js';

const DISPATCH_USER = 'dispatch';
export const LINK_USER = 'link';

/** Creates the users of one region, and enables authentication. Only the `isHome` region lets applications write the fare. */
export async function secure(region: string, endpoints: string[], isHome: boolean, password: string): Promise<void> {
  const counter = `${SHARED_COUNTER}/`;
  const permissions: Record<string, Record<string, PermissionKind>> = {
    root: {},
    [DISPATCH_USER]: {
      [`${region}/`]: 'readwrite',
      [counter]: 'readwrite',
      [MIRRORED_PREFIX]: isHome ? 'readwrite' : 'read',
    },
    [LINK_USER]: { '.regions/': 'readwrite', [counter]: 'readwrite', [MIRRORED_PREFIX]: isHome ? 'read' : 'readwrite' },
  };
  const client = new Client({ endpoints });
  try {
    for (const [name, granted] of Object.entries(permissions)) {
      await client.roles.add(name);
      for (const [prefix, kind] of Object.entries(granted)) await client.roles.grant(name, kind, { prefix });
      await client.users.add(name, password);
      await client.users.grantRole(name, name);
    }
    await client.users.enable();
  } finally {
    client.close();
  }
}

/** A client for the region that `layoutFile` describes. */
export function connect(layoutFile: string, password: string): RegionalClient {
  const layout: RegionalOptions = JSON.parse(readFileSync(layoutFile, 'utf8'));
  const credentials = { username: DISPATCH_USER, password };
  const regions = Object.entries(layout.regions).map(([name, region]) => [name, { ...region, credentials }]);
  return new RegionalClient({ ...layout, regions: Object.fromEntries(regions) });
}
