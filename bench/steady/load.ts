// A light load that never ends and leaves a constant number of keys: what one dispatcher does all day.

import { setTimeout as sleep } from 'node:timers/promises';
import { Client, typed } from '../../src/client/index.js';

const BEAT_MS = 500;
const VALUE = 'x'.repeat(500);
/** A new key is deleted after this many beats. */
const KEY_BEATS = 50;
const TTL_SECONDS = 5;
const CELLS = 10;
const FIRST_CALL_MS = 120_000;

/** Starts `count` operations together in each interval. The next round waits for them. */
interface Activity {
  readonly intervalMs: number;
  readonly count: number;
  run(round: number, index: number): Promise<unknown>;
}

/** A client that connects, caches a prefix, takes a lock and leaves. Every second one lets its session expire. */
async function visit(endpoints: string[], round: number): Promise<void> {
  const client = new Client({ endpoints });
  try {
    const session = await client.lease.session(TTL_SECONDS);
    const cache = await client.cache(`keys/${2 * round}/`);
    const lock = await client.lock.acquire(`locks/${round}`, session);
    await lock.release();
    cache.close();
    if (round % 2 === 1) await session.close();
  } finally {
    client.close();
  }
}

async function scrape(endpoint: string): Promise<void> {
  const response = await fetch(`http://${endpoint}/metrics`);
  await response.arrayBuffer();
  if (!response.ok) throw new Error(`/metrics has the status ${response.status}`);
}

export class SteadyLoad {
  operations = 0;
  failures = 0;
  readonly #messages = new Set<string>();
  readonly #onNewFailure: (message: string) => void;
  readonly #endpoints: string[];
  readonly #client: Client;
  readonly #loops: Promise<void>[] = [];
  readonly #workers: AsyncDisposable[] = [];
  #isStopped = false;

  /** `onNewFailure` gets the first failure of each kind. */
  constructor(endpoints: string[], onNewFailure: (message: string) => void) {
    this.#onNewFailure = onNewFailure;
    this.#endpoints = endpoints;
    this.#client = new Client({ endpoints });
  }

  async start(): Promise<void> {
    const [client, endpoints, onError] = [this.#client, this.#endpoints, this.#fail];
    const jobs = client.queue.open('jobs');
    const moves = client.outbox.open('moves');
    const cells = client.ownership.group('cells').service({
      state: { seenAt: typed<number>() },
      methods: {
        report({ seenAt, tx }, driver: string): void {
          seenAt.put(driver, Date.now());
          moves.addIn(tx, driver);
        },
      },
    });
    this.#workers.push(
      await cells.serve({ onError }),
      await jobs.worker(() => {}, { concurrency: 8, onError }),
      await moves.worker(() => {}, { onError }),
    );
    // Assigning a cell takes many round trips, which is not part of the steady load.
    const firstCall = (i: number) => cells.at(`cell-${i}`).report('driver-0', { timeoutMs: FIRST_CALL_MS });
    await Promise.all(Array.from({ length: CELLS }, (_, i) => firstCall(i)));
    const eachBeat = (count: number, run: Activity['run']): Activity => ({ intervalMs: BEAT_MS, count, run });
    const activities: Activity[] = [
      eachBeat(40, (round, i) => client.kv.put(`keys/${round}/${i}`, VALUE)),
      eachBeat(40, (round, i) => client.kv.delete(`keys/${round - KEY_BEATS}/${i}`)),
      eachBeat(20, (round, i) => cells.at(`cell-${round % CELLS}`).report(`driver-${i}`)),
      eachBeat(10, (_, i) => jobs.enqueue({ i })),
      eachBeat(1, (round) => client.kv.put(`expiring/${round}`, 'x', { ttlSeconds: TTL_SECONDS })),
      { intervalMs: 1_000, count: 1, run: (round) => visit(endpoints, round) },
      { intervalMs: 5_000, count: 1, run: (round) => scrape(endpoints[round % endpoints.length] as string) },
    ];
    this.#loops.push(...activities.map((activity) => this.#repeat(activity)));
  }

  async #repeat({ intervalMs, count, run }: Activity): Promise<void> {
    for (let round = 0; !this.#isStopped; round++) {
      const operations = Array.from({ length: count }, (_, i) => run(round, i).then(this.#succeed, this.#fail));
      await Promise.all([sleep(intervalMs), ...operations]);
    }
  }

  readonly #succeed = (): void => {
    this.operations++;
  };

  readonly #fail = (error: unknown): void => {
    this.failures++;
    // Names and IDs are quoted.
    const kind = String(error).replace(/"[^"]*"/g, '');
    if (!this.#messages.has(kind)) this.#onNewFailure(String(error));
    this.#messages.add(kind);
  };

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
    await Promise.allSettled(this.#workers.map((worker) => worker[Symbol.asyncDispose]()));
    this.#client.close();
  }
}
