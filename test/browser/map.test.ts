// The demo's map in a real browser.
// Needs: chromium

import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cityCells } from '../../examples/dispatch/city.js';
import { CityMap } from '../../examples/dispatch/map.js';
import type { Cause } from '../../examples/dispatch/page/city.js';
import { ROOT } from '../support/harness/paths.js';
import { expectReadable, launch, load } from './browser.js';

const PAGE = join(ROOT, 'dist', 'examples', 'dispatch', 'page');
const CELLS = cityCells(20);
const [FIRST = ''] = CELLS;

const leaders = new Map(CELLS.map((cell, i) => [cell, i % 2 === 0 ? 'anna' : 'bert']));
const map = new CityMap(CELLS, ['anna', 'bert', 'carl'], (cell) => leaders.get(cell), PAGE);
let url: string;
let browser: Browser;

function lead(cell: string, leader: string | undefined, cause?: Cause): void {
  if (leader === undefined) leaders.delete(cell);
  else leaders.set(cell, leader);
  map.changed(cell, cause);
}

beforeAll(async () => {
  map.captions = [{ text: 'Vienna', x: 0 }];
  map.fault({ seconds: 3, text: 'killed <b>node1</b>' });
  url = await map.listen(0);
  browser = await launch();
}, 60_000);

afterAll(async () => {
  await browser?.close();
  await map.close();
});

it.each([
  [1_280, 'light'],
  [390, 'dark'],
] as const)('shows leaders, faults, takeovers and rides, %s pixels wide and %s', async (width, colorScheme) => {
  const context = await browser.newContext({ viewport: { width, height: 900 }, colorScheme, bypassCSP: true });
  const page = await context.newPage();
  page.setDefaultTimeout(15_000);
  const wrong: string[] = [];
  page.on('pageerror', (error) => wrong.push(error.message));
  await load(page, url);
  await page.getByText('anna: 10').waitFor();
  expect(await page.locator('#cells path').count()).toBe(CELLS.length);
  const colour = (): Promise<string | null> => page.locator('#cells path').first().getAttribute('fill');
  const before = await colour();
  expect(await page.locator('#captions').textContent()).toBe('Vienna');
  // A fault from before the page was opened is shown too, and as text.
  await page.getByText('3 s: killed <b>node1</b>').waitFor();
  map.fault({ seconds: width, text: 'paused anna' });
  lead(FIRST, 'anna', { reason: 'dispatcher paused' });
  await page.locator('#cells .down').waitFor();
  expect(await page.locator('#faults li').first().textContent()).toBe(`${width} s: paused anna`);
  lead(FIRST, undefined, { reason: 'dispatcher paused' });
  lead(FIRST, 'carl', { reason: 'dispatcher paused', tookMs: 1_930 });
  await page.locator('#durations').getByText('1.9 s').waitFor();
  await page.getByText('carl: 1').waitFor();
  expect(await colour()).not.toBe(before);
  expect(await page.locator('#cells .down').count()).toBe(0);
  expect(await page.locator('#takeovers li').allTextContents()).toEqual(['anna → carl in 1.9 s (dispatcher paused)']);
  for (const [i, leader] of ['anna', 'carl', 'anna', 'carl'].entries())
    lead(FIRST, leader, { reason: 'handover', tookMs: 40 - i });
  await page.getByText('anna → carl: 2 cells in 39 ms (handover)').waitFor();
  expect(await page.locator('#takeovers li').count()).toBe(3);
  map.traffic(() => ({
    free: [[1, 2]],
    busy: [
      [
        [3, 4],
        [5, 6],
      ],
    ],
    silent: [[2, 1]],
    waiting: [[7, 8]],
    offers: [{ driver: [1, 2], pickup: [7, 8], left: 0.5 }],
    offline: 3,
    expired: 4,
    cancelled: 5,
    billed: 9,
  }));
  await page.getByText('offline: 3 · offers expired: 4 · rides cancelled: 5 · rides billed: 9').waitFor();
  const paths = ['free', 'busy', 'routes', 'waiting', 'silent', 'offers'].map((id) =>
    page.locator(`#${id}`).getAttribute('d'),
  );
  expect(await Promise.all(paths)).toEqual(['M1,2h0', 'M3,4h0', 'M3,4L5,6', 'M7,8h0', 'M2,1h0', 'M1,2L7,8']);
  // With half of its time left, an offer's countdown is the right half of a circle around the pickup.
  const arc = await page.locator('#countdowns').evaluate((path) => {
    const { x, width, height } = (path as unknown as { getBBox(): Record<'x' | 'width' | 'height', number> }).getBBox();
    return [Math.round(x), Math.round(height / width)];
  });
  expect(arc).toEqual([7, 2]);
  map.stores({
    before: [{ partition: 1, cells: 20, leader: 'node1', copies: ['node2'] }],
    now: [
      { partition: 1, cells: 12, leader: 'node1', copies: ['node2'] },
      { partition: 2, cells: 8, leader: '', copies: ['node2', 'node3'] },
    ],
  });
  await page.getByText('Where the store keeps the cells').waitFor();
  const row = (cells: string): Promise<string[]> =>
    page.locator(`#partitions tr:has-text("${cells}") td`).allTextContents();
  expect(await row('node1')).toEqual(['1', '20', '12', 'node1', 'node2']);
  expect(await row('node3')).toEqual(['2', '–', '8', 'nobody', 'node2, node3']);
  await expectReadable(page);
  await context.close();
  lead(FIRST, 'anna');
  expect(wrong).toEqual([]);
});

it('serves only the files of the page', async () => {
  const statuses = ['main.js', 'style.css', 'main.js.map', '..%2findex.html'].map(
    async (path) => (await fetch(`${url}${path}`)).status,
  );
  expect(await Promise.all(statuses)).toEqual([200, 200, 404, 404]);
});
