// The balance under few requests, in the second minute after the peak of a Zipf load has jumped to other cells.

import { sleep } from '../../../test/support/harness/wait.js';
import { zipf } from '../ownership-scenarios.js';
import { cellIds, type Figures, type Fleet } from './fleet.js';

/** The hottest cell has 1.15 times a worker's mean load, so the target applies to every worker, and leaves little margin. */
const LOAD = { cells: 600, skew: 1, rate: 200 };
const [HOSTS, WORKERS_PER_HOST] = [2, 4];
const MEAN_RATE = LOAD.rate / (HOSTS * WORKERS_PER_HOST);
const MINUTE_MS = 60_000;
const SAMPLE_MS = 1_000;

class Totals {
  readonly #byWorker = new Map<string, number>();

  add(worker: string, amount: number): void {
    this.#byWorker.set(worker, (this.#byWorker.get(worker) ?? 0) + amount);
  }

  get largest(): number {
    return Math.max(...this.#byWorker.values());
  }

  get sum(): number {
    return [...this.#byWorker.values()].reduce((sum, one) => sum + one, 0);
  }
}

export async function measureJump(fleet: Fleet): Promise<Figures> {
  const ids = cellIds(LOAD.cells);
  const workersOf = (host: number) => Array.from({ length: WORKERS_PER_HOST }, (_, i) => ({ name: `w${host}-${i}` }));
  await Promise.all(Array.from({ length: HOSTS }, (_, host) => fleet.host().join(...workersOf(host))));
  await fleet.group.add(ids);
  await fleet.rest(LOAD.cells, 0);
  let rates = zipf(LOAD, 0);
  const pick = (): string => {
    let left = Math.random() * LOAD.rate;
    const isDrawn = (rate: number): boolean => {
      left -= rate;
      return left < 0;
    };
    return ids.at(rates.findIndex(isDrawn)) as string;
  };
  /** Uses the expected rates of each worker's cells, because the requests of one second vary too much by chance. */
  const worstOfMinute = async (): Promise<number> => {
    let worst = 0;
    for (const endMs = performance.now() + MINUTE_MS; performance.now() < endMs; await sleep(SAMPLE_MS)) {
      const demand = new Totals();
      for (const [i, id] of ids.entries()) {
        const owner = fleet.router.directory.lookup(id);
        if (owner !== undefined) demand.add(owner.name, rates[i] as number);
      }
      worst = Math.max(worst, demand.largest / MEAN_RATE);
    }
    return worst;
  };
  let served = new Totals();
  const done = new AbortController();
  const load = fleet.load(LOAD.rate, pick, done.signal, ({ name }) => served.add(name, 1));
  // The workers' averages span 100 s.
  await sleep(2 * MINUTE_MS);
  rates = zipf(LOAD, Math.random() / 2 + 0.25);
  const first = await worstOfMinute();
  served = new Totals();
  const second = await worstOfMinute();
  done.abort();
  await load;
  return {
    'requests per second in the second minute': served.sum / (MINUTE_MS / 1_000),
    'busiest worker / mean, worst second of the first minute after a jump': first,
    'busiest worker / mean, worst second of the second minute': second,
    'busiest worker / mean, by the requests served in the second minute':
      (served.largest * HOSTS * WORKERS_PER_HOST) / served.sum,
  };
}
