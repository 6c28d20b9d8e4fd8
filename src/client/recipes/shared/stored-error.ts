// What the store keeps of a thrown value. A dead letter has nothing else to go by, and the reason is often not in the message:
// `fetch` has it in `cause`, and a connection to several addresses in `code` and `errors`.

import { CODE_NAMES, RpcError } from '../../../errors.js';
import { isErrorLike } from '../../../value-kinds.js';
import { messageOf } from '../../base/callbacks.js';

export const ERROR_CHARS_MAX = 500;
/** How many errors a summary holds, with the thrown one. */
const ERRORS_MAX = 8;
/** How many of one error's `errors` it holds. They are often alike, and must leave room for their causes. */
const LISTED_MAX = 3;
/** The limit for a name and for a code. */
const LABEL_CHARS_MAX = 100;

/** An error as plain data of a bounded size. */
export interface ErrorSummary {
  readonly name: string;
  readonly message: string;
  readonly code?: string | number | undefined;
  readonly cause?: ErrorSummary | undefined;
  /** The first of the errors of an AggregateError. */
  readonly errors?: readonly ErrorSummary[] | undefined;
}

/** Any property may have a getter that throws. */
export function propertyOf(value: unknown, name: string | number): unknown {
  try {
    return Object(value)[name];
  } catch {
    return undefined;
  }
}

/** Even `instanceof` throws for some proxies. */
function passes(test: () => boolean): boolean {
  try {
    return test();
  } catch {
    return false;
  }
}

/** A cause that is no error may be a whole request with its credentials, so only its message is kept. */
function messageOfCause(cause: unknown): string | undefined {
  if (cause === undefined || cause === null) return undefined;
  if (Object(cause) !== cause || passes(() => isErrorLike(cause))) return messageOf(cause);
  const message = propertyOf(cause, 'message');
  return typeof message === 'string' ? message : undefined;
}

function codeOf(error: unknown): ErrorSummary['code'] {
  const code = propertyOf(error, 'code');
  if (typeof code === 'string') return code.slice(0, LABEL_CHARS_MAX);
  return Number.isFinite(code) ? (code as number) : undefined;
}

/** The number of a gRPC code says little to a reader, so this gives its name. */
function readableCodeOf(error: unknown): ErrorSummary['code'] {
  const code = codeOf(error);
  return passes(() => error instanceof RpcError) ? (CODE_NAMES[code as number] ?? code) : code;
}

function summarise(thrown: unknown, message: string, readCode: typeof codeOf): ErrorSummary {
  const seen = new Set<unknown>();
  const ofCause = (cause: unknown): ErrorSummary | undefined => {
    const text = seen.size < ERRORS_MAX && !seen.has(cause) ? messageOfCause(cause) : undefined;
    return text === undefined ? undefined : ofError(cause, text.slice(0, ERROR_CHARS_MAX));
  };
  const ofError = (error: unknown, text: string): ErrorSummary => {
    seen.add(error);
    const name = propertyOf(error, 'name');
    const cause = ofCause(propertyOf(error, 'cause'));
    const list = propertyOf(error, 'errors');
    const length = passes(() => Array.isArray(list)) ? LISTED_MAX : 0;
    const errors = Array.from({ length }, (_, i) => ofCause(propertyOf(list, i))).filter((one) => one !== undefined);
    return {
      name: typeof name === 'string' ? name.slice(0, LABEL_CHARS_MAX) : 'Error',
      message: text,
      code: readCode(error),
      cause,
      errors: errors.length > 0 ? errors : undefined,
    };
  };
  return ofError(thrown, message);
}

/** Takes any value, and never throws. `message` replaces that of the value itself, and is not shortened. */
export const summaryOf = (thrown: unknown, message = messageOf(thrown)): ErrorSummary =>
  summarise(thrown, message, codeOf);

/** One error in a text. Only its message is shortened. */
interface Part {
  readonly before: string;
  readonly message: string;
  readonly after: string;
}

function* partsOf({ name, message, code, cause, errors = [] }: ErrorSummary, before: string): Generator<Part> {
  yield { before, message: message || name, after: code === undefined ? '' : ` [${code}]` };
  for (const [i, one] of errors.entries()) yield* partsOf(one, `; error ${i + 1}: `);
  if (cause !== undefined) yield* partsOf(cause, '; caused by: ');
}

/** The greatest length to which the messages can be cut, so that together they have at most `room` characters. */
function fairLength(parts: readonly Part[], room: number): number {
  const lengths = parts.map(({ message }) => message.length).sort((a, b) => a - b);
  let left = Math.max(room, 0);
  for (const [i, length] of lengths.entries()) {
    const share = Math.floor(left / (lengths.length - i));
    if (length > share) return share;
    left -= length;
  }
  return Number.POSITIVE_INFINITY;
}

/** The longest messages are cut first, so that a long one does not displace the codes and causes after it. */
export function textOfSummary(summary: ErrorSummary, charsMax = ERROR_CHARS_MAX): string {
  const parts = [...partsOf(summary, '')];
  const fixedChars = parts.reduce((sum, { before, after }) => sum + before.length + after.length, 0);
  const length = fairLength(parts, charsMax - fixedChars);
  const texts = parts.map(({ before, message, after }) => before + message.slice(0, length) + after);
  return texts.join('').slice(0, charsMax);
}

/**
 * The text that is stored for a thrown value, such as `fetch failed; caused by: connect ECONNREFUSED ::1:80 [ECONNREFUSED]`.
 * It takes any value, and never throws.
 */
export function describeError(thrown: unknown, charsMax = ERROR_CHARS_MAX): string {
  // The description of any other value already shows its properties.
  if (!passes(() => isErrorLike(thrown))) return messageOf(thrown).slice(0, charsMax);
  return textOfSummary(summarise(thrown, messageOf(thrown), readableCodeOf), charsMax);
}
