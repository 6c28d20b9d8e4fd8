// The dashboard's Recipes view, with a real member in a real browser.
// Needs: chromium

import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { createSample } from '../kvctl/recipe-sample.js';
import { Cluster } from '../support/harness/cluster.js';
import { launch } from './browser.js';
import { DashboardPage } from './dashboard-page.js';

const MARKUP = '<img src=x onerror=alert(1)>"ü';

let cluster: Cluster;
let client: Client;
let browser: Browser;
let tab: DashboardPage;

beforeAll(async () => {
  [cluster, browser] = await Promise.all([Cluster.start({ kind: 'hexkeep', size: 1 }), launch()]);
  client = new Client({ endpoints: cluster.endpoints });
  await createSample(client, MARKUP);
  tab = await DashboardPage.open(browser, cluster.endpoints[0] ?? '');
}, 60_000);

afterEach(() => expect(tab.problems.splice(0)).toEqual([]));

afterAll(async () => {
  await browser?.close();
  client?.close();
  await cluster?.close();
});

it('lists the recipes with their main figures', async () => {
  await tab.go('recipes');
  expect(await tab.cells('Ownership groups', 'app/')).toEqual(['app/cells', '2', '5', '1', '1.00×']);
  expect((await tab.cells('Queues', 'app/')).slice(0, 5)).toEqual(['app/receipts', '1', '0', '0', '3']);
  expect((await tab.cells('Outboxes', 'app/')).slice(0, 2)).toEqual(['app/events', '2']);
  expect((await tab.cells('Sagas', 'app/')).slice(0, 4)).toEqual(['app/billing', '0', '1', '1']);
  await tab.expectReadable();
});

it('shows a group by its workers and resources, and not as an election', async () => {
  await tab.page.getByRole('link', { name: 'app/cells' }).click();
  expect(await tab.cells('Workers', 'bert')).toEqual(expect.arrayContaining(['active', '20', 'bert:80']));
  expect((await tab.cells('Resources', '')).slice(0, 2)).toEqual(['foreign', 'blocked']);
  await tab.expectReadable();
  await tab.go('locks');
  await tab.sees('0 locks and elections');
});

it('shows dead letters as text, and stuck sagas', async () => {
  await tab.go('recipes?queue=app/receipts');
  expect((await tab.cells('Dead letters', '"trip":2')).slice(1)).toEqual(['1', MARKUP, '{"trip":2}']);
  await tab.go('recipes?saga=app/billing');
  expect(await tab.cells('Stuck sagas', 't1')).toEqual(['t1', 'charge', 'the bank is down', 'refused']);
});

it('shows a restricted user only the recipes that the user may read in full', async () => {
  for (const name of ['root', 'clerk']) await client.users.add(name, name);
  await client.users.grantRole('root', 'root');
  await client.roles.add('clerk');
  for (const prefix of ['app/receipts/', 'app/events/messages/']) await client.roles.grant('clerk', 'read', { prefix });
  await client.users.grantRole('clerk', 'clerk');
  await client.users.enable();
  tab = await DashboardPage.open(browser, cluster.endpoints[0] ?? '', 'recipes');
  await tab.logIn('clerk', 'clerk');
  await tab.cells('Queues', 'app/receipts');
  expect([await tab.page.locator('table').count(), tab.denied]).toEqual([1, []]);
});
