// Builds the documentation site, and reads it in Chromium: npm run suite -- site.

import { readFileSync } from 'node:fs';
import type { Server } from 'node:http';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { launch, load } from '../browser/browser.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';
import { BASE, buildSite, fileAt, serveSite } from './built-site.js';

const { PAGES, urlOf } = await import(new URL('../../site/pages.mjs', import.meta.url).href);
const paths: readonly string[] = PAGES.map(urlOf);

const PHONE = { width: 360, height: 740 };
/** The narrowest windows in which examples must fit: without the outline beside them, and with it. */
const LAPTOP_WIDTHS = [1_280, 1_536];
/** Headless Chromium hides its scrollbar, which takes this much of a real window. */
const SCROLLBAR = 'html { padding-right: 15px }';
const DESKTOP = { width: 1_400, height: 900 };

interface CodeBlock {
  readonly language: string;
  readonly isCut: boolean;
  readonly wrapped: readonly string[];
}

let folder: string;
let server: Server | undefined;
let url: string;
let browser: Browser | undefined;
let page: Page;
/** The console's errors, uncaught exceptions, and requests to other hosts. */
let problems: string[];

beforeAll(async () => {
  folder = temporaryFolder('site');
  buildSite(folder);
  ({ server, url } = await serveSite(folder));
  browser = await launch();
});

afterAll(async () => {
  await browser?.close();
  server?.close();
  removeFolder(folder);
});

beforeEach(async () => {
  problems = [];
  page = await (browser as Browser).newPage({ viewport: DESKTOP });
  page.on('console', (message) => {
    if (message.type() === 'error') problems.push(`${page.url()}: ${message.text()}`);
  });
  page.on('pageerror', (error) => problems.push(`${page.url()}: ${error.message}`));
  await page.route(
    ({ href }) => !href.startsWith(url),
    (route) => {
      problems.push(`${page.url()} requests ${route.request().url()}`);
      return route.abort();
    },
  );
});

afterEach(async () => {
  await page.close();
  expect(problems).toEqual([]);
});

/** Loads a page, and waits until Vue has taken it over. */
async function open(path: string): Promise<void> {
  await load(page, `${url}${path}`);
  await page.waitForFunction("document.querySelector('#app').__vue_app__ !== undefined");
}

const textAt = (path: string): string | undefined => {
  const file = fileAt(folder, path);
  return file && readFileSync(file, 'utf8');
};

it('every link leads to a file, and to a heading if it names one', () => {
  const links = paths.flatMap((path) =>
    [...(textAt(BASE + path) ?? '').matchAll(/ (?:href|src)="(?!https?:|data:|mailto:)([^"]+)"/g)].map(
      ([, link = '']) => ({ path, target: new URL(link, url + path) }),
    ),
  );
  expect(links.length).toBeGreaterThan(paths.length ** 2);
  const files = new Map([...new Set(links.map(({ target }) => target.pathname))].map((path) => [path, textAt(path)]));
  const dead = links.filter(({ target: { pathname, hash } }) => {
    const text = files.get(pathname);
    return text === undefined || (hash !== '' && !text.includes(` id="${decodeURIComponent(hash.slice(1))}"`));
  });
  expect(dead.map(({ path, target }) => `${path}: ${target.pathname}${target.hash}`)).toEqual([]);
});

it('the sidebar leads to every page', async () => {
  await open('/');
  const links = await page.locator('.VPSidebar a').evaluateAll((all) => all.map((link) => link.getAttribute('href')));
  expect(links.sort()).toEqual(paths.map((path) => BASE + path).sort());
  await page.locator('.VPSidebar').getByRole('link', { name: 'Concepts and guarantees' }).click();
  await page.getByRole('heading', { name: 'Locks and fencing' }).waitFor();
});

it('a link to a source file shows the file', async () => {
  await open('/docs/guide/recipes/languages.html');
  // Chromium asks for /favicon.ico when it shows a text file, which is no fault of the site.
  const href = await page.getByRole('link', { name: 'in Python' }).getAttribute('href');
  const response = await fetch(new URL(href ?? '', url));
  expect(await response.text()).toBe(readFileSync(join(ROOT, 'examples/languages/worker.py'), 'utf8'));
});

it.each([
  ['etcdserver: mvcc: database space exceeded', 'etcdserver-mvcc-database-space-exceeded'],
  ['no connection to 10.0.0.1:2379', 'no-connection-to-'],
  ['the lock or leadership was not acquired within 2000 ms', 'the-lock-or-leadership-was-not-acquired-within--ms'],
])('a search for "%s" finds its entry among the first results', async (message, anchor) => {
  await open('/');
  await page.getByRole('button', { name: 'Search' }).click();
  await page.locator('#localsearch-input').fill(message);
  await page.locator(`.VPLocalSearchBox li:nth-child(-n+3) a[href$="errors.html#${anchor}"]`).click();
  await page.locator(`h4#${anchor}`).waitFor();
});

it('every page shows its title and images, and fits a phone', async () => {
  await page.setViewportSize(PHONE);
  const faults = `[
    document.querySelector('.vp-doc h1') === null && 'no title',
    document.documentElement.scrollWidth > document.documentElement.clientWidth && 'too wide',
    ...[...document.images].map((image) => image.complete && image.naturalWidth === 0 && image.src),
  ].filter(Boolean)`;
  for (const path of paths) {
    await open(path);
    for (const fault of await page.evaluate<string[]>(faults)) problems.push(`${path}: ${fault}`);
  }
});

/** Lays out another page's content in the open page, which costs far less than loading it, and measures its code. */
const codeBlocksOf = (html: string): Promise<CodeBlock[]> =>
  page.evaluate(`{
    const content = new DOMParser().parseFromString(${JSON.stringify(html)}, 'text/html').querySelector('.vp-doc');
    document.querySelector('.vp-doc').replaceWith(content);
    const blocks = [...content.querySelectorAll('pre')].map((pre) => ({
      language: /language-(\\w*)/.exec(pre.parentElement.className)[1],
      isCut: pre.scrollWidth > pre.clientWidth || pre.getBoundingClientRect().right > innerWidth,
      wrapped: [...pre.querySelectorAll('.line')]
        .filter((line) => line.offsetHeight > 1.5 * parseFloat(getComputedStyle(line).lineHeight))
        .map((line) => line.textContent),
    }));
    content.replaceChildren();
    blocks;
  }`);

it.each(LAPTOP_WIDTHS)('at %i px no code is cut off, and no example or diagram wraps', async (width) => {
  await page.setViewportSize({ ...DESKTOP, width });
  await open('/docs/guide/recipes/dispatcher.html');
  await page.addStyleTag({ content: SCROLLBAR });
  // The dispatcher's service is a file of the repository, and has the longer lines of those.
  const service = readFileSync(join(ROOT, 'examples/dispatch/city-service.ts'), 'utf8').split('\n');
  let wrappedOutputs = 0;
  for (const path of paths) {
    const html = textAt(BASE + path) ?? '';
    if (!html.includes('<pre')) continue;
    const isGenerated = /reference\/(client|kvctl)\./.test(path);
    for (const { language, isCut, wrapped } of await codeBlocksOf(html)) {
      if (isCut) problems.push(`${path} cuts off a block of ${language}`);
      // The text blocks of the design pages are diagrams.
      if (['text', 'json'].includes(language) && !path.includes('/design/')) wrappedOutputs += wrapped.length;
      else if (!isGenerated)
        problems.push(...wrapped.filter((line) => !service.includes(line)).map((line) => `${path} wraps: ${line}`));
    }
  }
  // The guides quote some long lines, which shows that wrapping is detected.
  expect(wrappedOutputs).toBeGreaterThan(0);
});

it.each(LAPTOP_WIDTHS)('the outline leads to a section at %i px', async (width) => {
  await page.setViewportSize({ ...DESKTOP, width });
  await open('/docs/guide/recipes/dispatcher.html');
  if (width === LAPTOP_WIDTHS[0]) await page.getByRole('button', { name: 'On this page' }).click();
  await page.getByRole('link', { name: 'Run it', exact: true }).click();
  await page.waitForURL(/#run-it$/);
});
