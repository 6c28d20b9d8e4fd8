// What the tools learn about the calls of a service, from its workers' reports and from the store.

import { expect, it } from 'vitest';
import { prefixRange } from '../../../src/client/index.js';
import { Layout } from '../../../src/client/recipes/ownership/layout.js';
import { crashError } from '../../../src/client/recipes/service/stored/results.js';
import { healthOf, NO_CALLS } from '../../../src/client/recipes/service/status/report.js';
import { REPORT_CELLS_MAX } from '../../../src/client/recipes/service/worker/reporter.js';
import { inspectGroup, PROBED_CELLS_MAX } from '../../../src/client/recipes/service/status/status.js';
import { readerOf } from '../../../src/client/recipes/shared/connection-reader.js';
import type { Reader } from '../../../src/client/recipes/shared/reader.js';
import { diagnoseRecipes } from '../../../src/client/recipes/status/findings.js';
import { findRecipes } from '../../../src/client/recipes/status/search.js';
import { otherTask } from '../../support/client-spies.js';
import { inScene, type Scene } from './recipe-scene.js';

const layout = new Layout('g');
const ignore = (): void => {};

const serviceOf = ({ client, cluster, sleep }: Scene) =>
  client.ownership.group('g').service({
    methods: {
      work: (_, ms: number) => sleep(ms),
      decline() {
        throw new Error('no driver is free');
      },
      crashed() {
        throw crashError('a', 'crashed');
      },
      async conflict({ tx }) {
        await tx.get('hot');
        await otherTask(() => cluster.client('writer').kv.put('hot', ''));
      },
    },
  });

const readerIn = ({ cluster }: Scene): Reader => readerOf(cluster.connection('main'), {});
const inspect = (scene: Scene) => inspectGroup(readerIn(scene), layout);

async function findingsOf(scene: Scene): Promise<string[]> {
  const reader = readerIn(scene);
  const { findings } = await diagnoseRecipes(reader, findRecipes(reader, Buffer.of(), [prefixRange('')]));
  return findings.map(({ severity, check, cause }) => `${severity} ${check}: ${cause}`);
}

/** The keys of a worker that owns `cells` with these loads, and then does nothing. */
async function blockedWorker({ client }: Scene, name: string, loads: Record<string, number>): Promise<void> {
  const { lease } = await client.lease.session(600);
  const id = BigInt.asUintN(64, lease).toString(16);
  const put = (key: string, value: object) => client.kv.put(key, JSON.stringify(value), { lease });
  await put(layout.worker(id), { name, protocol: 2, prepares: true, service: ['work()'] });
  await put(layout.loads(id), { loads });
  await client.ownership.group('g').add(Object.keys(loads));
  await Promise.all(Object.keys(loads).map((cell) => put(layout.assignment(id, cell), { token: 1 })));
}

it('counts each kind of failure for a minute, and writes nothing before and after', () =>
  inScene(async (scene) => {
    const { client, sleep } = scene;
    await using _ = await serviceOf(scene).serve({ name: 'anna', timeoutMs: 3_000, onError: ignore });
    const cell = serviceOf(scene).at('a');
    const reports = async () => (await client.kv.prefix(layout.callReports)).kvs;
    for (let i = 0; i < 12; i++) await cell.work(500);
    expect(await reports()).toEqual([]);
    expect((await inspect(scene)).service).toEqual({ cells: [], total: NO_CALLS, error: undefined });

    for (let i = 0; i < 5; i++) await cell.decline().catch(ignore);
    await sleep(5_500);
    expect((await inspect(scene)).service?.cells).toMatchObject([{ health: 'ok', failures: { method: 5 } }]);
    expect(await findingsOf(scene)).toEqual([]);

    const newer = client.ownership.group('g').service({ methods: { missing: ignore } });
    await newer.at('a').missing().catch(ignore);
    await cell.work(1_000, { timeoutMs: 500 }).catch(ignore);
    await cell.work(4_000).catch(ignore);
    await cell.conflict().catch(ignore);
    await cell.crashed().catch(ignore);
    await sleep(5_500);
    const failures = { timeout: 2, conflict: 1, crash: 1, refusal: 1, retry: 0, method: 5 };
    expect((await inspect(scene)).service?.cells).toEqual([
      { cell: 'a', worker: 'anna', health: 'failing', waiting: 0, oldestMs: 0, ended: 22, failures, deadLetters: 0 },
    ]);
    expect(await findingsOf(scene)).toEqual([
      'WARNING cells-unhealthy: The cell "a" on "anna" failed 5 of 22 calls in the last minute (timeout: 2, conflict: 1, crash: 1, refusal: 1).',
    ]);

    await sleep(65_000);
    expect((await inspect(scene)).service?.cells).toEqual([]);
    const emptied = await reports();
    await sleep(20_000);
    expect(await reports()).toEqual(emptied);
  }));

it('shows direct calls that wait, which the store does not know', () =>
  inScene(async (scene) => {
    await using worker = await serviceOf(scene).serve();
    await serviceOf(scene).at('a').work(0);
    const handle = (i: number) => worker.handle('a', 'work', 1_000, { id: `${i}`, timeoutMs: 60_000 });
    const calls = Array.from({ length: 20 }, (_, i) => handle(i));
    await scene.sleep(11_000);
    const [cell] = (await inspect(scene)).service?.cells ?? [];
    expect(cell).toMatchObject({ cell: 'a', health: 'stalled' });
    expect(cell?.waiting).toBeGreaterThan(8);
    await Promise.all(calls);
  }));

it('reports only the worst cells, counts all, and ends the report with the worker', () =>
  inScene(async (scene) => {
    const worker = await serviceOf(scene).serve({ timeoutMs: 100 });
    const at = (cell: string) => serviceOf(scene).at(cell);
    await Promise.allSettled(Array.from({ length: 30 }, (_, i) => at(`c${i}`).decline()));
    for (let i = 0; i < 3; i++) await at('slow').work(200).catch(ignore);
    await scene.sleep(5_500);
    const { service } = await inspect(scene);
    expect(service?.cells).toHaveLength(REPORT_CELLS_MAX);
    expect(service?.cells[0]).toMatchObject({ cell: 'slow', health: 'failing' });
    expect(service?.total.failures).toMatchObject({ method: 30, timeout: 3 });
    await worker.close();
    expect((await scene.client.kv.prefix(layout.callReports)).kvs).toEqual([]);
  }));

it('finds the calls of a worker that cannot report, among more cells than it reads', () =>
  inScene(async (scene) => {
    const many = Array.from({ length: PROBED_CELLS_MAX + 50 }, (_, i) => [`c${i}`, 1]);
    await blockedWorker(scene, 'anna', Object.fromEntries([...many, ['hot', 2]]));
    await blockedWorker(scene, 'bert', { small: 0.1 });
    await scene.client.kv.put(layout.callReport('bad'), '{"cells":[null,7],"rest":{"waiting":"x"}}');
    for (const key of ['hot/owner/calls/work/1', 'hot/owner/calls/work/2', 'small/owner/calls/work/1'])
      await scene.client.kv.put(`g/${key}`, '{}');
    expect((await inspect(scene)).service?.cells).toMatchObject([{ health: 'ok' }, { health: 'ok' }]);
    await scene.sleep(8_000);
    expect((await inspect(scene)).service).toMatchObject({
      cells: [
        { cell: 'hot', worker: 'anna', health: 'stalled', waiting: 2 },
        { cell: 'small', worker: 'bert', health: 'stalled', waiting: 1 },
      ],
      total: { waiting: 3 },
    });

    const reader = readerIn(scene);
    const read: Reader['read'] = (ranges) =>
      ranges.some(({ keysOnly }) => keysOnly) ? Promise.reject(new Error('no leader')) : reader.read(ranges);
    expect((await inspectGroup({ ...reader, read }, layout)).service?.error).toBe('no leader');
  }));

it('does not take a cell that is waking for one without an owner', () =>
  inScene(async (scene) => {
    await blockedWorker(scene, 'anna', {});
    await scene.client.ownership.group('g').add(['new']);
    expect(await findingsOf(scene)).toEqual([]);
    await scene.sleep(8_000);
    expect(await findingsOf(scene)).toEqual([expect.stringContaining('CRITICAL resources-unowned')]);
  }));

it('finds nothing in a service whose cells are idle, until a call waits without a worker', () =>
  inScene(async (scene) => {
    const worker = await serviceOf(scene).serve();
    await serviceOf(scene).at('a').work(0);
    await scene.sleep(125_000);
    expect([(await inspect(scene)).resources, await findingsOf(scene)]).toEqual([[], []]);
    await worker.close();
    expect(await findingsOf(scene)).toEqual([]);
    const call = serviceOf(scene).at('a').work(0).catch(ignore);
    await scene.sleep(8_000);
    expect(await findingsOf(scene)).toEqual([
      expect.stringContaining('CRITICAL resources-unowned'),
      expect.stringContaining('cells-unhealthy: The cell "a" without an owner has 1 waiting call, the oldest for'),
    ]);
    await call;
  }));

it.each([
  [{ ended: 2 }, { timeout: 2 }, 'ok'],
  [{ ended: 60 }, { timeout: 1, conflict: 1, refusal: 1 }, 'failing'],
  [{ ended: 61 }, { timeout: 3 }, 'ok'],
  [{ ended: 1_000 }, { crash: 1 }, 'failing'],
  [{ waiting: 9_000, oldestMs: 4_999 }, {}, 'ok'],
  [{ waiting: 499, oldestMs: undefined }, {}, 'unknown'],
  [{ waiting: 500, oldestMs: undefined }, {}, 'stalled'],
])('a cell with %j and the failures %j is %s', (figures, failures, health) => {
  expect(healthOf({ ...NO_CALLS, ...figures, failures: { ...NO_CALLS.failures, ...failures } })).toBe(health);
});
