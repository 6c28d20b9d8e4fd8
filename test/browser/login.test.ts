// The dashboard of a cluster with authentication enabled.

import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { Cluster } from '../harness/cluster.js';
import { expectReadable, launch, load } from './browser.js';

/** A user name that would be parsed as HTML if the page did not escape it. */
const NAME = '<img src=x onerror=alert(1)>"ü';

let cluster: Cluster;
let browser: Browser;
let page: Page;

beforeAll(async () => {
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
  const client = new Client({ endpoints: cluster.endpoints });
  await client.kv.put('config/colour', 'green');
  await client.kv.put('secret', 'x');
  await client.users.add('root', 'r00t');
  await client.users.grantRole('root', 'root');
  await client.users.add(NAME, 'pass');
  await client.roles.add(NAME);
  await client.roles.grant(NAME, 'read', { prefix: 'config/' });
  await client.users.grantRole(NAME, NAME);
  await client.users.enable();
  client.close();
  browser = await launch();
  page = await (await browser.newContext({ bypassCSP: true })).newPage();
  page.setDefaultTimeout(15_000);
}, 90_000);

afterAll(async () => {
  await browser?.close();
  await cluster?.close();
});

const logIn = async (name: string, password: string): Promise<void> => {
  await page.getByLabel('Name').fill(name);
  await page.getByLabel('Password').fill(password);
  await page.getByRole('button', { name: 'Log in' }).click();
};

it('asks for a login and shows only what the user may read', { timeout: 60_000 }, async () => {
  const wrong: string[] = [];
  page.on('pageerror', (error) => wrong.push(error.message));
  page.on('dialog', (dialog) => {
    wrong.push(dialog.message());
    void dialog.dismiss();
  });
  await load(page, `http://${cluster.endpoints[0]}/ui#keys`);
  await page.getByText('log in to see the cluster status').waitFor();
  await expectReadable(page);
  await logIn(NAME, 'wrong');
  await page.getByText('authentication failed, invalid user ID or password').waitFor();
  // Delay the responses to requests sent before the login until after it.
  let releaseResponses = (): void => {};
  const loggedIn = new Promise<void>((resolve) => {
    releaseResponses = resolve;
  });
  const looks = /\/v3\/(cluster\/member\/list|maintenance\/status)$/;
  await page.route(looks, async (route) => {
    if (route.request().headers()['authorization'] !== undefined) return route.continue();
    const response = await route.fetch();
    await loggedIn;
    return route.fulfill({ response });
  });
  await page.waitForRequest(looks);
  await logIn(NAME, 'pass');
  await page.getByRole('button', { name: `Log out ${NAME}` }).waitFor();
  await page.getByText('permission denied').first().waitFor();
  releaseResponses();
  await page.waitForRequest(looks);
  expect(await page.getByLabel('Password').count()).toBe(0);
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  // The user's permissions also apply to locks and changes.
  await page.goto(`http://${cluster.endpoints[0]}/ui#locks`);
  await page.getByText('permission denied').first().waitFor();
  await page.getByLabel('Lock name prefix').fill('config/');
  await page.getByRole('button', { name: 'Show' }).click();
  await page.getByText('0 locks and elections').waitFor();
  await page.goto(`http://${cluster.endpoints[0]}/ui#keys`);
  await page.getByRole('button', { name: 'Log out' }).click();
  await logIn('root', 'r00t');
  await page.getByRole('button', { name: 'secret' }).waitFor();
  // The login survives a reload.
  await page.reload();
  await page.getByRole('button', { name: 'secret' }).waitFor();
  expect(wrong).toEqual([]);
});
