import { describe, expect, it } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { KVService, PutRequest, RangeRequest, TxnRequest } from '../../../proto/gen/rpc.js';
import { CallerKind, TrafficRequest, TrafficResponse, type UsageViewer } from '../../../proto/gen/usage.js';
import { ALL_SEEDS, seeds } from '../../../test/support/seeds.js';
import { fromName, toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { CallRecord } from '../../rpc/call-record.js';
import type { Timers } from '../../runtime/ports.js';
import { type MethodInfo, methodInfo } from '../../server/method-info.js';
import { groupOf, spanOf } from './key-span.js';
import { MemberTraffic } from './member-traffic.js';
import { PrioritySample } from './priority-sample.js';

interface Call {
  readonly peer?: string;
  readonly user?: string;
  readonly commonName?: string;
  readonly sent?: number;
}

class Scene {
  nowMs = 0;
  readonly traffic: MemberTraffic;

  constructor(seed = 1) {
    const clock = { monotonicMs: () => this.nowMs, wallMs: () => 0 };
    this.traffic = new MemberTraffic({ clock, timers: { defer: queueMicrotask } as Timers }, seed);
  }

  call(method: MethodInfo<never>, request: unknown, { peer = 'h:1', user, commonName, sent = 0 }: Call): void {
    const record = new CallRecord(method, { peer, commonName, metadata: new Map() }, this.nowMs);
    Object.assign(record, { durationMs: 0, request, user, requestBytes: 20, responseBytes: sent });
    this.traffic.completed(record, method as MethodInfo<unknown>);
  }

  get(key: string, call: Call, end = ''): void {
    this.call(
      methodInfo(KVService.range),
      { ...RangeRequest.empty(), key: fromName(key), rangeEnd: fromName(end) },
      call,
    );
  }

  put(key: string, call: Call): void {
    this.call(methodInfo(KVService.put), { ...PutRequest.empty(), key: fromName(key) }, call);
  }

  async report(fields: Partial<TrafficRequest> = {}, viewer?: UsageViewer): Promise<TrafficResponse> {
    const request = { ...TrafficRequest.empty(), depth: 1, separator: fromName('/'), windowMs: 60_000, ...fields };
    return TrafficResponse.decode(TrafficResponse.encode(await this.traffic.report(request, viewer)));
  }
}

describe('the traffic of a member', () => {
  it('is exact at low rates, names callers, and forgets what is outside the window', async () => {
    const scene = new Scene();
    scene.get('old/1', {});
    scene.nowMs = 61_000;
    scene.get('a/1', { user: 'anna', commonName: 'ignored', sent: 400 });
    scene.put('a/1', { commonName: 'billing', sent: 300 });
    scene.get('a/x/', { peer: 'h:2', sent: 200 }, 'a/x0');
    scene.get('b/1', { peer: 'h:3', sent: 100 });
    const { total, callers, hotKeys } = await scene.report();
    expect(total).toMatchObject({ reads: 3, writes: 1, sentBytes: 1_000, writtenBytes: 20, loadError: 0 });
    expect(callers.map(({ name, kind }) => [name, kind])).toEqual([
      ['anna', CallerKind.USER],
      ['billing', CallerKind.CERTIFICATE],
      ['h:2', CallerKind.ADDRESS],
      ['h:3', CallerKind.ADDRESS],
    ]);
    expect(hotKeys.map(({ key, isPrefix, caller }) => [toName(key), isPrefix, caller])).toEqual([
      ['a/1', false, 'anna'],
      ['a/x/', true, 'h:2'],
      ['b/1', false, 'h:3'],
    ]);
    expect((await scene.report({ prefix: fromName('a/') })).prefixes.map(({ key }) => toName(key))).toEqual([
      'a/1',
      'a/x/',
    ]);
  });

  it('counts a transaction for the keys that it writes', async () => {
    const scene = new Scene();
    const success = ['jobs/a/1', 'jobs/b/2'].map((key) => ({ requestPut: { key: fromName(key) } }));
    scene.call(
      methodInfo(KVService.txn),
      TxnRequest.decode(TxnRequest.encode({ compare: [{ key: fromName('lock') }], success })),
      {},
    );
    expect((await scene.report()).prefixes).toMatchObject([{ key: fromName('jobs/'), counts: { writes: 1 } }]);
  });

  it('ranks a rare reader of huge ranges first, with exact figures, among many busy clients', async () => {
    const scene = new Scene();
    for (let i = 0; i < 200_000; i++, scene.nowMs += 0.25) {
      scene.get(`p${i}/k`, { peer: `h:${i % 100}`, sent: 100 });
      if (i % 100_000 === 7) scene.get('big/', { peer: 'h:9999', sent: 4_000_000 }, 'big0');
    }
    const { callers, prefixes } = await scene.report();
    expect(callers[0]).toMatchObject({
      name: 'h:9999',
      prefix: fromName('big/'),
      counts: { reads: 2, sentBytes: 8e6, loadError: 0 },
    });
    expect(prefixes[0]).toMatchObject({ key: fromName('big/'), caller: 'h:9999' });
    expect(prefixes).toHaveLength(limits.trafficMemberRows);
  });

  it('estimates without bias, and with the standard errors that it states', async () => {
    const deviations: number[] = [];
    for (const seed of seeds(10)) {
      const [scene, random] = [new Scene(seed), new SimRandom(seed)];
      const truth = Array.from({ length: 10 }, () => ({ reads: 0, load: 0 }));
      for (let i = 0; i < 30_000; i++, scene.nowMs += 1) {
        const [caller, sent] = [Math.floor(10 * random.float() ** 2), Math.floor(20_000 * random.float() ** 20)];
        scene.get('k', { peer: `${caller}`, sent });
        const counts = truth[caller] ?? expect.unreachable();
        counts.reads++;
        counts.load += limits.trafficRequestLoadBytes + 20 + sent;
      }
      for (const { name, counts = expect.unreachable() } of (await scene.report()).callers) {
        const { reads, load } = truth[Number(name)] ?? expect.unreachable();
        deviations.push((counts.load - load) / counts.loadError, (counts.reads - reads) / counts.requestsError);
        // The documented bound: 1 / sqrt(samples), where a caller has its share of 512 samples in each of 6 intervals.
        const share = load / truth.reduce((sum, one) => sum + one.load, 0);
        expect(counts.loadError / load).toBeLessThan(1.1 / Math.sqrt(share * 6 * limits.trafficSamples));
      }
    }
    if (!ALL_SEEDS) return;
    const mean = (values: number[]): number => values.reduce((sum, value) => sum + value, 0) / values.length;
    expect(deviations).toHaveLength(200);
    expect(Math.abs(mean(deviations))).toBeLessThan(0.25);
    expect(Math.abs(Math.sqrt(mean(deviations.map((value) => value ** 2))) - 1)).toBeLessThan(0.2);
    expect(Math.max(...deviations.map(Math.abs))).toBeLessThan(4.5);
  });

  it('gives a user the same report whatever others do, without keys that the user may not read', async () => {
    const viewer = { user: 'anna', ranges: [{ start: fromName('a/'), end: fromName('a0') }] };
    const run = (isBobActive: boolean): Promise<TrafficResponse> => {
      const scene = new Scene();
      for (let i = 0; i < 5_000; i++, scene.nowMs += 3) {
        scene.get(`a/${i % 7}`, { user: 'anna' });
        if (i % 2 === 0) scene.put('write-only/k', { user: 'anna' });
        if (isBobActive) scene.get('a/bob', { user: 'bob', sent: 10_000 });
      }
      if (isBobActive)
        scene.traffic.watchOpened({
          peer: 'h:2',
          commonName: undefined,
          user: () => 'bob',
          watches: () => [{ key: 'a/bob', end: undefined }],
        });
      return scene.report({}, viewer);
    };
    const alone = await run(false);
    expect(await run(true)).toEqual(alone);
    expect(alone.prefixes).toMatchObject([{ key: fromName('a/'), caller: 'anna', counts: { writes: 0 } }]);
    expect(alone.total?.writtenBytes).toBe(0);
  });

  it('reports to root while a user floods it with reports', async () => {
    const scene = new Scene();
    scene.get('a/1', { user: 'anna' });
    const flood = Array.from({ length: 100 }, () => scene.report({}, { user: 'anna', ranges: [] }));
    const [root, ...others] = await Promise.allSettled([scene.report(), ...flood]);
    expect(root).toMatchObject({ value: { callers: [{ name: 'anna' }] } });
    expect(others.filter(({ status }) => status === 'fulfilled')).toHaveLength(limits.trafficReportsWaitingMax);
  });

  it('estimates 100,000 watches from a sample', async () => {
    const scene = new Scene();
    let examined = 0;
    const watch = (name: string) => ({
      end: undefined,
      get key(): string {
        examined++;
        return name;
      },
    });
    const watches = Array.from({ length: 20 }, (_, i) => watch(i < 15 ? `many/${i}` : `few/${i}`));
    for (let i = 0; i < 5_000; i++)
      scene.traffic.watchOpened({
        peer: `h:${i}`,
        commonName: undefined,
        user: () => undefined,
        watches: () => watches,
      });
    const { total, prefixes } = await scene.report();
    expect([total?.watches, total?.requestsError, examined]).toEqual([100_000, 0, limits.trafficWatchSamples]);
    expect(prefixes.map(({ counts }) => Math.round((counts?.watches ?? 0) / 5_000))).toEqual([15, 5]);
  });

  it('keeps a bounded number of samples', () => {
    const sample = new PrioritySample(8, 20_000, 1);
    for (let atMs = 0; atMs < 100_000; atMs++) {
      const priority = sample.draw(1, atMs);
      if (priority > 0) sample.add(priority, { atMs, load: 1 });
    }
    expect(sample.size).toBeLessThanOrEqual(8 * 4 + 16);
  });
});

it.each([
  ['a/b/c', '', 'a/b/c', 'a/'],
  ['/registry/pods/x\0', '/registry/pods0', '/registry/pods/', '/registry/'],
  ['\0', '\0', '', ''],
  ['user:17', '', 'user:17', 'user:'],
  ['\xff\x01\x02', '', '\xff\x01\x02', '\xff'],
  ['k'.repeat(9_999), '', 'k'.repeat(256), 'k'.repeat(256)],
])('names the range and the prefix of request %#', (key, end, name, group) => {
  const span = spanOf([{ key: fromName(key), rangeEnd: fromName(end) }]) ?? expect.unreachable();
  expect([span.name, groupOf(span, '', '/', 1)]).toEqual([name, group]);
  expect(span.start <= key && key < span.end).toBe(true);
});
