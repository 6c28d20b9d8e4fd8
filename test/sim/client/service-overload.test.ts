// Cell services under calls that arrive at a fixed rate, conflict or hang.

import { expect, it } from 'vitest';
import { Code, typed } from '../../../src/client/index.js';
import { otherTask } from '../../support/client-spies.js';
import { inScene, type Scene } from './recipe-scene.js';

const serviceOf = ({ client, cluster, sleep }: Scene) =>
  client.ownership.group('cells').service({
    state: { free: typed<string>() },
    methods: {
      work: (_, ms: number) => sleep(ms),
      async conflict({ tx }) {
        await tx.get('hot');
        await Promise.all([otherTask(() => cluster.client('writer').kv.put('hot', '')), sleep(1_000)]);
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
    // The scene's session, the worker's, the fence against 0.6.0, the calls, the results and the withdrawals, however many objects the service has.
    expect(await scene.client.lease.list()).toHaveLength(6);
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

it('serves a cell that was removed from the group between two calls', () =>
  inScene(async (scene) => {
    await using _ = await serviceOf(scene).serve();
    const north = serviceOf(scene).at('north');
    await north.add('ada');
    await scene.client.ownership.group('cells').remove(['north']);
    await scene.sleep(1_000);
    expect(await north.take()).toBe('ada');
  }));

it('answers a call at once although another with its ID has been withdrawn', () =>
  inScene(async (scene) => {
    const take = (timeoutMs: number) => serviceOf(scene).at('north').take(undefined, { id: 'a', timeoutMs });
    const patient = take(10_000);
    await expect(take(100)).rejects.toMatchObject({ retryable: true });
    await using _ = await serviceOf(scene).serve();
    expect(await Promise.race([patient, scene.sleep(1_000)])).toBe('none');
  }));

/** Sends a call every `gapMs` for `forMs`. Resolves to the duration of each, or to undefined if it failed. */
async function stream(
  scene: Scene,
  { gapMs, forMs }: { gapMs: number; forMs: number },
  call: () => Promise<unknown>,
): Promise<(number | undefined)[]> {
  const { world } = scene.cluster;
  const durations: Promise<number | undefined>[] = [];
  for (const endMs = world.nowMs + forMs; world.nowMs < endMs; await scene.sleep(gapMs)) {
    const beganMs = world.nowMs;
    durations.push(
      call().then(
        () => world.nowMs - beganMs,
        () => undefined,
      ),
    );
  }
  return Promise.all(durations);
}

it('serves a busy cell in order after a call was cancelled during its commit', () =>
  inScene(async (scene) => {
    await using _ = await serviceOf(scene).serve();
    const north = serviceOf(scene).at('north');
    let slowestMs = 0;
    const loops = Array.from({ length: 16 }, async () => {
      for (let i = 0; i < 15; i++) {
        const beganMs = scene.cluster.world.nowMs;
        await north.work(20);
        slowestMs = Math.max(slowestMs, scene.cluster.world.nowMs - beganMs);
      }
    });
    await scene.sleep(500);
    await expect(north.work(200, { timeoutMs: 450 })).rejects.toThrow('"worker" is overloaded');
    await Promise.all(loops);
    expect(slowestMs).toBeLessThan(800);
  }));

it.each(['timeout', 'signal', 'direct'] as const)('keeps most of its rate under overload, and recovers (%s)', (kind) =>
  inScene(async (scene) => {
    await using worker = await serviceOf(scene).serve();
    const north = serviceOf(scene).at('north');
    await north.work(0);
    let ids = 0;
    const call = (): Promise<unknown> => {
      if (kind === 'direct') return worker.handle('north', 'work', 20, { id: String(ids++), timeoutMs: 1_000 });
      if (kind === 'timeout') return north.work(20, { timeoutMs: 1_000 });
      const impatient = new AbortController();
      void scene.sleep(1_000).then(() => impatient.abort());
      return north.work(20, { signal: impatient.signal });
    };
    const patient = scene.sleep(3_000).then(() => north.work(20, { timeoutMs: 2_000 }));
    // The cell can complete fewer than 50 calls a second, and gets 100.
    const overloaded = await stream(scene, { gapMs: 10, forMs: 6_000 }, call);
    expect(overloaded.slice(300).filter((ms) => ms !== undefined).length).toBeGreaterThan(110);
    await patient;
    const recovered = await stream(scene, { gapMs: 50, forMs: 1_000 }, call);
    expect(recovered.filter((ms) => ms === undefined || ms > 100)).toEqual([]);
  }),
);
