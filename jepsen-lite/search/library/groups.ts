// The service registry and balanced ownership, while their members join, change and leave.

import assert from 'node:assert/strict';
import { Code, type OwnedResource, type RpcError } from '../../../src/client/index.js';
import type { UpcomingResource } from '../../../src/client/recipes/ownership/owned.js';
import type { Activity, Application } from './application.js';
import type { Scene } from './scene.js';

export function registry(scene: Scene): Activity {
  const register = async (app: Application): Promise<void> => {
    const [id, { registry }] = [String(scene.nextId()), app.keys];
    let isClosing = false;
    const allows = ({ code }: RpcError): boolean => (code === Code.notFound ? isClosing || scene.hasFaults : isClosing);
    const traits = { takes: 'nothing', allows } as const;
    const settings = { ttlSeconds: 3, onError: () => {} };
    const registration = (await app.call(`register ${id}`, () => registry.register('service', id, 0, settings), traits))
      ?.value;
    if (registration === undefined) return;
    const listed = () =>
      app.call(
        'list instances',
        async () => (await registry.list<number>('service')).find((one) => one.id === id),
        traits,
      );
    const update = async (): Promise<void> => {
      await scene.delay();
      const info = scene.nextId();
      const found = (await app.call(`update ${id}`, () => registration.update(info), traits)) && (await listed());
      if (found === undefined) return;
      assert(
        found.value ? found.value.info >= info : isClosing || scene.hasFaults,
        `an update of instance ${id} is lost`,
      );
    };
    const updates = scene.overlapping(3, update).catch(scene.report);
    await (scene.chance(0.6) ? updates : scene.delay());
    isClosing = true;
    await scene.overlapping(2, async () => {
      const found = (await app.call(`deregister ${id}`, (options) => registration.close(options))) && (await listed());
      assert(found?.value === undefined && !registration.registered, `the closed instance ${id} is listed`);
    });
    await updates;
  };
  return {
    steps: [register],
    finish: (keys) => scene.until(async () => (await keys.registry.list('service')).length === 0),
  };
}

export function ownership(scene: Scene): Activity {
  const ids = ['a', 'b', 'c', 'd'];
  const owners = new Map<string, OwnedResource>();
  const prepare = async ({ signal }: UpcomingResource): Promise<AbortSignal> => {
    scene.expect(!signal.aborted, 'a preparation began after it was called off');
    await scene.delay();
    if (scene.chance(0.1)) throw new Error('the preparation has failed');
    return signal;
  };
  const own = async (resource: OwnedResource, prepared?: AbortSignal): Promise<void> => {
    scene.expect((prepared ?? resource.signal) === resource.signal, `${resource.id} has another's preparation`);
    if (!resource.held) return;
    const before = owners.get(resource.id);
    scene.expect(
      before === undefined || (!before.held && before.token < resource.token),
      `${resource.id} has two owners`,
    );
    owners.set(resource.id, resource);
    scene.operations++;
    if (scene.chance(0.1)) throw new Error('the handler has failed');
    await new Promise((resolve) => resource.signal.addEventListener('abort', resolve));
    await scene.delay();
  };
  const groupOf = (app: Application) => app.shared('group', (keys) => keys.ownership.group('group'));
  const change = (app: Application): Promise<unknown> => {
    const method = scene.pick(['add', 'add', 'remove'] as const);
    return app.call(`${method} resource`, (options) => groupOf(app)[method]([scene.pick(ids)], options));
  };
  const work = async (app: Application): Promise<void> => {
    const session = () => app.client.lease.session(2);
    const settings = { name: app.name, session, onError: () => {}, ...(scene.chance(0.6) && { prepare }) };
    const traits = { takes: 'nothing', allows: () => scene.hasFaults } as const;
    const worker = (await app.call('join', () => groupOf(app).join(settings, own), traits))?.value;
    if (worker === undefined) return;
    await scene.sleep(scene.random.float() * scene.pick([10, 300]));
    const drained = scene.chance(0.3) && app.call('drain', () => worker.drain(), traits);
    await scene.delay();
    await Promise.all([drained, scene.overlapping(2, () => app.call('leave', () => worker.leave(), traits))]);
    assert.deepEqual(worker.owned, []);
  };
  return {
    steps: [(app) => (scene.chance(0.3) ? work(app) : change(app))],
    finish: async (keys, session) => {
      const group = keys.ownership.group('group');
      const [router, worker] = await Promise.all([
        group.router(),
        group.join({ name: 'last', session: async () => session, onError: () => {} }, own),
        group.add(ids),
      ]);
      await scene.until(() => ids.every((id) => (worker.get(id)?.token ?? 0) === router.directory.lookup(id)?.token));
      for (const id of ids) await router.send(id, ({ token }) => assert.equal(token, worker.get(id)?.token));
      await worker.leave();
    },
  };
}
