// The stored form of calls and their results. keys.ts has their keys.

import { serviceErrors } from '../../../../errors/service.js';
import { type Code, RpcError, recognise } from '../../../../errors.js';
import { record } from '../../../base/arguments.js';
import { jsonOf } from '../../../base/bytes.js';
import { messageOf } from '../../../base/callbacks.js';
import { storable } from '../../../base/storable.js';
import { isTransient } from '../../../base/timing.js';
import { type ErrorSummary, propertyOf, summaryOf } from '../../shared/stored-error.js';

/** How long a result is kept, and so how long a repeated call gets it instead of running again. */
export const RESULT_SECONDS = 300;
const MESSAGE_CHARS_MAX = 2_000;
const STACK_CHARS_MAX = 1_000;

/** A call, ready to be stored or run. */
export interface Request {
  readonly method: string;
  readonly id: string;
  /** The program has chosen the ID, so an earlier call may have used it. */
  readonly isIdChosen?: boolean;
  /** Set if the ID is chosen: see input-hash.ts. `json` has it too. */
  readonly inputHash?: string | undefined;
  /** `METHOD/ID` */
  readonly name: string;
  readonly json: Uint8Array;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/**
 * A method has thrown, and changed nothing. This error has the `name`, `message` and `code` of what it threw, and the start of its
 * stack. Its `cause` is a MethodError too, with the `name`, `message` and `code` of the original cause.
 */
export class MethodError extends Error {
  readonly code: string | number | undefined;
  /** The first three errors of an AggregateError. */
  declare readonly errors?: readonly MethodError[];

  /** @internal */
  constructor({ name, message, code, cause, errors }: ErrorSummary) {
    super(message, cause && { cause: new MethodError(cause) });
    this.name = name;
    this.code = code;
    if (errors !== undefined) this.errors = errors.map((one) => new MethodError(one));
  }
}

const CRASHES_OWNER = 'HEXKEEP_CRASHES_OWNER';

/** It is the method's own error, which a router does not repeat on yet another worker. */
export const crashError = (cell: string, method: string): Error =>
  new MethodError({
    name: 'Error',
    message: `the owners of ${JSON.stringify(cell)} keep ending or losing their sessions while they run this call of ${JSON.stringify(method)}, so it was given up: look for an unhandled rejection or an endless loop`,
    code: CRASHES_OWNER,
  });

export const isCrashError = (error: unknown): boolean => error instanceof MethodError && error.code === CRASHES_OWNER;

export interface Result {
  readonly value?: unknown;
  readonly error?: ErrorSummary & { readonly retryable?: boolean; readonly stack?: string };
  /** A caller has given up, which says nothing to other callers with the same ID. */
  readonly withdrawn?: boolean;
}

/** Returns undefined unless this is a JSON object. */
export function objectOf<T>(json: Uint8Array | string): T | undefined {
  try {
    const value = typeof json === 'string' ? (JSON.parse(json) as T) : jsonOf<T>(json);
    return record.accepts(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

/** Adds fields to a JSON object, without encoding it again. Undefined ones are left out. */
export function withFields(json: Uint8Array, fields: object): Uint8Array {
  const added = JSON.stringify(fields);
  if (added === '{}') return json;
  const isEmpty = json.length === '{}'.length;
  return isEmpty ? Buffer.from(added) : Buffer.concat([json.subarray(0, -1), Buffer.from(`,${added.slice(1)}`)]);
}

/** A malformed result is not a failure, because its call may have taken effect. */
export const isFailure = (result: Uint8Array): boolean => Boolean(objectOf<Result>(result)?.error);

export const encodeValue = (value: unknown): Uint8Array =>
  Buffer.from(JSON.stringify({ value: storable('result', value) }));

/** The innermost frames of an error of the program. */
export function framesOf(thrown: unknown): string | undefined {
  const stack = propertyOf(thrown, 'stack');
  if (typeof stack !== 'string' || thrown instanceof MethodError) return undefined;
  const start = stack.search(/^ +at /m);
  if (start < 0) return undefined;
  const end = `${stack}\n`.lastIndexOf('\n', start + STACK_CHARS_MAX);
  return end > start ? stack.slice(start, end) : undefined;
}

/** Each result of `encodeError` begins with this text, so a comparison in the store can recognise it. */
export const START_OF_FAILURE = '{"error":';

export function encodeError(thrown: unknown, withdrawn?: true): Uint8Array {
  const summary = summaryOf(thrown, messageOf(thrown).slice(0, MESSAGE_CHARS_MAX));
  const { name, message, code } = summary;
  const error =
    thrown instanceof RpcError
      ? { name, message, code, retryable: isTransient(thrown) }
      : { ...summary, stack: framesOf(thrown) };
  return Buffer.from(JSON.stringify({ error, withdrawn }));
}

/** Returns the method's value, or throws the call's error. */
export function decodeResult(bytes: Uint8Array): unknown {
  const result = objectOf<Result>(bytes);
  if (result === undefined) throw serviceErrors.malformedResult();
  if (!result.error) return result.value;
  const { name, message, code, retryable, stack } = result.error;
  if (retryable !== undefined) throw recognise(serviceErrors.stored(code as Code, message, retryable));
  // The stored causes are bounded again, because any program may have written them.
  const error = new MethodError(summaryOf(result.error, message));
  if (typeof stack === 'string')
    error.stack = `${name}: ${message}\n${stack}\n${framesOf({ stack: error.stack }) ?? ''}`;
  throw error;
}
