import { expect, it } from 'vitest';
import { CLIENT_EXCEPTIONS, checkClientLayers } from './client-layers.js';
import { productSources } from './product-sources.js';

const sources = productSources().filter(({ path }) => path.startsWith('src/client/'));

it('the client library imports only from lower layers', () => {
  expect(sources.length).toBeGreaterThan(100);
  expect(sources.flatMap(({ path, text }) => checkClientLayers(path, text))).toEqual([]);
});

it('every exception is needed', () => {
  const needing = sources.filter(({ path, text }) => checkClientLayers(path, text, {}).length > 0);
  expect(needing.map(({ path }) => path)).toEqual(Object.keys(CLIENT_EXCEPTIONS).map((file) => `src/client/${file}`));
});

it.each([
  ['base/a.ts', "import type { Connection } from '../connection/connection.js';", 'connection is not below base'],
  ['watch/a.ts', "import { Leases } from '../lease/lease.js';", 'lease is not below watch'],
  ['recipes/outbox/a.ts', "export * from '../queue/job.js';", 'recipes/queue is not below recipes/outbox'],
  ['recipes/ownership/a.ts', "import { x } from '../service/cell.js';", 'recipes/service is not below'],
  ['kv/a.ts', "import { Client } from '../index.js';", 'index.ts is not below kv'],
  ['helpers.ts', '', 'helpers.ts is no layer'],
  ['recipes/timers/a.ts', '', 'recipes/timers is no layer'],
])('reports in %s: %s', (file, text, expected) => {
  expect(checkClientLayers(`src/client/${file}`, text)).toEqual([expect.stringContaining(expected)]);
});
