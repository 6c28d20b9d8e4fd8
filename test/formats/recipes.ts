// A program that uses the recipes. An earlier release has run its first half, in writer/recipes.ts. This file has the
// second half, which that release and this one must run with the same results.

import type { Client, Session } from '../../src/client/index.js';
import { until } from '../support/harness/wait.js';
import type { Release } from './release.js';

export const RECIPES_MEMBER = 'n1';
export const WEEK_MS = 7 * 24 * 60 * 60 * 1_000;

/** The `expected.json` of a fixture with recipes. */
export interface ExpectedRecipes {
  /** The calls of saga steps before the crash, each with its idempotency key. */
  readonly earlierSteps: readonly string[];
  readonly results: Results;
}

type Results = Awaited<ReturnType<typeof continueRecipes>>;

/** Every call of a step or a compensation is added to `calls`, and then passed to `act`, which may fail or hang. */
export function tripsOf(client: Client, calls: string[], act: (call: string) => unknown = () => {}) {
  const action =
    (name: string) =>
    async ({ id, idempotencyKey }: { readonly id: string; readonly idempotencyKey: string }): Promise<string> => {
      calls.push(`${id} ${name} ${idempotencyKey}`);
      await act(`${id} ${name}`);
      return `${name} of ${id}`;
    };
  const steps = ['reserve', 'charge', 'confirm'].map((name) => ({
    name,
    run: action(name),
    compensate: action(`undo-${name}`),
    compensateOnFailure: false,
  }));
  return client.saga.define<{ seats: number }>('trips', steps, { attemptsMax: 2, retryDelayMs: 1 });
}

export function cityOf({ library: { typed } }: Release, client: Client) {
  return client.ownership.group('city').service({
    state: { free: typed<{ driver: string }>() },
    stored: { rides: typed<string>() },
    methods: {
      add: ({ free }, driver: string) => free.put(driver, { driver }),
      list: ({ free }) => [...free.values()].map(({ driver }) => driver),
      driverOf: ({ rides }, ride: string) => rides.get(ride),
      ride({ free, rides }, ride: string) {
        const [{ driver } = { driver: 'nobody' }] = free.values();
        free.delete(driver);
        rides.put(ride, driver);
        return driver;
      },
    },
  });
}

async function continueSagas(client: Client) {
  const calls: string[] = [];
  const trips = tripsOf(client, calls);
  const statuses = async (): Promise<string[]> => {
    const all: string[] = [];
    for await (const { id, state, step, input, results, error } of trips.list())
      all.push(JSON.stringify({ id, state, step, input, results, error }));
    return all;
  };
  const before = await statuses();
  const retried = await trips.retry('stuck');
  const started = [await trips.start('completed', { seats: 0 }), await trips.start('forgotten', { seats: 9 })];
  await using _worker = trips.worker({ concurrency: 4 });
  for await (const { id } of trips.list()) await trips.wait(id);
  // The suffix of a new run is a revision, which differs between starts of the cluster.
  const comparable = calls.map((call) => call.replace(/^(forgotten .*\/)\d+$/, '$1REVISION')).sort();
  return { before, retried, started, calls: comparable, after: await statuses() };
}

async function continueJobs(client: Client, session: Session) {
  const jobs = client.queue.open<string>('jobs');
  const idOfRepeated = await jobs.enqueue('repeated', { id: 'waiting' });
  await jobs.enqueue('repeated', { id: 'done' });
  const dead: string[] = [];
  for await (const { id, value } of jobs.deadLetters()) dead.push(`${id} ${value} ${await jobs.requeue(id)}`);
  const ran: string[] = [];
  // The job of the crashed worker is ready again once its session has expired.
  while (ran.length < 5) {
    const job = await jobs.claim(session);
    ran.push(`${job.id} ${job.value} attempt ${job.attempt}`);
    await job.ack();
  }
  await jobs.enqueue('repeated', { id: 'waiting' });
  const { ready, delayed, dead: deadAfter } = await jobs.counts();
  return { idOfRepeated, dead, ran: ran.sort(), left: { ready, delayed, dead: deadAfter } };
}

/** Its handler adds the successor under the job's own ID. */
async function continueRecurringJob(client: Client, session: Session) {
  const reports = client.queue.open<number>('reports');
  const job = await reports.claim(session);
  await reports.enqueue(job.value + 1, { id: 'weekly', delayMs: WEEK_MS });
  await job.ack();
  const { ready, delayed } = await reports.counts();
  return { week: job.value, ready, delayed };
}

async function continueOutbox(client: Client) {
  const events = client.outbox.open<string>('events');
  await client.atomically((tx) => events.addIn(tx, 'new'));
  const delivered: string[] = [];
  await using _worker = events.worker(
    ({ id, value }) => void delivered.push(value === 'new' ? value : `${id} ${value}`),
  );
  await until('the new message', () => delivered.includes('new'));
  return delivered;
}

async function continueCounters({ counter }: Client) {
  const visits = counter.mergeable('visits');
  visits.add(1);
  const merged = await visits.flush();
  await visits.close();
  return { seats: await counter.open('seats').add(1), next: await counter.sequence('numbers').next(), merged };
}

async function continueOwnership(client: Client) {
  const zones = client.ownership.group('zones');
  const resources = (await zones.resources()).map(({ id, weight }) => `${id} ${weight}`);
  const owned = new Set<string>();
  const member = await zones.join(
    { name: 'new', session: () => client.lease.session() },
    ({ id }) => void owned.add(id),
  );
  await until('all resources', () => owned.size === resources.length);
  await member.leave();
  return { resources, owned: [...owned].sort() };
}

async function continueService(release: Release, client: Client) {
  const city = cityOf(release, client);
  const north = city.at('north');
  await using _worker = await city.serve();
  // Only the stored calls can assign these rides.
  const waited = [];
  for (const ride of ['r2', 'r3']) waited.push(await until(ride, () => north.driverOf(ride)));
  const repeated = [await north.ride('r1', { id: 'answered' }), await north.ride('r2', { id: 'waiting' })];
  return { waited, repeated, first: await north.driverOf('r1'), free: await north.list() };
}

async function continueCollection(client: Client) {
  const fares = client.collection<{ cents: number }>('fares/');
  await fares.put('weekend', { cents: 500 });
  return Promise.all(['day', 'night é', 'weekend'].map((id) => fares.get(id)));
}

export async function continueRecipes(release: Release, client: Client) {
  await using session = await client.lease.session();
  return {
    service: await continueService(release, client),
    sagas: await continueSagas(client),
    jobs: await continueJobs(client, session),
    recurringJob: await continueRecurringJob(client, session),
    outbox: await continueOutbox(client),
    counters: await continueCounters(client),
    ownership: await continueOwnership(client),
    collection: await continueCollection(client),
  };
}
