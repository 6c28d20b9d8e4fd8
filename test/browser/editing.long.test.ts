// Changing keys in the dashboard, and then the loss of the quorum while authentication is enabled. The tests run in order.
// Needs: chromium

import type { Browser, Locator } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import { launch, load } from './browser.js';
import { DashboardPage } from './dashboard-page.js';

const MARKUP = '<img src=x onerror=alert(1)>"ü';

let cluster: Cluster;
let client: Client;
let browser: Browser;
let tab: DashboardPage;

const open = (url: string): Promise<DashboardPage> => DashboardPage.open(browser, cluster.endpoints[0] ?? '', url);
const button = (name: string): Locator => tab.page.getByRole('button', { name, exact: true }).last();
const field = (name: string): Locator => tab.page.getByRole('textbox', { name, exact: true });

async function review(value: string): Promise<void> {
  await field('Value').fill(value);
  await button('Review').click();
}

async function finish(name: string): Promise<void> {
  await button(name).click();
  await tab.page.locator('dialog').waitFor({ state: 'detached' });
}

async function begin(name: string, key: string): Promise<void> {
  await tab.go(`keys?key=${key}`);
  await button(name).click();
}

beforeAll(async () => {
  [cluster, browser] = await Promise.all([Cluster.start({ kind: 'hexkeep' }), launch()]);
  client = new Client({ endpoints: cluster.endpoints });
  tab = await open('keys?prefix=app/');
}, 60_000);

afterEach(() => expect(tab.problems.splice(0)).toEqual([]));

afterAll(async () => {
  await browser?.close();
  client?.close();
  await cluster?.close();
});

describe('the editor', () => {
  it('creates a key after a confirmation, and never replaces an existing one', async () => {
    await button('New key').click();
    await field('Key').fill('app/taken');
    await tab.expectReadable();
    await review(MARKUP);
    await client.kv.put('app/taken', 'theirs');
    await button('Create').click();
    await tab.sees('This key already exists');
    await field('Key').fill('app/new');
    for (let i = 0; i < 2; i++) await tab.page.keyboard.press('Enter');
    expect(await client.kv.get('app/new')).toBeUndefined();
    await finish('Create');
    expect(await tab.cells('Keys', 'new')).toEqual(['new', 'version 1']);
    expect([await client.kv.getText('app/new'), await client.kv.getText('app/taken')]).toEqual([MARKUP, 'theirs']);
  });

  it("shows another writer's change before it overwrites it", async () => {
    await begin('Edit', 'app/new');
    await review('mine');
    await client.kv.put('app/new', 'theirs');
    await button('Save').click();
    await tab.sees('The key has been changed since you opened it');
    expect(await client.kv.getText('app/new')).toBe('theirs');
    await button('Review').click();
    await tab.sees('- theirs');
    await tab.expectReadable();
    await finish('Save');
    expect(await client.kv.getText('app/new')).toBe('mine');
  });

  it.each(['\0\xfe\\x41', 'a\r\nb'])('keeps the lease and the bytes of %j', async (bytes) => {
    const { id: lease } = await client.lease.grant(600);
    await client.kv.put('app/odd', Buffer.from(bytes, 'latin1'), { lease });
    await begin('Edit', 'app/odd');
    await review(`${await field('Value').inputValue()}!`);
    await finish('Save');
    const kv = await client.kv.get('app/odd');
    expect([kv?.lease, Buffer.from(kv?.value ?? []).toString('latin1')]).toEqual([lease, `${bytes}!`]);
  });

  it('does not bring back a key that was deleted meanwhile', async () => {
    await begin('Edit', 'app/odd');
    await review('late');
    await client.kv.delete('app/odd');
    await button('Save').click();
    await tab.sees('The key has been deleted since you opened it');
    await finish('Cancel');
    expect(await client.kv.get('app/odd')).toBeUndefined();
  });

  it('writes once if the user tries again after a lost response', async () => {
    await tab.page.route('**/ui/txn', (route) => route.fetch().then(() => route.abort()), { times: 1 });
    await begin('Edit', 'app/taken');
    await review('once');
    await button('Save').click();
    await tab.sees('The change was not confirmed');
    expect(await client.kv.getText('app/taken')).toBe('once');
    await finish('Save');
    expect((await client.kv.get('app/taken'))?.version).toBe(2);
  });

  it('deletes only the version that it has shown', async () => {
    await begin('Delete', 'app/new');
    await client.kv.put('app/new', 'newer');
    await button('Delete').click();
    await tab.sees('The key has been changed since you opened it');
    expect(await client.kv.getText('app/new')).toBe('newer');
    await finish('Delete');
    await tab.cells('History', 'deleted');
    expect(await client.kv.get('app/new')).toBeUndefined();
  });

  it('accepts writes only from its own origin', async () => {
    const [own = '', other = ''] = cluster.endpoints.map((endpoint) => `http://${endpoint}`);
    const request = { method: 'POST', body: JSON.stringify({ success: [{ request_put: { key: btoa('origin') } }] }) };
    const page = await browser.newPage();
    await load(page, `${other}/health`);
    await page.evaluate(`fetch('${own}/ui/txn', { ...${JSON.stringify(request)}, mode: 'no-cors' }).then(() => {})`);
    await page.close();
    const statusWith = async (headers: Record<string, string>) =>
      (await fetch(`${own}/ui/txn`, { ...request, headers })).status;
    for (const headers of [{}, { origin: 'null' }, { origin: other }]) expect(await statusWith(headers)).toBe(403);
    expect(await client.kv.get('origin')).toBeUndefined();
    expect(await statusWith({ origin: own })).toBe(200);
  });

  it('offers a restricted user only the permitted changes', async () => {
    for (const name of ['root', 'clerk']) await client.users.add(name, name);
    await client.roles.add('clerk');
    await client.roles.grant('clerk', 'read', { prefix: 'app/' });
    await client.roles.grant('clerk', 'write', { prefix: 'app/own/' });
    for (const name of ['root', 'clerk']) await client.users.grantRole(name, name);
    await client.users.enable();
    await tab.logIn('clerk', 'clerk');
    await button('Log out clerk').waitFor();
    await begin('New key', 'app/taken');
    expect(await tab.page.locator('#detail button').allTextContents()).toEqual(['Download']);
    await review('x');
    await tab.sees('Your roles do not allow you to read and write this key.');
    await field('Key').fill('app/own/1');
    await review('x');
    await finish('Create');
    await button('Edit').waitFor();
    expect(tab.denied).toEqual([]);
  });
});

describe('with a login and no quorum', () => {
  const members = async ({ page }: DashboardPage): Promise<string[]> => {
    await page.locator('#lockout .finding').waitFor();
    return page.locator('main .member').allTextContents();
  };

  it('shows no dead member as up, and says what to do', async () => {
    await button('Log out clerk').click();
    await tab.logIn('root', 'root');
    await button('Log out root').waitFor();
    await tab.go('overview');
    await Promise.all(cluster.members.slice(1).map((member) => member.kill()));
    await tab.sees('n2, n3 are down: logins cannot be checked');
    expect(await members(tab)).toEqual(['n1', 'n2 down', 'n3 down']);
    await tab.page.getByRole('link', { name: 'Doctor' }).click();
    await tab.page.getByRole('heading', { name: 'Doctor' }).waitFor();
    await tab.sees('Start the missing members.');
  });

  it('shows the members by their IDs if their list also needs a login', async () => {
    const fresh = await open('');
    const refusal = { status: 503, json: { message: 'etcdserver: no leader', code: 14 } };
    await fresh.page.route(/member\/list|maintenance\/status/, (route) => route.fulfill(refusal));
    await fresh.page.reload();
    expect((await members(fresh)).map((text) => text.replace(/^[0-9a-f]+/, '')).sort()).toEqual(['', ' down', ' down']);
    await fresh.page.close();
  });

  it('gives a new tab the login form, and both tabs recover with the quorum', async () => {
    const fresh = await open('keys?prefix=app/');
    await fresh.logIn('root', 'root');
    await fresh.sees('Logins cannot be checked without a quorum.');
    expect(await members(fresh)).toEqual(['n1', 'n2 down', 'n3 down']);
    await fresh.expectReadable();
    await cluster.startAll();
    await fresh.page.locator('#lockout .finding').waitFor({ state: 'detached' });
    await fresh.logIn('root', 'root');
    await fresh.cells('Keys', 'taken');
    await tab.sees('Members responding');
    expect(fresh.problems).toEqual([]);
  });
});
