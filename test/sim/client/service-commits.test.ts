// The calls that share a commit of a cell must behave as if each had its own.

import { describe, expect, it } from 'vitest';
import type { RequestOpInit } from '../../../proto/gen/rpc.js';
import { Code, type Keys, type MethodContext, op, textOf, typed, when } from '../../../src/client/index.js';
import { otherTask } from '../../support/client-spies.js';
import { cellKeys } from '../../support/service-keys.js';
import { inScene, type Scene } from './recipe-scene.js';

const state = { free: typed<number>() };
type Step = (context: MethodContext<typeof state, Record<never, never>>) => unknown;

interface Place extends Pick<Scene, 'sleep'> {
  readonly keys: Keys;
}

/** Starts the steps together, so that the owner tries them in one commit. Resolves to their results. */
async function together({ keys, sleep }: Place, steps: readonly Step[], timeoutMs = 5_000): Promise<unknown[]> {
  const service = keys.ownership.group('cells').service({
    state,
    methods: { step: (context, i: number) => steps[i]?.(context) },
  });
  await using worker = await service.serve({ timeoutMs });
  // A new owner counts the direct calls of its first seconds, and runs them in small steps.
  await sleep(5_000);
  await service.at('north').step(-1);
  const calls = steps.map((_, i) => worker.handle('north', 'step', i, { id: String(i) }));
  return await Promise.all(calls.map((call) => call.catch(({ message }) => message)));
}

const include =
  (operation: RequestOpInit): Step =>
  ({ tx }) =>
    tx.include(() => ({ op: operation }));
const read =
  (key: string): Step =>
  async ({ tx }) =>
    textOf((await tx.get(key)) ?? Buffer.from('missing'));

describe.each(['', 'app/'])('with the namespace "%s"', (prefix) => {
  const inNamespace = (test: (place: Place, keys: Keys) => Promise<void>): Promise<void> =>
    inScene(({ client, sleep }) => {
      const keys = prefix === '' ? client : client.namespace(prefix);
      return test({ keys, sleep }, keys);
    });

  it.each<[string, RequestOpInit, string]>([
    ['put', op.txn({ success: [op.put('k', '2')] }), '2'],
    ['add', op.txn({ success: [op.txn({ success: [op.add('k', 2)] })] }), '3'],
    ['delete', op.txn({ compare: [when.missing('k')], failure: [op.delete('k')] }), 'missing'],
    ['delete of a range', op.txn({ success: [op.delete('j', 'l')] }), 'missing'],
  ])('a call sees the nested %s of an earlier one', (_, operation, expected) =>
    inNamespace(async (place, keys) => {
      await keys.kv.put('k', '1');
      expect(await together(place, [include(operation), read('k')])).toEqual([undefined, expected]);
    }),
  );

  it('a call sees the absolute key that an earlier one has put', () =>
    inNamespace(async (place, keys) => {
      const operation = await keys.outbox.open('events').addOp(7);
      const key = textOf(operation.requestPut?.key as Uint8Array).slice(prefix.length);
      expect(await together(place, [include(operation), read(key)])).toEqual([undefined, '7']);
    }));

  it('an iteration sees the value that the part of an earlier call has added', () =>
    inNamespace(async (place) => {
      const add = include(op.put(`${cellKeys('cells', 'north').state}free/ada`, '1'));
      expect(await together(place, [add, ({ free }) => free.size])).toEqual([undefined, 1]);
    }));

  it.each<[string, Step]>([
    ['write', ({ tx }) => tx.put('k', '')],
    ['part', include(op.put('k', ''))],
  ])('a nested comparison sees the %s of an earlier call', (_, write) =>
    inNamespace(async (place, keys) => {
      await together(place, [
        write,
        include(op.txn({ compare: [when.exists('k')], success: [op.put('seen', 'yes')] })),
      ]);
      expect(await keys.kv.getText('seen')).toBe('yes');
    }),
  );

  it('calls with independent jobs and messages share a commit', () =>
    inNamespace(async (place, keys) => {
      const add: Step = ({ tx, free }) => {
        keys.queue.open('jobs').enqueueIn(tx, free.size, { id: String(free.size) });
        keys.outbox.open('events').addIn(tx, free.size);
        free.put(String(free.size), 0);
      };
      await together(place, [add, add, add]);
      const { kvs } = await keys.kv.prefix('events/messages/');
      expect(kvs.map(({ modRevision }) => modRevision)).toEqual(Array(3).fill(kvs[0]?.modRevision));
    }));
});

it('aborts only the signal of the method that has timed out', () =>
  inScene(async ({ client, sleep }) => {
    const signals: AbortSignal[] = [];
    const returns: Step = ({ signal }) => void signals.push(signal);
    const hangs: Step = ({ signal }) => new Promise(() => signals.push(signal));
    const results = await together({ keys: client, sleep }, [returns, hangs, returns], 20);
    expect(results).toEqual([undefined, expect.stringContaining('did not return within 20 ms'), undefined]);
    expect(signals.map(({ aborted }) => aborted)).toEqual([false, true, false]);
  }));

describe.each([
  ['direct', 'stored'],
  ['stored', 'direct'],
] as const)('beside a stream of %s calls', (streamed, other) => {
  type Method = 'ping' | 'conflict' | 'slowConflict' | 'failInPart';

  /** Starts a call of `method` every `gapMs`, until `test` has ended. */
  async function beside(
    { client, cluster, sleep }: Scene,
    [method, gapMs, timeoutMs]: readonly [Method, number, number],
    test: (call: (method: Method) => Promise<unknown>) => Promise<void>,
  ): Promise<void> {
    const writer = cluster.client('writer');
    const conflict =
      (ms: number): Step =>
      async ({ tx }) => {
        await tx.get('hot');
        await Promise.all([otherTask(() => writer.kv.put('hot', '')), sleep(ms)]);
      };
    const failInPart: Step = ({ tx }) => tx.include(() => sleep(100).then(() => Promise.reject(new Error('failed'))));
    const methods = { ping: () => 'pong', conflict: conflict(0), slowConflict: conflict(100), failInPart };
    const service = client.ownership.group('cells').service({ state, methods });
    await using worker = await service.serve();
    await service.at('north').ping();
    let ids = 0;
    const call = (kind: string, name: Method, options: { timeoutMs: number }): Promise<unknown> =>
      kind === 'direct'
        ? worker.handle('north', name, undefined, { ...options, id: String(ids++) })
        : service.at('north')[name](undefined, options);
    let isStreaming = true;
    const stream = async (): Promise<void> => {
      for (; isStreaming; await sleep(gapMs)) call(streamed, method, { timeoutMs }).catch(() => {});
    };
    const streaming = stream();
    await sleep(300);
    await test((name) => call(other, name, { timeoutMs: 3_000 })).finally(() => {
      isStreaming = false;
    });
    await streaming;
  }

  it.each(['slowConflict', 'failInPart'] as const)(`that never commit (%s), ${other} calls succeed`, (method) =>
    inScene((scene) =>
      beside(scene, [method, 50, 250], async (call) => {
        for (let i = 0; i < 3; i++) expect(await call('ping')).toBe('pong');
      }),
    ),
  );

  if (streamed === 'direct')
    it(`that succeed, a ${other} call that always conflicts is still isolated`, () =>
      inScene((scene) =>
        beside(scene, ['ping', 5, 3_000], (call) =>
          expect(call('conflict')).rejects.toMatchObject({
            code: Code.aborted,
            message: expect.stringContaining('20 times, last at "hot"'),
          }),
        ),
      ));
});
