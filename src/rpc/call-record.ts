// What is known about one unary call when it ends: its caller, sizes, status and the times at which it passed each stage.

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
 * The transport creates a record when a call arrives and completes it; the interceptor and the handler fill in the rest.
 * Times are monotonic milliseconds, and NaN for a stage that the call has not reached.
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
  requestBytes = 0;
  responseBytes = 0;
  /** The gRPC status. */
  code = 0;

  constructor(method: RecordedMethod, caller: RecordedCaller, receivedMs: number) {
    this.method = method;
    this.caller = caller;
    this.receivedMs = receivedMs;
  }

  /** Records the outcome, before the response is sent. */
  handled(code: number, nowMs: number): void {
    this.code = code;
    this.handledMs = nowMs;
  }

  /** Reports the call to the method's observers. Only the first invocation has an effect. */
  complete(nowMs: number): void {
    if (!Number.isNaN(this.durationMs)) return;
    this.durationMs = nowMs - this.receivedMs;
    this.method.completed?.(this);
  }
}
