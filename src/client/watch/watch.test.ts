// Tests the revisions in progress notifications, which a consumer may use to resume with a new watch.

import { beforeEach, expect, it } from 'vitest';
import { type WatchRequestInit, WatchResponse, type WatchResponseInit } from '../../../proto/gen/rpc.js';
import type { Connection } from '../connection/connection.js';
import type { StreamHandlers } from '../connection/stream.js';
import { Watches } from './watch.js';
import type { Watcher } from './watcher.js';

let sent: WatchRequestInit[];
let server: StreamHandlers<WatchResponse>;
let watches: Watches;

beforeEach(() => {
  sent = [];
  const stream = { send: (request: WatchRequestInit) => void sent.push(request), close: () => {} };
  watches = new Watches({
    stream: (_method: unknown, handlers: typeof server) => {
      server = handlers;
      return Promise.resolve(stream);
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
