// RpcError, and the functions with which the error tables create and recognise errors.

/** gRPC status codes (the numbers are the protocol's). */
export const Code = {
  ok: 0,
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;
export type Code = (typeof Code)[keyof typeof Code];

/** The names of the codes as Go's gRPC library prints them (`OK`, `NotFound`), indexed by code. */
export const CODE_NAMES: readonly string[] = Object.entries(Code)
  .sort(([, a], [, b]) => a - b)
  .map(([name]) => (name === 'ok' ? 'OK' : `${name.charAt(0).toUpperCase()}${name.slice(1)}`));

const retryDelays = new WeakMap<RpcError, number>();

/**
 * An error with a gRPC code. `retryable` is true only where the same request, sent again, may
 * succeed and the first attempt is known to have had no effect. An outage is never `retryable` for a call with an
 * idempotency key or an ID that the caller has chosen, because an earlier call with it may have taken effect.
 */
export class RpcError extends Error {
  override readonly name = 'RpcError';
  readonly code: Code;
  readonly retryable: boolean;

  constructor(code: Code, message: string, retryable = false, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.retryable = retryable;
  }

  /** The milliseconds to wait before retrying a request that a limit rejected. Undefined for other errors. */
  get retryAfterMs(): number | undefined {
    return retryDelays.get(this);
  }
}

/** Sets the `retryAfterMs` of a newly created error, and returns the error. */
export function withRetryDelay(error: RpcError, afterMs: number | undefined): RpcError {
  if (afterMs !== undefined) retryDelays.set(error, afterMs);
  return error;
}

/** The error of a call that has had an effect, or will have one, although its last request has had none. */
export const afterEffect = (error: unknown, effect: string): unknown =>
  error instanceof RpcError && error.retryable
    ? withRetryDelay(
        new RpcError(error.code, `${error.message}; ${effect}`, false, { cause: error }),
        error.retryAfterMs,
      )
    : error;

/** A table entry with a fixed message. Calling it creates the error; `is` recognises the error, even from another process. */
export interface ErrorKind {
  (): RpcError;
  is(error: unknown): boolean;
}

const kindsByMessage = new Map<string, ErrorKind>();
/** The table entry of each error. It is not a field, because RpcError is public API. */
const kindOf = new WeakMap<RpcError, ErrorKind>();

function withKind(error: RpcError, kind: ErrorKind | undefined): RpcError {
  if (kind !== undefined) kindOf.set(error, kind);
  return error;
}

/** Defines a table entry. Its message must be unique, because the message identifies the entry between processes. */
export function define(code: Code, text: string, retryable = false): ErrorKind {
  const kind: ErrorKind = () => withKind(new RpcError(code, text, retryable), kind);
  kind.is = (error) => error instanceof RpcError && kindOf.get(error) === kind;
  kindsByMessage.set(text, kind);
  return kind;
}

/** Links an error to the table entry that has its message, if any, so that the entry's `is` accepts it. */
export const recognise = (error: RpcError): RpcError =>
  kindOf.has(error) ? error : withKind(error, kindsByMessage.get(error.message));

/** Recreates an error that a peer sent. `afterMs` is the retry delay in the response; 0 means that the field was absent. */
export const decodeError = (code: number, text: string, afterMs = 0): RpcError =>
  recognise(withRetryDelay(new RpcError(code as Code, text), afterMs > 0 ? afterMs : undefined));

/** Returns `error` with `advice` after its message. The `is` of its table entry accepts the result too. */
export const withAdvice = (error: RpcError, advice: string): RpcError =>
  withKind(
    new RpcError(error.code, `${error.message}: ${advice}`, error.retryable, { cause: error }),
    kindOf.get(error),
  );

/** Returns a copy of `error` that has its own stack. */
export function copyError(error: RpcError): RpcError {
  const { code, message, retryable, cause } = error;
  const copy = new RpcError(code, message, retryable, cause === undefined ? undefined : { cause });
  return recognise(withKind(withRetryDelay(Object.assign(copy, error), error.retryAfterMs), kindOf.get(error)));
}
