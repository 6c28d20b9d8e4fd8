// The workload whose keys come and go. No name is used twice, so whatever a member keeps of deleted keys and leases adds up.

import { type Client, type KeyValue, WatchCompactedError, type Watcher } from '../../../src/client/index.js';
import { Findings, outputOf } from '../../checkers/findings.js';
import type { Verdict } from '../../checkers/types.js';
import { pair } from '../../history/pair.js';
import type { History } from '../../history/types.js';
import { lastWorker, observed, operate, settled, workload } from '../../workloads/operate.js';
import type { Worker, Workload, World } from '../../workloads/types.js';
import { type Dispatcher, randomName } from './dispatcher.js';

/** Offers are keys that nobody deletes, and whose leases expire. */
const OFFERS_PREFIX = 'ride-offers/';
const OFFER_TTL_SECONDS = 2;
/** How long after healing the last events may arrive, and the last offers expire. */
const LAST_MS = 30_000;
const POLL_MS = 250;

async function waitFor(world: World, holds: () => boolean | Promise<boolean>): Promise<void> {
  for (let ms = 0; ms < LAST_MS && !(await holds()); ms += POLL_MS) await world.sleep(POLL_MS);
}

/** The work of one dispatcher in one round. */
class Shift {
  readonly #world: World;
  readonly #client: Client;
  readonly #dispatcher: Dispatcher;
  #watcher: Watcher | undefined;
  #events: KeyValue[] = [];
  /** Why the watch has ended, if it has. */
  #error: Error | undefined;

  constructor(world: World, client: Client, dispatcher: Dispatcher) {
    this.#world = world;
    this.#client = client;
    this.#dispatcher = dispatcher;
  }

  async step(worker: Worker): Promise<void> {
    const [world, client, dispatcher] = [this.#world, this.#client, this.#dispatcher];
    const { random } = world;
    if (dispatcher.pendingWrites === 0) dispatcher.plan(random);
    await operate(world, worker, 'ride', dispatcher.prefix, 'write', () => dispatcher.write(client));
    if (dispatcher.pendingWrites > 0) return;
    if (this.#error !== undefined) this.#judgeWatch(worker);
    const dice = random.float();
    if (this.#watcher === undefined || dice < 0.3) {
      await operate(world, worker, 'read', 'all', 'read', async () => {
        const listed = await dispatcher.list(client);
        this.#watcher ??= this.#watchAfter(listed.revision);
        return listed;
      });
    } else if (dice < 0.8) {
      await operate(world, worker, 'read', 'one', 'read', () => dispatcher.get(client, random));
    } else {
      const key = OFFERS_PREFIX + randomName(random);
      const offer = async (): Promise<number> =>
        (await client.kv.put(key, '', { ttlSeconds: OFFER_TTL_SECONDS })).revision;
      await operate(world, worker, 'offer', key, 'write', offer);
    }
  }

  #watchAfter(revision: number): Watcher {
    this.#dispatcher.book.forgetEvents();
    const watcher = this.#client.watch.prefix(this.#dispatcher.prefix, { startRevision: revision + 1 });
    const collect = async (): Promise<void> => {
      for await (const { events } of watcher) this.#events.push(...events.map(({ kv }) => kv as KeyValue));
    };
    collect().catch((error: Error) => {
      this.#error = error;
    });
    return watcher;
  }

  #judgeWatch({ process }: Worker): void {
    const isCompacted = this.#error instanceof WatchCompactedError;
    const failed = this.#error === undefined || isCompacted ? null : `a watch has ended: ${this.#error.message}`;
    const wrong = failed ?? this.#dispatcher.book.wrongEvents(this.#events, isCompacted) ?? null;
    observed(this.#world, process, 'watch', { events: this.#events.length, wrong });
    this.#watcher?.close();
    [this.#watcher, this.#events, this.#error] = [undefined, [], undefined];
  }

  async finish(): Promise<void> {
    const [world, client, dispatcher] = [this.#world, this.#client, this.#dispatcher];
    await settled(world, () => dispatcher.write(client));
    observed(world, lastWorker().process, 'read', await settled(world, () => dispatcher.list(client)));
    if (this.#watcher === undefined) return;
    await waitFor(world, () => this.#error !== undefined || this.#events.length >= dispatcher.book.events);
    this.#judgeWatch(lastWorker());
  }
}

async function awaitExpiry(world: World, { kv }: Client): Promise<void> {
  let left = 0;
  await waitFor(world, async () => {
    left = (await settled(world, () => kv.prefix(OFFERS_PREFIX))).kvs.length;
    return left === 0;
  });
  const wrong = `${left} offers with a TTL of ${OFFER_TTL_SECONDS} s remain after ${LAST_MS / 1_000} s`;
  observed(world, lastWorker().process, 'expiry', { wrong: left === 0 ? null : wrong });
}

function check(history: History): Verdict {
  const findings = new Findings();
  const done = pair(history).filter(({ type }) => type === 'ok');
  const all = (name: string): typeof done => done.filter(({ f }) => f === name);
  for (const operation of ['read', 'watch', 'expiry'].flatMap(all)) {
    const wrong = outputOf(operation).textOrNull('wrong');
    if (wrong !== null) findings.add(`wrong-${operation.f}`, wrong, [operation]);
  }
  return findings.verdict('rides', {
    rides: all('ride').length,
    offers: all('offer').length,
    reads: all('read').length,
    events: all('watch').reduce((sum, watch) => sum + outputOf(watch).number('events'), 0),
  });
}

/** Returns a workload for consecutive rounds on one cluster. The dispatchers' keys and leases must outlive the rounds. */
export function rides(dispatchers: readonly Dispatcher[]): Workload {
  const what = 'keys with random names and leases come and go: gets, lists and watches match a model';
  return workload('rides', what, dispatchers.length, (world, clients) => {
    const shifts = dispatchers.map((dispatcher, i) => new Shift(world, clients[i] as Client, dispatcher));
    return {
      step: (worker) => (shifts[worker.number] as Shift).step(worker),
      async finish() {
        await Promise.all([...shifts.map((shift) => shift.finish()), awaitExpiry(world, clients[0])]);
      },
      check: (history) => [check(history)],
    };
  });
}
