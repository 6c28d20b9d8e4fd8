// Functions of `atomically` that commit by themselves, or that forget an await.

import { expect, it } from 'vitest';
import { Code, op, RpcError, type StmAttempt, textOf } from '../../../src/client/index.js';
import { intercept, warnings } from '../../support/client-spies.js';
import { inScene } from './recipe-scene.js';

async function debit(tx: StmAttempt): Promise<void> {
  tx.put('balance', String(Number(textOf((await tx.get('balance')) ?? Buffer.of())) - 1));
}

const COMMITS: Record<string, (tx: StmAttempt) => unknown> = {
  once: (tx) => tx.commit(),
  twice: (tx) => tx.commit().then(() => tx.commit()),
  'twice at once': (tx) => Promise.all([tx.commit(), tx.commit()]),
  'without await': (tx) => void tx.commit(),
};

it.each(Object.entries(COMMITS))('the writes take effect once if the function commits %s', (_, commit) =>
  inScene(async ({ client }) => {
    const queue = client.queue.open('receipts');
    const result = await client.atomically(async (tx) => {
      await debit(tx);
      queue.enqueueIn(tx, 'trip');
      await commit(tx);
      return 'done';
    });
    expect([result, await client.kv.getText('balance'), (await queue.counts()).ready]).toEqual(['done', '-1', 1]);
  }),
);

it('writes after the own commit are committed too, without a warning', () =>
  inScene(async ({ client, session }) => {
    const warned = warnings();
    await client.kv.put('balance', '10', { lease: session.lease });
    await client.atomically(async (tx) => {
      await debit(tx);
      await tx.commit();
      await debit(tx);
    });
    expect(await client.kv.get('balance')).toMatchObject({ value: Buffer.from('8'), version: 3, lease: session.lease });
    expect(warned).toEqual([]);
  }));

it('an own commit that conflicts runs the function again', () =>
  inScene(async ({ client }) => {
    const outcomes: boolean[] = [];
    await client.atomically(async (tx) => {
      await debit(tx);
      if (outcomes.length === 0) await client.kv.put('balance', '10');
      outcomes.push(await tx.commit());
    });
    expect([outcomes, await client.kv.getText('balance')]).toEqual([[false, true], '9']);
  }));

it.each(['conflict', 'retryable error', 'compaction'])('a %s after the own commit is final', (failure) =>
  inScene(async ({ client }) => {
    let runs = 0;
    const call = client.atomically(async (tx) => {
      runs++;
      await debit(tx);
      await tx.get('other');
      await tx.commit();
      const { revision } = await client.kv.put('other', '');
      if (failure === 'retryable error') throw new RpcError(Code.unavailable, 'no connection', true);
      if (failure === 'compaction') await client.kv.compact(revision).then(() => tx.get('unread'));
      await debit(tx);
    });
    await expect(call).rejects.toMatchObject({ code: Code.aborted, retryable: false });
    expect([runs, await client.kv.getText('balance')]).toEqual([1, '-1']);
  }),
);

it('an own commit with an unknown outcome is not sent again', () =>
  inScene(async ({ client }) => {
    const lost = new RpcError(Code.deadlineExceeded, 'Deadline exceeded');
    intercept((_, send) => send().then(() => Promise.reject(lost)));
    const call = client.atomically(async (tx) => {
      tx.include(() => ({ op: op.add('count', 1) }));
      for (let i = 0; i < 2; i++) await tx.commit().catch(() => {});
    });
    await expect(call).rejects.toBe(lost);
    expect(await client.kv.getText('count')).toBe('1');
  }));

it('an attempt whose function has thrown cannot be committed', () =>
  inScene(async ({ client }) => {
    let leaked: StmAttempt | undefined;
    const action = (tx: StmAttempt): never => {
      leaked = tx;
      tx.put('a', '');
      throw new Error('sold out');
    };
    await expect(client.atomically(action)).rejects.toThrow('sold out');
    await expect(leaked?.commit()).rejects.toThrow('the attempt has ended');
    expect(await client.kv.get('a')).toBeUndefined();
  }));

it('a part cannot begin a second commit of the same writes', () =>
  inScene(async ({ client }) => {
    let calls = 0;
    let nested: unknown;
    await client.atomically(async (tx) => {
      tx.include(() => {
        if (calls++ === 0) nested = tx.commit().catch(String);
        return { op: op.add('count', 1) };
      });
      await tx.commit();
    });
    expect([await nested, await client.kv.getText('count')]).toEqual([expect.stringContaining('must not call'), '1']);
  }));

it('a commit that the tracer begins waits for the one that it traces', () =>
  inScene(async ({ cluster }) => {
    let onSpan: (() => unknown) | undefined;
    const span = {
      spanContext: () => ({ traceId: 'a', spanId: 'b', traceFlags: 0 }),
      setAttribute: () => {},
      setStatus: () => {},
      end: () => {},
    };
    const startSpan = () => {
      const action = onSpan;
      onSpan = undefined;
      action?.();
      return span;
    };
    const client = cluster.client('traced', { tracer: { startSpan } });
    await client.kv.get('a');
    let nested: Promise<boolean> | undefined;
    await client.atomically(async (tx) => {
      tx.put('a', '');
      onSpan = () => {
        nested = tx.commit();
      };
      await tx.commit();
    });
    expect([await nested, (await client.kv.get('a'))?.version]).toEqual([true, 1]);
  }));

it('a part whose onCommit is no function is refused before the commit', () =>
  inScene(async ({ client }) => {
    const call = client.atomically((tx) => tx.include(() => ({ op: op.put('a', ''), onCommit: 7 as never })));
    await expect(call).rejects.toThrow(TypeError);
    expect(await client.kv.get('a')).toBeUndefined();
  }));

it('a failing onCommit does not hide the commit', () =>
  inScene(async ({ client }) => {
    const warned = warnings();
    await client.atomically((tx) => tx.include(() => ({ op: op.put('a', ''), onCommit: () => JSON.parse('') })));
    expect(warned).toEqual([expect.stringContaining('onCommit failed')]);
  }));

it('half of a transfer is not committed if an await is missing', () =>
  inScene(async ({ client }) => {
    const transfer = (tx: StmAttempt): void => {
      tx.put('credit', '1');
      void tx.get('rate').then(() => debit(tx));
    };
    await expect(client.atomically(transfer)).rejects.toThrow('is an await missing?');
    expect((await client.kv.prefix('')).count).toBe(0);
  }));

it('nor is it if the function that was not awaited reads only what has been read', () =>
  inScene(async ({ client }) => {
    const transfer = async (tx: StmAttempt): Promise<void> => {
      await tx.get('balance');
      tx.put('credit', '1');
      void tx.get('balance').then(() => debit(tx));
    };
    await expect(client.atomically(transfer)).rejects.toThrow('is an await missing?');
    expect((await client.kv.prefix('')).count).toBe(0);
  }));

it('nor is a value that was computed from a promise', () =>
  inScene(async ({ client }) => {
    const increment = client.atomically((tx) => tx.put('a', String(Number(tx.get('a')) + 1)));
    await expect(increment).rejects.toThrow('is an await missing?');
    expect(await client.kv.get('a')).toBeUndefined();
  }));

it('a key whose read has failed is not overwritten', () =>
  inScene(async ({ client }) => {
    await client.kv.put('a', '100');
    const increment = client.atomically(async (tx) => {
      const value = await tx.get('a', { timeoutMs: 0.01 }).catch(() => undefined);
      tx.put('a', String(Number(textOf(value ?? Buffer.of())) + 1));
    });
    await expect(increment).rejects.toMatchObject({ code: Code.deadlineExceeded });
    expect(await client.kv.getText('a')).toBe('100');
  }));

it('overlapping updates of one key in one attempt cause a warning, and consecutive ones do not', () =>
  inScene(async ({ client }) => {
    const warned = warnings();
    await client.atomically((tx) => debit(tx).then(() => debit(tx)));
    await client.atomically(async (tx) => {
      await tx.get('b');
      await tx.get('b');
      tx.put('b', '1');
      tx.put('b', '2');
    });
    expect(warned).toEqual([]);
    await client.atomically((tx) => Promise.all([debit(tx), debit(tx)]));
    expect(warned).toEqual([expect.stringContaining('loses the first write')]);
  }));

it('a read that nobody needs does not prevent the commit', () =>
  inScene(async ({ client }) => {
    await client.atomically((tx) => {
      void tx.get('prefetched');
      tx.put('a', '1');
    });
    expect(await client.kv.getText('a')).toBe('1');
  }));

it('a buffer may be reused before the commit', () =>
  inScene(async ({ client }) => {
    const buffer = Buffer.alloc(1);
    await client.atomically((tx) => {
      for (const letter of 'ab') tx.put(buffer.fill(letter), buffer);
    });
    const puts = ['c', 'd'].map((letter) => op.put(letter, buffer.fill(letter)));
    await client.kv
      .txn()
      .do(...puts)
      .commit();
    expect((await client.kv.prefix('')).kvs.map(({ key, value }) => `${key}=${value}`)).toEqual([
      'a=a',
      'b=b',
      'c=c',
      'd=d',
    ]);
  }));
