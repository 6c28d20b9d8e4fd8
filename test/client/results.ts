// Tests that options take effect, and that results and errors are easy to log. They run against Hexkeep and etcd.

import { deepStrictEqual } from 'node:assert';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type Client, Code, op, textOf } from '../../src/client/index.js';
import { rejection } from './locks.js';

export function testResults(running: () => { readonly client: Client }): void {
  test('operations of a transaction apply their options', async () => {
    const { kv } = running().client.namespace('op-options/');
    const { revision } = await kv.put('a', 'old');
    await Promise.all([kv.put('a', 'new'), kv.put('b', 'b'), kv.put('c', 'c')]);
    const reads = [op.get('a', { revision }), op.prefix('', { order: 'descend', sortBy: 'KEY', limit: 1 })];
    const read = await kv
      .txn()
      .do(...reads, op.range('a', 'c', { countOnly: true }), ...['b', 'c'].map(op.get))
      .commit();
    const values = read.responses.map(({ responseRange }) => responseRange?.kvs.map(({ value }) => textOf(value)));
    expect(values).toEqual([['old'], ['c'], [], ['b'], ['c']]);
    const writes = [op.delete('b', { prevKv: true }), op.deletePrefix('c', { prevKv: true })];
    const { responses } = await kv
      .txn()
      .do(...writes, op.put('a', '', { keepValue: true }))
      .commit();
    expect(responses.map((one) => one.responseDeleteRange?.prevKvs.length)).toEqual([1, 1, undefined]);
    expect(await kv.getText('a')).toBe('new');
    expect(() => op.get('a', { prefix: true } as never)).toThrow('op.prefix');
  });

  test('a scan with revision 0 reads all pages at one revision', async () => {
    const { kv } = running().client.namespace('scan-zero/');
    await Promise.all([kv.put('a', 'old'), kv.put('b', 'old')]);
    const values: string[] = [];
    for await (const { value } of kv.scan('', { revision: 0, pageKeys: 1 })) {
      values.push(textOf(value));
      await kv.put('b', 'new');
    }
    expect(values).toEqual(['old', 'old']);
  });

  test('signals, timeouts and callbacks take effect', async () => {
    const { client } = running();
    await using session = await client.lease.session(30);
    const leadership = await client.election.campaign('signals', 'me', session);
    const onQueued = vi.fn();
    const lock = await client.lock.tryAcquire('signals-lock', session, { onQueued });
    expect(onQueued).toHaveBeenCalledOnce();
    const stop = new AbortController();
    const cache = await client.cache('signals/', { signal: stop.signal });
    const aborted = { signal: AbortSignal.abort() };
    for (const call of [
      () => client.election.leader('signals', aborted),
      () => leadership.proclaim('other', aborted),
      () => leadership.resign(aborted),
      () => client.lease.session(30, { lease: session.lease, ...aborted }),
      () => client.cache('signals/', aborted),
      () => cache.caughtUp(Number.MAX_SAFE_INTEGER, aborted),
      () => client.atomically((attempt) => attempt.get('signals', aborted)),
    ]) {
      expect((await rejection(call())).code, String(call)).toBe(Code.canceled);
    }
    const late = cache.caughtUp(Number.MAX_SAFE_INTEGER, { timeoutMs: 10 });
    expect((await rejection(late)).code).toBe(Code.deadlineExceeded);
    stop.abort();
    expect(cache.signal.aborted).toBe(true);

    const warning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    onTestFinished(() => warning.mockRestore());
    await lock?.release({ timeout: 5 } as never);
    expect(warning.mock.calls[0]?.[0]).toContain('did you mean timeoutMs?');
    expect((await client.kv.prefix('signals-lock/')).count).toBe(0);
  });

  test('JSON.stringify accepts every result and writes IDs as decimal strings', async () => {
    const { client } = running();
    await using session = await client.lease.session(30);
    const { lease } = session;
    const granted = await client.lease.grant(30);
    const results: unknown[] = [session, granted, await client.lease.list(), await client.lease.renew(lease)];
    await client.lease.revoke(granted.id);
    results.push(await client.cluster.members(), await client.maintenance.status(), await client.maintenance.hashKv());
    for (const keys of [client, client.namespace('json/')]) {
      const { revision } = await keys.kv.put('json-key', '1', { lease });
      const kv = await keys.kv.get('json-key');
      expect(JSON.parse(JSON.stringify(kv))).toMatchObject({ lease: String(lease), modRevision: revision });
      deepStrictEqual(kv, { ...kv });
      results.push(await keys.kv.put('json-key', '2', { prevKv: true }), await keys.kv.prefix('json-key'));
      const nested = op.txn({ success: [op.get('json-key')] });
      results.push(await keys.kv.txn().do(nested).commit(), await keys.kv.delete('json-key', { prevKv: true }));
      for await (const batch of keys.watch.key('json-key', { startRevision: revision + 1, prevKv: true })) {
        results.push(batch);
        break;
      }
      results.push(await keys.election.campaign('json-vote', 'me', session), await keys.election.leader('json-vote'));
    }
    for (const result of results) expect(() => JSON.stringify(result)).not.toThrow();
  });

  test("the stack of an RpcError includes the caller's function", async () => {
    const { client } = running();
    await using holder = await client.lease.session(30);
    await using waiter = await client.lease.session(30);
    await client.lock.acquire('stack', holder);
    const app = client.namespace('stack-app/').namespace('inner/');
    const future = { revision: Number.MAX_SAFE_INTEGER };
    const calls: (() => Promise<unknown>)[] = [
      () => client.kv.put('', ''),
      () => client.kv.put('', '', { ttlSeconds: 5 }),
      () => app.kv.getText('a', future),
      () => app.kv.scan('a', future).next(),
      () => app.atomically((attempt) => attempt.put('a', '1', { lease: 1n })),
      () => client.lease.revoke(1n),
      () => client.lease.session(30, { lease: 1n }),
      () => client.lock.acquire('stack', waiter, { timeoutMs: 50 }),
      () => client.watch.range('b', 'a')[Symbol.asyncIterator]().next(),
    ];
    async function applicationCode(call: () => Promise<unknown>): Promise<void> {
      await call();
    }
    for (const call of calls) {
      const { stack, message } = await rejection(applicationCode(call));
      expect(stack, String(call)).toContain('applicationCode');
      expect(stack).toContain(`RpcError: ${message}`);
    }
  });
}
