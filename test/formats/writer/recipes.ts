// Writes the keys of a program that uses the recipes, and crashes together with its member.

import { mock } from 'node:test';
import type { Client, Session } from '../../../src/client/index.js';
import { LONG_WAIT, until } from '../../support/harness/wait.js';
import { connect, Fixture } from '../fixture.js';
import { cityOf, continueRecipes, type ExpectedRecipes, RECIPES_MEMBER, tripsOf, WEEK_MS } from '../recipes.js';
import type { Release } from '../release.js';
import { freeze } from './archive.js';
import { releaseOf } from './earlier-release.js';

/** The tests wait this long for the crashed program's claims to end. */
const SESSION_SECONDS = 5;
/** The longest delay, of over 30 years. */
const DISTANT_MS = 1e12;

const ignore = (): void => {};
const forever = (): Promise<never> => new Promise(ignore);

/** Runs `action` with a wall clock of the past, so that what it schedules is due when a test runs. */
async function longAgo(action: () => Promise<unknown>): Promise<void> {
  mock.timers.enable({ apis: ['Date'], now: Date.parse('2020-01-01') });
  await action().finally(() => mock.timers.reset());
}

/** Returns the calls of the steps. Three sagas hang in a step, and one has not begun. */
async function startSagas(client: Client): Promise<string[]> {
  const calls: string[] = [];
  const failing = ['stuck confirm', 'stuck undo-charge', 'compensating confirm'];
  const hanging = ['running charge', 'compensating undo-charge'];
  const trips = tripsOf(client, calls, (call) => {
    if (failing.includes(call)) throw new Error(`${call} has failed`);
    return hanging.includes(call) ? forever() : undefined;
  });
  const session = (): Promise<Session> => client.lease.session(SESSION_SECONDS);
  trips.worker({ concurrency: 3, session, timeoutMs: LONG_WAIT.timeout, onError: ignore });
  for (const id of ['completed', 'stuck', 'forgotten', 'again']) {
    await trips.start(id, { seats: 1 });
    await trips.wait(id);
  }
  for (const id of ['forgotten', 'again']) await trips.forget(id);
  calls.splice(0, calls.length, ...calls.filter((call) => !/^(forgotten|again) /.test(call)));
  hanging.push('again charge');
  for (const id of ['running', 'compensating', 'again']) await trips.start(id, { seats: 2 });
  await until('the hanging steps', () => hanging.every((step) => calls.some((call) => call.startsWith(`${step} `))));
  await trips.start('waiting', { seats: 3 });
  return calls;
}

async function startJobs(client: Client, session: Session): Promise<void> {
  const jobs = client.queue.open<string>('jobs');
  const claimed = async (value: string) => {
    await jobs.enqueue(value, { id: value });
    return jobs.claim(session);
  };
  await (await claimed('done')).ack();
  await (await claimed('dead')).fail(new Error('a bad job'), { retry: false });
  await claimed('claimed');
  await jobs.enqueue('waiting', { id: 'waiting' });
  await jobs.enqueue('without an ID');
  await jobs.enqueue('distant', { delayMs: DISTANT_MS });
  await longAgo(() => jobs.enqueue('due', { delayMs: WEEK_MS }));
}

/** Leaves a weekly job that is due. The deletion stands for the end of its ID's lease, after 24 hours. */
async function startRecurringJob(client: Client): Promise<void> {
  await longAgo(() => client.queue.open<number>('reports').enqueue(7, { id: 'weekly', delayMs: WEEK_MS }));
  await client.kv.delete('reports/ids/weekly');
}

async function startOutbox(client: Client): Promise<void> {
  const events = client.outbox.open<string>('events');
  await client.atomically((tx) => events.addIn(tx, 'delivered'));
  const worker = events.worker(ignore);
  await until('the delivery', async () => (await events.count()) === 0);
  await worker.close();
  await client.atomically((tx) => {
    for (const value of ['first', 'second']) events.addIn(tx, value);
  });
  await client.atomically((tx) => events.addIn(tx, 'third'));
}

async function startCounters({ counter }: Client): Promise<void> {
  await counter.open('seats').add(41);
  await counter.sequence('numbers').next();
  for (const delta of [5, 7]) {
    const visits = counter.mergeable('visits');
    visits.add(delta);
    await visits.flush();
  }
}

async function startOwnership(client: Client): Promise<void> {
  const zones = client.ownership.group('zones');
  await zones.add(['north', { id: 'south', weight: 3 }]);
  const session = (): Promise<Session> => client.lease.session(SESSION_SECONDS);
  await zones.join({ name: 'crashed', session, onError: ignore }, forever);
  await until('the owners', async () => (await zones.ownerOf('north')) && (await zones.ownerOf('south')));
}

/** Leaves one call of the library waiting, and one of another language. */
async function startService(release: Release, client: Client): Promise<void> {
  const city = cityOf(release, client);
  const north = city.at('north');
  const worker = await city.serve();
  for (const driver of ['zoe', 'ada', 'max', 'bo', 'eve']) await north.add(driver);
  await north.ride('r1', { id: 'answered' });
  await worker.close();
  north.ride('r2', { id: 'waiting', timeoutMs: LONG_WAIT.timeout }).catch(ignore);
  await until('the call', () => client.kv.get('city/north/owner/calls/ride/waiting'));
  await client.kv.put('city/north/owner/calls/ride/foreign', '{"input":"r3"}');
}

export async function writeRecipes(name: string, commit: string): Promise<void> {
  const release = await releaseOf(commit);
  await using fixture = new Fixture();
  const client = connect(release, await fixture.start(release, [RECIPES_MEMBER]));
  await client.collection('fares/').put('day', { cents: 300 });
  await client.collection('fares/').put('night é', { cents: 450 });
  await startCounters(client);
  await startOutbox(client);
  await startRecurringJob(client);
  await startService(release, client);
  await startOwnership(client);
  await startJobs(client, await client.lease.session(SESSION_SECONDS));
  const earlierSteps = await startSagas(client);
  await fixture.kill();
  client.close();
  await freeze(fixture, name, async (copy): Promise<ExpectedRecipes> => {
    using next = connect(release, await copy.start(release, [RECIPES_MEMBER]));
    return { earlierSteps, results: await continueRecipes(release, next) };
  });
}
