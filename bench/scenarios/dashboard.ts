// How long the dashboard takes to show each of its views, in a real browser (Debian's chromium).

import { chromium } from 'playwright-core';
import { percentiles } from '../measure/latencies.js';

const CHROMIUM = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
const VIEWS = ['overview', 'partitions', 'keys', 'locks', 'changes'];
const ROUNDS = 5;
const TIMEOUT_MS = 30_000;

/** Opens each view several times. Returns the median and maximum time until it shows content, in ms. */
export async function measurePage(origin: string): Promise<{ readonly medianMs: number; readonly worstMs: number }> {
  const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox', '--disable-gpu'] });
  try {
    const page = await browser.newPage();
    await page.goto(`${origin}/ui`);
    const times: number[] = [];
    for (let i = 0; i < ROUNDS * VIEWS.length; i++) {
      const view = VIEWS[i % VIEWS.length] as string;
      const began = performance.now();
      await page.evaluate(`location.hash = '${view}'`);
      await page.locator(`nav a[href="#${view}"][aria-current=page]`).waitFor({ timeout: TIMEOUT_MS });
      await page.locator('#view > div > *').first().waitFor({ timeout: TIMEOUT_MS });
      times.push(performance.now() - began);
    }
    return { medianMs: percentiles(times).p50, worstMs: Math.max(...times) };
  } finally {
    await browser.close();
  }
}
