// The dispatcher of docs/guide/recipes/dispatcher.md, which a test keeps equal to this file. The demo and the benchmark run it.

import { greatCircleDistance, gridDisk, latLngToCell } from 'h3-js';
import { type Keys, type MethodContext, typed } from '../../src/client/index.js';

const SILENCE_MS = 30_000;
const OFFER_MS = 15_000;
const SEARCH_MS = 2_000;
const WAIT_MS_MAX = 300_000;
const KEEP_MS = 60_000;

export type Position = [lat: number, lng: number];
export interface Ride {
  at: Position;
  status: 'waiting' | 'offered' | 'driving' | 'finished' | 'cancelled';
  requestedMs: number;
  driver?: string | undefined;
  /** When the latest offer ends. */
  expiresMs?: number;
  /** The drivers who have had an offer. */
  asked: string[];
}
/** A driver has a cell while she is online, and a job from an offer until the end of its ride. */
export interface Driver {
  cell?: string | undefined;
  job?: { cell: string; ride: string } | undefined;
}
export interface Fare {
  ride: string;
  driver: string;
  cents: number;
}

export const cellOf = ([lat, lng]: Position): string => latLngToCell(lat, lng, 8);

const state = { cars: typed<{ at: Position; isFree: boolean }>(), rides: typed<Ride>() };
type Context = MethodContext<typeof state>;

export function cityOf(client: Keys) {
  const drivers = client.collection('drivers/', typed<Driver>());
  const fares = client.outbox.open<Fare>('fares');

  /** Gives a driver a job or takes it away, in whichever cell she is. */
  async function setJob({ tx, inCell }: Context, id: string, job: Driver['job']): Promise<void> {
    const { cell } = (await drivers.in(tx).get(id)) ?? {};
    drivers.in(tx).put(id, { cell, job });
    const car = cell && (await inCell(cell).cars.get(id));
    if (car) inCell(cell).cars.put(id, { ...car, isFree: !job });
  }

  /** Looks at copies of seven cells, and depends only on the cars that it confirms. */
  async function nearestFree({ cell, peek, inCell }: Context, ride: Ride): Promise<string | undefined> {
    const nearby = await Promise.all(
      gridDisk(cell, 1).map(async (place) =>
        [...(await peek(place)).cars.entries()]
          .filter(([id, car]) => car.isFree && !ride.asked.includes(id))
          .map(([id, car]) => ({ id, place, metres: greatCircleDistance(car.at, ride.at, 'm') })),
      ),
    );
    for (const { id, place } of nearby.flat().sort((a, b) => a.metres - b.metres))
      if ((await inCell(place).cars.get(id))?.isFree) return id;
    return undefined;
  }

  const cells = client.ownership.group('cells').service({
    state,
    methods: {
      async report({ cars, cell, tx, inCell, timers }, { id, at }: { id: string; at: Position }) {
        let isFree = cars.get(id)?.isFree;
        if (isFree === undefined) {
          const { cell: previous, job } = (await drivers.in(tx).get(id)) ?? {};
          if (previous) inCell(previous).cars.delete(id);
          drivers.in(tx).put(id, { cell, job });
          isFree = !job;
        }
        cars.put(id, { at, isFree });
        timers.set(`driver/${id}`, SILENCE_MS, this.goOffline, id);
      },
      async goOffline({ cars, tx }, id: string) {
        if (!cars.delete(id)) return; // she has moved on
        drivers.in(tx).put(id, { job: (await drivers.in(tx).get(id))?.job });
      },
      async request(context, { id, at }: { id: string; at: Position }) {
        if (context.rides.has(id)) return;
        context.rides.put(id, { at, status: 'waiting', requestedMs: context.now, asked: [] });
        await this.offer(context, id);
      },
      /** Takes back an offer that has expired, and asks the next driver. */
      async offer(context, id: string) {
        const { cell, rides, timers, now } = context;
        const ride = rides.get(id);
        if (ride?.status !== 'waiting' && ride?.status !== 'offered') return;
        if (now - ride.requestedMs > WAIT_MS_MAX) return void (await this.cancel(context, id));
        if (ride.driver) await setJob(context, ride.driver, undefined);
        const driver = await nearestFree(context, ride);
        if (driver) await setJob(context, driver, { cell, ride: id });
        const asked = driver ? [...ride.asked, driver] : ride.asked;
        rides.put(id, { ...ride, status: driver ? 'offered' : 'waiting', driver, asked, expiresMs: now + OFFER_MS });
        timers.set(`ride/${id}`, driver ? OFFER_MS : SEARCH_MS, this.offer, id);
      },
      /** Returns false if the offer has expired or the ride was cancelled. */
      accept({ rides, timers, now }, { id, driver }: { id: string; driver: string }) {
        const ride = rides.get(id);
        if (ride?.driver !== driver) return false;
        // After an outage, a late call can come before the timer.
        if (ride.status !== 'offered' || now >= (ride.expiresMs ?? 0)) return ride.status === 'driving';
        rides.put(id, { ...ride, status: 'driving' });
        timers.cancel(`ride/${id}`);
        return true;
      },
      async cancel(context, id: string): Promise<boolean> {
        const ride = context.rides.get(id);
        if (!ride || ride.status === 'finished' || ride.status === 'cancelled') return ride?.status === 'cancelled';
        if (ride.driver) await setJob(context, ride.driver, undefined);
        context.rides.put(id, { ...ride, status: 'cancelled' });
        context.timers.set(`ride/${id}`, KEEP_MS, this.forget, id);
        return true;
      },
      async finish(context, { id, driver, cents }: { id: string; driver: string; cents: number }) {
        const ride = context.rides.get(id);
        if (ride?.status !== 'driving' || ride.driver !== driver) return;
        await setJob(context, driver, undefined);
        fares.addIn(context.tx, { ride: id, driver, cents });
        context.rides.put(id, { ...ride, status: 'finished' });
        context.timers.set(`ride/${id}`, KEEP_MS, this.forget, id);
      },
      forget({ rides }, id: string) {
        const status = rides.get(id)?.status;
        if (status === 'finished' || status === 'cancelled') rides.delete(id);
      },
    },
    queries: {
      waiting: ({ rides }) => [...rides.entries()].filter(([, ride]) => ride.status === 'waiting').map(([id]) => id),
    },
  });
  return { cells, drivers, fares };
}
