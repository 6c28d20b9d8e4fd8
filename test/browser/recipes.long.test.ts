// The dashboard's Recipes view, with a real member in a real browser.
// Needs: chromium

import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { createSample } from '../kvctl/recipe-sample.js';
import { Cluster } from '../support/harness/cluster.js';
import { until } from '../support/harness/wait.js';
import { cellKeys } from '../support/service-keys.js';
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
  expect(await tab.cells('Ownership groups', 'app/')).toEqual(['app/cells', '2', '5', '1', '1.00×', '–', '–']);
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

it('reports their trouble in the overview and the doctor, with a link to each', async () => {
  const later = await DashboardPage.open(browser, cluster.endpoints[0] ?? '');
  await later.sees('The ownership group "app/cells" has 1 resource without an owner.');
  await later.page.clock.setFixedTime(Date.now() + 600_000);
  await later.page.getByRole('link', { name: 'what to do' }).click();
  const outbox = later.page.locator('.finding.warn', { hasText: 'app/events' });
  expect(await outbox.textContent()).toMatch(/2 undelivered messages, and the oldest is over .*It has no consumer/);
  await later.expectReadable();
  await outbox.getByRole('link').click();
  await later.sees('Oldest message');
  await later.page.close();
});

it('shows since when a resource has its owner, and why it has moved until that is compacted', async () => {
  const group = client.ownership.group('moves');
  const join = (name: string, zone = 'west', run = (): unknown => undefined) =>
    group.join({ name, zone, session: () => client.lease.session(600), onError: () => {} }, run);
  const ownedBy = (name: string) => until(name, async () => (await group.ownerOf('r'))?.name === name);
  const reasons = async (): Promise<string[]> => {
    await tab.go('recipes?ownership=moves&resource=r');
    return tab.rows('Owners').locator('td:last-child').allTextContents();
  };
  await group.add(['r']);
  const hasLeft = async () => (await group.workers()).every(({ name }) => name !== 'anna');
  const anna = await join('anna', 'west', () => until('anna to leave', hasLeft));
  await until('the handler', () => anna.owned.length > 0);
  await join('bert');
  await anna.leave();
  await ownedBy('bert');
  using crashing = new Client({ endpoints: cluster.endpoints });
  const session = await crashing.lease.session(600);
  await crashing.ownership.group('moves').join({ name: 'cleo', session: async () => session }, () => {});
  await group.drain('bert');
  await ownedBy('cleo');
  await join(MARKUP);
  crashing.close();
  await client.lease.revoke(session.lease);
  await ownedBy(MARKUP);
  await join('emil', 'east');
  await group.add([{ id: 'r', zone: 'east' }]);
  await ownedBy('emil');

  await tab.go('recipes?ownership=moves');
  expect((await tab.cells('Resources', 'emil'))[3]).toMatch(/\d\d:\d\d:\d\d$/);
  await tab.page.getByRole('link', { name: 'why it moved' }).click();
  await tab.cells('Owners', 'emil');
  expect(await reasons()).toEqual([
    `The group was rebalanced, which moved it from ${MARKUP}.`,
    'The session of cleo ended: it stopped, crashed or was cut off.',
    'bert was drained.',
    'anna left the group.',
    'It is the first owner.',
  ]);
  await tab.expectReadable();
  await client.kv.compact((await client.kv.put('compact', '')).revision);
  expect(await reasons()).toEqual(['The history has been compacted.']);

  let hasFailed = false;
  await join('finn', 'north', () => {
    hasFailed = true;
    throw new Error('no database');
  });
  await group.add([{ id: 'r', zone: 'north' }]);
  await until(
    'a move after the failure',
    async () => hasFailed && ((await group.ownerOf('r'))?.name ?? 'finn') !== 'finn',
  );
  await group.drain('finn');
  await expect.poll(reasons, { timeout: 15_000 }).toContain('Its handler failed on finn: no database');
});

it("shows the failures of a service's cells, with their names as text", async () => {
  const service = client.ownership.group('fares').service({ methods: { hang: () => new Promise(() => {}) } });
  await using _ = await service.serve({ name: 'anna', timeoutMs: 10, session: () => client.lease.session(600) });
  await Promise.allSettled([1, 2, 3].map(() => service.at(MARKUP).hang(undefined, { timeoutMs: 60_000 })));
  await until('the report', async () =>
    (await client.kv.prefix('fares/.group/reports/')).kvs.some(({ value }) =>
      Buffer.from(value).includes('"timeout":3'),
    ),
  );
  await client.kv.put(`${cellKeys('fares', MARKUP).dead}sends/hang/1`, '{}');
  await tab.go('recipes?ownership=fares');
  expect(await tab.cells('Calls', 'anna')).toEqual([
    MARKUP,
    'failing',
    'anna',
    '0',
    '–',
    '3',
    '0',
    '0',
    '0',
    '0',
    '0',
    '1',
  ]);
  await tab.sees('kvctl service dead');
  await tab.expectReadable();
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
