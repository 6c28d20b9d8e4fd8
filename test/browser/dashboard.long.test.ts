// The dashboard of a real cluster in a real browser. All tests share one cluster and run in order: the later ones enable
// authentication and kill members.
// Needs: chromium

import { readFileSync } from 'node:fs';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { PartitionsService } from '../../proto/gen/hexkeep.js';
import { KVService } from '../../proto/gen/rpc.js';
import { Client, type Session } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { sleep, until } from '../support/harness/wait.js';
import { launch } from './browser.js';
import { DashboardPage } from './dashboard-page.js';

/** Text that would run a script if the page parsed it as HTML. */
const MARKUP = '<img src=x onerror=alert(1)>"ü';
const LARGE = 'a line of a large value\n'.repeat(40_000);
const BULK_KEYS = 1_200;

let cluster: Cluster;
let client: Client;
let browser: Browser;
let tab: DashboardPage;
let page: Page;
let anna: Session;

const member = (index: number): Member => cluster.members[index] as Member;
const candidatesOf = async (name: string): Promise<number> => (await client.kv.prefix(`${name}/`)).kvs.length;

async function fill(): Promise<void> {
  await client.kv.put('config/app', '{"colour":"red","id":9007199254740993}');
  await client.kv.delete('config/app');
  for (const colour of ['green', 'blue'])
    await client.kv.put('config/app', `{"colour":"${colour}","id":9007199254740993}`);
  await client.kv.put(`config/${MARKUP}`, MARKUP);
  await client.kv.put(Buffer.from('odd/\xff\n', 'latin1'), Buffer.of(0, 1, 0xfe, 0x41));
  await client.kv.put('odd/large', LARGE);
  await client.kv.put('secret', 'x');
  for (let first = 0; first < BULK_KEYS; first += 100) {
    const keys = Array.from({ length: 100 }, (_, i) => Buffer.from(`bulk/items/${1_000 + first + i}`));
    await cluster
      .caller(member(0))
      .unary(KVService.txn, { success: keys.map((key) => ({ requestPut: { key } })) }, 10_000);
  }
  anna = await client.lease.session(600);
  const bert = await client.lease.session(600);
  await client.election.campaign('cells/a/leader', 'anna', anna);
  // This candidate stays queued.
  client.election.campaign('cells/a/leader', 'bert', bert).catch(() => {});
  for (const session of [anna, bert]) await client.semaphore.acquire('workers', 2, session);
  await until('the second candidate', async () => (await candidatesOf('cells/a/leader')) === 2);
}

/** Holds up one put for longer than the slow-request threshold, by stopping the members that must confirm it. */
async function putSlowly(key: string): Promise<void> {
  // Connect first, so that the put arrives at once.
  await cluster.status(member(0), 10_000);
  for (const index of [1, 2]) member(index).pause();
  const put = cluster.caller(member(0)).unary(KVService.put, { key: Buffer.from(key) }, 10_000);
  await sleep(600);
  for (const index of [1, 2]) member(index).resume();
  await put;
}

beforeAll(async () => {
  [cluster, browser] = await Promise.all([Cluster.start({ kind: 'hexkeep', flags: ['--auto-split=false'] }), launch()]);
  client = new Client({ endpoints: cluster.endpoints });
  await client.kv.put('config/ready', '');
  await putSlowly('slow/put');
  for (const to of [2, 3]) await cluster.caller(member(0)).unary(PartitionsService.split, { from: 1, to }, 30_000);
  await fill();
  tab = await DashboardPage.open(browser, member(0).endpoint);
  page = tab.page;
}, 90_000);

afterEach(() => expect(tab.problems.splice(0)).toEqual([]));

afterAll(async () => {
  await browser?.close();
  client?.close();
  await cluster?.close();
});

describe('the views of the data', () => {
  it('lists keys as folders without reading their contents', async ({ onTestFinished }) => {
    // A page of keys ends after two seconds, so on a busy machine it would have fewer entries.
    await page.evaluate('performance.now = ((stopped) => () => stopped)(performance.now()); undefined');
    onTestFinished(async () => void (await page.evaluate('delete performance.now')));
    tab.requests.length = 0;
    await tab.go('keys');
    expect(await tab.cells('Keys', 'bulk/')).toEqual(['bulk/', '1,200 keys']);
    expect(await tab.rows('Keys').locator('a').allTextContents()).toEqual([
      'bulk/',
      'cells/',
      'config/',
      'odd/',
      'secret',
      'slow/',
      'workers/',
    ]);
    expect(tab.requests.filter((path) => path === 'kv/range')).toHaveLength(3);
    await tab.go('keys?prefix=bulk/items/');
    expect(await tab.rows('Keys').count()).toBe(50);
    await page.getByRole('link', { name: 'Next page' }).click();
    await expect.poll(() => tab.rows('Keys').locator('a').first().textContent(), { timeout: 10_000 }).toBe('1050');
  });

  it('shows the history of a key across a deletion, and compares versions', async () => {
    await tab.go('keys?key=config/app');
    expect(await page.getByLabel('Value', { exact: true }).textContent()).toBe(
      '{\n  "colour": "blue",\n  "id": 9007199254740993\n}',
    );
    expect(await tab.rows('History').locator('td:nth-child(2)').allTextContents()).toEqual([
      'version 2',
      'created',
      'deleted',
      'created',
    ]);
    await page.getByRole('link', { name: 'Difference' }).click();
    await tab.sees('1 line added, 1 removed.');
    expect(await page.locator('del, ins').allTextContents()).toEqual([
      '-   "colour": "green",',
      '+   "colour": "blue",',
    ]);
    await page.getByRole('link', { name: 'compare' }).last().click();
    await tab.sees('"colour": "red"');
    await tab.expectReadable();
  });

  it('shows binary keys and values, the beginning of a large value, and markup as text', async () => {
    await tab.go('keys?prefix=odd/');
    await page.getByRole('link', { name: '\\xff\\x0a' }).click();
    await tab.sees(/000000 +00 01 fe 41 +\.\.\.A/);
    await page.getByRole('link', { name: 'large' }).click();
    await tab.sees('Only the beginning is shown');
    const [download] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('button', { name: 'Download' }).click(),
    ]);
    expect(readFileSync(await download.path(), 'utf8') === LARGE).toBe(true);
    await tab.go(`keys?key=${encodeURIComponent(`config/${MARKUP}`)}`);
    expect(await page.getByLabel('Value', { exact: true }).textContent()).toBe(MARKUP);
    expect(await page.locator('img').count()).toBe(0);
  });

  it('shows the keys of the latest request when responses arrive out of order', async () => {
    const held = page.waitForRequest('**/v3/kv/range');
    let release = (): void => {};
    await page.route('**/v3/kv/range', async (route) => {
      if (route.request().postDataJSON().key === btoa('odd/'))
        await new Promise<void>((resolve) => (release = resolve));
      await route.continue();
    });
    await page.evaluate(`location.hash = 'keys?prefix=odd/'`);
    const late = await held;
    await tab.go('keys?prefix=config/');
    release();
    await (await late.response())?.finished();
    await page.unrouteAll();
    await page.evaluate('new Promise((done) => setTimeout(done, 50))');
    expect(await tab.rows('Keys').locator('a').allTextContents()).toEqual([MARKUP, 'app', 'ready']);
  });

  it('shows leases and their keys', async () => {
    const id = anna.lease.toString(16);
    await tab.go('leases');
    expect(await tab.cells('Leases', id)).toEqual([
      id,
      expect.stringMatching(/ min$/),
      '10 min',
      `cells/a/leader/${id}workers/${id}`,
    ]);
    await tab.expectReadable();
    await tab.go(`leases?id=${id}`);
    expect(await tab.rows('Keys').count()).toBe(2);
    await tab.go('leases?id=abc');
    await tab.sees('This lease does not exist.');
    await tab.go('leases?id=xyz');
    await tab.sees('A lease ID has up to 16 hexadecimal digits');
  });

  it('finds holders and waiters, also behind more keys than it reads', async () => {
    await tab.go('locks');
    expect(await tab.cells('Locks and elections', 'cells/')).toEqual([
      'cells/a/leader',
      'election',
      'anna',
      expect.any(String),
      '1',
      'bert',
    ]);
    expect(await tab.cells('Locks and elections', 'workers')).toEqual(expect.arrayContaining(['semaphore of 2', '0']));
    await tab.expectReadable();
    await page.getByRole('link', { name: 'cells/a/leader' }).click();
    expect((await tab.cells('Holders and waiters', 'bert'))[0]).toBe('waits, number 1');
  });

  it('shows changes as they happen, and stops when there are too many', async () => {
    await tab.go('changes?prefix=live/');
    await tab.sees('Watching for changes.');
    await client.kv.put('live/key', MARKUP);
    expect((await tab.cells('Changes, newest first', 'live/key'))[3]).toBe(MARKUP);
    await tab.expectReadable();
    // Two values exceed the limit, but the feed's window may end between them.
    for (let i = 0; i < 3; i++) await client.kv.put('live/large', LARGE);
    await tab.sees('these keys change too fast');
    await page.getByRole('button', { name: 'Resume' }).click();
    await tab.sees('Watching for changes.');
    await client.kv.deletePrefix('live/');
    await tab.sees('deleted');
  });
});

describe('the views of the load', () => {
  it('shows usage as a tree whose open branches are in the URL', async () => {
    await tab.go('usage?order=keys');
    await page.getByRole('button', { name: 'bulk/' }).press('Enter');
    expect((await tab.cells('Usage by prefix', 'items/'))[2]).toBe('1,200');
    expect(await page.evaluate('[location.hash, document.activeElement.ariaExpanded]')).toEqual([
      expect.stringContaining('open=bulk/'),
      'true',
    ]);
    await tab.expectReadable();
  });

  it('shows traffic by caller and by prefix', async () => {
    await Promise.all(Array.from({ length: 200 }, () => client.kv.put('hot/key', 'v')));
    await tab.go('traffic?order=writes');
    expect((await tab.cells('Hot keys', 'hot/key'))[0]).toMatch(/^hot\/key mostly by 127\.0\.0\.1:\d+$/);
    expect(await tab.rows('Prefixes').filter({ hasText: 'hot/' }).count()).toBe(1);
    expect(await tab.rows('Callers').count()).toBeGreaterThan(0);
    await tab.expectReadable();
  });

  it('shows a slow request and where it spent its time', async () => {
    await tab.go('slow?order=slowest');
    const row = tab.rows('Slow requests').filter({ hasText: 'Put slow/put' });
    await row.locator('summary').click();
    const stages = await row.locator('.stages li > :first-child').allTextContents();
    expect(stages).toEqual(expect.arrayContaining(['log sync', 'applying']));
    // Which stage is the longest depends on which member leads, and on the machine.
    expect(await row.locator('summary').textContent()).toMatch(new RegExp(`^[\\d.]+% (${stages.join('|')})$`));
    expect(await row.locator('.member').textContent()).toBe('n1');
    await tab.expectReadable();
  });
});

describe('the views of the cluster', () => {
  it("shows each partition's share of the slots", async () => {
    await tab.go('partitions');
    const shares = ['25%', '50%', '25%'];
    expect(await page.locator('.ring g text:not(.name)').allTextContents()).toEqual(shares);
    expect(await tab.rows('Partitions').locator('td:nth-child(2)').allTextContents()).toEqual([...shares, '–']);
    const lengths = (await page.evaluate(
      `[...document.querySelectorAll('.arc')].map((arc) => arc.getTotalLength())`,
    )) as number[];
    // An arc's outline is its two curves and two ends of 32 units.
    expect(((lengths[1] as number) - 64) / ((lengths[0] as number) - 64)).toBeCloseTo(2, 1);
    await tab.expectReadable();
  });

  it('shows events, and filters them by kind', async () => {
    await tab.go('events');
    await tab.sees(/became the leader/);
    await tab.expectReadable();
    await tab.go('events?kind=key_move');
    expect(new Set(await page.locator('.timeline .about .quiet').allTextContents())).toEqual(
      new Set(['Splits and moves']),
    );
  });

  it('draws charts whose values the keyboard can read', async () => {
    await tab.go('metrics');
    const chart = page.locator('figure', { hasText: 'Resident memory' });
    // The first sample is taken 10 s after a member starts.
    await expect
      .poll(async () => tab.go('metrics').then(() => chart.locator('.legend b').allTextContents()), {
        timeout: 20_000,
        interval: 2_000,
      })
      .toEqual(Array(3).fill(expect.stringMatching(/^[\d.]+ MiB$/)));
    expect(await page.locator('figure canvas').count()).toBe(17);
    await chart.getByRole('img').press('End');
    await page.locator('figure', { hasText: 'Event-loop utilization' }).getByRole('img').hover();
    await page.mouse.move(0, 0);
    expect(await chart.locator('figcaption .quiet').textContent()).toMatch(/^\d\d:\d\d:\d0$/);
    await tab.expectReadable();
  });

  it('shows the overview, also for an unknown URL', async () => {
    await tab.go('map');
    expect(await page.locator('#views [aria-current]').textContent()).toBe('Overview');
    await tab.sees(/^healthy$/);
    await tab.sees('1 more failure tolerated');
    expect(await page.locator('figure canvas').count()).toBe(4);
    await tab.expectReadable();
  });

  it('gives members their own colours and shapes, the same on every member', async () => {
    const looks = async (one: DashboardPage): Promise<string[][]> => {
      await one.rows('Members').nth(2).waitFor();
      const paths = `[...document.querySelectorAll('tbody .member path')]`;
      return one.page.evaluate(
        `[${paths}.map((p) => getComputedStyle(p).fill), ${paths}.map((p) => p.getAttribute('d'))]`,
      );
    };
    const other = await DashboardPage.open(browser, member(1).endpoint);
    const [here, there] = [await looks(tab), await looks(other)];
    await other.page.close();
    expect(there).toEqual(here);
    expect(here.map((values) => new Set(values).size)).toEqual([3, 3]);
  });
});

describe('the page', () => {
  it('has a menu on a phone that works by keyboard', () =>
    tab.onPhone(async () => {
      expect(await page.getByRole('link', { name: 'Leases' }).isVisible()).toBe(false);
      await page.getByRole('button', { name: 'Menu' }).press('Enter');
      for (const key of ['Tab', 'Tab', 'Enter']) await page.keyboard.press(key);
      await tab.sees('Members responding');
      expect(await page.evaluate('document.activeElement.outerHTML')).toMatch(/^<h1.*>Doctor</);
      expect(await page.getByRole('link', { name: 'Leases' }).isVisible()).toBe(false);
    }));

  it('lets the user choose a theme', async () => {
    const backgrounds: unknown[] = [];
    for (const theme of ['system', 'light', 'dark']) {
      backgrounds.push(await page.evaluate('getComputedStyle(document.body).backgroundColor'));
      await page.getByRole('button', { name: `Theme: ${theme}` }).click();
    }
    expect(backgrounds).toEqual(['rgb(243, 245, 244)', 'rgb(243, 245, 244)', 'rgb(15, 20, 18)']);
  });

  it('sends few requests, never scans on a timer, and sends none while it is hidden', async () => {
    const idle = await DashboardPage.open(browser, member(0).endpoint, 'usage');
    await idle.page.clock.install();
    await idle.page.reload();
    await idle.rows('Usage by prefix').first().waitFor();
    const requestsInAMinute = async (atLeast = 0): Promise<string[]> => {
      idle.requests.length = 0;
      for (let i = 0; i < 6; i++) {
        await idle.page.clock.fastForward(10_000);
        await sleep(50);
      }
      await until('the requests', () => idle.requests.length >= atLeast);
      return [...new Set(idle.requests)].sort();
    };
    const polled = await requestsInAMinute(3);
    expect(polled).toEqual(['cluster/member/list', 'hexkeep/diagnostics/overview', 'maintenance/status']);
    await idle.page.evaluate(`void Object.defineProperty(document, 'hidden', { value: true })`);
    // Requests that had begun may still be reported.
    await requestsInAMinute();
    expect(await requestsInAMinute()).toEqual([]);
    await idle.page.close();
  });

  it('redirects browsers from / to /ui, and returns 404 to other clients', async () => {
    const ask = (accept: string): Promise<Response> =>
      fetch(`http://${cluster.endpoints[0]}/`, { headers: { accept }, redirect: 'manual' });
    const browsers = await ask('text/html,application/xhtml+xml,*/*;q=0.8');
    expect([browsers.status, browsers.headers.get('location')]).toEqual([302, '/ui']);
    const programs = await ask('*/*');
    expect([programs.status, await programs.text()]).toEqual([404, '404 page not found\n']);
  });

  it('explains that a version has been compacted', async () => {
    const { revision } = await client.kv.put('compact/here', '');
    await client.kv.compact(revision);
    await tab.go('keys?key=config/app');
    await tab.sees('Any older versions have been compacted.');
    await tab.sees('"colour": "blue"');
    await tab.go('keys?key=config/app&show=diff');
    await tab.sees('The earlier version has been compacted');
  });
});

describe('with authentication', () => {
  beforeAll(async () => {
    await client.users.add('root', 'r00t');
    await client.users.grantRole('root', 'root');
    await client.users.add(MARKUP, 'pass');
    await client.roles.add(MARKUP);
    for (const prefix of ['cells/a/', 'cells/b/']) await client.roles.grant(MARKUP, 'read', { prefix });
    await client.roles.grant(MARKUP, 'write', { prefix: 'config/' });
    await client.users.grantRole(MARKUP, MARKUP);
    await client.users.enable();
  });

  afterAll(async () => {
    using root = new Client({ endpoints: cluster.endpoints, credentials: { username: 'root', password: 'r00t' } });
    await root.users.disable();
  });

  it('asks for a login', async () => {
    // The page's own poll notices it, possibly before this test begins.
    await tab.sees('Authentication is enabled on this cluster.');
    await tab.expectReadable();
    await tab.logIn(MARKUP, 'wrong');
    await tab.sees('authentication failed, invalid user ID or password');
    await tab.logIn(MARKUP, 'pass');
    await page.getByRole('button', { name: `Log out ${MARKUP}` }).waitFor();
  });

  it('starts a restricted user at their own prefixes, and requests nothing that is denied', async () => {
    await tab.sees('Your roles do not allow you to read this key.');
    await tab.go('keys');
    expect(await page.getByLabel('Key prefix').inputValue()).toBe('cells/');
    expect(await tab.cells('Keys', 'a/')).toEqual(['a/', '2 keys']);
    const expected = {
      'keys?prefix=': 'You may read: cells/a/* cells/b/*',
      'keys?prefix=config/': 'Your roles do not allow you to read keys with this prefix.',
      locks: '1 lock or election',
      changes: 'Watching for changes.',
      leases: '0 leases granted by you',
      usage: 'current keys and values',
      traffic: 'only your own requests',
      slow: 'Only users with the root role',
      doctor: 'Only users with the root role',
      events: 'became the leader',
      partitions: 'Slots by leader',
      metrics: 'Resident memory',
      overview: 'Members up',
    };
    for (const [url, text] of Object.entries(expected)) {
      await tab.go(url);
      await tab.sees(text);
      expect([url, await page.locator('#failure').textContent()]).toEqual([url, '']);
    }
    expect(tab.denied).toEqual([]);
  });

  it('shows everything to root, and keeps the login over a reload', async () => {
    await tab.go('keys');
    await page.getByRole('button', { name: 'Log out' }).click();
    await tab.logIn('root', 'r00t');
    await page.getByRole('link', { name: 'secret' }).waitFor();
    await page.reload();
    await page.getByRole('link', { name: 'secret' }).waitFor();
  });
});

describe('when members die', () => {
  it('marks a dead member in every view that names it', async () => {
    await tab.go('overview');
    await member(2).kill();
    await tab.sees('degraded: n3 is down');
    for (const url of ['overview', 'metrics', 'partitions', 'events', 'slow', 'traffic', 'doctor']) {
      await tab.go(url);
      const labels = page.locator('#view .member', { hasText: 'n3' });
      await labels.first().waitFor();
      expect([url, ...new Set(await labels.allTextContents())]).toEqual([url, 'n3 down']);
    }
  });

  it("shows doctor's findings", async () => {
    expect(await page.locator('.finding', { hasText: 'n3' }).first().textContent()).toMatch(/Cause.+What to do.+/);
    await tab.expectReadable();
  });

  it('explains a lost quorum, and shows the local state', async () => {
    await tab.go('overview');
    await member(1).kill();
    await tab.sees('n2, n3 are down: writes, locks and elections wait until 2 of the 3 members are up.');
    await tab.sees('3 without a leader');
    const expected = {
      partitions: 'no quorum',
      'keys?key=config/app': '"colour": "blue"',
      'locks?prefix=cells/': 'cells/a/leader',
      leases: 'there is no leader now',
    };
    for (const [url, text] of Object.entries(expected)) {
      await tab.go(url);
      await tab.sees(text);
    }
  });

  it('links to the other members when its own stops responding', async () => {
    await member(0).kill();
    await tab.sees('The member that serves this page does not respond.');
    expect(await page.getByRole('link', { name: 'n2' }).getAttribute('href')).toBe(
      `http://${member(1).endpoint}/ui#leases`,
    );
  });
});
