// Exit codes, and the errors that end the program.

import { warn } from './text.js';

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

/** Returns a command's only argument. Throws ExitError with the message `missing` unless there is exactly one. */
export function onlyArgument(args: readonly string[], missing: string): string {
  const [argument] = args;
  if (argument === undefined || args.length !== 1) refuse(missing);
  return argument;
}

/** Warns of the arguments of a command that takes only flags, where etcdctl accepts them. */
export function ignoreArguments(args: readonly string[]): void {
  if (args.length > 0) warn('this command takes no arguments; they are ignored, as in etcdctl');
}

/** Throws ExitError if a command that takes only flags has an argument. */
export function noArguments(args: readonly string[], command: string): void {
  if (args.length > 0) refuse(`${command} command accepts no arguments`);
}
