import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ROOT } from '../support/harness/paths.js';
import { CLIENT_EXCEPTIONS, CLIENT_LAYERS, checkClientLayers } from './client-layers.js';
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

describe('the design page', () => {
  const page = readFileSync(join(ROOT, 'docs/design/client.md'), 'utf8');

  it('lists the layers in the order that is enforced', () => {
    const listed = [...page.matchAll(/^\| (\d+) \| `([^`]+?)\/?` \|/gm)].map(([, row, name]) => `${row} ${name}`);
    const enforced = CLIENT_LAYERS.map((names, i) => names.map((name) => `${i + 1} ${name}`));
    expect(listed).toEqual(enforced.toReversed().flat());
  });

  it('names the exceptions', () => {
    const named = [...page.matchAll(/`(\S+)` imports `(\S+)\/`/g)].map(([, file, folder]) => [file, folder]);
    expect(named).toEqual(Object.entries(CLIENT_EXCEPTIONS));
  });

  it('names the files that export the shared mechanisms', () => {
    const rows = [...page.matchAll(/^\| [a-z][^|]* \| ([^|]*) \| `(\S+\.ts)` \|$/gm)];
    const missing = rows.flatMap(([, mechanisms = '', file]) => {
      const text = sources.find(({ path }) => path === `src/client/${file}`)?.text ?? '';
      const names = [...mechanisms.matchAll(/`(\w+)`/g)].map(([, name]) => name);
      return names.filter((name) => !new RegExp(`^export [a-z ]+ ${name}\\b`, 'm').test(text));
    });
    expect(rows.length).toBeGreaterThan(10);
    expect(missing).toEqual([]);
  });
});
