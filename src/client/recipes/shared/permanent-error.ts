// The error with which a program gives up work that no retry can complete.

/** A process may load both the ES module and the CommonJS build, and each has its own class. They share this symbol. */
const PERMANENT = Symbol.for('hexkeep.permanentError');

/**
 * Throw it, or a subclass, to fail without further attempts. A send, a timer or a job becomes a dead letter at once, and a step
 * or compensation of a saga ends as after its last attempt. It has no such effect as the `cause` of another error, or in an outbox.
 */
export class PermanentError extends Error {
  override name = 'PermanentError';
}

Object.defineProperty(PermanentError.prototype, PERMANENT, { value: true });

export function isPermanent(thrown: unknown): boolean {
  try {
    return Object(thrown)[PERMANENT] === true;
  } catch {
    // A program can throw a value that throws when it is inspected.
    return false;
  }
}
