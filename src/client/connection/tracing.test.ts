import { createTraceState, ProxyTracerProvider } from '@opentelemetry/api';
import { describe, expect, it } from 'vitest';
import { errors } from '../../errors.js';
import { Client } from '../index.js';
import { type ClientTracer, startAttemptSpan } from './tracing.js';

describe("a client's tracer", () => {
  it('sends no context if no SDK is registered', () => {
    expect(startAttemptSpan(new ProxyTracerProvider().getTracer('test'), '/a.B/C', 'n1:2379').metadata).toEqual({});
  });

  it('passes on a decision not to sample and the trace state, and records errors', () => {
    const [traceId, spanId] = ['ab'.repeat(16), 'cd'.repeat(8)];
    const recorded: unknown[] = [];
    const span = {
      spanContext: () => ({ traceId, spanId, traceFlags: 0, traceState: createTraceState('vendor=1') }),
      setAttribute: (_: string, code: number) => recorded.push(code),
      setStatus: (status: object) => recorded.push(status),
      end: () => void recorded.push('end'),
    };
    const attempt = startAttemptSpan({ startSpan: () => span }, '/a.B/C', 'n1:2379');
    expect(attempt.metadata).toEqual({ traceparent: `00-${traceId}-${spanId}-00`, tracestate: 'vendor=1' });
    attempt.end(errors.noLeader());
    expect(recorded).toEqual([14, { code: 2, message: 'etcdserver: no leader' }, 'end']);
  });

  it('must be able to start spans', () => {
    expect(() => new Client({ endpoints: ['127.0.0.1:1'], tracer: {} as ClientTracer })).toThrow(
      'options.tracer.startSpan',
    );
  });
});
