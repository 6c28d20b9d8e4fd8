// Puts the caller's line into the stack of an RpcError.
//
// Most errors are created in a socket or timer callback, whose stack says nothing about the request. Capturing a stack when each
// request starts would slow down the successful ones. Instead the stack is captured when the error is rethrown in an async
// function: V8 then lists the functions that await it.

import { copyError, RpcError } from '../../errors.js';

const captured = new WeakSet<RpcError>();

/** Call this in an async function, and throw the result. Values other than RpcErrors are returned unchanged. */
export function withCallerStack(error: unknown): unknown {
  if (!(error instanceof RpcError)) return error;
  // One error can fail several requests (a failed login does), and each caller needs its own stack.
  const own = captured.has(error) && error.constructor === RpcError ? copyError(error) : error;
  captured.add(own);
  Error.captureStackTrace(own, withCallerStack);
  return own;
}
