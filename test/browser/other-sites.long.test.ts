// What the pages of other sites can do to the cluster of `kvctl cluster up`. The browser resolves every name to loopback.
// The tests run in order.
// Needs: chromium

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { type Outcome, outputOf, run } from '../kvctl/run.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { launch, load } from './browser.js';
import { DashboardPage } from './dashboard-page.js';

const EVERYTHING = ['read', 'read with a preflight', 'write', 'write over a WebSocket'];

const folder = temporaryFolder('other-sites');
const site = createServer((request, response) => {
  // A sandbox gives the page the origin "null".
  const sandbox = request.url === '/sandboxed' ? { 'content-security-policy': 'sandbox allow-scripts' } : {};
  response.writeHead(200, { 'content-type': 'text/html', ...sandbox }).end('<title>site</title>');
});
let browser: Browser;
let endpoint: string;

const cluster = (...args: string[]): Promise<Outcome> =>
  run('kvctl', ['cluster', ...args, `--dir=${folder}`], { isLasting: true });
const up = async (...flags: string[]): Promise<string> => outputOf(await cluster('up', ...flags));
const siteAt = (name: string): string => `http://${name}:${(site.address() as AddressInfo).port}`;
/** The member's own port under another name is what a page has after DNS rebinding. */
const rebound = (name: string): string => endpoint.replace('127.0.0.1', name);

/** Returns what the page at `url` manages to do to the member at `target`. */
async function abilitiesOf(url: string, target = endpoint): Promise<string[]> {
  using client = new Client({ endpoints: [endpoint] });
  await client.kv.put('secret', 'value');
  for (const key of ['write', 'write over a WebSocket']) await client.kv.delete(key);
  const page = await browser.newPage();
  await load(page, url);
  const reads = (await page.evaluate(`(async () => {
    const post = (path, key, options) =>
      fetch('http://${target}/v3/kv/' + path, { method: 'POST', body: JSON.stringify({ key: btoa(key) }), ...options })
        .then((response) => response.text(), () => '');
    await post('put', 'write', { mode: 'no-cors' });
    await new Promise((closed) => {
      const socket = new WebSocket('ws://${target}/v3/kv/put');
      socket.onopen = () => socket.send(JSON.stringify({ key: btoa('write over a WebSocket') }));
      socket.onclose = closed;
    });
    const headers = { 'content-type': 'application/json' };
    return [await post('range', 'secret'), await post('range', 'secret', { headers })];
  })()`)) as string[];
  await page.close();
  const done = [
    ...reads.map((text) => text.includes(btoa('value'))),
    (await client.kv.get('write')) !== undefined,
    (await client.kv.get('write over a WebSocket')) !== undefined,
  ];
  return EVERYTHING.filter((_, i) => done[i]);
}

beforeAll(async () => {
  await once(site.listen(0, '127.0.0.1'), 'listening');
  browser = await launch('--host-resolver-rules=MAP * 127.0.0.1', '--no-proxy-server');
  endpoint = /127\.0\.0\.1:\d+/.exec(await up('--nodes=1'))?.[0] ?? '';
});

afterAll(async () => {
  await browser?.close();
  site.close();
  await cluster('down');
  removeFolder(folder);
});

it('serves pages on loopback', async () => {
  for (const name of ['localhost', '127.0.0.1', 'app.localhost'])
    expect(await abilitiesOf(siteAt(name)), name).toEqual(EVERYTHING);
});

it('refuses other sites, sandboxed pages and rebound names, and logs what to do', async () => {
  expect(await abilitiesOf(siteAt('other.example'))).toEqual([]);
  expect(await abilitiesOf(`${siteAt('other.example')}/sandboxed`)).toEqual([]);
  for (const name of ['other.example', 'printer.local'])
    expect(await abilitiesOf(`http://${rebound(name)}/missing`, rebound(name)), name).toEqual([]);
  expect(outputOf(await cluster('logs', 'node1'))).toContain(`kvctl cluster up --cors=${siteAt('other.example')}`);
});

it('serves its dashboard on loopback only', async () => {
  const tab = await DashboardPage.open(browser, rebound('localhost'), 'keys?prefix=sec');
  await tab.page.getByText('secret').first().waitFor();
  const write = `fetch('/ui/txn', { method: 'POST', body: '{}' }).then(({ status }) => status)`;
  expect(await tab.page.evaluate(write)).toBe(200);
  await load(tab.page, `http://${rebound('other.example')}/ui`);
  expect(await tab.page.content()).toContain('--host-whitelist');
  expect(await tab.page.evaluate(write)).toBe(421);
  await tab.page.close();
});

it('applies --cors to running members, and remembers it', async () => {
  const started = await up(`--cors=${siteAt('app.example')}`);
  expect(await abilitiesOf(siteAt('app.example'))).toEqual(EVERYTHING);
  expect(await up(`--cors=${siteAt('app.example')}`), 'the same process').toBe(started);
  await cluster('down');
  await up();
  expect(await abilitiesOf(siteAt('app.example'))).toEqual(EVERYTHING);
  expect(await abilitiesOf(siteAt('other.example'))).toEqual([]);
  await up('--cors=');
  expect(await abilitiesOf(siteAt('app.example'))).toEqual([]);
});

it('refuses an entry that would match nothing', async () => {
  expect((await cluster('up', '--cors=app.example')).stderr).toContain('"app.example" is not an origin');
  expect((await cluster('up', '--host-whitelist=a:1')).stderr).toContain('"a:1" is not a name');
});

// This also shows that the browser itself does not stop these pages.
it('is open to all with *', async () => {
  await up('--cors=*', '--host-whitelist=*');
  expect(await abilitiesOf(siteAt('other.example'))).toEqual(EVERYTHING);
  expect(await abilitiesOf(`${siteAt('other.example')}/sandboxed`)).toEqual(EVERYTHING);
  expect(await abilitiesOf(`http://${rebound('other.example')}/missing`, rebound('other.example'))).toEqual(EVERYTHING);
});

it('protects a cluster whose record is that of 0.5.0', async () => {
  await cluster('down');
  const file = join(folder, 'cluster.json');
  const withoutNewFields = (name: string, value: unknown): unknown => (name.startsWith('page') ? undefined : value);
  writeFileSync(file, JSON.stringify(JSON.parse(readFileSync(file, 'utf8'), withoutNewFields)));
  await up();
  expect(await abilitiesOf(siteAt('other.example'))).toEqual([]);
});
