import { Registry } from '@prometheus-io/client';
import { describe, expect, it } from 'vitest';
import {
  AlarmRequest,
  AlarmType,
  KVService,
  LeaseGrantRequest,
  PutRequest,
  WatchService,
} from '../../../proto/gen/rpc.js';
import { FakeCaller } from '../../../test/support/fakes/call.js';
import { FakeNode, MEMBER } from '../../../test/support/fakes/node.js';
import { Scheduler } from '../../../test/support/fakes/scheduler.js';
import { Code } from '../../errors.js';
import { limits } from '../../limits.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { createApi } from '../../server/api.js';
import { createMethods } from '../../server/methods.js';
import type { WatchHub } from '../../watch/hub.js';
import { createMetrics, type MetricsOptions } from '../metrics.js';
import { Sources } from '../sources.js';
import { BUCKETS, Distribution } from './distribution.js';
import { LABELS } from './labels.js';
import { PeerProbes } from './peer-probes.js';
import { addWatchMetrics } from './watch-metrics.js';

const valueIn = (text: string, series: string): number =>
  Number(
    text
      .split('\n')
      .find((line) => line.startsWith(`${series} `))
      ?.slice(series.length),
  );

async function start(options: MetricsOptions = {}) {
  const node = await FakeNode.create();
  const metrics = createMetrics(node.services, { process: false, ...options });
  return { node, metrics, value: async (series: string) => valueIn(await metrics.text(), series) };
}

describe('a distribution', () => {
  it('includes the upper bound in a bucket, and estimates quantiles since a copy', () => {
    const distribution = new Distribution([1, 2]);
    expect(distribution.quantile(0.5)).toBeNaN();
    for (const ms of [0, 1_000, 9_000]) distribution.observeMs(ms);
    expect([[...distribution.counts], distribution.sum, distribution.quantile(1)]).toEqual([[2, 0, 1], 10, 2]);
    const before = distribution.copy();
    distribution.observeMs(1_200);
    expect(distribution.quantile(0.5, before)).toBe(1.5);
  });

  it("has etcd's buckets", () => {
    const shape = (bounds: readonly number[]) => [bounds[0], bounds.at(-1), bounds.length];
    expect([BUCKETS.request.slice(3), BUCKETS.disk, BUCKETS.roundTrip].map(shape)).toEqual([
      [0.005, 10, 11],
      [0.001, 8.192, 14],
      [0.0001, 3.2768, 16],
    ]);
  });
});

describe('label cardinality', () => {
  it('is cut off at the bound of a label', async () => {
    const { metrics, value } = await start();
    metrics.observer.limits?.(new Map(Array.from({ length: 1_000 }, (_, i) => [`limit${i}`, 1])));
    expect((await metrics.text()).match(/^hexkeep_limited_requests_total\{/gm)).toHaveLength(LABELS.limit.valuesMax);
    expect(await value('hexkeep_metric_series_dropped_total')).toBeGreaterThanOrEqual(1_000 - LABELS.limit.valuesMax);
  });

  it('leaves room for every method with every status', async () => {
    const { node, metrics, value } = await start();
    for (const method of createMethods(createApi(node.services)))
      for (let code = 0; code <= 16; code++) metrics.observer.finished(method, code);
    expect((await metrics.text()).split('\n').length).toBeLessThan(6_000);
    expect(await value('hexkeep_metric_series_dropped_total')).toBe(0);
  });

  it('does not depend on keys', async () => {
    const { node, metrics } = await start();
    const series = async () => (await metrics.text()).replace(/ \S+$/gm, '');
    const before = await series();
    for (let i = 0; i < 100; i++)
      await node.group.propose(CommandKind.put, PutRequest.encode({ key: Buffer.from(`${i}/k`) }));
    expect(await series()).toBe(before);
  });
});

describe('the metrics of a member', () => {
  it('record request latency and large responses', async () => {
    const { node, metrics, value } = await start();
    const [range] = createMethods(createApi(node.services));
    if (range === undefined) throw new Error('no method');
    const labels = 'grpc_type="unary",grpc_service="etcdserverpb.KV",grpc_method="Range"';
    expect(await value(`grpc_server_handled_total{${labels},grpc_code="Unavailable"}`)).toBe(0);
    metrics.observer.timed?.(range, 2, limits.largeResponseBytes - 1);
    metrics.observer.timed?.(range, 2_300, 8_000_000);
    expect(await value(`grpc_server_handling_seconds_bucket{${labels},le="1"}`)).toBe(1);
    expect(await value(`grpc_server_handling_seconds_bucket{${labels},le="2.5"}`)).toBe(2);
    expect(await value(`hexkeep_large_response_bytes_total{${labels}}`)).toBe(8_000_000);
    metrics.observer.timed?.(range, 1, 0, Code.unavailable);
    expect(await value('etcd_server_request_duration_seconds_bucket{type="Range",success="true",le="0.002"}')).toBe(1);
    expect(await value('etcd_server_request_duration_seconds_count{type="Range",success="false"}')).toBe(1);
  });

  it('count requests by client version, without series for invented ones', async () => {
    const { metrics } = await start();
    for (const version of ['3.6', '3.6', 'invented', undefined]) metrics.observer.requested?.('unary', version);
    metrics.observer.requested?.('stream', '3.5');
    expect((await metrics.text()).match(/(?<=^etcd_server_client_requests_total).*/gm)).toEqual([
      '{type="stream",client_api_version="3.5"} 1',
      '{type="unary",client_api_version="3.6"} 2',
      '{type="unary",client_api_version="unknown"} 2',
    ]);
  });

  it('count leases, and find a lagging watcher among others', async () => {
    const { node, value } = await start();
    const caller = new FakeCaller(createMethods(createApi(node.services)));
    const key = Buffer.from('k');
    await node.group.propose(CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID: 1n, TTL: 60 }));
    for (let i = 0; i < 5; i++) await caller.unary(KVService.put.path, { key });
    const [synced, stalled] = [caller.stream(WatchService.watch.path), caller.stream(WatchService.watch.path)];
    synced.write({ createRequest: { key } });
    stalled.full = true;
    for (const startRevision of [0, 2]) stalled.write({ createRequest: { key, startRevision } });
    await node.scheduler.advance(100);
    expect([await value('hexkeep_leases'), await value('hexkeep_watch_lag_revisions')]).toEqual([1, 5]);
  });

  it('record the duration of a backend commit', async () => {
    let onWrite = (_: Promise<void>): void => {};
    const { node, value } = await start({ state: { onWrite: (fn) => (onWrite = fn) } });
    onWrite(new Promise((resolve) => node.host.runtime.timers.after(30, resolve)));
    await node.scheduler.advance(100);
    expect(await value('etcd_disk_backend_commit_duration_seconds_sum')).toBe(0.03);
  });

  it('record the time without a leader, but not a transfer', async () => {
    const { node, value } = await start();
    node.lead(2n);
    node.lead(0n);
    await node.scheduler.advance(250);
    node.lead(0n);
    await node.scheduler.advance(250);
    node.lead(MEMBER);
    expect([await value('hexkeep_leaderless_seconds_count'), await value('hexkeep_leaderless_seconds_sum')]).toEqual([
      1, 0.5,
    ]);
  });

  it('show alarms', async () => {
    const { node, value } = await start();
    await node.group.propose(
      CommandKind.alarm,
      AlarmRequest.encode({ action: 1, memberID: 2n, alarm: AlarmType.NOSPACE }),
    );
    expect(await value('hexkeep_alarm_active{alarm="NOSPACE"}')).toBe(1);
    expect(await value('hexkeep_alarm_active{alarm="CORRUPT"}')).toBe(0);
  });

  it('show how far the closed revision is behind', async () => {
    const node = await FakeNode.create();
    const revisions = { known: 50 } as typeof node.services.revisions;
    const metrics = createMetrics({ ...node.services, revisions }, { process: false });
    node.resolved.reached(40, 0);
    expect(valueIn(await metrics.text(), 'hexkeep_group_closed_revision_lag{group="1"}')).toBe(10);
  });
});

it('the watch lag grows until the watcher has passed what an earlier scrape saw', async () => {
  const registry = new Registry();
  const watcher = { state: 'lagging', position: 11, feed: { lastRevision: 30 } };
  const hub = { streams: 1, watchers: 1, slowWatchers: 1, laggingWatchers: () => [watcher] } as unknown as WatchHub;
  let nowMs = 0;
  addWatchMetrics(new Sources(registry), hub, { monotonicMs: () => nowMs, wallMs: () => 0 });
  const lagAt = async (ms: number, position: number): Promise<number[]> => {
    [nowMs, watcher.position] = [ms, position];
    const text = await registry.metrics();
    return ['revisions', 'seconds'].map((unit) => valueIn(text, `hexkeep_watch_lag_${unit}`));
  };
  expect(await lagAt(0, 11)).toEqual([20, 0]);
  watcher.feed.lastRevision = 40;
  expect(await lagAt(15_000, 30)).toEqual([11, 15]);
  expect(await lagAt(30_000, 31)).toEqual([10, 0]);
});

it('probes measure the round trip to a peer, and count its silence and absence as failures', async () => {
  const scheduler = new Scheduler();
  const pending: (() => void)[] = [];
  const peer = {
    up: true,
    call: (...args: [number, number, number, Uint8Array, () => void]) =>
      peer.up ? void pending.push(args[4]) : args[4](),
  };
  const peers = new Map([[7n, peer]]);
  const probes = new PeerProbes(peers, scheduler.host().runtime);
  await scheduler.advance(limits.peerProbeIntervalMs + 40);
  pending.pop()?.();
  expect(probes.figures.get(7n)).toMatchObject({ lastMs: 40, failures: 0 });
  await scheduler.advance(limits.peerProbeOverdueMs + 3 * limits.peerProbeIntervalMs);
  expect([pending.length, probes.figures.get(7n)?.failures]).toEqual([1, 2]);
  peer.up = false;
  pending.pop()?.();
  await scheduler.advance(limits.peerProbeIntervalMs);
  expect([probes.figures.get(7n)?.roundTrip.count, probes.figures.get(7n)?.failures]).toEqual([1, 4]);
  peers.clear();
  await scheduler.advance(limits.peerProbeIntervalMs);
  expect(probes.figures.size).toBe(0);
  probes.close();
});
