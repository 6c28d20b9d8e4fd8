// The kvctl program: finds the command, parses its flags and runs it. Syntax and exit codes are etcdctl's.

import { RpcError } from '../../src/errors.js';
import { optionsOf, type ParsedFlags, parseFlags, takesNext, UsageError } from './cobra.js';
import type { CommandSpec, GroupSpec } from './command-spec.js';
import { COMMANDS, GROUPS, REFUSED } from './commands.js';
import { Context } from './context.js';
import { EnvironmentConflict, withEnvironment } from './environment-flags.js';
import { Exit, ExitError, refuse, refuseFormat, SilentExit } from './exit.js';
import { type Flag, GLOBAL_FLAGS } from './flag.js';
import { commandHelp, groupHelp, rootHelp } from './help.js';
import { errorText } from './rpc-error.js';
import { unknownCommand } from './suggest.js';
import { fromUtf8, rawArguments, write, writeError } from './text.js';

interface Found {
  /** Undefined if the arguments name only a group, or nothing. */
  readonly spec: CommandSpec | undefined;
  readonly group: GroupSpec | undefined;
  /** The arguments without the words that name the command. */
  readonly rest: readonly string[];
}

const FIRST_WORDS: ReadonlySet<string> = new Set([
  ...COMMANDS.map((spec) => spec.path.split(' ')[0] ?? ''),
  ...Object.keys(REFUSED).map((path) => path.split(' ')[0] ?? ''),
  'help',
]);

/**
 * Returns the indexes of the words that may name a command: those before `--` that are neither flags nor flag values.
 */
function nameIndexes(args: readonly string[]): number[] {
  const indexes: number[] = [];
  for (let i = 0; i < args.length && args[i] !== '--'; i++) {
    const word = args[i] ?? '';
    if (!word.startsWith('-') || word === '-') indexes.push(i);
    else if (takesNext(GLOBAL_FLAGS, word)) i++;
  }
  return indexes;
}

/**
 * Finds the command that `args` name. Throws UnknownCommand if it does not exist, and ExitError if it is unsupported.
 */
function find(args: readonly string[]): Found {
  const [first, second] = nameIndexes(args);
  const without = (...indexes: readonly (number | undefined)[]): string[] =>
    args.filter((_, i) => !indexes.includes(i));
  if (first === undefined) return { spec: undefined, group: undefined, rest: args };
  const word = args[first] ?? '';
  const both = second === undefined ? word : `${word} ${args[second]}`;
  const reason = REFUSED[word] ?? REFUSED[both];
  if (reason !== undefined) refuse(`${word in REFUSED ? word : both}: ${reason}`);
  const spec = COMMANDS.find((each) => each.path === word);
  if (spec !== undefined) return { spec, group: undefined, rest: without(first) };
  const group = GROUPS.find((each) => each.path === word);
  if (group === undefined) throw new UnknownCommand(unknownCommand(word, [...FIRST_WORDS].sort()));
  const inGroup = COMMANDS.find((each) => each.path === both);
  return { spec: inGroup, group, rest: inGroup === undefined ? without(first) : without(first, second) };
}

class UnknownCommand extends Error {
  override readonly name = 'UnknownCommand';
}

function helpOf({ spec, group }: Found): string {
  if (spec !== undefined) return commandHelp(spec, group);
  return group === undefined ? rootHelp() : groupHelp(group);
}

const flagsOf = ({ spec, group }: Found): Flag[] => [
  ...(spec?.flags ?? []),
  ...(group?.flags ?? []),
  ...(group?.isLocal === true ? [] : GLOBAL_FLAGS),
];

/** Runs the `help` command: `help lease grant` is the same as `lease grant --help`. */
function help(words: readonly string[]): void {
  let found: Found;
  try {
    found = find(words);
  } catch (error) {
    if (!(error instanceof UnknownCommand)) throw error;
    writeError(`Unknown help topic [${words.map((word) => `\`${word}\``).join(' ')}]\n`);
    found = { spec: undefined, group: undefined, rest: [] };
  }
  write(helpOf(found));
}

async function run(found: Found, env: NodeJS.ProcessEnv): Promise<void> {
  const { spec } = found;
  const flags = flagsOf(found);
  const parsed = parseFlags(flags, found.rest);
  const isLocal = found.group?.isLocal === true;
  const [word] = parsed.positionals;
  if (isLocal && spec === undefined && !parsed.help && word !== 'help')
    throw new UsageError(word === undefined ? 'a subcommand is missing' : `unknown subcommand "${word}"`);
  if (parsed.help || spec === undefined) {
    write(helpOf(found));
    return;
  }
  const complete = isLocal ? parsed : withEnvironment(parsed, env);
  const context = new Context(optionsOf(flags, complete.given), env, parsed);
  if (context.global.debug) writeError(settings(complete));
  if (spec.refusesProtobuf === true && context.global.writeOut === 'protobuf') refuseFormat('protobuf');
  try {
    const command = await spec.load();
    await command(context, parsed.positionals);
  } finally {
    context.close();
  }
}

/** The output of --debug: a line such as `KVCTL_ENDPOINTS=…` for every global flag. */
const settings = ({ given }: ParsedFlags): string =>
  GLOBAL_FLAGS.map((flag) => {
    const name = `KVCTL_${flag.title.toUpperCase().replaceAll('-', '_')}`;
    return `${name}=${given.get(flag) ?? flag.fallback}\n`;
  }).join('');

function report(error: unknown, found: Found | undefined): number {
  if (error instanceof SilentExit) return error.exit;
  if (error instanceof ExitError) {
    writeError(`Error: ${fromUtf8IfWide(error.message)}\n`);
    return error.exit;
  }
  if (error instanceof EnvironmentConflict) {
    writeError(`${error.message}\n`);
    return Exit.error;
  }
  if (error instanceof UnknownCommand) {
    writeError(`Error: ${error.message}\nRun 'kvctl --help' for usage.\nError: ${error.message}\n`);
    return Exit.error;
  }
  if (error instanceof UsageError) {
    writeError(`Error: ${error.message}\n`);
    write(helpOf(found ?? { spec: undefined, group: undefined, rest: [] }));
    writeError(`\nError: ${error.message}\n`);
    // Commands that also exist in etcdctl use etcdctl's exit code for usage errors.
    return found?.group?.isLocal === true ? Exit.badArguments : Exit.error;
  }
  writeError(`Error: ${fromUtf8(error instanceof Error ? error.message : String(error))}\n`);
  return Exit.error;
}

/**
 * Converts a message to a byte string. Most already are; one with characters above 0xff is ordinary text from a
 * library.
 */
function fromUtf8IfWide(message: string): string {
  return /[^\0-\xff]/.test(message) ? fromUtf8(message) : message;
}

/**
 * An RpcError from a background request is reported like any other failure. Other rejections are bugs and keep their
 * stack trace.
 */
function onUnhandledRejection(error: unknown): void {
  if (!(error instanceof RpcError)) throw error;
  process.exit(report(new ExitError(Exit.error, errorText(error)), undefined));
}

/** Runs the program; resolves with its exit code. */
export async function main(argv: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    // EPIPE means that the reader closed the pipe, as `head` does, which is not a failure.
    process.exit(error.code === 'EPIPE' ? Exit.ok : Exit.error);
  });
  process.off('unhandledRejection', onUnhandledRejection).on('unhandledRejection', onUnhandledRejection);
  const args = rawArguments(argv);
  let found: Found | undefined;
  try {
    const [first] = nameIndexes(args);
    if (first !== undefined && args[first] === 'help') {
      help(args.slice(first + 1));
      return Exit.ok;
    }
    found = find(args);
    await run(found, env);
    return Exit.ok;
  } catch (error) {
    return report(error, found);
  }
}
