// One browser tab with the dashboard, under its real content security policy.

import type { Browser, Locator, Page } from 'playwright-core';
import { expectReadable, load, NETWORK_CHANGED } from './browser.js';

const DESKTOP = { width: 1_280, height: 900 };
const PHONE = { width: 360, height: 740 };

export class DashboardPage {
  readonly page: Page;
  readonly #origin: string;
  /** Script errors, policy violations, dialogs, and requests to other origins. */
  readonly problems: string[] = [];
  /** Paths of the gateway's requests, and of those that were refused for lack of permission. */
  readonly requests: string[] = [];
  readonly denied: string[] = [];

  private constructor(page: Page, origin: string) {
    this.page = page;
    this.#origin = origin;
    // Shorter than the test timeout, so that a failure names the element that was awaited.
    page.setDefaultTimeout(15_000);
    page.on('console', (message) => {
      // The browser itself logs every response with an error status.
      const text = message.text();
      if (!text.includes(NETWORK_CHANGED) && !text.startsWith('Failed to load resource')) this.problems.push(text);
    });
    page.on('pageerror', (error) => this.problems.push(error.message));
    page.on('dialog', (dialog) => {
      this.problems.push(dialog.message());
      void dialog.dismiss();
    });
    page.on('request', (request) => {
      const url = request.url();
      if (url.startsWith(`${origin}/v3/`)) this.requests.push(url.slice(`${origin}/v3/`.length));
      else if (!url.startsWith(`${origin}/`) && !/^(data|blob):/.test(url)) this.problems.push(`requests ${url}`);
    });
    page.on('response', (response) => {
      if (response.status() === 403) this.denied.push(response.url());
    });
  }

  static async open(browser: Browser, endpoint: string, url = ''): Promise<DashboardPage> {
    const tab = new DashboardPage(await browser.newPage({ viewport: DESKTOP }), `http://${endpoint}`);
    await load(tab.page, `${tab.#origin}/ui#${url}`);
    return tab;
  }

  /** Opens a URL fragment, or refreshes it if it is open, and waits until the view has loaded. */
  async go(url: string): Promise<void> {
    await this.page.locator('#view > div').waitFor({ state: 'attached' });
    await this.page.evaluate(`new Promise((done) => {
      const before = location.hash;
      addEventListener('hashchange', () => done(), { once: true });
      location.hash = ${JSON.stringify(url)};
      if (location.hash === before) dispatchEvent(new HashChangeEvent('hashchange'));
    })`);
    await this.page.locator('#view > div:not([aria-busy])').waitFor();
  }

  sees(text: string | RegExp): Promise<void> {
    return this.page.getByText(text).first().waitFor();
  }

  rows(table: string): Locator {
    return this.page.locator(`table[aria-label="${table}"] tbody tr`);
  }

  /** The texts of the cells of the first row that contains `text`. */
  async cells(table: string, text: string): Promise<string[]> {
    const row = this.rows(table).filter({ hasText: text }).first();
    await row.waitFor();
    return row.locator('td').allTextContents();
  }

  async logIn(name: string, password: string): Promise<void> {
    await this.page.getByLabel('Name', { exact: true }).fill(name);
    await this.page.getByLabel('Password').fill(password);
    await this.page.keyboard.press('Enter');
  }

  async onPhone(look: () => Promise<void>): Promise<void> {
    await this.page.setViewportSize(PHONE);
    await this.page.emulateMedia({ colorScheme: 'dark' });
    try {
      await look();
    } finally {
      await this.page.setViewportSize(DESKTOP);
      await this.page.emulateMedia({ colorScheme: 'light' });
    }
  }

  /** Checks accessibility and overflow in the light theme on a desktop, and in the dark theme on a phone. */
  async expectReadable(): Promise<void> {
    await expectReadable(this.page);
    await this.onPhone(() => expectReadable(this.page));
  }
}
