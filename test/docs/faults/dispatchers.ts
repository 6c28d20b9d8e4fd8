// The checks of the programs that own cells: the guides' two dispatchers, those of both demos, and the TypeScript worker.

import { expect } from 'vitest';
import { cityCells } from '../../../examples/dispatch/city.js';
import { oneCellPerDistrict } from '../../../examples/dispatch/districts.js';
import { GROUP, resourceOf, rideKey } from '../../../examples/dispatch/keys.js';
import { audit } from '../../../examples/dispatch/ledger.js';
import type { Positions, Start } from '../../../examples/dispatch/messages.js';
import { prove } from '../../../examples/dispatch/proof.js';
import { type Ride, rideStream } from '../../../examples/dispatch/rides.js';
import { assignedOf, FARE, groupOf, ridesOf } from '../../../examples/dispatch/two-regions/keys.js';
import { op, RpcError, when } from '../../../src/client/index.js';
import type { History } from './history.js';
import type { Scenario, Scene } from './scene.js';
import type { SimHttp } from './sim-http.js';

const CELLS = ['north', 'south'];
const NO_DRIVER = 'no driver';
const RETRY_MS = 500;

/** Repeats a request of the test itself until it succeeds, as a rider would. */
async function persistently<T>(scene: Scene, request: () => Promise<T>): Promise<T> {
  for (; ; await scene.sleep(RETRY_MS)) {
    try {
      return await request();
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
    }
  }
}

const fetchFrom = (scene: Scene, url: string, init?: RequestInit): ReturnType<SimHttp['fetch']> =>
  scene.http.fetch(scene.cluster.machine('test').runtime(), url, init);

/** The owner key of a cell at a revision. */
const ownerAt = (history: History, cell: string, revision: number) =>
  history.under(`cells/${cell}/owner`).at(revision).get('');

interface Told {
  readonly cell: string;
  readonly ride: string;
  readonly driver: string;
  /** Revisions from before the request and after the response. */
  readonly between: readonly [number, number];
}

/** Each response was true at some moment of its request, and each assignment took a free driver. */
function checkAssignments(history: History, told: readonly Told[]): void {
  for (const cell of CELLS) {
    const [free, rides] = [history.under(`cells/${cell}/free/`), history.under(`cells/${cell}/rides/`)];
    const taken = free.changes.flatMap(({ key, value, revision }) => (value === undefined ? [[key, revision, 1]] : []));
    expect(rides.changes.map(({ value, revision, version }) => [value, revision, version])).toEqual(taken);
    for (const { ride, driver, between } of told.filter((one) => one.cell === cell)) {
      const [from, to] = between;
      const moments = [from, ...free.changes.map(({ revision }) => revision).filter((one) => one > from && one <= to)];
      const truths = moments.map(
        (at) => rides.at(at).get(ride)?.value ?? (free.at(at).size > 0 ? 'a free driver' : NO_DRIVER),
      );
      expect(truths, `the response to ride ${ride} in ${cell}`).toContain(driver);
    }
  }
}

const completeDispatcher: Scenario = {
  program: 'docs/guide/recipes/dispatcher.md#the-service:2',
  async run(scene) {
    const { client, history, random } = scene;
    const told: Told[] = [];
    const addresses = (): string[] => scene.alive.flatMap(({ lines }) => lines[0] ?? []);
    const request = async (cell: string, ride: string): Promise<string | undefined> => {
      const from = history.changes.at(-1)?.revision ?? 0;
      const url = `${scene.pick(addresses()) ?? 'http://nobody'}/rides/${cell}/${ride}`;
      const response = await fetchFrom(scene, url, { method: 'POST' }).catch(() => undefined);
      if (response?.ok !== true) return undefined;
      const driver = await response.text();
      const { header } = await persistently(scene, () => client.kv.prefix('none/'));
      told.push({ cell, ride, driver, between: [from, header?.revision ?? 0] });
      return driver;
    };
    scene.supervise();
    // A few drivers serve all rides, so that each comes back many times, and a cell is often without one.
    const addDriver = (cell: string, name: string) => client.kv.put(`cells/${cell}/free/${name}`, name);
    scene.drive(600, () => addDriver(scene.pick(CELLS) as string, `driver-${random.below(6)}`));
    scene.drive(800, (number) => {
      const [cell, ride] = [scene.pick(CELLS) as string, String(number - random.below(3))];
      return Promise.all(Array.from({ length: 1 + random.below(2) }, () => request(cell, ride)));
    });
    await scene.recovery(35_000);
    for (const address of addresses()) expect((await fetchFrom(scene, `${address}/health`)).status).toBe(200);
    for (const cell of CELLS)
      for (let i = 0, driver = ''; driver !== NO_DRIVER; i++) {
        driver = (await request(cell, `last-${i}`)) ?? expect.fail(`a ride in ${cell} has failed after the faults`);
      }
    await scene.sleep(RETRY_MS);
    const unused = [...history.at().keys()].filter((key) => key.includes('/free/'));
    expect(unused, 'the free drivers who got no ride after the faults').toEqual([]);
    checkAssignments(history, told);
  },
};

const shortDispatcher: Scenario = {
  program: 'docs/guide/recipes/ownership.md#a-dispatcher',
  async run(scene) {
    const { client, history } = scene;
    const requested = new Set<string>();
    scene.supervise();
    // A rider who cannot tell whether a request has arrived sends it again.
    scene.drive(1_000, async (number) => {
      const ride = number - scene.random.below(2);
      const cell = CELLS.at(ride % CELLS.length);
      await client.kv.put(`cells/${cell}/requests/${ride}`, '');
      requested.add(`cells/${cell}/assigned/${ride}`);
    });
    await scene.recovery();
    const keys = [...history.at().keys()];
    expect(keys.filter((key) => key.includes('/requests/'))).toEqual([]);
    expect(keys).toEqual(expect.arrayContaining([...requested]));
    for (const cell of CELLS)
      for (const { key, value, revision, version } of history.under(`cells/${cell}/assigned/`).changes)
        expect([value, version], `ride ${key}`).toEqual([ownerAt(history, cell, revision)?.value, 1]);
    const claims = scene.processes.flatMap(({ lines }) => lines.map(([line]) => line.split(' ')));
    for (const [name, verb, ride, , cell] of claims)
      if (verb === 'assigned') expect(history.at().get(`cells/${cell}/assigned/${ride}`)?.value).toBe(name);
  },
};

const languagesWorker: Scenario = {
  program: 'examples/languages/worker.ts',
  async run(scene) {
    const { client, history } = scene;
    await client.ownership.group('cells').add(CELLS);
    scene.supervise({ given: ({ machine }) => ({ argv: ['', machine.name] }) });
    await scene.recovery();
    for (const cell of CELLS) {
      const writes = history.of(`work/${cell}`);
      const owners = history.under(`cells/${cell}/owner`);
      for (const { value, revision } of writes) expect(Number(value)).toBe(owners.at(revision).get('')?.revision);
      expect(writes.at(-1)?.seenMs).toBeGreaterThan(scene.nowMs - 1_000);
    }
  },
};

const regionalDispatcher: Scenario = {
  program: 'examples/dispatch/two-regions/dispatcher.ts',
  async run(scene) {
    const { client, history } = scene;
    const layout = JSON.stringify({ local: 'eu', regions: { eu: { prefixes: ['eu/', 'config/'] } } });
    const requested: string[] = [];
    await client.kv.putJson(FARE, 7);
    await client.ownership.group(groupOf('eu')).add(CELLS);
    scene.supervise({ given: ({ machine }) => ({ argv: [machine.name, 'layout'], files: { layout } }) });
    scene.drive(1_000, (number) => {
      const [ride, cell] = [`r${number}`, scene.pick(CELLS) as string];
      const put = op.put(ridesOf('eu', cell) + ride, ride);
      requested.push(ride);
      return persistently(scene, () =>
        client.kv
          .txn()
          .if(when.missing(assignedOf('eu') + ride))
          .do(put)
          .commit(),
      );
    });
    await scene.recovery();
    expect(
      history
        .under(assignedOf('eu'))
        .changes.map(({ key }) => key)
        .sort(),
    ).toEqual(requested.sort());
    expect(history.under('eu/rides/').at().size).toBe(0);
  },
};

/** What the demo's drivers would report, if every ride took no time. */
function positionsOf(history: History, rides: ReadonlyMap<string, Ride>): Positions {
  const busy = history.under('drivers/').at();
  const drivers = Array.from({ length: 8 }, (_, i) => `driver-${i}`);
  return {
    type: 'positions',
    free: drivers.filter((driver) => !busy.has(driver)).map((driver) => [driver, 48.2, 16.4]),
    arrived: [...busy].map(([driver, { value: ride = '' }]) => ({
      cell: rides.get(ride)?.cell ?? '',
      ride,
      driver,
      fareCents: 400,
    })),
  };
}

const demoDispatcher: Scenario = {
  program: 'examples/dispatch/dispatcher.ts',
  async run(scene) {
    const { client, history } = scene;
    const cells = cityCells(3);
    const [stream, rides] = [rideStream(scene.random.below(1_000), new Set(cells)), new Map<string, Ride>()];
    const router = await client.ownership.group(GROUP).router();
    const settings = { endpoints: [], prefix: '', cells, billingCells: oneCellPerDistrict(cells) };
    scene.supervise({
      async next(process) {
        const start: Start = {
          ...settings,
          type: 'start',
          name: process.machine.name,
          session: { ttlSeconds: 2, graceMs: 250 },
        };
        process.events.emit('message', start);
        for (; ; await process.sleep(500)) process.events.emit('message', positionsOf(history, rides));
      },
    });
    scene.drive(2_000, async () => {
      const ride = stream.next().value;
      const key = rideKey(ride.cell, ride.id);
      rides.set(ride.id, ride);
      await persistently(scene, () =>
        client.kv
          .txn()
          .if(when.missing(key))
          .do(op.put(key, JSON.stringify(ride)))
          .commit(),
      );
      await persistently(scene, () =>
        router.send(resourceOf(ride.cell), async ({ address, token }, signal) => {
          const { ok } = await fetchFrom(scene, address, { body: JSON.stringify({ ride, token }), signal });
          if (!ok) throw new Error('the ride is not assigned');
        }),
      );
    });
    await scene.recovery(40_000);
    await scene.killAll();
    const { violations, assigned } = await prove(client, 1, []);
    const billing = audit((await client.kv.prefix('', { keysOnly: true })).kvs);
    expect([...violations, ...billing.violations]).toEqual([]);
    expect([assigned, billing.paid + billing.refunded]).toEqual([rides.size, rides.size]);
  },
};

export const DISPATCHERS = [completeDispatcher, shortDispatcher, languagesWorker, regionalDispatcher, demoDispatcher];
