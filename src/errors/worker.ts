// The errors of the client library's workers. No member sends them.

import { Code, RpcError } from './rpc-error.js';

export const workerErrors = {
  closed: (): RpcError => new RpcError(Code.canceled, 'the worker is closed'),
  handlerTimedOut: (timeoutMs: number): RpcError =>
    new RpcError(Code.aborted, `the handler timed out after ${timeoutMs} ms`),
  throttled: (limit: number): RpcError =>
    new RpcError(
      Code.aborted,
      `the session was lost while the event loop was blocked, so the worker has lowered its concurrency to ${limit} for now: move long synchronous work to a worker thread`,
    ),
} as const;
