// What is known about one unary call when it ends: its caller, sizes, status and the times at which it passed each stage.

import type { Span, TraceContext } from './tracer.js';

/** The part of RpcMethod that a record needs. */
interface RecordedMethod {
  readonly path: string;
  readonly completed?: (call: CallRecord) => void;
}

/** A caller's address and credentials; see CallContext. */
interface RecordedCaller {
  readonly peer: string;
  readonly commonName: string | undefined;
  readonly metadata: ReadonlyMap<string, string>;
}

/**
 * The transport creates a record when a call arrives and completes it; the interceptor and the Raft groups fill in the
 * rest. Times are monotonic milliseconds, and NaN for a stage that the call has not reached.
 */
export class CallRecord {
  readonly method: RecordedMethod;
  readonly caller: RecordedCaller;
  readonly receivedMs: number;
  /** When the handler started, after the request had arrived in full and had been granted memory. */
  startedMs = Number.NaN;
  /** When the response or the error was ready. */
  handledMs = Number.NaN;
  /** From arrival until the last byte of the response was passed to the connection, or the call was cancelled. */
  durationMs = Number.NaN;
  /** The decoded request. Undefined if the call was not admitted, for example for lack of permission or memory. */
  request: unknown;
  /** The authenticated user, when authentication is enabled. */
  user: string | undefined;
  /** The caller as src/server/access.ts identified it, for the later stages of the request chain. */
  principal: object | undefined;
  requestBytes = 0;
  responseBytes = 0;
  /** Keys that a range read in order to count, filter or sort them. The size of its response does not show that work. */
  scannedKeys = 0;
  /** The gRPC status. */
  code = 0;
  /** The call's latest wait for a Raft group. */
  wait: Wait | undefined;
  /** Undefined unless the call is traced. */
  span: Span | undefined;

  constructor(method: RecordedMethod, caller: RecordedCaller, receivedMs: number) {
    this.method = method;
    this.caller = caller;
    this.receivedMs = receivedMs;
  }

  /** Records the outcome, before the response is sent. */
  handled(code: number, nowMs: number, requestBytes: number, responseBytes: number): void {
    this.code = code;
    this.requestBytes = requestBytes;
    this.responseBytes = responseBytes;
    this.handledMs = nowMs;
  }

  /** Reports the call to the method's observers. Only the first invocation has an effect. */
  complete(nowMs: number): void {
    if (!Number.isNaN(this.durationMs)) return;
    this.durationMs = nowMs - this.receivedMs;
    this.method.completed?.(this);
  }
}

/** One proposal, ReadIndex round, or request to a leader (its PeerMethod) that a call waits for. */
export interface Wait {
  readonly kind: 'proposal' | 'readIndex' | number;
  readonly group: number;
  readonly trace: TraceContext | undefined;
  readonly previous: Wait | undefined;
  readonly beganMs: number;
  /** When the proposal left this member's queue, or the leader confirmed the read. */
  stepMs: number;
  /** Where the proposal went from the queue: to this member's log, to wait for a revision, or to another member. */
  route: 'log' | 'sequencer' | 'forward';
  /** The proposal's log index once it is applied, otherwise 0. */
  index: number;
  /** Not set for proposals, whose times the group records per batch of entries. */
  endedMs: number;
}

/**
 * The call whose handler is running. Invariant: it is set only while `onBehalfOf` is on the stack, so neither another
 * call nor another node in this process can see it.
 */
let current: CallRecord | undefined;

/**
 * Attributes to `call` the waits that `run` begins synchronously. This saves passing the call through every service
 * between a handler and a Raft group, and unlike AsyncLocalStorage it adds no cost to promises.
 */
export function onBehalfOf<A, B, Result>(
  call: CallRecord | undefined,
  run: (a: A, b: B) => Result,
  a: A,
  b: B,
): Result {
  const outer = current;
  current = call;
  try {
    return run(a, b);
  } finally {
    current = outer;
  }
}

/**
 * Wraps `run` so that it runs on behalf of the call that is running now. Use it before an `await`, for the work after it
 * that waits for a Raft group.
 */
export function carried<Args extends unknown[], Result>(run: (...args: Args) => Result): (...args: Args) => Result {
  const call = current;
  return call === undefined ? run : (...args) => onBehalfOf(call, () => run(...args), undefined, undefined);
}

/** Returns undefined if no client's call is running, as for a member's own proposals. */
export function beginWait(kind: Wait['kind'], group: number, beganMs: number): Wait | undefined {
  if (current === undefined) return undefined;
  const { span, wait: previous } = current;
  const stepMs = Number.NaN;
  const endedMs = Number.NaN;
  current.wait = { kind, group, trace: span?.context, previous, beganMs, stepMs, route: 'log', index: 0, endedMs };
  return current.wait;
}
