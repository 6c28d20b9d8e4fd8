// Serves a web page with a live map of the cells and their leaders, the drivers and rides, the faults and each takeover.

import { readFile } from 'node:fs/promises';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { hostnameOf, isPrivate } from '../../src/server/local-pages.js';
import { outlineOf } from './city.js';
import type { Caption, Cause, City, FaultNote, Store, Takeover, Traffic } from './page/city.js';

const HOST = '127.0.0.1';
const PAGE = fileURLToPath(new URL('./page', import.meta.url));
const FILES: Readonly<Record<string, string>> = {
  '/': 'index.html',
  '/main.js': 'main.js',
  '/style.css': 'style.css',
};
const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
};
const POLICY = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:";
const FAULTS_KEPT = 30;

const eventOf = (name: string, data: object): string => `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`;

export class CityMap {
  readonly #cells: readonly string[];
  readonly #dispatchers: readonly string[];
  readonly #leaderOf: (cell: string) => string | undefined;
  readonly #viewers = new Set<ServerResponse>();
  readonly #server = createServer((request, response) => {
    const path = (request.url ?? '/').split('?')[0] as string;
    // Another site's page could read the map only through DNS rebinding, which needs a public name.
    if (!isPrivate(hostnameOf(request.headers.host ?? ''))) response.writeHead(421).end(`open the map at ${HOST}\n`);
    else if (path === '/city') this.#follow(response);
    else void this.#serve(FILES[path], response);
  });
  readonly #page: string;
  /** The cells whose leader is out of action. */
  readonly #down = new Set<string>();
  readonly #faults: FaultNote[] = [];
  #store: Store | undefined;
  captions: readonly Caption[] = [];

  /** `page` is the folder of the built page. */
  constructor(
    cells: readonly string[],
    dispatchers: readonly string[],
    leaderOf: (cell: string) => string | undefined,
    page = PAGE,
  ) {
    this.#cells = cells;
    this.#dispatchers = dispatchers;
    this.#leaderOf = leaderOf;
    this.#page = page;
  }

  /** Resolves to the URL of the page. Port 0 selects a free port. */
  async listen(port: number): Promise<string> {
    await new Promise<void>((resolve, reject) => {
      this.#server.once('error', reject);
      this.#server.listen(port, HOST, resolve);
    });
    return `http://${HOST}:${(this.#server.address() as AddressInfo).port}/`;
  }

  /** Notifies viewers that the leader of `cell` has changed or suffered a fault. */
  changed(cell: string, cause?: Cause): void {
    if (cause !== undefined && cause.tookMs === undefined) this.#down.add(cell);
    else this.#down.delete(cell);
    const takeover: Takeover = { cell, leader: this.#leaderOf(cell) ?? '', cause };
    for (const viewer of this.#viewers) viewer.write(eventOf('takeover', takeover));
  }

  /** Notifies viewers that a fault has begun or ended. */
  fault(note: FaultNote): void {
    if (this.#faults.push(note) > FAULTS_KEPT) this.#faults.shift();
    for (const viewer of this.#viewers) viewer.write(eventOf('fault', note));
  }

  /** Sends the drivers and rides. A viewer that has not read the previous ones yet misses them. */
  traffic(current: () => Traffic): void {
    const ready = [...this.#viewers].filter(({ writableNeedDrain }) => !writableNeedDrain);
    if (ready.length === 0) return;
    const event = eventOf('traffic', current());
    for (const viewer of ready) viewer.write(event);
  }

  /** Tells the connected browsers which partitions and nodes store the cells, if that has changed. */
  stores(store: Store): void {
    const event = eventOf('store', store);
    if (this.#store !== undefined && event === eventOf('store', this.#store)) return;
    this.#store = store;
    for (const viewer of this.#viewers) viewer.write(event);
  }

  async close(): Promise<void> {
    if (!this.#server.listening) return;
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.#server.closeAllConnections();
    await closed;
  }

  async #serve(file: string | undefined, response: ServerResponse): Promise<void> {
    if (file === undefined) {
      response.writeHead(404, { 'content-type': 'text/plain; charset=utf-8' }).end('404 page not found\n');
      return;
    }
    const body = await readFile(`${this.#page}/${file}`);
    const headers = { 'content-type': TYPES[extname(file)], 'content-security-policy': POLICY };
    response.writeHead(200, { ...headers, 'cache-control': 'no-cache' }).end(body);
  }

  /**
   * Streams server-sent events: the whole city first, then its changes. A browser reconnects
   * automatically if it loses the stream.
   */
  #follow(response: ServerResponse): void {
    const city: City = {
      dispatchers: this.#dispatchers,
      cells: this.#cells.map((name) => ({
        name,
        outline: outlineOf(name),
        leader: this.#leaderOf(name) ?? '',
        isDown: this.#down.has(name),
      })),
      captions: this.captions,
    };
    response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
    response.write(eventOf('city', city));
    if (this.#store !== undefined) response.write(eventOf('store', this.#store));
    for (const note of this.#faults) response.write(eventOf('fault', note));
    this.#viewers.add(response);
    response.once('close', () => this.#viewers.delete(response));
  }
}
