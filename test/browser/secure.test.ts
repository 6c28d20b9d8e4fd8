// The dashboard over TLS, where browsers speak HTTP/2.
// Needs: chromium

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { TestAuthority } from '../support/fakes/certificates.js';
import { Cluster } from '../support/harness/cluster.js';
import { launch, load } from './browser.js';

let authority: TestAuthority;
let cluster: Cluster;
let browser: Browser;

beforeAll(async () => {
  authority = new TestAuthority();
  const { certFile, keyFile } = authority.issue('member');
  const flags = ['', 'peer-'].flatMap((port) => [`--${port}cert-file=${certFile}`, `--${port}key-file=${keyFile}`]);
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1, scheme: 'https', flags });
  browser = await launch();
}, 60_000);
afterAll(async () => {
  await browser?.close();
  await cluster?.close();
  authority.remove();
});

it('shows the cluster status and live changes', async () => {
  using client = new Client({ endpoints: cluster.endpoints, tls: { ca: authority.ca.cert } });
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  page.setDefaultTimeout(15_000);
  await load(page, `https://${cluster.endpoints[0]}/ui`);
  await page.getByText('healthy', { exact: true }).waitFor();
  const asked = (await page.evaluate(
    "performance.getEntriesByType('resource').map(({ nextHopProtocol }) => nextHopProtocol)",
  )) as string[];
  expect([...new Set(asked)]).toEqual(['h2']);
  await load(page, `https://${cluster.endpoints[0]}/ui#changes`);
  await page.getByText('Watching for changes.').waitFor();
  await client.kv.put('live/key', 'value');
  expect(await page.locator('tbody tr').first().textContent()).toMatch(/live\/keyvalue$/);
});
