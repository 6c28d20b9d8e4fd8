// Renders the report in a real browser. Without a browser the test fails rather than being skipped.
// Needs: chromium

import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { type Browser, chromium } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fixture } from './fixture.js';
import { renderReport } from './html.js';

const CHROMIUM = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
const ARGUMENTS = [
  '--headless',
  '--no-sandbox',
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];
const SIZES: readonly (readonly [number, 'light' | 'dark'])[] = [
  [1_280, 'light'],
  [1_280, 'dark'],
  [400, 'light'],
  [400, 'dark'],
];

describe('report in a browser', () => {
  let browser: Browser | undefined;
  let folder = '';
  let url = '';

  beforeAll(async () => {
    if (!existsSync(CHROMIUM)) {
      throw new Error(`there is no ${CHROMIUM}: install chromium (apt-get install chromium), or name one in CHROMIUM`);
    }
    folder = await mkdtemp(join(tmpdir(), 'report-'));
    const file = join(folder, 'report.html');
    await writeFile(file, renderReport(fixture({ broken: true })));
    url = pathToFileURL(file).href;
    browser = await chromium.launch({ executablePath: CHROMIUM, args: ARGUMENTS });
  }, 60_000);

  afterAll(async () => {
    await browser?.close();
    await rm(folder, { recursive: true, force: true });
  });

  it.each(SIZES)('is laid out correctly at %d px, %s', async (width, colorScheme) => {
    const context = await (browser as Browser).newContext({ viewport: { width, height: 900 }, colorScheme });
    const page = await context.newPage();
    const wrong: string[] = [];
    page.on('console', (message) => wrong.push(message.text()));
    page.on('pageerror', (error) => wrong.push(error.message));
    page.on('request', (request) => {
      if (request.url() !== url && !request.url().startsWith('data:')) wrong.push(`asks for ${request.url()}`);
    });
    await page.goto(url);
    expect(await page.evaluate('document.documentElement.scrollWidth - innerWidth')).toBeLessThanOrEqual(0);
    const sizes = await page.evaluate<readonly (readonly [number, number])[]>(`
      [...document.querySelectorAll('rect, .row > svg')].map((one) => {
        const { width, height } = one.getBoundingClientRect();
        return [width, height];
      })`);
    expect(sizes.length).toBeGreaterThan(600);
    for (const [w, h] of sizes) expect(w > 0 && w < width && h > 10, `${w} x ${h}`).toBe(true);
    const colour = await page.evaluate('getComputedStyle(document.body).color');
    expect(colour).toBe(colorScheme === 'dark' ? 'rgb(228, 232, 237)' : 'rgb(27, 31, 36)');
    await context.close();
    expect(wrong).toEqual([]);
  });
});
