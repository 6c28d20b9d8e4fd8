// The checks of the guides to counters, queues, the outbox, sagas, the registry and regions.

import { expect } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { Code, type QueueCounts, RpcError, textOf } from '../../../src/client/index.js';
import type { Variables } from './program.js';
import { finishesAgain, inRounds, type Round, writesOnce } from './rounds.js';
import type { Scenario } from './scene.js';
import type { SimProcess } from './sim-process.js';

const RECIPES = 'docs/guide/recipes';

const jobsIn = ({ ready, delayed, active, dead }: QueueCounts): number => ready + delayed + active + dead;

/** The lines of a round, as they would be printed. */
const printed = ({ lines }: Round): string[] => lines.map((line) => line.join(' '));

/** Sends SIGTERM half a second after the program has begun to wait for it. */
async function terminatedSoon(_: unknown, process: SimProcess): Promise<Variables> {
  process.events.once('newListener', () => process.timers.after(500, () => process.events.emit('SIGTERM')));
  return {};
}

async function checkSaga(round: Round): Promise<void> {
  const { history, keys, finished } = round;
  const charges = new Set(printed(round).filter((line) => line.startsWith('charging')));
  const isRefunded = printed(round).some((line) => line.startsWith('refunding'));
  const state = (await keys.saga.open('billing').status('t7'))?.state;
  expect(charges.size, 'the idempotency keys of the charge').toBeLessThanOrEqual(1);
  for (const { lines } of finished) expect(lines.flat()).toContain(state);
  expect(history.of('invoices/t7').map(({ value }) => value)).toEqual(state === 'completed' ? ['1250'] : []);
  if (state === 'completed') expect([charges.size, isRefunded]).toEqual([1, false]);
  if (state === 'compensated' && charges.size > 0) expect(isRefunded, 'the charge is refunded').toBe(true);
}

const COUNTERS: readonly Scenario[] = [
  inRounds(`${RECIPES}/counters.md#counter`, {
    check({ history, finished, lines }) {
      const values = history.of('shuttle/seats').map(({ value }) => value);
      expect(values).toEqual(['3', '1'].slice(0, finished.length > 0 ? 2 : values.length));
      expect(lines).toEqual(finished.map(() => [1, 'seat left']));
    },
  }),
  inRounds(`${RECIPES}/counters.md#atomic-add`, {
    size: 3,
    check: writesOnce({ 'fares/t1': 'paid', 'credit/ada': '-12', revenue: '12' }),
  }),
  inRounds(`${RECIPES}/counters.md#sequence`, {
    size: Number.POSITIVE_INFINITY,
    check({ history, lines }) {
      expect(lines.flat()).toEqual([...new Set(lines.flat())]);
      expect(Math.max(...lines.flat())).toBeLessThanOrEqual(Number(history.at().get('trips/last-number')?.value));
    },
  }),
  inRounds(`${RECIPES}/counters.md#rate-limiter`, {
    size: Number.POSITIVE_INFINITY,
    machines: 3,
    check({ history, lines, finished }, scene) {
      const changes = history.of('limits/sms');
      const windows = changes.filter((_, i) => changes[i + 1]?.value === undefined).flatMap(({ value }) => value ?? []);
      expect(windows.length).toBeLessThanOrEqual(scene.nowMs / 10_000);
      expect(Math.max(...windows.map(Number))).toBeLessThanOrEqual(100);
      expect(lines.length + 5 * finished.length).toBeLessThanOrEqual(
        windows.reduce((sum, used) => sum + Number(used), 0),
      );
    },
  }),
  inRounds(`${RECIPES}/counters.md#mergeable-counter`, {
    size: 4,
    async check({ keys, finished, processes }) {
      await using counter = keys.counter.mergeable('drivers/available');
      expect(await counter.flush()).toBeGreaterThanOrEqual(finished.length);
      expect(counter.value).toBeLessThanOrEqual(processes.length);
    },
  }),
];

const QUEUES: readonly Scenario[] = [
  inRounds('docs/reference/queues.md#work-under-your-own-session', {
    async check(round) {
      const sent = new Set(printed(round).map((line) => line.split(',')[0]));
      const left = jobsIn(await round.keys.queue.open('mails').counts());
      expect(left).toBeLessThanOrEqual(2);
      if (sent.size > 0) expect(sent.size + left, 'no job is lost').toBeGreaterThanOrEqual(2);
    },
  }),
  inRounds('docs/reference/queues.md#failing-for-good', {
    async check(round) {
      const invoices = round.keys.queue.open('invoices');
      const [sent, counts] = [printed(round).length, await invoices.counts()];
      expect(await Array.fromAsync(invoices.deadLetters()), 'a valid address never fails for good').toEqual([]);
      if (round.finished.length > 0) expect(sent + jobsIn(counts), 'no job is lost').toBeGreaterThanOrEqual(1);
    },
  }),
  {
    program: `${RECIPES}/queue.md#work-queue`,
    async run(scene) {
      const queue = scene.client.queue.open<{ trip: string }>('receipts');
      const enqueued = ['t1'];
      scene.supervise({ given: (process) => ({ client: process.client() }), next: () => {} });
      scene.drive(1_000, (number) => queue.enqueue({ trip: `#${number}` }).then(() => enqueued.push(`#${number}`)));
      await scene.recovery();
      const handled = scene.processes.flatMap(({ lines }) => lines.flat());
      for await (const { value } of queue.deadLetters()) handled.push(value?.trip);
      expect(enqueued.filter((trip) => !handled.includes(trip))).toEqual([]);
      expect(await queue.counts()).toMatchObject({ ready: 0, delayed: 0, active: 0 });
      const own = scene.history.changes.filter(({ value }) => value === '{"trip":"t1"}');
      expect(own, 'the jobs with the ID that every process enqueues').toHaveLength(1);
      const working = scene.processes.filter(({ lines }) => lines.length > 0);
      expect(working.flatMap(({ error }) => error ?? [])).toEqual([]);
    },
  },
  inRounds(`${RECIPES}/queue.md#acknowledging-in-your-transaction`, {
    size: 4,
    given: terminatedSoon,
    async check({ history, keys }, scene) {
      const paid = Number(history.at().get('balances/ada')?.value ?? 0) / 12;
      expect(paid + jobsIn(await keys.queue.open('payouts').counts())).toBe(history.of('trips/t1').length);
      expect(
        scene.history.changes.some(({ key }) => key.endsWith('balances/ada')),
        'a worker pays',
      ).toBe(true);
    },
  }),
  inRounds(`${RECIPES}/outbox.md#outbox`, {
    size: 4,
    given: terminatedSoon,
    async check({ history, keys, lines }, scene) {
      const prefix = 'trip-events/messages/';
      const added = history.changes.filter(({ key, value }) => key.startsWith(prefix) && value !== undefined);
      const published = new Set(lines.map(([, id]) => prefix + id));
      expect(added.map(({ revision }) => revision)).toEqual(history.of('trips/t7').map(({ revision }) => revision));
      expect(published).toEqual(new Set(added.slice(0, published.size).map(({ key }) => key)));
      const left = await keys.outbox.open('trip-events').count();
      expect(published.size + left, 'no message is lost').toBeGreaterThanOrEqual(added.length);
      expect(
        scene.processes.some((process) => process.lines.length > 0),
        'a worker publishes',
      ).toBe(true);
    },
  }),
  inRounds(`${RECIPES}/outbox.md#sagas`, {
    size: 2,
    // The payment service charges the rider, and its response gets lost.
    async given(_, process, { faults }) {
      process.onLine = () => {
        const isCharge = String(process.lines.at(-1)).startsWith('charging');
        if (isCharge && faults.losesResponse()) throw new RpcError(Code.deadlineExceeded, 'no response');
      };
      return {};
    },
    check: checkSaga,
  }),
];

export const RECIPE_GUIDES: readonly Scenario[] = [
  ...COUNTERS,
  ...QUEUES,
  inRounds(`${RECIPES}/registry.md#service-registry`, {
    check({ history, finished }) {
      expect(history.at().size, 'no instance stays listed').toBe(0);
      if (finished.length > 0) expect(history.of('pricing/pod-7').at(-2)?.value).toContain('"draining":true');
    },
  }),
  inRounds(`${RECIPES}/ownership.md#balancing-by-load`, {
    async check({ keys, finished }) {
      const { workers, resources } = await keys.ownership.group('shards').status();
      expect(workers).toEqual([]);
      if (finished.length > 0) expect(resources).toMatchObject([{ id: 'centre', weight: 5, owner: undefined }]);
    },
  }),
  inRounds('docs/guide/regions.md#data-residency-in-one-cluster', {
    check({ history, finished }) {
      const values = history.of('cells/vienna/dispatcher').map(({ value }) => value);
      if (finished.length > 0 || values.length > 0) expect(values).toEqual(['north', undefined]);
    },
  }),
  {
    program: 'docs/guide/regions.md#one-cluster-per-region',
    async run(scene) {
      const us = new SimCluster(scene.cluster, 1);
      await us.start('s1');
      scene.regions.set('us', ['s1:2379']);
      scene.supervise({ next: () => {} });
      await finishesAgain(scene);
      const { kvs } = await us.client('test').kv.prefix('');
      expect(kvs.map(({ key }) => textOf(key))).toEqual(['boston/rides/7']);
      expect(kvs[0]?.version).toBeGreaterThanOrEqual(scene.processes.filter(({ hasFinished }) => hasFinished).length);
      expect(scene.history.under('boston/').changes).toEqual([]);
      const { resources } = await scene.client.ownership.group('vienna/cells').status();
      expect(resources.map(({ id }) => id)).toEqual(['c1', 'c2']);
    },
  },
];
