// The trace of a call, with OpenTelemetry's SDK.

import { AsyncLocalStorage } from 'node:async_hooks';
import { type Context, type ContextManager, context, ROOT_CONTEXT, SpanStatusCode } from '@opentelemetry/api';
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';
import { afterAll, beforeEach, expect, it, vi } from 'vitest';
import type { Client, ClientTracer } from '../../../src/client/index.js';
import { otherTask } from '../../support/client-spies.js';
import { cellKeys } from '../../support/service-keys.js';
import { inScene, type Scene } from './recipe-scene.js';

const storage = new AsyncLocalStorage<Context>();
const manager: ContextManager = {
  active: () => storage.getStore() ?? ROOT_CONTEXT,
  with: (active, fn, self, ...args) => storage.run(active, () => fn.apply(self as never, args)),
  bind: (_, target) => target,
  enable: () => manager,
  disable: () => manager,
};
context.setGlobalContextManager(manager);
const exporter = new InMemorySpanExporter();
const tracer = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }).getTracer('test');

beforeEach(() => exporter.reset());
afterAll(() => {
  context.disable();
  storage.disable();
});

const named = (name: string) => exporter.getFinishedSpans().filter((span) => span.name === name);

/** For each span with this name, the names from its root down to it. */
const pathsOf = (name: string): string[] =>
  named(name).map((leaf) => {
    const path: string[] = [];
    for (let span: typeof leaf | undefined = leaf; span !== undefined;) {
      path.unshift(span.name);
      const parent: string | undefined = span.parentSpanContext?.spanId;
      span = exporter.getFinishedSpans().find((one) => one.spanContext().spanId === parent);
    }
    return path.join(' > ');
  });

const inRequest = <T>(action: () => Promise<T>): Promise<T> =>
  tracer.startActiveSpan('request', (span) => action().finally(() => span.end()));

function serviceOf({ cluster }: Scene, machine: string, given: ClientTracer = tracer) {
  const client: Client = cluster.client(machine, { tracer: given });
  let runs = 0;
  return client
    .namespace('app/')
    .ownership.group('g')
    .service({
      methods: {
        async quote({ tx }, input?: number) {
          await tx.get('price');
          tracer.startSpan('own').end();
          return input;
        },
        async contested({ tx }) {
          await tx.get('hot');
          if (++runs === 1) await otherTask(() => cluster.client('writer').kv.put('app/hot', ''));
        },
        decline() {
          throw new Error('no driver is free');
        },
        count: () => ++runs,
      },
    });
}

it("reaches from the caller into the method's spans and requests, through the store and directly", () =>
  inScene(async (scene) => {
    await using worker = await serviceOf(scene, 'worker').serve();
    const north = serviceOf(scene, 'caller').at('north');
    expect(await inRequest(() => Promise.all([north.quote(7), north.quote()]))).toEqual([7, undefined]);
    expect(await inRequest(() => worker.handle('north', 'quote', 8, { id: 'y' }))).toBe(8);
    const [stored, direct] = ['call', 'handle'].map((verb) => `request > ${verb} g/quote > run g/quote`);
    expect(pathsOf('own')).toEqual([`${stored} > own`, `${stored} > own`, `${direct} > own`]);
    const requests = [...pathsOf('etcdserverpb.KV/Range'), ...pathsOf('etcdserverpb.KV/Txn')];
    expect(requests).toContainEqual(expect.stringContaining(`${direct} > etcdserverpb.KV/`));
    expect(named('run g/quote')[2]?.attributes).toMatchObject({ 'hexkeep.cell': 'north', 'hexkeep.call.id': 'y' });
  }));

it('has a span for each run, and records errors', () =>
  inScene(async (scene) => {
    await using _ = await serviceOf(scene, 'worker').serve();
    const north = serviceOf(scene, 'caller').at('north');
    await north.contested();
    expect(pathsOf('run g/contested')).toEqual(Array(2).fill('call g/contested > run g/contested'));
    expect(named('run g/contested').map(({ attributes }) => attributes['hexkeep.call.run'])).toEqual([1, 2]);
    expect(named('call g/contested')[0]?.status.code).toBe(SpanStatusCode.UNSET);
    await expect(north.decline()).rejects.toThrow('no driver is free');
    for (const name of ['call g/decline', 'run g/decline'])
      expect(named(name)[0]?.status).toEqual({ code: SpanStatusCode.ERROR, message: 'no driver is free' });
  }));

it('follows the context that a stored call has, and begins a new trace for an invalid one', () =>
  inScene(async (scene) => {
    const keys = cellKeys('app/g', 'north');
    await using _ = await inRequest(() => serviceOf(scene, 'worker').serve());
    const [traceId, spanId] = ['ab'.repeat(16), 'cd'.repeat(8)];
    let calls = 0;
    const parentsAfter = async (traceparent: unknown, tracestate?: unknown) => {
      exporter.reset();
      const id = ++calls;
      await scene.client.kv.put(`${keys.calls}count/${id}`, JSON.stringify({ traceparent, tracestate }));
      await scene.sleep(1_000);
      expect(await scene.client.kv.getText(keys.result('count', String(id)))).toMatch(/^\{"value":\d+\}$/);
      return named('run g/count').map(({ parentSpanContext }) => parentSpanContext);
    };
    const valid = `00-${traceId}-${spanId}-01`;
    expect(await parentsAfter(valid, 'a=1, b=2')).toMatchObject([{ traceId, spanId, isRemote: true }]);
    const state = named('run g/count')[0]?.spanContext().traceState;
    expect([state?.get('a'), state?.set('b', '3').serialize()]).toEqual(['1', 'b=3,a=1']);
    expect(await parentsAfter(`01-${traceId}-${spanId}-01-more`, 'a=\n')).toMatchObject([{ traceState: undefined }]);
    expect(await parentsAfter(`00-${traceId}-${spanId}-00`)).toEqual([]);
    for (const invalid of [undefined, 7, `${valid}-more`, `00-${'0'.repeat(32)}-${spanId}-01`])
      expect(await parentsAfter(invalid)).toEqual([undefined]);
  }));

it('links the spans of a tracer that has only startSpan', () =>
  inScene(async (scene) => {
    const plain = { startSpan: tracer.startSpan.bind(tracer) };
    await using _ = await serviceOf(scene, 'worker', plain).serve();
    await inRequest(() => serviceOf(scene, 'caller', plain).at('north').count());
    expect(pathsOf('run g/count')).toEqual(['request > call g/count > run g/count']);
  }));

const fail = (): never => {
  throw new Error('the tracer is broken');
};
const brokenSpan = { spanContext: fail, setAttribute: fail, setStatus: fail, end: fail };
const runTwiceAndFail = (...args: unknown[]): never => {
  for (const _ of [1, 2]) (args.at(-1) as (span: object) => void)(brokenSpan);
  return fail();
};

it.each([
  ['throws', { startSpan: fail }],
  ['has spans that throw', { startSpan: () => brokenSpan }],
  ['never calls back', { startSpan: fail, startActiveSpan: () => {} }],
  ['calls back twice and throws', { startSpan: fail, startActiveSpan: runTwiceAndFail }],
])('runs a method once if the tracer %s', (_, broken) =>
  inScene(async (scene) => {
    const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    try {
      await using _ = await serviceOf(scene, 'worker', broken).serve();
      const north = serviceOf(scene, 'caller', broken).at('north');
      expect([await north.count(), await north.count()]).toEqual([1, 2]);
    } finally {
      warnings.mockRestore();
    }
  }),
);

it('begins a new trace for each run of a timer, with a link to the run that has set it', () =>
  inScene(async ({ cluster, sleep }) => {
    const service = cluster
      .client('worker', { tracer })
      .ownership.group('g')
      .service({
        methods: {
          start({ timers }): void {
            timers.set('t', { everyMs: 1_000 }, this.tick);
          },
          tick: () => {},
        },
      });
    await using _ = await service.serve();
    await service.at('north').start();
    await sleep(2_500);
    const { traceId, spanId } = named('run g/start')[0]?.spanContext() ?? {};
    expect(pathsOf('run g/tick')).toEqual(['run g/tick', 'run g/tick']);
    for (const { links } of named('run g/tick')) expect(links).toMatchObject([{ context: { traceId, spanId } }]);
  }));
