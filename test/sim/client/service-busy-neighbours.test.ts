// Methods that use cells of other workers while those cells commit all the time.

import { expect, it } from 'vitest';
import { type Client, type FinishedCall, typed } from '../../../src/client/index.js';
import { cellKeys } from '../../support/service-keys.js';
import { collect, inScene, type Scene } from './recipe-scene.js';

const CELLS = ['centre', 'a', 'b', 'c', 'd', 'e', 'f'];
const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

const cityOf = (client: Client) =>
  client.ownership.group('city').service({
    state: { drivers: typed<{ km: number; ride?: number }>() },
    methods: {
      add({ drivers }, ids: string[]) {
        for (const [i, id] of ids.entries()) drivers.put(id, { km: i });
      },
      report: ({ drivers }, { id, km }: { id: string; km: number }) => drivers.put(id, { ...drivers.get(id), km }),
      async request({ peek, inCell }, ride: number) {
        const seen = await Promise.all(
          CELLS.map(async (cell) => [...(await peek(cell)).drivers.entries()].map(([id, one]) => ({ cell, id, one }))),
        );
        const free = seen.flat().filter(({ one }) => one.ride === undefined);
        for (const { cell, id } of free.sort((x, y) => x.one.km - y.one.km)) {
          const driver = await inCell(cell).drivers.get(id);
          if (driver === undefined || driver.ride !== undefined) continue;
          inCell(cell).drivers.put(id, { ...driver, ride });
          return id;
        }
        return undefined;
      },
      takeOldest({ drivers }) {
        const [[id] = []] = drivers.entries();
        if (id !== undefined) drivers.delete(id);
        return id;
      },
      async borrow({ drivers, peek, inCell }, from: string) {
        for (const [id] of (await peek(from)).drivers.entries()) {
          const driver = await inCell(from).drivers.get(id);
          if (driver === undefined) continue;
          inCell(from).drivers.delete(id);
          drivers.put(id, driver);
          return id;
        }
        return undefined;
      },
    },
  });

/** Starts a worker for each cell, and resolves to the list of their finished calls. */
async function serve({ client, cluster, sleep }: Scene, cells: readonly string[]): Promise<FinishedCall[]> {
  const calls: FinishedCall[] = [];
  await Promise.all(
    cells.map((name) => cityOf(cluster.client(`worker-${name}`)).serve({ name, onCall: (call) => calls.push(call) })),
  );
  await sleep(5_000);
  const owners = await Promise.all(cells.map((cell) => client.kv.getText(cellKeys('city', cell).lane.owner)));
  expect(new Set(owners).size).toBeGreaterThan(cells.length / 2);
  return calls;
}

/** Runs `action` while `callers` loops repeat `step`, and resolves to its result. */
async function beside<T>(
  callers: number,
  step: (caller: number) => Promise<void>,
  action: () => Promise<T>,
): Promise<T> {
  let isOver = false;
  const loop = async (caller: number): Promise<void> => {
    while (!isOver) await step(caller);
  };
  const acting = action().finally(() => {
    isOver = true;
  });
  return (await Promise.all([acting, ...upTo(callers).map(loop)]))[0];
}

it('a search of seven cells rarely runs again while their drivers report', () =>
  inScene(async (scene) => {
    const [perCell, rides] = [40, 10];
    const calls = await serve(scene, CELLS);
    const city = cityOf(scene.client);
    const random = scene.cluster.world.randomOf('reports');
    for (const cell of CELLS) await city.at(cell).add(upTo(perCell).map((i) => `${cell}-${i}`));
    const report = (caller: number): Promise<void> => {
      const cell = CELLS[caller] as string;
      return city.at(cell).report({ id: `${cell}-${random.below(perCell)}`, km: random.below(perCell) });
    };
    const drivers = await beside(CELLS.length, report, async () => {
      const found: (string | undefined)[] = [];
      for (const ride of upTo(rides)) found.push(await city.at('centre').request(ride));
      return found;
    });
    await scene.sleep(500);
    expect(new Set(drivers.filter((id) => id !== undefined)).size).toBe(rides);
    expect(calls.filter(({ method }) => method === 'report').length).toBeGreaterThan(rides * CELLS.length);
    const runs = calls.reduce((sum, call) => sum + (call.method === 'request' ? call.runs : 0), 0);
    expect(runs).toBeLessThanOrEqual(2 * rides);
  }));

it('a cell borrows from a large one whose own calls keep taking the same drivers', () =>
  inScene(async (scene) => {
    const [size, borrows] = [1_000, 8];
    await serve(scene, ['north', 'south']);
    const city = cityOf(scene.client);
    const [north, south] = [city.at('north'), city.at('south')];
    const random = scene.cluster.world.randomOf('rides');
    await south.add(upTo(size).map(String));
    const ride = async (): Promise<void> => {
      await south.add([(await south.takeOldest()) ?? expect.fail('no driver')]);
      await scene.sleep(20 * random.float());
    };
    const borrowed = await beside(16, ride, async () => {
      const found: (string | undefined)[] = [];
      while (found.length < borrows) found.push(await north.borrow('south'));
      return found;
    });
    const idsIn = async (cell: string): Promise<string[]> =>
      (await collect(city.collections(cell).drivers.scan())).map(({ id }) => id);
    expect(await idsIn('north')).toEqual(borrowed.sort());
    expect([...borrowed, ...(await idsIn('south'))].sort()).toEqual(upTo(size).map(String).sort());
  }));
