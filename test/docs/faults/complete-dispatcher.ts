// The check of the guide's dispatcher: drivers and riders use its HTTP front, and the history must keep the page's rules.

import { expect } from 'vitest';
import { cellOf, type Driver, type Position, type Ride } from '../../../examples/dispatch/city-service.js';
import { cellKeys } from '../../support/service-keys.js';
import type { History } from './history.js';
import type { Scenario, Scene } from './scene.js';

/** They are in neighbouring cells. */
const POSITIONS: readonly Position[] = [
  [48.21, 16.37],
  [48.218, 16.37],
];
const DRIVERS = 6;
/** The programs recover, and then the last reports are 30 seconds old. */
const QUIET_MS = 70_000;

interface Value<T> {
  readonly id: string;
  readonly value: T;
}

/** The key that equals the prefix of a collection is not a value. */
const valuesAt = <T>(history: History, revision?: number): Value<T>[] =>
  [...history.at(revision)].flatMap(([id, { value }]) => (id === '' ? [] : [{ id, value: JSON.parse(value ?? '') }]));

/** Returns a function that lists the values of a collection in all cells at a revision. */
function inAllCells<T>(history: History, name: string): (revision?: number) => (Value<T> & { cell: string })[] {
  const cells = POSITIONS.map(cellOf).map(
    (cell) => [cell, history.under(`${cellKeys('cells', cell).state}${name}/`)] as const,
  );
  return (revision) => cells.flatMap(([cell, one]) => valuesAt<T>(one, revision).map((value) => ({ ...value, cell })));
}

/** At every revision, a driver is in the one cell and has the one ride that her record names. */
function checkDrivers(history: History): void {
  const drivers = history.under('drivers/');
  const [carsAt, ridesAt] = [inAllCells<{ isFree: boolean }>(history, 'cars'), inAllCells<Ride>(history, 'rides')];
  const changes = history.changes.filter(({ key }) => /^drivers\/|\/state\//.test(key));
  expect(
    changes.filter(({ key }) => key.includes('/cars/')),
    'the changes of cars',
  ).not.toEqual([]);
  for (const revision of new Set(changes.map((change) => change.revision))) {
    const records = valuesAt<Driver>(drivers, revision);
    const cars = carsAt(revision).map(({ id, cell, value }) => [id, cell, value.isFree]);
    const online = records.flatMap(({ id, value: { cell, job } }) => (cell ? [[id, cell, !job]] : []));
    expect(cars.sort(), `the cars at revision ${revision}`).toEqual(online.sort());
    const rides = ridesAt(revision)
      .filter(({ value }) => value.status === 'offered' || value.status === 'driving')
      .map(({ id, cell, value }) => [value.driver, cell, id]);
    const jobs = records.flatMap(({ id, value: { job } }) => (job ? [[id, job.cell, job.ride]] : []));
    expect(rides.sort(), `the rides at revision ${revision}`).toEqual(jobs.sort());
  }
}

/** Each acknowledged request has made a ride, and each finished ride has one invoice. */
function checkRides(history: History, acknowledged: readonly string[]): void {
  const puts = history.changes.flatMap(({ key, value }) => {
    const [, id] = /\/state\/rides\/(.+)/.exec(key) ?? [];
    return id === undefined || value === undefined ? [] : [{ id, ride: JSON.parse(value) as Ride }];
  });
  expect(puts.map(({ id }) => id)).toEqual(expect.arrayContaining([...acknowledged]));
  const finished = puts.filter(({ ride }) => ride.status === 'finished').map(({ id }) => id);
  const invoices = history.under('invoices/').changes.map(({ key }) => key);
  expect(finished, 'the finished rides').not.toEqual([]);
  expect(invoices.sort(), 'the invoices').toEqual([...new Set(finished)].sort());
}

/** Resolves to whether some process has answered with a success. */
async function post(scene: Scene, path: string, query: Record<string, string | number>): Promise<boolean> {
  const search = Object.entries(query).map(([name, value]) => `${name}=${value}`);
  const url = `http://app:${scene.pick(scene.alive)?.pid ?? 1}/${path}?${search.join('&')}`;
  const sent = scene.http.fetch(scene.cluster.machine('test').runtime(), url, { method: 'POST' });
  const status = await sent.then((response) => response.status).catch(() => undefined);
  if (status !== undefined && status !== 200 && status !== 503) scene.report(`${url} has the status ${status}`);
  return status === 200;
}

export const completeDispatcher: Scenario = {
  program: 'docs/guide/recipes/dispatcher.md#the-http-front',
  async run(scene) {
    const { history, random } = scene;
    const acknowledged: string[] = [];
    const place = (number: number) => {
      const [lat, lng] = POSITIONS.at(number % POSITIONS.length) as Position;
      return { lat, lng };
    };
    const rides = () => inAllCells<Ride>(history, 'rides')();
    /** Acts on a random ride as the history has last shown it, which may be outdated. */
    const act = async (path: string, ...statuses: Ride['status'][]): Promise<void> => {
      const ride = scene.pick(rides().filter(({ value }) => statuses.includes(value.status)));
      if (ride) await post(scene, path, { id: ride.id, cell: ride.cell, driver: ride.value.driver ?? '', cents: 950 });
    };
    scene.supervise({ next: () => {} });
    scene.drive(600, () => post(scene, 'report', { id: `driver-${random.below(DRIVERS)}`, ...place(random.below(2)) }));
    scene.drive(2_000, async (number) => {
      // A rider may ask again.
      const ride = Math.max(0, number - random.below(2));
      if (await post(scene, 'request', { id: ride, ...place(ride) })) acknowledged.push(String(ride));
    });
    scene.drive(1_500, () => act('accept', 'offered'));
    scene.drive(1_000, () => act('finish', 'driving'));
    scene.drive(6_000, () => act('cancel', 'waiting', 'offered', 'driving'));
    await scene.recovery(QUIET_MS);
    expect(inAllCells(history, 'cars')(), 'the silent drivers who are online').toEqual([]);
    expect(
      rides().filter(({ value }) => value.status === 'offered'),
      'the offers that have not expired',
    ).toEqual([]);
    checkDrivers(history);
    checkRides(history, acknowledged);
  },
};
