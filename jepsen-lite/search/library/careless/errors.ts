// Judges the errors that a program gets: whether they are clear, and what they say about the outcome.

import { Code, RpcError } from '../../../../src/client/index.js';
import type { Outcome } from './calls.js';

/** The messages of the JavaScript engine and of Node.js, which speak of the library's code instead of the caller's. */
const ENGINE_MESSAGE = new RegExp(
  [
    'Cannot (read|set) propert',
    'Cannot (destructure|convert|mix|use .in.)',
    'is not (a function|iterable|async iterable|a constructor|defined)',
    'cannot be converted to a BigInt',
    'Maximum call stack',
    'Invalid (array|string|typed array) length',
    '^(The first argument|The "[\\w\\[\\]]+" argument|The value of ")',
    '\\[object (Object|Promise)\\]',
  ].join('|'),
);

/** After these, the request may have been applied. `alreadyExists` says that a retried write was. */
const UNCERTAIN: readonly Code[] = [Code.canceled, Code.deadlineExceeded, Code.unavailable, Code.alreadyExists];

export const isEngineMessage = (text: string): boolean => ENGINE_MESSAGE.test(text);

/** Whether the library may give a program this error, which none of the program's callbacks has thrown. */
export function isClear(error: unknown): boolean {
  if (!(error instanceof Error) || error.message === '' || isEngineMessage(error.message)) return false;
  if (error instanceof RpcError) return error.code !== Code.internal && error.code !== Code.dataLoss;
  return true;
}

export function outcomeOf(error: unknown): Outcome {
  if (error instanceof RpcError) return !error.retryable && UNCERTAIN.includes(error.code) ? 'unknown' : 'refused';
  // The reason of an aborted signal.
  return error instanceof DOMException ? 'unknown' : 'refused';
}
