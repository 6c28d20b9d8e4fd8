// What the map shows of the drivers and riders.

import { pointOf } from './city.js';
import type { CityRun } from './city-run.js';
import { type DriverView, OFFER_MS } from './drivers.js';
import type { Offer, Point, Traffic } from './page/city.js';
import type { Rider } from './riders.js';

function offersOf(riders: readonly Rider[], drivers: readonly DriverView[], nowMs: number): Offer[] {
  const places = new Map(drivers.map(({ id, at }) => [id, at]));
  return riders.flatMap(({ trip, ride, offeredMs = nowMs }) => {
    const at = ride?.driver === undefined ? undefined : places.get(ride.driver);
    const left = Math.max(0, 1 - (nowMs - offeredMs) / OFFER_MS);
    return at === undefined ? [] : [{ driver: pointOf(at), pickup: pointOf(trip.pickup), left }];
  });
}

export function trafficOf(cities: readonly CityRun[]): Traffic {
  const nowMs = performance.now();
  const views = cities.map(({ drivers, riders }) => ({ drivers: drivers.view(nowMs), waiting: riders.waiting }));
  const all = (state: DriverView['state']): DriverView[] =>
    views.flatMap(({ drivers }) => drivers.filter((driver) => driver.state === state));
  const sum = (count: (city: CityRun) => number): number => cities.reduce((total, city) => total + count(city), 0);
  return {
    free: all('free').map(({ at }) => pointOf(at)),
    silent: all('silent').map(({ at }) => pointOf(at)),
    busy: all('driving').map(({ at, to }): [Point, Point] => [pointOf(at), pointOf(to)]),
    waiting: views.flatMap(({ waiting }) => waiting.map(({ trip }) => pointOf(trip.pickup))),
    offers: views.flatMap(({ waiting, drivers }) => offersOf(waiting, drivers, nowMs)),
    offline: all('offline').length,
    expired: sum(({ riders }) => riders.expired),
    cancelled: sum(({ riders }) => riders.cancelled),
    billed: sum(({ observer }) => observer.billed),
  };
}
