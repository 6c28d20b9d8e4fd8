// A system outside the store that receives the reports of dispatchers and of the sender, and checks the tokens.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';

/** From a dispatcher, without `ride` when it acquires the cell; or from the sender. */
type Report =
  | { name: string; cell: string; token: number; ride?: string }
  | { sessionOf: string }
  | { sent: string; waitedMs: number; failure?: string };

export class Sink {
  /** The newest token of each cell. */
  readonly tokens = new Map<string, number>();
  /** The dispatcher that last reported for each cell. */
  readonly owners = new Map<string, string>();
  readonly assigned = new Set<string>();
  /** The rides for which the sender got a response. */
  readonly answered: string[] = [];
  readonly problems: string[] = [];
  /** The longest wait of a ride since it was last reset. */
  waitedMsMax = 0;
  /** The sessions that dispatchers have opened. */
  sessions = 0;
  /** While a site is lost, a ride may fail or be assigned again. Tokens must still rise. */
  toleratesLoss = false;
  readonly #server = createServer(async (request, response) => {
    this.#record((await json(request)) as Report);
    response.end();
  });

  /** Resolves to the sink's URL. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  [Symbol.dispose](): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  #record(report: Report): void {
    if ('sessionOf' in report) {
      this.sessions++;
      return;
    }
    if ('sent' in report) {
      this.waitedMsMax = Math.max(this.waitedMsMax, report.waitedMs);
      if (report.failure === undefined) this.answered.push(report.sent);
      else if (!this.toleratesLoss) this.problems.push(`${report.sent} failed: ${report.failure}`);
      return;
    }
    const { name, cell, token, ride } = report;
    this.owners.set(cell, name);
    const newest = this.tokens.get(cell) ?? 0;
    if (ride === undefined ? token <= newest : token !== newest)
      this.problems.push(`${cell} has the token ${token} after ${newest}`);
    this.tokens.set(cell, Math.max(token, newest));
    if (ride === undefined) return;
    if (this.assigned.has(ride) && !this.toleratesLoss) this.problems.push(`${ride} is assigned twice`);
    this.assigned.add(ride);
  }
}
