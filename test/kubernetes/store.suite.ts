// Kubernetes' API server, controller manager and scheduler on Hexkeep, and on etcd to show that the checks are fair. The
// tests of one store share a cluster and run in order.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PartitionsService } from '../../proto/gen/hexkeep.js';
import { KVService } from '../../proto/gen/rpc.js';
import { ControlPlane, type Program } from '../recovery/control-plane.js';
import { Cluster } from '../support/harness/cluster.js';
import { ROOT } from '../support/harness/paths.js';
import { cleanEnvironment } from '../support/harness/programs.js';
import { until } from '../support/harness/wait.js';
import { ApiClient, type KubeList, type KubeObject, statusOf } from './api-client.js';
import { FakeNodes } from './fake-nodes.js';
import { countDuring } from './watched-counter.js';

const STORES = [
  { kind: 'hexkeep', size: 3 },
  { kind: 'hexkeep', size: 5 },
  { kind: 'etcd', size: 3 },
] as const;

const NODES = 10;
const PODS = Number(process.env['HEXKEEP_KUBERNETES_PODS'] ?? 300);
const CONTROLLERS_MS = 180_000;
const POLL_MS = 250;

const NAMESPACE = '/api/v1/namespaces/default';
/** The API server serves config maps from its watch cache. For secrets the cache is off, so the store serves them. */
const CACHED = `${NAMESPACE}/configmaps`;
const UNCACHED = `${NAMESPACE}/secrets`;
const DEPLOYMENTS = '/apis/apps/v1/namespaces/default/deployments';
const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const API_SERVER_FLAGS = ['--watch-cache-sizes=secrets#0', '--etcd-compaction-interval=15s'];

const namesOf = (items: readonly KubeObject[]): string[] => items.map(({ metadata }) => metadata.name);

describe.each(STORES)('Kubernetes on $size members of $kind', ({ kind, size }) => {
  let store: Cluster;
  let kubernetes: ControlPlane;
  let api: ApiClient;
  let nodes: FakeNodes;
  const programs: Program[] = [];
  /** A version of the secrets from the start of the run. */
  let earlyVersion: string;

  beforeAll(async () => {
    store = await Cluster.start({ kind, size });
    kubernetes = await ControlPlane.create();
    programs.push(await kubernetes.startApiServer(store.endpoints, API_SERVER_FLAGS));
    programs.push(kubernetes.startControllerManager(), kubernetes.startScheduler());
    api = new ApiClient(kubernetes.access);
    earlyVersion = (await api.list(UNCACHED)).metadata.resourceVersion;
    nodes = new FakeNodes(api);
    await nodes.start(NODES);
  });

  afterAll(async () => {
    nodes?.close();
    api?.close();
    await kubernetes?.close();
    await store?.close();
  });

  /** Creates `count` objects with the label `set`, and resolves to their names in key order. */
  async function createSet(collection: string, set: string, count: number): Promise<string[]> {
    const names = Array.from({ length: count }, (_, i) => `${set}-${String(i).padStart(3, '0')}`);
    await Promise.all(names.map((name) => api.create(collection, { metadata: { name, labels: { set } } })));
    return names;
  }

  /** Waits until the deployment has exactly `replicas` pods, all running. */
  async function runningPods(replicas: number): Promise<readonly KubeObject[]> {
    const isReady = async (): Promise<boolean> => {
      if (!nodes.isWatching) throw new Error('the watch of the nodes has failed');
      const { status } = await api.get(`${DEPLOYMENTS}/web`);
      return status?.replicas === replicas && status.readyReplicas === replicas;
    };
    await until(`${replicas} ready pods`, isReady, CONTROLLERS_MS, POLL_MS);
    const remaining = async (): Promise<readonly KubeObject[] | false> => {
      const { items } = await api.list(`${NAMESPACE}/pods`);
      return items.length === replicas && items;
    };
    const pods = await until('surplus pods to be deleted', remaining, CONTROLLERS_MS, POLL_MS);
    expect(pods.filter(({ status }) => status?.phase !== 'Running')).toEqual([]);
    return pods;
  }

  /** Scales the deployment while `disturb` runs, and checks that no write or event is lost. */
  async function scaleDuring(name: string, replicas: number, disturb: () => Promise<void>): Promise<void> {
    const work = async (): Promise<void> => {
      await api.patch(`${DEPLOYMENTS}/web`, { spec: { replicas } });
      await disturb();
      await runningPods(replicas);
    };
    const slowestMs = await countDuring(
      api,
      CACHED,
      name,
      async () => void (await countDuring(api, UNCACHED, name, work)),
    );
    console.log(`${size} members of ${kind}, ${name}: the slowest update took ${Math.round(slowestMs)} ms`);
    expect(nodes.isWatching).toBe(true);
    for (const program of programs) expect(program.isRunning, program.log).toBe(true);
  }

  describe.each([
    ['with the watch cache', CACHED],
    ['without the watch cache', UNCACHED],
  ])('%s', (_, collection) => {
    it('creates, reads, updates and deletes an object, and reports each step to a watch', async () => {
      const path = `${collection}/crud`;
      const { resourceVersion } = (await api.list(collection)).metadata;
      const watch = await api.watch(collection, `resourceVersion=${resourceVersion}&fieldSelector=metadata.name=crud`);
      const created = await api.create(collection, { metadata: { name: 'crud' }, data: { a: 'b25l' } });
      expect(await api.get(path)).toEqual(created);
      const updated = await api.update(path, { ...created, data: { a: 'dHdv' } });
      expect(await api.get(path)).toEqual(updated);
      await api.delete(path);
      expect(await statusOf(api.get(path))).toBe(404);
      await until('three events', () => watch.events.length >= 3);
      watch.close();
      const seen = watch.events.map(({ type, object }) => `${type} ${object.data?.['a']}`);
      expect(seen).toEqual(['ADDED b25l', 'MODIFIED dHdv', 'DELETED dHdv']);
    });

    it('lets exactly one of several conflicting writes succeed', async () => {
      const path = `${collection}/contested`;
      const race = async (write: (i: number) => Promise<unknown>): Promise<number[]> =>
        (await Promise.all(Array.from({ length: 8 }, (_, i) => statusOf(write(i))))).sort();
      const oneWinner = [200, ...Array<number>(7).fill(409)];
      expect(await race(() => api.create(collection, { metadata: { name: 'contested' } }))).toEqual(oneWinner);
      const stale = await api.get(path);
      expect(await race((i) => api.update(path, { ...stale, data: { [`writer-${i}`]: '' } }))).toEqual(oneWinner);
      const preconditions = { resourceVersion: stale.metadata.resourceVersion };
      expect(await statusOf(api.delete(path, { preconditions }))).toBe(409);
    });

    it('reads all pages of a list from one snapshot', async () => {
      const names = await createSet(collection, 'paged', 45);
      const page = (token = ''): Promise<KubeList> =>
        api.list(`${collection}?labelSelector=set=paged&limit=10&continue=${token}`);
      const pages = [await page()];
      await api.delete(`${collection}/${names.at(-1)}`);
      await api.create(collection, { metadata: { name: 'paged-late', labels: { set: 'paged' } } });
      while (pages.at(-1)?.metadata.continue) pages.push(await page(pages.at(-1)?.metadata.continue));
      expect(pages.length).toBeGreaterThanOrEqual(5);
      expect(pages.flatMap(({ items }) => namesOf(items))).toEqual(names);
      expect(new Set(pages.map(({ metadata }) => metadata.resourceVersion)).size).toBe(1);
    });
  });

  it('streams a list, and then the changes after it', async () => {
    const names = await createSet(CACHED, 'streamed', 30);
    const initial = 'sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true';
    // Kubernetes refuses `sendInitialEvents` on etcd before 3.4.31. The older form has no marker at the end of the list.
    const watch = await api.watch(CACHED, `labelSelector=set=streamed&${kind === 'etcd' ? '' : initial}`);
    const marker = kind === 'etcd' ? [] : ['end of list'];
    await until('the list', () => watch.events.length >= names.length + marker.length);
    await api.delete(`${CACHED}/${names[0]}`);
    await until('the deletion', () => watch.events.some(({ type }) => type === 'DELETED'));
    watch.close();
    const seen = watch.events.flatMap(({ type, object: { metadata } }) => {
      if (type !== 'BOOKMARK') return `${type} ${metadata.name}`;
      return metadata.annotations?.['k8s.io/initial-events-end'] === 'true' ? 'end of list' : [];
    });
    expect(seen.slice(0, names.length).sort()).toEqual(names.map((name) => `ADDED ${name}`));
    expect(seen.slice(names.length)).toEqual([...marker, `DELETED ${names[0]}`]);
  });

  /** Each list follows a write to another resource, so the cache is current only after a progress notification. */
  async function expectFreshLists(set: string): Promise<void> {
    const reads = (...labels: string[]): Promise<number> =>
      api.metric('apiserver_watch_cache_consistent_read_total', 'resource="configmaps"', ...labels);
    const before = await reads('fallback="false"', 'success="true"');
    for (let count = 1; count <= 10; count++) {
      const metadata = { name: `${set}-${count}`, labels: { set } };
      await api.create(CACHED, { metadata });
      const other = await api.create(UNCACHED, { metadata });
      const list = await api.list(`${CACHED}?labelSelector=set=${set}`);
      expect(list.items).toHaveLength(count);
      expect(Number(list.metadata.resourceVersion)).toBeGreaterThanOrEqual(Number(other.metadata.resourceVersion));
    }
    // Kubernetes does not trust the progress notifications of etcd before 3.4.31, and reads from the store instead.
    if (kind === 'hexkeep')
      expect((await reads('fallback="false"', 'success="true"')) - before).toBeGreaterThanOrEqual(10);
  }

  it('serves consistent lists from the watch cache', () => expectFreshLists('fresh'));

  it('stores custom resources, and deletes them with their definition', async () => {
    const widgets = '/apis/example.com/v1/namespaces/default/widgets';
    const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
    const versions = [{ name: 'v1', served: true, storage: true, schema }];
    await api.create(DEFINITIONS, {
      metadata: { name: 'widgets.example.com' },
      spec: { group: 'example.com', scope: 'Namespaced', names: { plural: 'widgets', kind: 'Widget' }, versions },
    });
    const answers = (status: number) => async () => (await statusOf(api.list(widgets))) === status;
    await until('widgets to be served', answers(200), CONTROLLERS_MS, POLL_MS);
    for (const name of ['a', 'b'])
      await api.create(widgets, {
        apiVersion: 'example.com/v1',
        kind: 'Widget',
        metadata: { name },
        spec: { size: 1 },
      });
    await api.patch(`${widgets}/b`, { spec: { size: 2 } });
    expect((await api.list(widgets)).items.map(({ spec }) => spec?.size)).toEqual([1, 2]);
    const range = { key: Buffer.from('/registry/example.com/'), rangeEnd: Buffer.from('/registry/example.com0') };
    const stored = async (): Promise<number> =>
      (await store.caller(await store.leader()).unary(KVService.range, range, 10_000)).count;
    expect(await stored()).toBe(2);
    await api.delete(`${DEFINITIONS}/widgets.example.com`);
    await until('widgets to be removed', answers(404), CONTROLLERS_MS, POLL_MS);
    expect(await stored()).toBe(0);
  });

  it(`schedules and runs a deployment of ${PODS} pods`, async () => {
    const labels = { app: 'web' };
    const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'pause' }] } };
    const spec = { replicas: PODS, selector: { matchLabels: labels }, template };
    await api.create(DEPLOYMENTS, { metadata: { name: 'web' }, spec });
    const pods = await runningPods(PODS);
    const ended = await api.metric('apiserver_terminated_watchers_total', 'resource="pods"');
    console.log(`${size} members of ${kind}: the watch cache ended ${ended} watches that fell behind`);
    expect(new Set(pods.map(({ spec }) => spec?.nodeName)).size).toBeGreaterThan(1);
    // Events are the only objects that have etcd leases.
    expect((await api.list(`${NAMESPACE}/events?fieldSelector=reason=Scheduled&limit=1`)).items).toHaveLength(1);
  });

  it('loses no write and no event when the leader is killed', async () => {
    const leader = await store.leader();
    await scaleDuring('kill', Math.round(PODS * 0.8), () => leader.kill());
    await store.startAll();
  });

  function kvctl(...args: string[]): Promise<unknown> {
    const command = [join(ROOT, 'dist', 'cli', 'kvctl.js'), `--endpoints=${store.endpoints.join()}`, ...args];
    return promisify(execFile)(process.execPath, command, { env: cleanEnvironment() });
  }

  /** The partition of each key under `/registry/`. */
  async function partitionsOf(keys: readonly string[]): Promise<number[]> {
    const caller = store.caller(await store.leader());
    const locate = (key: string) =>
      caller.unary(PartitionsService.locate, { key: Buffer.from(`/registry/${key}`) }, 10_000);
    return (await Promise.all(keys.map(locate))).map(({ partition }) => partition);
  }

  /** Waits until the API server has compacted the history up to `version` of the secrets. */
  async function compactionOf(version: string): Promise<void> {
    const isGone = async (): Promise<boolean> =>
      (await statusOf(api.list(`${UNCACHED}?resourceVersion=${version}&resourceVersionMatch=Exact`))) === 410;
    await until('a compaction', isGone, CONTROLLERS_MS, POLL_MS);
  }

  if (kind === 'hexkeep')
    it('loses no write and no event in splits by resource type, or in the next compaction', async () => {
      const types = ['pods/', 'leases/', 'events/'];
      await scaleDuring('split', PODS, async () => {
        // This is the rule that a busy cluster derives.
        await kvctl('routing', 'add', '/registry/ +1');
        for (;;) {
          const shared = (await partitionsOf(types)).find((partition, i, all) => all.indexOf(partition) < i);
          if (shared === undefined) break;
          await kvctl('partition', 'split', `${shared}`);
        }
        await compactionOf((await api.list(UNCACHED)).metadata.resourceVersion);
      });
      const { partitions } = await store.caller(await store.leader()).unary(PartitionsService.list, {}, 10_000);
      const keys = (await partitionsOf(types)).map(
        (home) => partitions.find(({ number }) => number === home)?.keys ?? 0,
      );
      for (const [i, least] of [PODS, 1, PODS].entries()) expect(keys[i], types[i]).toBeGreaterThanOrEqual(least);
      await expectFreshLists('after-split');
    });

  if (kind === 'hexkeep')
    it('loses no write and no event while the objects of one type are spread', async () => {
      await scaleDuring('spread', Math.round(PODS * 0.9), async () => {
        // Each list and watch of these types then spans all partitions.
        for (const type of ['pods', 'configmaps', 'secrets']) await kvctl('routing', 'add', `/registry/${type}/ +2`);
      });
      const pods = namesOf((await api.list(`${NAMESPACE}/pods`)).items).map((name) => `pods/default/${name}`);
      expect(new Set(await partitionsOf(pods)).size).toBeGreaterThan(1);
      await expectFreshLists('after-spread');
    });

  it('compacts, and then refuses to list or watch from an old version', async () => {
    await compactionOf(earlyVersion);
    const watch = await api.watch(UNCACHED, `resourceVersion=${earlyVersion}`);
    await until('the watch to end', () => !watch.isOpen);
    expect(watch.events).toMatchObject([{ type: 'ERROR', object: { code: 410 } }]);
    expect(namesOf((await api.list(UNCACHED)).items)).toContain('contested');
  });
});
