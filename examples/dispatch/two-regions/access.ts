// The users of the two-region demo. Each cluster has its own, with the permissions that docs/guide/regions.md lists.

import { readFileSync } from 'node:fs';
import { MIRRORED_PREFIX, SHARED_COUNTER } from '../../../cli/kvctl/commands/local/cluster/local-regions.js';
import { Client, type PermissionKind, RegionalClient, type RegionalOptions } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import { retried } from '../waiting.js';

const DISPATCH_USER = 'dispatch';
export const LINK_USER = 'link';

/** The errors of a step whose earlier attempt took effect but timed out. The last means that authentication is enabled. */
const ALREADY_DONE = [errors.roleExists, errors.userExists, errors.userEmpty];

const step = (action: () => Promise<unknown>): Promise<unknown> =>
  retried('setting up authentication', () =>
    action().catch((error) => {
      if (!ALREADY_DONE.some((kind) => kind.is(error))) throw error;
    }),
  );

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
      await step(() => client.roles.add(name));
      for (const [prefix, kind] of Object.entries(granted))
        await step(() => client.roles.grant(name, kind, { prefix }));
      await step(() => client.users.add(name, password));
      await step(() => client.users.grantRole(name, name));
    }
    await step(() => client.users.enable());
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
