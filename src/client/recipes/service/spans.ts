// The spans of a call and of its method's runs. The stored call carries the trace context from one to the other.

import { serviceErrors } from '../../../errors/service.js';
import type { CallMetadata } from '../../base/environment.js';
import { contextOf, linksTo, type TraceFields } from '../../connection/trace-parent.js';
import { inSpan, SpanKind } from '../../connection/tracing.js';
import type { GroupAccess } from '../ownership/context.js';
import type { Call } from './cell/call.js';
import { isOfOtherInput } from './stored/input-hash.js';
import { decodeResult, type Request, withFields } from './stored/results.js';

type Traced = Pick<GroupAccess, 'connection' | 'layout'>;

const attributesOf = ({ layout }: Traced, cell: string, method: string, id: string): Record<string, string> => ({
  'rpc.system': 'hexkeep',
  'rpc.service': layout.name,
  'rpc.method': method,
  'hexkeep.cell': cell,
  'hexkeep.call.id': id,
});

const withContext = (request: Request, context: CallMetadata): Request =>
  'traceparent' in context ? { ...request, json: withFields(request.json, context) } : request;

/** Sends a call in a span under the active one. `send` resolves to the stored result, and this to the method's value. */
export function traceCall(
  traced: Traced,
  verb: 'call' | 'handle',
  [cell, method]: readonly [string, string],
  request: Request,
  send: (request: Request) => Promise<Uint8Array>,
): Promise<unknown> {
  const { tracer } = traced.connection;
  const decode = (result: Uint8Array): unknown => {
    if (isOfOtherInput(result, request.inputHash)) throw serviceErrors.idReused(request.name, cell);
    return decodeResult(result);
  };
  if (tracer === undefined) return send(request).then(decode);
  const span = {
    name: `${verb} ${traced.layout.name}/${method}`,
    kind: verb === 'call' ? SpanKind.client : SpanKind.internal,
    attributes: attributesOf(traced, cell, method, request.id),
  };
  return inSpan(tracer, span, (context) => send(withContext(request, context)).then(decode));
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
    ...attributesOf(traced, cell, call.presentMethod, call.id),
    'hexkeep.call.run': call.runs,
    'hexkeep.call.wait_ms': Math.round(call.waitMs(call.arrival.atMs)),
  };
  const name = `run ${traced.layout.name}/${call.presentMethod}`;
  const parent = contextOf(stored as TraceFields);
  const links = linksTo((stored as { readonly link?: unknown }).link);
  return inSpan(
    tracer,
    { name, kind: SpanKind.server, attributes, parent, notAnError, ...(links.length > 0 && { links }) },
    run,
  );
}
