// Exit codes, and the errors that end the program.

/** etcdctl's exit codes. */
export const Exit = {
  ok: 0,
  error: 1,
  badConnection: 2,
  /** The standard input of `txn` or `watch` is invalid. */
  invalidInput: 3,
  /** A flag has a value that is not supported. */
  badFeature: 4,
  interrupted: 5,
  badArguments: 128,
} as const;
export type Exit = (typeof Exit)[keyof typeof Exit];

/** Ends the program with `Error: message` on standard error. */
export class ExitError extends Error {
  override readonly name = 'ExitError';
  readonly exit: number;

  constructor(exit: number, message: string, options?: ErrorOptions) {
    super(message, options);
    this.exit = exit;
  }
}

/** Ends the program without a message, because the failure has already been reported. */
export class SilentExit extends Error {
  override readonly name = 'SilentExit';
  readonly exit: number;

  constructor(exit: number) {
    super(`exit ${exit}`);
    this.exit = exit;
  }
}

/** Ends the program with the exit code for invalid arguments. */
export function refuse(message: string): never {
  throw new ExitError(Exit.badArguments, message);
}

export function refuseFormat(format: string): never {
  throw new ExitError(Exit.badFeature, `${format} not supported as output format`);
}
