// How the program ends.

/** etcdctl's exit codes. */
export const Exit = {
  ok: 0,
  error: 1,
  badConnection: 2,
  /** For txn and watch: what was read from the standard input is wrong. */
  invalidInput: 3,
  /** A flag has a value that is not supported. */
  badFeature: 4,
  interrupted: 5,
  badArguments: 128,
} as const;
export type Exit = (typeof Exit)[keyof typeof Exit];

/** Ends the program with `Error: message` on the standard error. */
export class ExitError extends Error {
  override readonly name = 'ExitError';
  readonly exit: number;

  constructor(exit: number, message: string, options?: ErrorOptions) {
    super(message, options);
    this.exit = exit;
  }
}

/** Ends the program without another word: what went wrong was told already. */
export class SilentExit extends Error {
  override readonly name = 'SilentExit';
  readonly exit: number;

  constructor(exit: number) {
    super(`exit ${exit}`);
    this.exit = exit;
  }
}

/** Ends the program: that is no way to call it. */
export function refuse(message: string): never {
  throw new ExitError(Exit.badArguments, message);
}

export function refuseFormat(format: string): never {
  throw new ExitError(Exit.badFeature, `${format} not supported as output format`);
}

/** The one argument that a command takes. Throws ExitError with `missing` unless there is exactly one. */
export function onlyArgument(args: readonly string[], missing: string): string {
  const [argument] = args;
  if (argument === undefined || args.length !== 1) refuse(missing);
  return argument;
}

/** Throws ExitError if a command that takes only flags has an argument. */
export function noArguments(args: readonly string[], command: string): void {
  if (args.length > 0) refuse(`${command} command accepts no arguments`);
}
