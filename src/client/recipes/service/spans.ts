// The spans of a call and of its method's runs. The stored call carries the trace context from one to the other.

import type { CallMetadata } from '../../base/environment.js';
import { contextOf, type TraceFields } from '../../connection/trace-parent.js';
import { inSpan, SpanKind } from '../../connection/tracing.js';
import type { GroupAccess } from '../ownership/context.js';
import type { Call } from './call.js';
import { decodeResult, type Request } from './protocol.js';

type Traced = Pick<GroupAccess, 'connection' | 'layout'>;

const attributesOf = ({ layout }: Traced, cell: string, method: string, id: string): Record<string, string> => ({
  'rpc.system': 'hexkeep',
  'rpc.service': layout.name,
  'rpc.method': method,
  'hexkeep.cell': cell,
  'hexkeep.call.id': id,
});

/** Adds the fields to the call's JSON object, without encoding its input again. */
function withContext(request: Request, context: CallMetadata): Request {
  if (!('traceparent' in context)) return request;
  const fields = JSON.stringify(context);
  const isEmpty = request.json.length === '{}'.length;
  const parts = isEmpty ? [Buffer.from(fields)] : [request.json.subarray(0, -1), Buffer.from(`,${fields.slice(1)}`)];
  return { ...request, json: Buffer.concat(parts) };
}

/** Sends a call in a span under the active one. `send` resolves to the stored result, and this to the method's value. */
export function traceCall(
  traced: Traced,
  verb: 'call' | 'handle',
  [cell, method]: readonly [string, string],
  request: Request,
  send: (request: Request) => Promise<Uint8Array>,
): Promise<unknown> {
  const { tracer } = traced.connection;
  if (tracer === undefined) return send(request).then(decodeResult);
  const span = {
    name: `${verb} ${traced.layout.name}/${method}`,
    kind: verb === 'call' ? SpanKind.client : SpanKind.internal,
    attributes: attributesOf(traced, cell, method, request.id),
  };
  return inSpan(tracer, span, (context) => send(withContext(request, context)).then(decodeResult));
}

/** Stores a send in a span under the active one. */
export function traceSend(
  traced: Traced,
  [cell, method]: readonly [string, string],
  id: string | undefined,
  send: (context: CallMetadata) => Promise<void>,
): Promise<void> {
  const { tracer } = traced.connection;
  if (tracer === undefined) return send({});
  const attributes = attributesOf(traced, cell, method, id ?? '');
  return inSpan(tracer, { name: `send ${traced.layout.name}/${method}`, kind: SpanKind.client, attributes }, send);
}

/** Runs a method in a span under that of its call, whose JSON is `stored`. A rejection with `notAnError` does not fail the span. */
export function traceRun<T>(
  traced: Traced,
  { cell, call, stored, notAnError }: { cell: string; call: Call; stored: object; notAnError: symbol },
  run: (context: CallMetadata) => Promise<T>,
): Promise<T> {
  const { tracer } = traced.connection;
  if (tracer === undefined) return run({});
  const attributes = {
    ...attributesOf(traced, cell, call.method, call.id),
    'hexkeep.call.run': call.runs,
    'hexkeep.call.wait_ms': Math.round((call.firstRunMs ?? call.arrivedMs) - call.arrivedMs),
  };
  const name = `run ${traced.layout.name}/${call.method}`;
  const parent = contextOf(stored as TraceFields);
  return inSpan(tracer, { name, kind: SpanKind.server, attributes, parent, notAnError }, run);
}
