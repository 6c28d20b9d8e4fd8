// A service stores the stack frames of a method's error. Their paths differ between checkouts, and so would the sizes of
// requests, and with them the course of a seed.

/** Runs `action` while stacks have a format in which the library finds no frames. Anomalies still show them. */
export async function withUnstoredFrames(action: () => Promise<void>): Promise<void> {
  const { prepareStackTrace } = Error;
  Error.prepareStackTrace = (error, frames) => [headingOf(error), ...frames].join('\n    in ');
  try {
    await action();
  } finally {
    Error.prepareStackTrace = prepareStackTrace;
  }
}

/** Some seeds throw errors that cannot be printed. */
function headingOf(error: Error): string {
  try {
    return Error.prototype.toString.call(error);
  } catch {
    return 'Error';
  }
}
