// Tests the revisions in progress notifications, and the positions from which watches resume.

import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { type WatchRequestInit, WatchResponse, type WatchResponseInit } from '../../../proto/gen/rpc.js';
import type { Connection } from '../connection/connection.js';
import { grpcEnvironment } from '../connection/grpc-environment.js';
import type { StreamHandlers } from '../connection/stream.js';
import { Watches } from './watch.js';
import type { Watcher } from './watcher.js';

let sent: WatchRequestInit[];
let server: StreamHandlers<WatchResponse>;
let watches: Watches;
let progressIntervalMs: number;

beforeEach(() => {
  sent = [];
  progressIntervalMs = 0;
  const stream = { send: (request: WatchRequestInit) => void sent.push(request), close: () => {} };
  watches = new Watches({
    environment: { ...grpcEnvironment, defer: queueMicrotask },
    stream: (_method: unknown, handlers: typeof server) => {
      server = handlers;
      return Promise.resolve({ ...stream, progressIntervalMs });
    },
  } as unknown as Connection);
});

const respond = (revision: number, response: WatchResponseInit): void =>
  server.onMessage(WatchResponse.decode(WatchResponse.encode({ header: { revision }, ...response })));
const created = (revision: number, watchId: number): void => respond(revision, { watchId, created: true });

const put = (modRevision: number): NonNullable<WatchResponseInit['events']>[number] => ({
  kv: { key: Buffer.from('a'), modRevision },
});

/** Collects the revisions of the batches that a watcher yields. */
function follow(watcher: Watcher): number[] {
  const revisions: number[] = [];
  void (async () => {
    for await (const { revision } of watcher) revisions.push(revision);
  })();
  return revisions;
}

const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

it('a lagging member does not move progress below a delivered revision', async () => {
  const revisions = follow(watches.key('a', { startRevision: 127, progressNotify: true }));
  await settle();
  created(125, 1);
  respond(125, { watchId: -1 });
  respond(125, { watchId: 1 });
  respond(130, { watchId: 1, events: [put(130)] });
  respond(129, { watchId: -1 });
  respond(131, { watchId: -1 });
  await settle();
  expect(revisions).toEqual([126, 126, 130, 130, 131]);
});

it('the state of a watch survives JSON.stringify', async () => {
  const { sync } = watches.key('a');
  const reported: unknown[] = [];
  sync.onChange((status) => reported.push(status));
  expect(JSON.parse(JSON.stringify(sync))).toEqual({ resource: 'the watch of "a"', state: 'starting' });
  await settle();
  respond(1, { watchId: 1, created: true, canceled: true, cancelReason: 'refused' });
  await settle();
  const closed = { state: 'closed', error: { code: sync.error?.code, message: expect.stringContaining('refused') } };
  expect(JSON.parse(JSON.stringify([sync, ...reported]))).toMatchObject([closed, closed]);
});

it('a watch ignores progress that the server sent before creating it', async () => {
  const early = follow(watches.key('a', { startRevision: 8 }));
  await settle();
  created(7, 1);
  const late = follow(watches.key('a', { startRevision: 3 }));
  respond(7, { watchId: -1 });
  created(7, 2);
  respond(4, { watchId: 2, events: [put(4)] });
  respond(7, { watchId: -1 });
  await settle();
  expect(sent.map(({ createRequest }) => createRequest?.startRevision)).toEqual([8, 3]);
  expect([early, late]).toEqual([
    [7, 7],
    [4, 7],
  ]);
});

describe('an idle watch', () => {
  const INTERVAL_MS = 5_000;
  const progress = (revision: number): void => respond(revision, { watchId: -1 });
  const tick = (): Promise<unknown> => vi.advanceTimersByTimeAsync(INTERVAL_MS);
  /** Breaks the stream, and returns the start revisions of the watches on the next one. */
  async function resumed(): Promise<unknown[]> {
    sent = [];
    server.onEnd(undefined);
    await vi.advanceTimersByTimeAsync(100);
    return sent.map(({ createRequest }) => createRequest?.startRevision);
  }

  let watcher: Watcher;
  let revisions: number[];
  beforeEach(async () => {
    vi.useFakeTimers();
    progressIntervalMs = INTERVAL_MS;
    watcher = watches.key('a');
    revisions = follow(watcher);
    await vi.advanceTimersByTimeAsync(0);
    created(7, 1);
  });
  afterEach(() => {
    watches.close();
    expect(vi.getTimerCount()).toBe(0);
    vi.useRealTimers();
  });

  it('resumes from the progress before the last, and yields nothing', async () => {
    for (const revision of [20, 30, 40]) {
      await tick();
      progress(revision);
    }
    expect([await resumed(), revisions]).toEqual([[31], []]);
  });

  it('does not rely on progress that has overtaken events, as in etcd 3.4', async () => {
    await tick();
    progress(20);
    await tick();
    respond(20, { watchId: 1, events: [put(10)] });
    progress(30);
    expect([await resumed(), revisions]).toEqual([[11], [10]]);
  });

  it('delivers an event below its position, and resumes after that event', async () => {
    for (const revision of [20, 30]) {
      await tick();
      progress(revision);
    }
    respond(30, { watchId: 1, events: [put(10)] });
    expect([await resumed(), revisions]).toEqual([[11], [10]]);
  });

  it('does not move a watch that was created after the progress', async () => {
    await tick();
    progress(20);
    watches.key('a', { startRevision: 3 });
    created(20, 2);
    await tick();
    progress(30);
    expect(await resumed()).toEqual([21, 3]);
  });

  it('yields the progress that the application requests, even if a periodic request is pending', async () => {
    await tick();
    watcher.requestProgress();
    progress(20);
    progress(21);
    for (const revision of [30, 40]) {
      await tick();
      progress(revision);
    }
    await tick();
    expect(revisions).toEqual([20, 21, 30]);
  });

  it('is stale while its member does not respond, unless it starts at a future revision', async () => {
    await tick();
    await tick();
    expect(watcher.sync.state).toBe('current');
    progress(8);
    await tick();
    await tick();
    expect(watcher.sync).toMatchObject({ state: 'stale', error: { message: expect.stringContaining('watch of "a"') } });
    progress(9);
    expect(watcher.sync).toMatchObject({ state: 'current', error: undefined });
  });
});
