// The demo's map in a real browser.
// Needs: chromium

import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cityCells } from '../../examples/dispatch/city.js';
import { CityMap } from '../../examples/dispatch/map.js';
import { ROOT } from '../harness/paths.js';
import { expectReadable, launch, load } from './browser.js';

const PAGE = join(ROOT, 'dist', 'examples', 'dispatch', 'page');
const CELLS = cityCells(20);
const [FIRST = ''] = CELLS;

const leaders = new Map(CELLS.map((cell, i) => [cell, i % 2 === 0 ? 'anna' : 'bert']));
const map = new CityMap(CELLS, ['anna', 'bert', 'carl'], (cell) => leaders.get(cell), PAGE);
let url: string;
let browser: Browser;

function lead(cell: string, leader: string | undefined): void {
  if (leader === undefined) leaders.delete(cell);
  else leaders.set(cell, leader);
  map.changed(cell);
}

beforeAll(async () => {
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
] as const)('shows leaders and takeovers, %s pixels wide and %s', async (width, colorScheme) => {
  const context = await browser.newContext({ viewport: { width, height: 900 }, colorScheme, bypassCSP: true });
  const page = await context.newPage();
  page.setDefaultTimeout(15_000);
  const wrong: string[] = [];
  page.on('pageerror', (error) => wrong.push(error.message));
  await load(page, url);
  await page.getByText('anna: 10').waitFor();
  expect(await page.locator('#map path').count()).toBe(CELLS.length);
  const colour = (): Promise<string | null> => page.locator('#map path').first().getAttribute('fill');
  const before = await colour();
  lead(FIRST, undefined);
  lead(FIRST, 'carl');
  await page.getByText('carl: 1').waitFor();
  expect(await colour()).not.toBe(before);
  expect(await page.locator('#takeovers li').allTextContents()).toEqual([
    `${FIRST}: nobody → carl`,
    `${FIRST}: anna → nobody`,
  ]);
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
