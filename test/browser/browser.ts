// Helpers for testing pages in a real browser.

import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { type Browser, chromium, type Page, type Request } from 'playwright-core';
import { expect } from 'vitest';

const CHROMIUM = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
/** Headless, and without any of Chromium's own background requests. */
const FLAGS = [
  '--headless',
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
];
/** Chromium aborts its requests with this error when a network interface appears or disappears, which other tests cause. */
export const NETWORK_CHANGED = 'net::ERR_NETWORK_CHANGED';
const LOADS_MAX = 10;
const AXE = createRequire(import.meta.url).resolve('axe-core/axe.min.js');

export const launch = (...flags: string[]): Promise<Browser> =>
  chromium.launch({ executablePath: CHROMIUM, args: [...FLAGS, ...flags] });

/** Loads a page, and retries if a network change aborts any request: a page that misses a script never renders. */
export async function load(page: Page, url: string): Promise<void> {
  for (let i = 0; i < LOADS_MAX; i++) {
    let wasAborted = false;
    const failed = (request: Request): void => {
      wasAborted ||= request.failure()?.errorText === NETWORK_CHANGED;
    };
    page.on('requestfailed', failed);
    await page.goto(url).catch((error: Error) => {
      if (!error.message.includes(NETWORK_CHANGED)) throw error;
      wasAborted = true;
    });
    page.off('requestfailed', failed);
    if (!wasAborted) return;
    // Navigate away first, because going to a URL that differs only in its fragment does not reload the page.
    await page.goto('about:blank');
  }
  throw new Error(`the network changed during all ${LOADS_MAX} attempts to load the page`);
}

interface Violation {
  readonly id: string;
  readonly nodes: readonly { readonly html: string }[];
}

/** Asserts that the page passes axe's accessibility checks and does not overflow horizontally. */
export async function expectReadable(page: Page): Promise<void> {
  // Unlike a script tag, this works under the page's content security policy.
  if (await page.evaluate('window.axe === undefined')) await page.evaluate(readFileSync(AXE, 'utf8'));
  const found = (await page.evaluate(
    `axe.run({ resultTypes: ['violations'] }).then(({ violations }) => violations)`,
  )) as Violation[];
  expect(found.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`)).toEqual([]);
  const overflow = 'document.documentElement.scrollWidth - document.documentElement.clientWidth';
  expect(await page.evaluate(overflow)).toBe(0);
}
