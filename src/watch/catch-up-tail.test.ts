import { expect, it } from 'vitest';
import { KeyValue } from '../../proto/gen/kv.js';
import { FakeCluster } from '../../test/support/fakes/group.js';
import type { RevisionEvents } from '../mvcc/state-machine-types.js';
import type { FeedSource, SourceListener } from './feed-source.js';
import { GroupFeed } from './group-feed.js';
import { type Receiver, Watcher } from './watcher.js';

it.each([
  ['keeps small values', 100, 1],
  ['reads large values again', 1_000_000, 2],
])('a lagging watch %s that arrive during a read of the history', async (_, valueBytes, reads) => {
  const cluster = new FakeCluster();
  const log: RevisionEvents[] = [];
  let listener: SourceListener | undefined;
  const write = (bytes: number): void => {
    const kv = { ...KeyValue.empty(), key: Buffer.from('a'), value: Buffer.alloc(bytes) };
    const batch: RevisionEvents = {
      revision: ++source.revision,
      events: [{ type: 'put', sub: 0, kv, prev: undefined }],
    };
    log.push(batch);
    listener?.events(batch);
    listener?.advanced(source.revision);
  };
  const source = {
    revision: 0,
    compactRevision: -1,
    reads: 0,
    listen: (one: SourceListener) => {
      listener = one;
    },
    begin: () => {},
    history: async (from: number, to: number) => {
      if (source.reads++ === 0) for (let i = 0; i < 3; i++) write(valueBytes);
      return { batches: log.filter(({ revision }) => revision >= from && revision <= to), covered: to };
    },
  };
  const feed = new GroupFeed(source as unknown as FeedSource, cluster.leader.host.runtime);
  write(1);
  const seen: number[] = [];
  const event: Receiver['event'] = (_watcher, revision) => void seen.push(revision);
  const receiver = { hasRoom: true, lagging: new Set(), event, caughtUp: () => {} } as unknown as Receiver;
  const span = { key: 'a', end: undefined };
  feed.add(new Watcher(0, feed, receiver, { span, startRevision: 1, prevKv: false, noPut: false, noDelete: false }));
  await cluster.scheduler.settle();
  expect([seen, source.reads]).toEqual([[1, 2, 3, 4], reads]);
});
