import { describe, expect, it } from 'vitest';
import { eventually, FakeContext, FakeStream } from '../../../test/support/fakes/call.js';
import { FakeNode } from '../../../test/support/fakes/node.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { MemoryBudget } from '../../rpc/memory-budget.js';
import { realTimers } from '../../runtime/real.js';
import { createApi } from '../api.js';
import { createWatchMethods } from './watch.js';

const MiB = 1024 * 1024;

describe('watches that a stream creates while its response overdraws the memory budget', () => {
  async function overdrawnStream() {
    const { services } = await FakeNode.create();
    const [method] = createWatchMethods(createApi(services));
    if (method?.kind !== 'bidi') throw new Error('Watch is a bidirectional stream');
    const budget = new MemoryBudget(256 * MiB, realTimers);
    const [otherCalls, memory] = [budget.forUser('a'), budget.forUser('a')];
    const context = Object.assign(new FakeContext(Buffer.alloc(0), {}), { memory });
    const stream = new FakeStream(method);
    method.handler(stream, stream, context);
    otherCalls.add(160 * MiB);
    expect(memory.grow(100 * MiB)).toBeUndefined();
    const create = async (key: Buffer): Promise<boolean> => {
      const responses = stream.sent.length;
      stream.write({ createRequest: { key } });
      await eventually(() => stream.sent.length > responses || stream.status !== undefined);
      return stream.status === undefined && !stream.sent.at(-1).canceled;
    };
    return { budget, otherCalls, memory, context, create, stream };
  }

  it('do not keep the overdraft once that response is sent', async () => {
    const { budget, otherCalls, memory, context, create } = await overdrawnStream();
    expect(await create(Buffer.from('k'))).toBe(true);
    memory.add(-100 * MiB);
    otherCalls.close();
    expect(memory.account.bytes).toBe(limits.watchOverheadBytes + 3);
    expect(budget.forUser('b').grow(200 * MiB)).toBeUndefined();
    context.cancel();
    memory.close();
    expect([memory.account.bytes, memory.account.holds]).toEqual([0, 0]);
  });

  it("are limited by the caller's share", async () => {
    const { otherCalls, context, create, stream } = await overdrawnStream();
    // The share is 217 MiB, so 4 MiB remain. A watch is charged three times the size of its key.
    otherCalls.add(53 * MiB);
    const key = Buffer.alloc(MiB, 'k');
    expect([await create(key), await create(key)]).toEqual([true, false]);
    // Other calls cause the shortage, so the client must come back.
    expect(stream.status).toEqual({ code: 14, message: errors.streamOutOfMemory().message });
    context.cancel();
  });

  it('are cancelled one by one if watches have used up that share', async () => {
    const { otherCalls, context, create, stream } = await overdrawnStream();
    otherCalls.add(-20 * MiB);
    const key = Buffer.alloc(MiB, 'k');
    while (await create(key));
    expect([stream.sent.length, stream.sent.at(-1).canceled, stream.status]).toEqual([26, true, undefined]);
    context.cancel();
  });
});
