import { once } from 'node:events';
import { expect, it } from 'vitest';
import { MaintenanceService } from '../../proto/gen/rpc.js';
import { FakeCaller, type FakeStream } from '../../test/support/fakes/call.js';
import { FakeNode } from '../../test/support/fakes/node.js';
import { Scheduler } from '../../test/support/fakes/scheduler.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { ServerStreamHandler } from '../rpc/handlers.js';
import { createApi } from './api.js';
import { createMethods } from './methods.js';
import { StreamSlots } from './stream-slots.js';

it.each([
  ['/etcdserverpb.Maintenance/Snapshot', limits.snapshotsForClientsMax],
  ['/hexkeep.changes.v1.Changes/Base', limits.snapshotsForClientsMax],
  ['/hexkeep.changes.v1.Changes/Follow', limits.changeStreamsMax],
])('%s takes the slot of a client that has stopped reading', async (path, slots) => {
  const node = await FakeNode.create();
  const call = new FakeCaller(createMethods(createApi(node.services)));
  /** Opens a stream that takes one message for each `drain`. */
  const open = async (): Promise<FakeStream> => {
    const stream = call.stream(path, {}, {}, true);
    await node.scheduler.settle();
    return stream;
  };
  const holders: FakeStream[] = [];
  for (let i = 0; i < slots; i++) holders.push(await open());
  const [slow, stalled, ...others] = holders as [FakeStream, FakeStream, ...FakeStream[]];
  await node.scheduler.advance(limits.transferStallMs);
  expect((await open()).status?.message).toBe(errors.tooManyRequests().message);

  await node.scheduler.advance(10 * limits.transferStallMs);
  expect(holders.map(({ status }) => status)).toEqual(holders.map(() => undefined));
  slow.drain();
  slow.full = true;
  await node.scheduler.settle();
  expect(await open()).toMatchObject({ status: undefined, sent: [expect.anything()] });
  expect(stalled.status?.message).toBe(errors.transferStalled().message);
  for (const stream of [slow, ...others]) expect(stream.status).toBeUndefined();
});

it('a stream keeps its slot while its client waits for a message, and frees it when it is cancelled', async () => {
  const scheduler = new Scheduler();
  const slots = new StreamSlots(1, scheduler.host().runtime.timers);
  const handler: ServerStreamHandler<unknown, object> = (_, out, context) =>
    slots.serve(out, context, async (send, signal) => {
      await send({});
      await once(signal, 'abort');
    });
  const call = new FakeCaller([{ kind: 'serverStream', ...MaintenanceService.snapshot, handler }]);
  const open = (): FakeStream => call.stream(MaintenanceService.snapshot.path, {}, {}, true);
  const holder = open();
  holder.drain();
  await scheduler.settle();
  await scheduler.advance(10 * limits.transferStallMs);
  expect(open).toThrow(errors.tooManyRequests().message);
  holder.context?.cancel();
  await scheduler.settle();
  expect(open().sent).toHaveLength(1);
});
