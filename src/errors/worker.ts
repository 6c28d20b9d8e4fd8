// The errors of the client library's workers. No member sends them.

import { Code, RpcError } from './rpc-error.js';

export const workerErrors = {
  closed: (): RpcError => new RpcError(Code.canceled, 'the worker is closed'),
  handlerTimedOut: (timeoutMs: number): RpcError =>
    new RpcError(Code.aborted, `the handler timed out after ${timeoutMs} ms`),
} as const;
