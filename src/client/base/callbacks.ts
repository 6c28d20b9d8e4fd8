// Calls the application's callbacks from background loops, which have no caller that could receive an error.

import { inspect } from 'node:util';
import { isErrorLike } from '../../value-kinds.js';
import { isTransient } from './timing.js';

/** Describes a thrown value, which need not be an Error or convertible to a string. It never throws. */
export function messageOf(error: unknown): string {
  try {
    if (isErrorLike(error)) return String(error.message);
    return typeof error === 'string' ? error : inspect(error, { breakLength: Number.POSITIVE_INFINITY });
  } catch {
    return 'a value that cannot be read was thrown';
  }
}

const warnOfFailure = (name: string, error: unknown): void =>
  process.emitWarning(`${name} failed: ${messageOf(error)}`, {
    code: 'HEXKEEP_CALLBACK_FAILED',
    detail: isErrorLike(error) ? error.stack : undefined,
  });

/** Takes the result of a callback that is not awaited. If it is a promise that rejects, that becomes a process warning. */
export function warnIfRejected(name: string, result: unknown): void {
  if (result !== undefined) Promise.resolve(result).catch((error: unknown) => warnOfFailure(name, error));
}

/** Calls `fn` and returns its result. If it throws or rejects, that becomes a process warning. `name` says which callback it is. */
export function callSafely<T>(name: string, fn: () => T): T | undefined {
  try {
    const result = fn();
    warnIfRejected(name, result);
    return result;
  } catch (error) {
    warnOfFailure(name, error);
    return undefined;
  }
}

/**
 * Returns a function that reports an error after which `subject` retries. Without `onError`, it emits a process warning,
 * except for an outage or a repetition of the last warning.
 */
export function reporterOf(subject: string, onError?: (error: unknown) => void): (error: unknown) => void {
  if (onError !== undefined) {
    // The callback may close its subject, so it must not run in the middle of one of the subject's steps.
    return (error) => queueMicrotask(() => callSafely(`onError of ${subject}`, () => onError(error)));
  }
  let lastWarning: string | undefined;
  return (error) => {
    const warning = `${subject}: ${messageOf(error)}`;
    if (isTransient(error) || warning === lastWarning) return;
    lastWarning = warning;
    process.emitWarning(warning, { code: 'HEXKEEP_RETRYING' });
  };
}
