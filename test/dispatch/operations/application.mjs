// What the dispatchers and the sender of rides share: a client whose secrets are files that the operator replaces.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** @type {{ library: string, folder: string, endpoints: string[], standby: string[], sink: string, name: string, cells: string[] }} */
export const settings = JSON.parse(process.argv[2] ?? '');

export const { RegionalClient, op, when } = await import(settings.library);

const read = (/** @type {string} */ name) => readFileSync(join(settings.folder, name), 'utf8');

export const regions = new RegionalClient({
  local: 'eu',
  regions: {
    eu: {
      endpoints: settings.endpoints,
      standby: settings.standby,
      prefixes: ['vienna/'],
      tls: { load: () => ({ ca: read('ca.pem'), cert: read('client-app.pem'), key: read('client-app-key.pem') }) },
      credentials: () => ({ username: 'app', password: read('password-app') }),
    },
  },
});

export const cells = regions.local.ownership.group('vienna/cells');

/** Resolves when the sink has recorded the report. */
export async function report(/** @type {object} */ fields) {
  await (await fetch(settings.sink, { method: 'POST', body: JSON.stringify(fields) })).text();
}
