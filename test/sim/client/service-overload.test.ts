// Cell services under calls that arrive at a fixed rate, conflict or hang.

import { expect, it } from 'vitest';
import { Code, typed } from '../../../src/client/index.js';
import { inScene, type Scene } from './recipe-scene.js';

const serviceOf = ({ client, sleep }: Scene) =>
  client.ownership.group('cells').service({
    state: { free: typed<string>() },
    methods: {
      work: (_, ms: number) => sleep(ms),
      async conflict({ tx }) {
        await tx.get('hot');
        await Promise.all([client.kv.put('hot', ''), sleep(1_000)]);
      },
      hangInPart: ({ tx }) => tx.include(() => new Promise(() => {})),
      add: ({ free }, driver: string) => free.put(driver, driver),
      take({ free }) {
        const [driver = 'none'] = free.values();
        free.delete(driver);
        return driver;
      },
    },
  });

it('serves new calls again after a gap in which the old ones have reached their deadlines', () =>
  inScene(async (scene) => {
    const serving = scene.sleep(1_200).then(() => serviceOf(scene).serve());
    const outcomes: Promise<unknown>[] = [];
    while (outcomes.length < 120) {
      const call = serviceOf(scene).at('north').work(20, { timeoutMs: 1_000 });
      outcomes.push(call.catch(({ code }) => code));
      await scene.sleep(25);
    }
    await using _ = await serving;
    const codes = await Promise.all(outcomes);
    expect([codes[0], new Set(codes.slice(80))]).toEqual([Code.deadlineExceeded, new Set([undefined])]);
    // The scene's session, the worker's, the calls and the results, however many objects the service has.
    expect(await scene.client.lease.list()).toHaveLength(4);
  }));

it.each(['conflict', 'hangInPart'] as const)('%s delays other calls for one timeout', (method) =>
  inScene(async (scene) => {
    await using _ = await serviceOf(scene).serve({ timeoutMs: 2_000 });
    const north = serviceOf(scene).at('north');
    const bad = north[method](undefined, { timeoutMs: 60_000 }).catch(({ message }) => message);
    await scene.sleep(500);
    expect(await north.take(undefined, { timeoutMs: 2_500 })).toBe('none');
    expect(await bad).toContain('did not return within 2000 ms');
  }),
);

it('puts a value last that the previous call has deleted, even if both wait for one commit', () =>
  inScene(async (scene) => {
    await using _ = await serviceOf(scene).serve();
    const north = serviceOf(scene).at('north');
    for (const driver of ['ada', 'bob']) await north.add(driver);
    const [first] = await Promise.all([north.take(), north.add('ada')]);
    expect([first, await north.take(), await north.take()]).toEqual(['ada', 'bob', 'ada']);
  }));

it('withdraws a call after its leases were revoked', () =>
  inScene(async (scene) => {
    const call = () => serviceOf(scene).at('north').take(undefined, { timeoutMs: 300 });
    await expect(call()).rejects.toMatchObject({ retryable: true });
    const second = call();
    await scene.sleep(100);
    for (const id of await scene.client.lease.list()) await scene.client.lease.revoke(id);
    await expect(second).rejects.toMatchObject({ retryable: true });
  }));

it('adds a cell again that was removed between two calls', () =>
  inScene(async (scene) => {
    await using worker = await serviceOf(scene).serve();
    const north = serviceOf(scene).at('north');
    await north.add('ada');
    await scene.client.ownership.group('cells').remove(['north']);
    await scene.sleep(1_000);
    expect([worker.owned, await north.take()]).toEqual([[], 'ada']);
  }));

it('answers a call at once although another with its ID has been withdrawn', () =>
  inScene(async (scene) => {
    const take = (timeoutMs: number) => serviceOf(scene).at('north').take(undefined, { id: 'a', timeoutMs });
    const patient = take(10_000);
    await expect(take(100)).rejects.toMatchObject({ retryable: true });
    await using _ = await serviceOf(scene).serve();
    expect(await Promise.race([patient, scene.sleep(1_000)])).toBe('none');
  }));
