// Writes, reads at every consistency level, watches and caches. Each result must equal the history at its revision.

import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { type CallOptions, type NearCache, op, WatchCompactedError, when } from '../../../src/client/index.js';
import { errors, type RpcError } from '../../../src/errors.js';
import type { Activity, Application } from './application.js';
import { byKey, type Change, changeOf, versionOf } from './history.js';
import { DATA, type Scene } from './scene.js';

export function writes(scene: Scene): Activity {
  const { history, dataKeys } = scene;
  const put = async (app: Application): Promise<void> => {
    const [key, value, lease] = [scene.pick(dataKeys), String(scene.nextId()), scene.pick([0n, ...scene.leases])];
    const lifetime = !scene.hasFaults && scene.chance(0.1) ? { ttlSeconds: 600 } : { lease };
    const { floor } = scene;
    const result = await app.call(`put ${key} ${value}`, (options) =>
      app.keys.kv.put(key, value, { ...options, ...lifetime, prevKv: true }),
    );
    scene.acknowledge(result?.value.revision ?? 0);
    scene.later(() => {
      const [applied, again] = history.of(key).filter((change) => change.value === value);
      assert(again === undefined, `the put of ${value} was applied twice`);
      if (result === undefined) return;
      const { revision, prevKv } = result.value;
      assert(revision > floor && applied?.revision === revision, `the put of ${value} has the wrong revision`);
      assert('lease' in lifetime ? applied.lease === lease : applied.lease !== 0n, `${value} has the wrong lease`);
      assert.deepEqual(prevKv && versionOf(prevKv), history.at(key, revision - 1));
    });
  };
  const remove = async (app: Application): Promise<void> => {
    const [prefix, method] = scene.chance(0.2)
      ? ([DATA, 'deletePrefix'] as const)
      : ([scene.pick(dataKeys), 'delete'] as const);
    const result = await app.call(`delete ${prefix}`, (options) =>
      app.keys.kv[method](prefix, { ...options, prevKv: true }),
    );
    if (result === undefined) return;
    const { revision, deleted, prevKvs } = result.value;
    const keys = dataKeys.filter((key) => key.startsWith(prefix));
    scene.later(() => {
      assert.deepEqual([history.list(keys, revision), deleted], [[], prevKvs.length]);
      if (deleted > 0) assert.deepEqual(prevKvs.map(versionOf), history.list(keys, revision - 1));
    });
  };
  const compare = async (app: Application): Promise<void> => {
    const [tested, key, id] = [scene.pick(dataKeys), scene.pick(dataKeys), scene.nextId()];
    const [operator, seen] = [scene.pick(['=', '!=', '<', '>'] as const), history.at(tested)?.revision ?? 0];
    const txn = app.keys.kv.txn().if(when.modRevision(tested, operator, seen));
    txn.do(op.put(key, `${id} true`), op.prefix(DATA)).else(op.put(key, `${id} false`), op.prefix(DATA));
    const result = await app.call(`txn ${id}`, (options) => txn.commit(options));
    if (result === undefined) return;
    const { header, succeeded, responses } = result.value;
    const revision = header?.revision ?? 0;
    scene.acknowledge(revision);
    scene.later(() => {
      const actual = history.at(tested, revision - 1)?.revision ?? 0;
      const holds = { '=': actual === seen, '!=': actual !== seen, '<': actual < seen, '>': actual > seen }[operator];
      assert.deepEqual([succeeded, history.at(key, revision)?.value], [holds, `${id} ${holds}`]);
      assert.deepEqual(responses[1]?.responseRange?.kvs.map(versionOf), history.list(dataKeys, revision));
    });
  };
  return { steps: [put, (app) => (scene.chance(0.4) ? remove(app) : compare(app))] };
}

export function reads(scene: Scene): Activity {
  const { history, dataKeys } = scene;
  const get = async (app: Application): Promise<void> => {
    const [key, level] = [scene.pick(dataKeys), scene.pick([{}, { serializable: true }, { maxStalenessMs: 10 }])];
    const floor = level.serializable ? 0 : scene.floor;
    if (level.maxStalenessMs !== undefined) await scene.sleep(level.maxStalenessMs);
    const result = await app.call(`get ${key}`, (options) => app.keys.kv.getText(key, { ...options, ...level }));
    if (result === undefined) return;
    const holds = (revision: number): boolean => history.at(key, revision)?.value === result.value;
    scene.later(() => assert(history.everSince(floor, [key], holds), `a read with ${JSON.stringify(level)} is stale`));
  };
  const list = async (app: Application): Promise<void> => {
    const { floor } = scene;
    const revision = scene.chance(0.3) ? Math.max(1, floor - scene.random.below(10)) : 0;
    const limit = scene.pick([1, 3, 100]);
    const allows = (error: RpcError): boolean =>
      errors.compacted.is(error) && revision > 0 && revision < scene.compacted;
    const result = await app.call('list', (options) => app.keys.kv.prefix(DATA, { ...options, revision, limit }), {
      allows,
    });
    if (result === undefined) return;
    const { header, kvs, count, more } = result.value;
    const readAt = revision || (header?.revision ?? 0);
    assert(revision > 0 || readAt >= floor, `a list at revision ${readAt} misses revision ${floor}`);
    scene.later(() => {
      const all = history.list(dataKeys, readAt);
      assert.deepEqual([kvs.map(versionOf), count, more], [all.slice(0, limit), all.length, all.length > limit]);
    });
  };
  const scan = async (app: Application): Promise<void> => {
    const { floor } = scene;
    const found: Change[] = [];
    const action = async (options: CallOptions): Promise<void> => {
      for await (const kv of app.keys.kv.scan(DATA, { ...options, pageKeys: scene.pick([1, 3]) })) {
        found.push(versionOf(kv));
        if (scene.chance(0.2)) await scene.delay();
      }
    };
    const allows = (error: RpcError): boolean => errors.compacted.is(error) && floor < scene.compacted;
    if ((await app.call('scan', action, { takes: 'signal', allows })) === undefined) return;
    const holds = (revision: number): boolean => isDeepStrictEqual(found, history.list(dataKeys, revision));
    scene.later(() => assert(history.everSince(floor, dataKeys, holds), 'a scan shows no single current state'));
  };
  return { steps: [(app) => scene.overlapping(4, () => get(app)), list, scan] };
}

export function watches(scene: Scene): Activity {
  const { history } = scene;
  const inOrder = (a: Change, b: Change): number => a.revision - b.revision || byKey(a, b);
  const watch = async (app: Application): Promise<void> => {
    const [prefix, method] = scene.chance(0.5)
      ? ([DATA, 'prefix'] as const)
      : ([scene.pick(scene.dataKeys), 'key'] as const);
    const filter = scene.pick([{}, {}, { ignorePuts: true }, { ignoreDeletes: true }]);
    const startRevision = Math.max(1, scene.floor + 1 - scene.random.below(20));
    const abort = new AbortController();
    const watcher = app.keys.watch[method](prefix, { ...filter, startRevision, signal: abort.signal });
    const seen: Change[] = [];
    let last = 0;
    const consume = async (): Promise<void> => {
      for await (const { revision, events } of watcher) {
        assert(
          events.every(({ kv }) => (kv?.modRevision ?? 0) > last),
          `a watch went back behind revision ${last}`,
        );
        seen.push(...events.map(changeOf));
        last = Math.max(last, revision);
        if (scene.chance(0.1)) watcher.requestProgress();
        await scene.delay();
      }
    };
    void scene
      .sleep(scene.random.float() * scene.pick([3, 50, 500]))
      .then(() => (scene.chance(0.5) ? abort.abort() : watcher.close()));
    const allows = (error: RpcError): boolean =>
      error instanceof WatchCompactedError && startRevision <= scene.compacted;
    await app.call(`watch ${prefix} ${startRevision}`, () => scene.overlapping(2, consume), {
      takes: 'nothing',
      allows,
    });
    const passes = ({ value }: Change): boolean => !(value === undefined ? filter.ignoreDeletes : filter.ignorePuts);
    scene.later(() =>
      assert.deepEqual(seen.sort(inOrder), history.under(prefix, startRevision, last).filter(passes).sort(inOrder)),
    );
  };
  return { steps: [watch] };
}

export function caches(scene: Scene): Activity {
  const { history, dataKeys } = scene;
  const checkContents = (cache: NearCache): void => {
    const [{ revision, size }, found] = [cache, dataKeys.flatMap((key) => cache.get(key) ?? []).map(versionOf)];
    scene.later(() => assert.deepEqual([found, size], [history.list(dataKeys, revision), found.length]));
  };
  const open = async (app: Application): Promise<NearCache | undefined> => {
    const cache = (await app.call('cache', (options) => app.keys.cache(DATA, { ...options, onError: scene.report })))
      ?.value;
    const copy = new Map([...(cache?.values() ?? [])].map((kv) => [kv.key.join(), kv.modRevision]));
    cache?.onChange((changes) => {
      for (const { key, kv } of changes) {
        if (kv === undefined) copy.delete(key.join());
        else copy.set(key.join(), kv.modRevision);
      }
      const isEqual = [...cache.values()].every((kv) => copy.get(kv.key.join()) === kv.modRevision);
      scene.expect(isEqual && copy.size === cache.size, 'a cache has not reported all its changes');
      checkContents(cache);
    });
    return cache;
  };
  const read = async (app: Application): Promise<void> => {
    const cache = await app.shared('cache', () => open(app));
    if (cache === undefined || cache.signal.aborted) return app.forget('cache');
    const { floor } = scene;
    if (scene.chance(0.05)) void scene.delay().then(() => cache.close());
    const result = await app.call('caughtUp', (options) => cache.caughtUp(floor, options), {
      allows: () => cache.signal.aborted,
    });
    assert(result === undefined || cache.revision >= floor, 'a cache that has caught up is behind');
    checkContents(cache);
  };
  return { steps: [read] };
}
