// The dashboard of a real cluster in a real browser: every view, in both colour schemes and on a narrow screen.
// Needs: chromium

import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Client, type Session } from '../../src/client/index.js';
import { Cluster } from '../harness/cluster.js';
import { expectReadable, launch, load, NETWORK_CHANGED } from './browser.js';

const CELLS = ['871e064c8ffffff', '871e064c9ffffff', '871e064cbffffff'];
const VIEWS = ['overview', 'partitions', 'keys', 'locks', 'changes'];

let cluster: Cluster;
let client: Client;
let browser: Browser;
const sessions: Session[] = [];

beforeAll(async () => {
  cluster = await Cluster.start({ kind: 'hexkeep', flags: ['--partitions=8'] });
  client = new Client({ endpoints: cluster.endpoints });
  for (const value of ['old', 'new']) await client.kv.put('config/colour', value);
  for (const name of ['anna', 'bert']) {
    const session = await client.lease.session(60);
    sessions.push(session);
    for (const cell of CELLS) {
      const campaign = client.election.campaign(`cells/${cell}/leader`, name, session);
      // The second candidate stays queued.
      if (name === 'anna') await campaign;
      else campaign.catch(() => {});
    }
  }
  browser = await launch();
}, 90_000);

afterAll(async () => {
  await browser?.close();
  client?.close();
  await cluster?.close();
});

/** Runs `look` on a view, and fails if the page logs an error or makes a request to another origin. */
async function open(
  view: string,
  look: (page: Page) => Promise<void>,
  options: { readonly width?: number; readonly colorScheme?: 'light' | 'dark'; readonly member?: number } = {},
): Promise<void> {
  const { width = 1_280, colorScheme = 'light', member = 0 } = options;
  const context = await browser.newContext({ viewport: { width, height: 900 }, colorScheme, bypassCSP: true });
  const page = await context.newPage();
  // Shorter than the test timeout, so that a failure names the element that was awaited.
  page.setDefaultTimeout(15_000);
  const wrong: string[] = [];
  const origin = `http://${cluster.endpoints[member]}/`;
  page.on('console', (message) => {
    // The browser itself logs an error when /health reports an unhealthy member.
    const isKnown = message.text().includes(NETWORK_CHANGED) || message.location().url === `${origin}health`;
    if (!isKnown) wrong.push(message.text());
  });
  page.on('pageerror', (error) => wrong.push(error.message));
  page.on('request', (request) => {
    if (!request.url().startsWith(origin) && !request.url().startsWith('data:'))
      wrong.push(`asks for ${request.url()}`);
  });
  await load(page, `${origin}ui#${view}`);
  await page.locator('#view > div > *').first().waitFor();
  await look(page);
  await context.close();
  expect(wrong).toEqual([]);
}

describe('the dashboard', () => {
  it.each(VIEWS)('%s passes accessibility checks in light and dark mode, on wide and narrow screens', async (view) => {
    for (const [width, colorScheme] of [
      [1_280, 'light'],
      [400, 'dark'],
    ] as const) {
      await open(view, expectReadable, { width, colorScheme });
    }
  });

  it('shows the cluster status', () =>
    open('overview', async (page) => {
      await page.getByText('healthy', { exact: true }).waitFor();
      expect(await page.locator('tbody tr').count()).toBe(3);
      expect(await page.locator('.tile', { hasText: 'Partitions' }).locator('dd').textContent()).toBe('8');
    }));

  it('shows keys and their earlier versions', () =>
    open('keys', async (page) => {
      await page.getByLabel('Key prefix').fill('config/');
      await page.keyboard.press('Enter');
      await page.getByText('1 keys').waitFor();
      await page.getByRole('button', { name: 'config/colour' }).click();
      await page.getByRole('heading', { name: 'config/colour' }).waitFor();
      expect(await page.locator('pre').allTextContents()).toEqual(['new', 'old']);
    }));

  it('shows the keys of the latest request when responses arrive out of order', () =>
    open('keys', async (page) => {
      let releaseAll = (): void => {};
      const all = new Promise<void>((resolve) => {
        releaseAll = resolve;
      });
      await page.route('**/v3/kv/range', async (route) => {
        const isAll = (route.request().postDataJSON() as { readonly key: string }).key === 'AA==';
        if (isAll) await all;
        await route.continue();
      });
      const prefix = page.getByLabel('Key prefix');
      const answered = page.waitForResponse((response) => response.request().postData()?.includes('AA==') === true);
      for (const text of ['', 'config/']) {
        await prefix.fill(text);
        await page.keyboard.press('Enter');
      }
      await page.getByText('1 keys').waitFor();
      releaseAll();
      await (await answered).finished();
      await page.evaluate('new Promise((done) => setTimeout(done, 50))');
      expect(await page.getByText('1 keys').count()).toBe(1);
    }));

  it('shows the holder and the waiters of a lock', () =>
    open('locks', async (page) => {
      const row = page.locator('tbody tr', { hasText: CELLS[0] as string });
      await row.waitFor();
      expect((await row.locator('td').allTextContents()).map((text, i) => (i === 2 ? 'token' : text))).toEqual([
        `cells/${CELLS[0]}/leader`,
        'anna',
        'token',
        '1',
      ]);
    }));

  it('finds locks when there are more keys than it reads', () =>
    open('keys', async (page) => {
      // Simulate a store with more keys than the read limit.
      await page.route('**/v3/kv/range', (route) =>
        route.continue({ postData: { ...(route.request().postDataJSON() as object), limit: 1 } }),
      );
      await page.getByRole('link', { name: 'Locks' }).click();
      await page.getByText(/^3 locks and elections$/).waitFor();
      expect(await page.locator('tbody tr td:nth-child(2)').allTextContents()).toEqual(['anna', 'anna', 'anna']);
    }));

  it('shows changes as they happen', () =>
    open('changes', async (page) => {
      for (let i = 0; i < 50 && (await page.locator('li').count()) === 0; i++) {
        await client.kv.put('live/key', `value ${i}`);
        await page.waitForTimeout(50);
      }
      expect(await page.locator('li').first().textContent()).toMatch(/^\d+ PUT live\/key = value \d+$/);
    }));

  it('shows the overview for an unknown URL fragment', () =>
    open('map', async (page) => {
      expect(await page.locator('[aria-current]').textContent()).toBe('Overview');
    }));

  it('redirects browsers from / to /ui, and returns 404 to other clients', async () => {
    const ask = (accept: string): Promise<Response> =>
      fetch(`http://${cluster.endpoints[0]}/`, { headers: { accept }, redirect: 'manual' });
    const browsers = await ask('text/html,application/xhtml+xml,*/*;q=0.8');
    expect([browsers.status, browsers.headers.get('location')]).toEqual([302, '/ui']);
    const programs = await ask('*/*');
    expect([programs.status, await programs.text()]).toEqual([404, '404 page not found\n']);
  });

  it('uses the same colours on every member', async () => {
    const seen: string[][] = [];
    for (const member of [0, 1]) {
      const look = async (page: Page): Promise<void> => {
        const dots = page.locator('tbody .dot');
        await dots.nth(2).waitFor();
        seen.push(await Promise.all((await dots.all()).map(async (dot) => (await dot.getAttribute('style')) ?? '')));
      };
      await open('overview', look, { member });
    }
    expect(seen[1]).toEqual(seen[0]);
    expect(new Set(seen[0]).size).toBe(3);
  });
});

describe('when members die', () => {
  it('marks them as down and explains what is unavailable', async () => {
    await open('overview', async (page) => {
      await page.getByText('healthy', { exact: true }).waitFor();
      await cluster.members[2]?.kill();
      await page.getByText('degraded: n3 is down').waitFor();
      await page.locator('tbody tr', { hasText: 'n3' }).getByText('down').waitFor();
      await cluster.members[1]?.kill();
      await page.getByText('no leader', { exact: true }).waitFor();
      await page
        .getByText('n2, n3 are down: writes, locks and elections wait until 2 of the 3 members are up.')
        .waitFor();
      await page.getByText('8 without a leader').waitFor();
    });
  });

  it.each([
    ['partitions', 'none'],
    ['keys', 'config/colour'],
    ['locks', `cells/${CELLS[0]}/leader`],
  ])('%s shows the local state of the last member', (view, text) =>
    open(view, async (page) => {
      await page.getByText(text).first().waitFor();
    }),
  );
});
