import { expect, it } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { KeyValue } from '../../proto/gen/kv.js';
import type { MvccEvent } from '../mvcc/state-machine-types.js';
import { eventBytes, toWireEvent } from './response.js';
import { SendQueue } from './send-queue.js';
import type { Watcher } from './watcher.js';

it('sends the events, large revisions and progress of each watch in the order in which they were queued', () => {
  const random = new SimRandom(1);
  const watchers = [0, 1, 2].map((id) => ({ id, prevKv: false }) as Watcher);
  const [queued, sent] = [watchers.map((): unknown[] => []), watchers.map((): unknown[] => [])];
  const sendQueue = new SendQueue({
    send: ({ watchId, header, events }) => {
      sent[watchId]?.push(...(events.length > 0 ? events.map(({ kv }) => kv?.modRevision) : [header?.revision]));
      return random.below(4) > 0;
    },
  });
  const drain = (): void => {
    sendQueue.unblock();
    sendQueue.flush(() => {});
  };
  for (let revision = 1; revision <= 2_000; revision++) {
    const [watcher, action] = [watchers[random.below(3)] as Watcher, random.below(8)];
    const event: MvccEvent = {
      type: 'put',
      sub: 0,
      kv: { ...KeyValue.empty(), modRevision: revision },
      prev: undefined,
    };
    const wire = toWireEvent(event, false);
    if (action === 0) sendQueue.progress(watcher.id, revision);
    else if (action === 1)
      sendQueue.events(watcher, revision, { events: [event], wire: [wire], bytes: eventBytes(wire) }, false);
    else sendQueue.event(watcher, revision, event, watcher.id === 0);
    queued[watcher.id]?.push(revision);
    if (random.below(5) === 0) drain();
  }
  while (!sendQueue.empty) drain();
  expect(sent).toEqual(queued);
  expect([sendQueue.bytes, sendQueue.controls]).toEqual([0, 0]);
});
