// What the tools learn about the calls of a service, from its workers' reports and from the store.

import { expect, it } from 'vitest';
import { op, prefixRange } from '../../../src/client/index.js';
import { LANES, laneOf } from '../../../src/client/recipes/ownership/lanes.js';
import { Layout } from '../../../src/client/recipes/ownership/layout.js';
import { encodeFormat } from '../../../src/client/recipes/service/migration/format.js';
import { PROBED_CELLS_MAX } from '../../../src/client/recipes/service/status/probe.js';
import { healthOf, NO_CALLS } from '../../../src/client/recipes/service/status/report.js';
import { inspectGroup } from '../../../src/client/recipes/service/status/status.js';
import { crashError } from '../../../src/client/recipes/service/stored/results.js';
import { REPORT_CELLS_MAX } from '../../../src/client/recipes/service/worker/reporter.js';
import { readerOf } from '../../../src/client/recipes/shared/connection-reader.js';
import type { Reader } from '../../../src/client/recipes/shared/reader.js';
import { diagnoseRecipes } from '../../../src/client/recipes/status/findings.js';
import { findRecipes } from '../../../src/client/recipes/status/search.js';
import { otherTask } from '../../support/client-spies.js';
import { cellKeys, cellOutsideLanesOf, cellsInLaneOf } from '../../support/service-keys.js';
import { collect, inScene, type Scene } from './recipe-scene.js';

const layout = new Layout('g');
const ignore = (): void => {};

const serviceOf = ({ client, cluster, sleep }: Scene) =>
  client.ownership.group('g').service({
    methods: {
      work: (_, ms: number) => sleep(ms),
      async spin({ timers }, rounds: number): Promise<void> {
        await sleep(100);
        if (rounds > 0) timers.set('spin', 0, this.spin, rounds - 1);
      },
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

/** The keys of a worker that owns lanes with these loads, and then does nothing. */
async function blockedWorker({ client }: Scene, name: string, loads: Record<string, number>): Promise<void> {
  const { lease } = await client.lease.session(600);
  const id = BigInt.asUintN(64, lease).toString(16);
  const put = (key: string, value: object) => client.kv.put(key, JSON.stringify(value), { lease });
  await put(layout.worker(id), { name, protocol: 2, lanes: 64, prepares: true, service: ['work()'] });
  await put(layout.loads(id), { loads });
  await client.kv.put(layout.format, encodeFormat());
  await client.ownership.group('g').add(Object.keys(loads));
  await Promise.all(Object.keys(loads).map((cell) => put(layout.assignment(id, cell), { token: 1 })));
}

async function putAll({ client }: Scene, keys: readonly string[]): Promise<void> {
  for (let at = 0; at < keys.length; at += 100)
    await client.kv
      .txn()
      .do(...keys.slice(at, at + 100).map((key) => op.put(key, '{}')))
      .commit();
}

const numbered = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, i) => prefix + i);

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

it('does not take a cell that always has a timer due, and runs each in time, for stalled', () =>
  inScene(async (scene) => {
    await using _ = await serviceOf(scene).serve();
    await serviceOf(scene).at('a').spin(100);
    await scene.sleep(8_000);
    expect((await inspect(scene)).service?.cells).toMatchObject([{ cell: 'a', health: 'ok' }]);
    await scene.sleep(8_000);
    expect(await collect(serviceOf(scene).sends('a'))).toEqual([]);
  }));

it('shows a service whose keys are outside its lanes as unread, with the progress of its migration', () =>
  inScene(async (scene) => {
    const { kv, ownership } = scene.client;
    await ownership.group('g').add(['a']);
    expect((await inspect(scene)).service).toBeUndefined();
    await kv.put('g/a/owner/sends/work/1', '{}');
    expect((await inspect(scene)).service?.error).toContain('0.6.0');
    await kv.put(layout.format, encodeFormat({ keys: 3, total: 10 }));
    expect((await inspect(scene)).service?.error).toContain('3 of 10 keys');
    expect(await findingsOf(scene)).toContain(
      'NOTE recipes-unchecked: They cannot be read, because the service is being upgraded, and 3 of 10 keys have moved.',
    );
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

it('finds the calls of a worker that cannot report', () =>
  inScene(async (scene) => {
    const small = cellOutsideLanesOf('hot');
    await blockedWorker(scene, 'anna', { [laneOf('hot')]: 2 });
    await blockedWorker(scene, 'bert', { [laneOf(small)]: 0.1 });
    await scene.client.kv.put(layout.callReport('bad'), '{"cells":[null,7],"rest":{"waiting":"x"}}');
    await putAll(scene, [...numbered(`${cellKeys('g', 'hot').calls}work/`, 2), `${cellKeys('g', small).calls}work/1`]);
    expect((await inspect(scene)).service?.cells).toMatchObject([{ health: 'ok' }, { health: 'ok' }]);
    await scene.sleep(8_000);
    expect((await inspect(scene)).service).toMatchObject({
      cells: [
        { cell: 'hot', worker: 'anna', health: 'stalled', waiting: 2 },
        { cell: small, worker: 'bert', health: 'stalled', waiting: 1 },
      ],
      total: { waiting: 3 },
    });

    const reader = readerIn(scene);
    const read: Reader['read'] = (ranges) =>
      ranges.some(({ keysOnly }) => keysOnly) ? Promise.reject(new Error('no leader')) : reader.read(ranges);
    expect((await inspectGroup({ ...reader, read }, layout)).service?.error).toBe('no leader');
  }));

it('counts the cells of one lane exactly, also behind a backlog that outlasts a page', () =>
  inScene(async (scene) => {
    const cells = ['a', ...cellsInLaneOf('a', 3)];
    const counts = [1_500, 3, 1_100, 1];
    for (const [i, cell] of cells.entries())
      await putAll(scene, numbered(`${cellKeys('g', cell).sends}stamp/work/`, counts[i] as number));
    const { service } = await inspect(scene);
    expect(cells.map((name) => service?.cells.find(({ cell }) => cell === name)?.waiting)).toEqual(counts);
    expect(service?.total.waiting).toBe(2_604);
  }));

it('reads a bounded amount whatever the number of cells, and keeps the calls if it cannot read the sends', () =>
  inScene(async (scene) => {
    const cells = numbered('c', 6_000).map((cell) => cellKeys('g', cell));
    await putAll(
      scene,
      cells.flatMap((keys) => [`${keys.calls}work/1`, `${keys.sends}stamp/work`, keys.due(1), `${keys.dead}timers/t`]),
    );
    const reader = readerIn(scene);
    const used = { requests: 0, keys: 0, valueBytes: 0 };
    const counting: Reader['read'] = async (ranges) => {
      const pages = await reader.read(ranges);
      used.requests++;
      for (const { value } of pages.flatMap(({ kvs }) => kvs)) {
        used.keys++;
        used.valueBytes += value.length;
      }
      return pages;
    };
    const { service } = await inspectGroup({ ...reader, read: counting }, layout);
    expect(service?.total).toMatchObject({ waiting: 18_000, deadLetters: 6_000 });
    expect(service?.cells.length).toBeGreaterThanOrEqual(PROBED_CELLS_MAX);
    expect(service?.cells.length).toBeLessThanOrEqual(2 * PROBED_CELLS_MAX);
    expect(used.requests).toBeLessThan(30);
    expect(used.keys).toBeLessThanOrEqual(13 * 1_024);
    expect(used.valueBytes).toBe(0);

    const failing: Reader['read'] = (ranges) =>
      ranges.some(({ key }) => Buffer.from(key).includes('/sends/'))
        ? Promise.reject(new Error('too large'))
        : reader.read(ranges);
    const partial = await inspectGroup({ ...reader, read: failing }, layout);
    expect(partial.service).toMatchObject({ error: 'too large', total: { waiting: 12_000 } });
  }));

it('finds a service that has never had a worker, and passes its lanes in a few reads', () =>
  inScene(async (scene) => {
    await serviceOf(scene).send('a').work(0);
    await putAll(
      scene,
      LANES.flatMap((lane) => numbered(`${layout.prefix(lane)}stored/c/values/`, 30)),
    );
    await scene.client.queue.open('later').enqueue(1);
    expect(await findRecipes(readerIn(scene), Buffer.of(), [prefixRange('')], { readsMax: 8 })).toEqual({
      recipes: [
        { kind: 'ownership', name: 'g' },
        { kind: 'queue', name: 'later' },
      ],
      skipped: [],
    });
  }));

it('does not take a resource that was just added for one without an owner', () =>
  inScene(async (scene) => {
    await blockedWorker(scene, 'anna', {});
    await scene.client.ownership.group('g').add(['new']);
    expect(await findingsOf(scene)).toEqual([]);
    await scene.sleep(8_000);
    expect(await findingsOf(scene)).toEqual([expect.stringContaining('CRITICAL resources-unowned')]);
  }));

it('finds nothing in a service whose cells are idle, until its lanes have no worker', () =>
  inScene(async (scene) => {
    const worker = await serviceOf(scene).serve();
    await serviceOf(scene).at('a').work(0);
    await scene.sleep(125_000);
    expect([(await inspect(scene)).unowned, await findingsOf(scene)]).toEqual([[], []]);
    await worker.close();
    expect(await findingsOf(scene)).toEqual([
      'CRITICAL resources-unowned: The group has 0 workers, and these lanes are unassigned.',
    ]);
    const call = serviceOf(scene).at('a').work(0).catch(ignore);
    await scene.sleep(8_000);
    expect(await findingsOf(scene)).toEqual([
      expect.stringContaining('CRITICAL resources-unowned'),
      expect.stringContaining('cells-unhealthy: The cell "a" without an owner has 1 waiting call, the oldest for'),
    ]);
    await call;
  }));

it.each([
  [20, '20 cells'],
  [21, 'at least 20 cells'],
])('says whether the doctor has counted all of %i stalled cells', (cells, counted) =>
  inScene(async (scene) => {
    await putAll(
      scene,
      numbered('c', cells).map((cell) => `${cellKeys('g', cell).calls}work/1`),
    );
    await scene.sleep(8_000);
    const reader = readerIn(scene);
    const { findings } = await diagnoseRecipes(reader, findRecipes(reader, Buffer.of(), [prefixRange('')]));
    expect(findings).toMatchObject([
      {
        summary: `Calls wait too long or fail in ${counted} of the service "g".`,
        action: expect.stringContaining('Start a missing worker'),
      },
    ]);
  }),
);

it('only notes an imbalance that one busy lane causes', () =>
  inScene(async (scene) => {
    const idle = (from: number) => Object.fromEntries(LANES.slice(from, from + 32).map((lane) => [lane, 0]));
    await blockedWorker(scene, 'anna', { ...idle(0), [LANES[0] as string]: 100 });
    await blockedWorker(scene, 'bert', idle(32));
    expect(await findingsOf(scene)).toEqual([expect.stringContaining('NOTE owners-unbalanced')]);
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
