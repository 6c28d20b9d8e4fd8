import { expect, it } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { GetResults, Gets } from '../../../proto/gen/remote.js';
import { RangeRequest, RangeResponse } from '../../../proto/gen/rpc.js';
import { ManualLoop } from '../../../test/support/fakes/manual-loop.js';
import { limits } from '../../limits.js';
import { AdmissionQueue } from '../../rpc/admission-queue.js';
import type { Timers } from '../../runtime/ports.js';
import { type GroupHandle, type LeaderHandler, PeerMethod } from '../group-handle.js';
import { serveGets } from './get-server.js';
import type { ReadSharing } from './read-sharing.js';

const BATCHES = 40;

/** Sends many batches at once to a replica at which each takes a tick's time. Resolves to how many each tick serves. */
async function servedPerTick(valueBytes: number): Promise<number[]> {
  const loop = new ManualLoop();
  const kvs = [{ ...KeyValue.empty(), value: Buffer.alloc(valueBytes) }];
  const rangeFast = (): RangeResponse => {
    loop.nowMs += limits.tickSliceMs;
    return { ...RangeResponse.empty(), kvs };
  };
  const handlers = new Map<PeerMethod, LeaderHandler>();
  const store = { revision: 1, routing: { table: { version: 0 } }, rangeFast };
  const timers = { ...loop, after: () => ({ cancel: () => {} }) };
  serveGets({
    group: { isHere: true, store, setLeaderHandler: handlers.set.bind(handlers) } as unknown as GroupHandle,
    sharing: { followers: () => [] } as unknown as ReadSharing,
    admission: new AdmissionQueue(timers as unknown as Timers),
    closedRevision: async () => 1,
  });
  const serve = handlers.get(PeerMethod.getMany) ?? expect.unreachable();
  const body = Gets.encode({ requests: [RangeRequest.encode({ key: Buffer.from('k') })] });
  const responses = Promise.all(Array.from({ length: BATCHES }, () => serve(body)));
  const served: number[] = [];
  do served.push((await loop.tick()) / limits.tickSliceMs);
  while (!loop.isIdle);
  for (const response of await responses) expect(GetResults.decode(response).responses).toHaveLength(1);
  return served;
}

it('batches of small values never wait', async () => {
  expect(await servedPerTick(100)).toEqual([BATCHES]);
});

it('batches of large values are served over several ticks', async () => {
  expect(Math.max(...(await servedPerTick(limits.memoryTickBytes / 8)))).toBe(8 + 1);
});
