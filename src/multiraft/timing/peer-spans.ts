// Spans for requests that a group's leader serves on behalf of traced client requests.

import type { PeerTrace } from '../../../proto/gen/peer.js';
import { statusOfError } from '../../errors.js';
import type { TraceContext, Tracer } from '../../rpc/tracer.js';
import type { Clock } from '../../runtime/ports.js';
import { PeerMethod } from '../group-handle.js';

/** Trace contexts in one peer request. A request may serve thousands of client requests. */
export const TRACES_PER_CALL_MAX = 256;

const NAMES = new Map<number, string>(Object.entries(PeerMethod).map(([name, method]) => [method, `peer.${name}`]));

/** Returns undefined, which costs nothing on the wire, if there are no contexts. */
export function toPeerTraces(contexts: readonly TraceContext[] | undefined): PeerTrace[] | undefined {
  if (contexts === undefined || contexts.length === 0) return undefined;
  return contexts.slice(0, TRACES_PER_CALL_MAX).map((context) => ({ position: 0, ...context }));
}

/** The contexts to send beside a batch of forwarded commands. */
export const tracesOfCommands = (batch: readonly { readonly trace: TraceContext | undefined }[]): PeerTrace[] =>
  batch.flatMap(({ trace }, position) => (trace === undefined ? [] : [{ position, ...trace }]));

/** Starts one span in each of the traces. Returns the function that ends them, with the request's error if it failed. */
export function startPeerSpans(
  tracer: Tracer,
  clock: Clock,
  { group, method }: { readonly group: number; readonly method: number },
  parents: readonly TraceContext[],
): (error?: unknown) => void {
  const startMs = clock.monotonicMs();
  const spans = parents.map((parent) => tracer.start(NAMES.get(method) ?? 'peer.unknown', parent, startMs));
  return (error) => {
    const endMs = clock.monotonicMs();
    const message = error === undefined ? undefined : statusOfError(error).message;
    for (const span of spans.splice(0)) span?.end(endMs, { 'hexkeep.partition': group }, message);
  };
}
