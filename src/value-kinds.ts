// Recognises built-in kinds of values without `instanceof`, which is false for a value from another realm. Jest runs a test
// in a context of node:vm, so the errors, promises and buffers of Node's own modules come from another realm there.

/**
 * For a value that an application may have thrown. Some libraries create errors that only inherit from Error, which
 * `Error.isError` does not recognise.
 */
export const isErrorLike = (value: unknown): value is Error => Error.isError(value) || value instanceof Error;

/** Whether the class of `value`, or one of its base classes, is the built-in class `kind` of any realm. */
export function isErrorOf<E extends Error>(kind: new (...parameters: never[]) => E, value: unknown): value is E {
  if (!isErrorLike(value)) return false;
  for (let at = Object.getPrototypeOf(value); at !== null; at = Object.getPrototypeOf(at))
    if (at.constructor?.name === kind.name) return true;
  return false;
}

/** For the library's own results. An application's value may have a method `then` without being a promise. */
export const isPromise = <T>(value: T | Promise<T>): value is Promise<T> =>
  typeof (value as Partial<Promise<T>> | undefined)?.then === 'function';

/** For messages and their fields, whose only views are bytes. An application's value may be another typed array. */
export const isBytes = (value: unknown): value is Uint8Array => ArrayBuffer.isView(value);
