import { describe, expect, it } from 'vitest';
import {
  type PipelinedAnswerInit,
  type PipelinedCall,
  PipelineRequest,
  PipelineResponse,
} from '../../../proto/gen/hexkeep.js';
import { seeded } from '../../../test/support/fakes/scheduler.js';
import { seeds } from '../../../test/support/seeds.js';
import { Code, RpcError } from '../../errors.js';
import type { Channel, ChannelStreamHandlers, ClientEnvironment } from '../base/environment.js';
import { Pipeline } from './pipeline.js';

interface Timer {
  readonly atMs: number;
  readonly fn: () => void;
}

/** Runs a pipeline with a manual clock and a server whose responses the test supplies. */
class Bench {
  nowMs = 0;
  readonly timers = new Set<Timer>();
  #deferred: (() => void)[] = [];
  /** Responses that are delivered after the next timer fires, as happens in Node.js after a pause. */
  readonly arriving: (() => void)[] = [];
  readonly streams: { handlers: ChannelStreamHandlers; messages: PipelineRequest[]; state: string }[] = [];
  /** The paths of the requests that bypassed the pipeline. */
  readonly alone: string[] = [];
  readonly outcomes = new Map<string, string>();
  readonly pipeline: Pipeline;

  constructor() {
    const environment = {
      nowMs: () => this.nowMs,
      after: (delayMs: number, fn: () => void) => {
        const timer = { atMs: this.nowMs + delayMs, fn };
        this.timers.add(timer);
        return { cancel: () => this.timers.delete(timer) };
      },
      defer: (fn: () => void) => void this.#deferred.push(fn),
    } as unknown as ClientEnvironment;
    const channel = {
      unary: (path: string) => {
        this.alone.push(path);
        return { cancel: () => {} };
      },
      stream: (_path: string, _needsLeader: boolean, handlers: ChannelStreamHandlers) => {
        const stream = { handlers, messages: [] as PipelineRequest[], state: 'open' };
        this.streams.push(stream);
        return {
          send: (message: Uint8Array) => void stream.messages.push(PipelineRequest.decode(message)),
          finish: () => {
            stream.state = 'finished';
          },
          cancel: () => {
            stream.state = 'cancelled';
          },
        };
      },
    } as unknown as Channel;
    this.pipeline = new Pipeline(environment, channel);
  }

  call(name: string, timeoutMs = 1_000, bytes = 3): { cancel(): void } {
    const done = (error: RpcError | undefined, response: Uint8Array | undefined): void => {
      const told = error === undefined ? `ok ${Buffer.from(response ?? [])}` : `${error.code} ${error.retryable}`;
      expect(this.outcomes.has(name)).toBe(false);
      this.outcomes.set(name, told);
    };
    return this.pipeline.unary(`/${name}`, Buffer.alloc(bytes), this.nowMs + timeoutMs, done, { key: name });
  }

  turn(): void {
    for (const fn of this.#deferred.splice(0)) fn();
  }

  pass(ms: number): void {
    const endMs = this.nowMs + ms;
    for (;;) {
      const next = [...this.timers].filter((t) => t.atMs <= endMs).sort((a, b) => a.atMs - b.atMs)[0];
      if (next === undefined) break;
      this.timers.delete(next);
      this.nowMs = next.atMs;
      next.fn();
      for (const arrived of this.arriving.splice(0)) arrived();
      // Cancellations are sent to the server one tick later.
      this.turn();
      this.turn();
    }
    this.nowMs = endMs;
  }

  get sent(): PipelinedCall[] {
    return this.streams.flatMap((s) => s.messages.flatMap((m) => m.calls));
  }

  answer(...answers: PipelinedAnswerInit[]): void {
    this.streams.at(-1)?.handlers.onMessage(PipelineResponse.encode({ answers }));
  }
}

describe('a pipeline', () => {
  it.each(seeds(3))('sends each request once and in order, and gives it its own response: seed %i', (seed) => {
    const [bench, random] = [new Bench(), seeded(seed)];
    const nameOf = ({ metadata }: PipelinedCall): string => metadata[0]?.value ?? '';
    const expected: string[] = [];
    for (let tick = 0; tick < 50; tick++) {
      for (let i = random.below(5); i > 0; i--) {
        const call = bench.call(`${tick}.${i}`);
        if (random.below(4) === 0) call.cancel();
        else expected.push(`${tick}.${i}`);
      }
      bench.turn();
      expect(bench.sent.map(nameOf)).toEqual(expected);
      const answered = bench.sent.filter((call) => !bench.outcomes.has(nameOf(call)) && random.below(3) === 0);
      bench.answer(...answered.map((call) => ({ number: call.number, response: Buffer.from(nameOf(call)) })));
      for (const name of answered.map(nameOf)) expect(bench.outcomes.get(name)).toBe(`ok ${name}`);
    }
  });

  it('sends the requests of one tick in one message, each with its timeout and metadata', () => {
    const bench = new Bench();
    bench.call('a', 50);
    bench.call('a', Number.POSITIVE_INFINITY);
    bench.call('b');
    expect(bench.streams).toHaveLength(0);
    bench.turn();
    expect(bench.streams.map((s) => s.messages.length)).toEqual([1]);
    const shown = bench.sent.map(({ method, timeoutMs, metadata }) => [method, timeoutMs, metadata[0]?.value]);
    expect(shown).toEqual([
      ['/a', 50, 'a'],
      ['', 0, 'a'],
      ['/b', 1_000, 'b'],
    ]);
  });

  it('delivers each response or error to its request', () => {
    const bench = new Bench();
    for (const name of ['a', 'b', 'c']) bench.call(name);
    bench.turn();
    const busy = { number: 3, code: Code.resourceExhausted, error: 'etcdserver: too many requests' };
    bench.answer({ number: 2, response: Buffer.from('B') }, { number: 1, code: Code.unavailable, error: 'x' }, busy);
    expect([...bench.outcomes]).toEqual([
      ['b', 'ok B'],
      ['a', '14 false'],
      ['c', '8 true'],
    ]);
  });

  it('does not time out a request whose response arrived while the process was paused', () => {
    const bench = new Bench();
    bench.call('answered', 100);
    bench.turn();
    bench.arriving.push(() => bench.answer({ number: 1, response: Buffer.from('A') }));
    bench.pass(500);
    expect([...bench.outcomes]).toEqual([['answered', 'ok A']]);
  });

  it('times out slow requests and cancels them on the server', () => {
    const bench = new Bench();
    bench.call('slow', 100);
    bench.call('slower', 300);
    const unwanted = bench.call('unwanted');
    bench.turn();
    bench.call('unsent').cancel();
    unwanted.cancel();
    bench.pass(200);
    expect([...bench.outcomes]).toEqual([
      ['unsent', '1 true'],
      ['unwanted', '1 false'],
      ['slow', '4 false'],
    ]);
    expect(bench.streams[0]?.messages.flatMap((m) => m.cancelled)).toEqual([3, 1]);
    bench.answer({ number: 1 });
    bench.pass(200);
    expect(bench.outcomes.get('slower')).toBe('4 false');
  });

  it.each([
    ['a lost connection leaves the outcome unknown', new RpcError(Code.unavailable, 'dropped'), '14 false'],
    ['without a connection nothing was sent', new RpcError(Code.unavailable, 'No connection', true), '14 true'],
    ['a request is retryable if the server ends the stream without responding', undefined, '14 true'],
    [
      'a request is retryable if the server does not support pipelines',
      new RpcError(Code.unimplemented, 'unknown'),
      '14 true',
    ],
  ])('%s', (_, error, outcome) => {
    const bench = new Bench();
    bench.call('a');
    bench.turn();
    bench.streams[0]?.handlers.onEnd(error);
    expect(bench.outcomes.get('a')).toBe(outcome);
    bench.call('next');
    bench.turn();
    expect([bench.streams.length, bench.alone.length]).toEqual(error?.code === Code.unimplemented ? [1, 1] : [2, 0]);
  });

  it('sends large requests separately, so that they do not delay others', () => {
    const bench = new Bench();
    bench.call('long', 1_000, 100_000);
    expect(bench.alone).toEqual(['/long']);
  });

  it('limits the number of requests in flight', () => {
    const bench = new Bench();
    for (let i = 0; i < 10_000; i++) bench.call(`c${i}`);
    bench.turn();
    expect(bench.sent).toHaveLength(8_192);
    bench.answer({ number: 1 }, { number: 2 });
    bench.turn();
    expect(bench.sent).toHaveLength(8_194);
  });

  it('closes an idle stream and leaves no timer', () => {
    const bench = new Bench();
    bench.call('a', 60_000);
    bench.turn();
    bench.pass(5_000);
    expect(bench.streams[0]?.state).toBe('open');
    bench.answer({ number: 1 });
    bench.pass(2_000);
    expect([bench.streams[0]?.state, bench.timers.size]).toEqual(['finished', 0]);
    bench.call('b');
    bench.turn();
    bench.pipeline.close();
    expect([bench.streams[1]?.state, bench.timers.size]).toEqual(['cancelled', 0]);
  });
});
