import { expect, it } from 'vitest';
import { FakeCaller, type FakeStream } from '../../test/support/fakes/call.js';
import { FakeNode } from '../../test/support/fakes/node.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { createApi } from './api.js';
import { createMethods } from './methods.js';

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
