// The checks of the programs that own cells: those of the README, the guides and both demos, and the TypeScript worker.

import { expect } from 'vitest';
import { cityCells } from '../../../examples/dispatch/city.js';
import { cityOf } from '../../../examples/dispatch/city-service.js';
import { Clock } from '../../../examples/dispatch/clock.js';
import { acceptanceId } from '../../../examples/dispatch/keys.js';
import type { Start } from '../../../examples/dispatch/messages.js';
import { positionOf } from '../../../examples/dispatch/place.js';
import { prove } from '../../../examples/dispatch/proof/prove.js';
import { tripStream } from '../../../examples/dispatch/rides.js';
import { assignedOf, FARE } from '../../../examples/dispatch/two-regions/keys.js';
import { dispatchOf } from '../../../examples/dispatch/two-regions/service.js';
import { RpcError } from '../../../src/client/index.js';
import { cellKeys } from '../../support/service-keys.js';
import { type Change, History } from './history.js';
import { finishesAgain, inRounds } from './rounds.js';
import type { Scenario, Scene } from './scene.js';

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

/** The owner key of a cell at a revision. */
const ownerAt = (history: History, cell: string, revision: number) =>
  history.under(`cells/${cell}/owner`).at(revision).get('');

/** The changes of a service's collection of texts. The key that equals its prefix is not a value. */
function collectionAt(history: History, prefix: string): History {
  const changes = history.under(prefix).changes.filter(({ key }) => key !== '');
  return new History(changes.map((change) => ({ ...change, value: change.value && JSON.parse(change.value) })));
}

const freeIn = (history: History, group: string, cell: string): History =>
  collectionAt(history, `${cellKeys(group, cell).state}free/`);

const readmeDispatcher: Scenario = {
  program: 'README.md#a-dispatcher-in-a-few-lines',
  async run(scene) {
    scene.supervise({ next: () => {} });
    await finishesAgain(scene);
    const replies = scene.history.under(cellKeys('city', 'north').lane.replies).changes;
    const results = replies.filter(({ key }) => key.endsWith('/north/requestRide'));
    expect(
      results.filter(({ value }) => value === '{"value":"ada"}'),
      'the rides of the driver',
    ).toHaveLength(1);
    expect(scene.processes.filter(({ lines }) => lines[0]?.[0] === 'ada').length).toBeLessThanOrEqual(1);
  },
};

/** The test's own handle of the service that the page defines. Its methods run in the page's workers. */
const northOf = ({ client }: Scene) =>
  client.ownership
    .group('city')
    .service({ methods: { addDriver: (_, _driver: string) => {}, requestRide: (): string => '' } })
    .at('north');

const firstWorker: Scenario = {
  program: 'docs/guide/getting-started.md#a-cell-service:2',
  async run(scene) {
    const north = northOf(scene);
    const [added, rides]: [string[], string[]] = [[], []];
    const request = async (id: string): Promise<string> => {
      const driver = await persistently(scene, () => north.requestRide(undefined, { id }));
      if (driver !== NO_DRIVER) rides.push(driver);
      return driver;
    };
    scene.supervise({ next: () => {} });
    scene.drive(1_000, (number) => {
      const id = `driver-${number}`;
      added.push(id);
      return persistently(scene, () => north.addDriver(id, { id }));
    });
    scene.drive(1_500, (number) => request(`ride-${number}`));
    await scene.recovery();
    for (let i = 0, driver = ''; driver !== NO_DRIVER; i++) driver = await request(`last-${i}`);
    expect(rides.sort(), 'each driver gets one ride').toEqual(added.sort());
  },
};

const borrowing = inRounds('docs/reference/services.md#other-cells', {
  size: 3,
  async given(keys, { pid }) {
    await keys.kv.putJson(`${cellKeys('fleet', 'south').state}free/${pid}`, String(pid));
    return {};
  },
  async check({ history, keys, finished }) {
    const moveOf = ({ key, revision }: Change) => [key, revision];
    const left = freeIn(history, 'fleet', 'south').changes.filter(({ value }) => value === undefined);
    expect(freeIn(history, 'fleet', 'north').changes.map(moveOf)).toEqual(left.map(moveOf));
    expect((await keys.outbox.open('moves').status()).messages).toBe(left.length);
    expect(finished.length > 0 ? [1] : [0, 1]).toContain(left.length);
  },
});

const severalKinds = inRounds('docs/reference/services.md#several-kinds-of-cell', {
  size: 3,
  async check({ history, keys, finished }) {
    const catalog = cellKeys('catalog', 'all');
    const offers = history.under(`${cellKeys('lots', 'vase').state}prices/start`).changes;
    const sends = history.under(catalog.sends).changes;
    const stored = sends.filter(({ value }) => value !== undefined);
    const done = sends.filter(({ value }) => value === undefined);
    const revisionsOf = (changes: readonly Change[]): number[] => [...new Set(changes.map(({ revision }) => revision))];
    expect(offers.length > 0 || finished.length === 0, 'an acknowledged offer is stored').toBe(true);
    expect(revisionsOf(stored), 'a send commits with its offer').toEqual(revisionsOf(offers));
    const listings = history.under(`${catalog.state}open/vase`).changes;
    expect(revisionsOf(listings), 'a send is deleted with its effect').toEqual(revisionsOf(done));
    const { count } = await keys.kv.prefix(catalog.sends);
    expect(done.length + count, 'no send is lost').toBe(stored.length);
  },
});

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
    const dispatch = dispatchOf({ name: 'eu', ownership: client.ownership });
    await client.kv.putJson(FARE, 7);
    scene.supervise({ given: ({ machine }) => ({ argv: [machine.name, 'layout'], files: { layout } }) });
    scene.drive(1_000, (number) => {
      const [ride, cell] = [`r${number}`, scene.pick(CELLS) as string];
      requested.push(ride);
      return persistently(scene, () => dispatch.at(cell).assign(ride, { id: ride }));
    });
    await scene.recovery();
    expect(
      history
        .under(assignedOf('eu'))
        .changes.map(({ key }) => key)
        .sort(),
    ).toEqual(requested.sort());
    expect([...history.at().keys()].filter((key) => key.includes('/calls/'))).toEqual([]);
  },
};

/** The demo's own proof checks the history. */
const demoDispatcher: Scenario = {
  program: 'examples/dispatch/dispatcher.ts',
  async run(scene) {
    const { client, random } = scene;
    const { cells } = cityOf(client);
    const trips = tripStream(random.below(1_000), new Set(cityCells(3)));
    const { clock: wall } = scene.cluster.machine('test').runtime();
    const clock = new Clock(client, () => wall.wallMs());
    const [acknowledged, open] = [new Set<string>(), new Set<string>()];
    scene.supervise({
      next(process) {
        const session = { ttlSeconds: 2, graceMs: 250 };
        const start: Start = { name: process.machine.name, endpoints: [], prefix: '', session };
        process.events.emit('message', start);
        return process.exited;
      },
    });
    let isTicking = true;
    const ticking = (async () => {
      for (; isTicking; await scene.sleep(RETRY_MS)) await persistently(scene, () => clock.tick());
    })();
    scene.drive(500, () => {
      const { cell, pickup } = trips.next().value;
      return cells.send(cell).report({ id: `driver-${random.below(8)}`, at: positionOf(pickup) });
    });
    scene.drive(2_000, async (number) => {
      const { id, cell, pickup } = trips.next().value;
      open.add(id);
      await persistently(scene, () => cells.send(cell).request({ id, at: positionOf(pickup) }, { id }));
      acknowledged.add(id);
      const read = () => persistently(scene, () => cells.collections(cell).rides.get(id));
      let ride = await read();
      for (; ride === undefined; ride = await read()) await scene.sleep(RETRY_MS);
      const { driver } = ride;
      // Every third driver answers at about the time when her offer expires.
      await scene.sleep(number % 3 === 0 ? 14_000 + random.below(2_000) : 0);
      const accept = (driver: string) => cells.at(cell).accept({ id, driver }, { id: acceptanceId(id, driver) });
      if (driver !== undefined && (await persistently(scene, () => accept(driver))))
        await persistently(scene, () => cells.send(cell).finish({ id, driver, cents: 400 }));
      else await persistently(scene, () => cells.send(cell).cancel(id));
      open.delete(id);
    });
    await scene.recovery(60_000);
    await scene.killAll();
    isTicking = false;
    await ticking;
    await clock.finish();
    const { violations, counts } = await prove(client, 1, acknowledged);
    expect([...violations, ...open]).toEqual([]);
    expect([counts.rides, counts.paid + counts.refunded]).toEqual([acknowledged.size, counts.finished]);
    expect(counts.offline, 'the drivers who went offline after their last reports').toBeGreaterThan(0);
  },
};

export const DISPATCHERS = [
  readmeDispatcher,
  firstWorker,
  borrowing,
  severalKinds,
  shortDispatcher,
  languagesWorker,
  regionalDispatcher,
  demoDispatcher,
];
