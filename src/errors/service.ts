// The errors of cell services.

import { Code, RpcError } from './rpc-error.js';

const quoted = JSON.stringify;

export const serviceErrors = {
  /** An error that the owner has stored as the result of a call. */
  stored: (code: Code, text: string, retryable: boolean): RpcError => new RpcError(code, text, retryable),
  unknownMethod: (method: string, cell: string): RpcError =>
    new RpcError(Code.unimplemented, `the owner of ${quoted(cell)} has no method ${quoted(method)}`, true),
  malformedCall: (key: string): RpcError =>
    new RpcError(Code.invalidArgument, `the call ${quoted(key)} is not a JSON object such as {"input": 7}`),
  malformedResult: (): RpcError => new RpcError(Code.dataLoss, 'the stored result of the call is not a JSON object'),
  methodTimedOut: (method: string, timeoutMs: number): RpcError =>
    new RpcError(Code.aborted, `the method ${quoted(method)} did not return within ${timeoutMs} ms`, true),
  cellTooLarge: (cell: string, keysMax: number, mibMax: number): RpcError =>
    new RpcError(
      Code.resourceExhausted,
      `the state of ${quoted(cell)} has reached ${keysMax} values or ${mibMax} MiB: delete some, or declare a collection as "stored"`,
    ),
  backlogFull: (cell: string, callsMax: number): RpcError =>
    new RpcError(Code.resourceExhausted, `${callsMax} calls are already waiting for ${quoted(cell)}`, true),
  notOwner: (cell: string): RpcError =>
    new RpcError(Code.unavailable, `this worker does not own ${quoted(cell)}`, true),
  notRun: (code: Code, cell: string): RpcError =>
    new RpcError(
      code,
      `the call ended before an owner of ${quoted(cell)} had completed it, and had no effect: check that a process serves it`,
      true,
    ),
  outcomeUnknown: (code: Code, cell: string, id: string): RpcError =>
    new RpcError(code, `the outcome of the call to ${quoted(cell)} is unknown: repeat it with the ID ${quoted(id)}`),
} as const;
