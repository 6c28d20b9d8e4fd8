// The versions of one service. The second renames `expire` to `settle`, and counts metres instead of kilometres in its inputs and
// values, which also get a field. The third no longer declares how to convert them.

import { isDeepStrictEqual } from 'node:util';
import type { CallOptions, Keys, Schema, StmAttempt } from '../../../../src/client/index.js';
import { GROUP } from '../services/keys.js';

type FormerTrip = { readonly km: number };
export type Trip = { readonly metres: number; readonly isUrgent: boolean };

/** It accepts the objects that have exactly these fields, with these types. */
function schemaOf<T>(types: Record<keyof T, 'number' | 'boolean'>): Schema<T> {
  const fits = (value: unknown): boolean =>
    isDeepStrictEqual(Object.fromEntries(Object.entries(value ?? {}).map(([name, one]) => [name, typeof one])), types);
  const issues = [{ message: `expected ${JSON.stringify(types)}` }];
  return { '~standard': { validate: (value) => (fits(value) ? { value: value as T } : { issues }) } };
}

const FormerTrip = schemaOf<FormerTrip>({ km: 'number' });
const Trip = schemaOf<Trip>({ metres: 'number', isUrgent: 'boolean' });

/** An order adds its distance to the trip `id`, and gives it its urgency. */
export type Order = Trip & { readonly number: number; readonly id: string };
type FormerOrder = FormerTrip & { readonly number: number; readonly id: string };

const up = <T extends FormerTrip>({ km, ...rest }: T) => ({ ...rest, metres: 1_000 * km, isUrgent: false });
const down = <T extends Trip>({ metres, isUrgent: _, ...rest }: T) => ({ ...rest, km: metres / 1_000 });

const INPUT = { version: 2, up: up<FormerOrder>, down: down<Order> };
const CHANGES = {
  2: {
    methods: { book: INPUT, settle: { ...INPUT, formerly: 'expire' } },
    collections: { trips: { version: 2, up: up<FormerTrip>, down: down<Trip> } },
  },
  3: { methods: { book: { version: 2 }, settle: { version: 2 } }, collections: { trips: { version: 2 } } },
};

/** What a run does, whatever its version is. It has seen `order` and `before`, in the newest shape. */
export type Act = (
  context: { readonly tx: StmAttempt; readonly cell: string },
  order: Order,
  before: Trip | undefined,
) => {
  readonly result: number;
  /** An order for `settle`: a timer if it has a delay, and otherwise a send. */
  readonly next?: { readonly order: Order; readonly cell: string; readonly delayMs: number | undefined };
};

export interface Request {
  readonly cell: string;
  readonly method: 'book' | 'settle';
  readonly order: Order;
  readonly isSend: boolean;
  readonly options: CallOptions & { readonly id?: string };
}

function first(keys: Keys, act: Act) {
  const service = keys.ownership.group(GROUP).service({
    state: { trips: FormerTrip },
    methods: {
      book(context, order: FormerOrder): number {
        return this.expire(context, order);
      },
      expire(context, order: FormerOrder): number {
        const { trips, send, timers } = context;
        const before = trips.get(order.id);
        trips.put(order.id, { km: (before?.km ?? 0) + order.km });
        const { result, next } = act(context, up(order), before && up(before));
        if (next?.delayMs !== undefined) timers.set(`t${result}`, next.delayMs, this.expire, down(next.order));
        else if (next !== undefined) send(next.cell, this.expire, down(next.order));
        return result;
      },
    },
    queries: { trip: ({ trips }, id: string) => trips.get(id) },
  });
  return {
    service,
    request: ({ cell, method, order, isSend, options }: Request): Promise<unknown> =>
      (isSend ? service.send(cell) : service.at(cell))[method === 'book' ? method : 'expire'](down(order), options),
    query: (cell: string, id: string): Promise<Trip | undefined> =>
      service
        .at(cell)
        .trip(id)
        .then((trip) => trip && up(trip)),
  };
}

function later(keys: Keys, act: Act, version: 2 | 3) {
  const service = keys.ownership.group(GROUP).service({
    state: { trips: Trip },
    methods: {
      book(context, order: Order): number {
        return this.settle(context, order);
      },
      settle(context, order: Order): number {
        const { trips, send, timers } = context;
        const before = trips.get(order.id);
        trips.put(order.id, { metres: (before?.metres ?? 0) + order.metres, isUrgent: order.isUrgent });
        const { result, next } = act(context, order, before);
        if (next?.delayMs !== undefined) timers.set(`t${result}`, next.delayMs, this.settle, next.order);
        else if (next !== undefined) send(next.cell, this.settle, next.order);
        return result;
      },
    },
    queries: { trip: ({ trips }, id: string) => trips.get(id) },
    changes: CHANGES[version],
  });
  return {
    service,
    request: ({ cell, method, order, isSend, options }: Request): Promise<unknown> =>
      (isSend ? service.send(cell) : service.at(cell))[method](order, options),
    query: (cell: string, id: string): Promise<Trip | undefined> => service.at(cell).trip(id),
  };
}

export type Version = 1 | 2 | 3;

export const versionOf = (version: Version, keys: Keys, act: Act) =>
  version === 1 ? first(keys, act) : later(keys, act, version);

/** A definition that makes one of the changes without declaring it. Its methods must never run. */
export function undeclared(change: 'rename' | 'shape', keys: Keys, onRun: () => void) {
  return keys.ownership.group(GROUP).service({
    state: { trips: change === 'shape' ? Trip : FormerTrip },
    methods: { book: () => onRun(), [change === 'rename' ? 'settle' : 'expire']: () => onRun() },
  });
}
