// The shape of an entry in the table of commands.

import type { Context } from '../context.js';
import type { Arguments } from './arguments.js';
import type { Flag } from './flag.js';

/** Runs a command. `positionals` are byte strings (text.ts), and as many as its `args` declares. */
export type Run = (context: Context, positionals: readonly string[]) => Promise<void>;

export interface CommandSpec {
  /** The command's name, after its group's if it has one: `lease grant`. */
  readonly path: string;
  /** The command line after the program's name. */
  readonly usage: string;
  /** The positional arguments that it takes; by default none. */
  readonly args?: Arguments;
  readonly summary: string;
  readonly description?: string;
  /** Complete shell command lines. */
  readonly examples?: readonly string[];
  readonly flags: readonly Flag[];
  /** The result has no protobuf message, so `-w protobuf` is refused before the command changes anything. */
  readonly refusesProtobuf?: boolean;
  /** Imports the implementation on demand, because scripts start kvctl often. */
  readonly load: () => Promise<Run>;
}

export interface GroupSpec {
  readonly path: string;
  readonly summary: string;
  /** Flags that all commands of the group take. */
  readonly flags: readonly Flag[];
  /** Its commands work on this machine, so they take neither global flags nor their environment variables. */
  readonly isLocal?: boolean;
}

export const findGroup = (groups: readonly GroupSpec[], spec: CommandSpec): GroupSpec | undefined =>
  groups.find(({ path }) => spec.path.startsWith(`${path} `));
