// The kvctl program: finds the command, parses its flags and runs it. Syntax and exit codes are etcdctl's.

import { RpcError } from '../../src/errors.js';
import { commandHelp, groupHelp, rootHelp } from './commands/help/help.js';
import { errorText } from './connection/rpc-error.js';
import { Context } from './context.js';
import { Exit, ExitError, refuseFormat, SilentExit } from './exit.js';
import { checkArguments } from './syntax/arguments.js';
import { optionsOf, type ParsedFlags, parseFlags, UsageError } from './syntax/cobra.js';
import { EnvironmentConflict, withEnvironment } from './syntax/environment-flags.js';
import { type Found, findCommand, UnknownCommand } from './syntax/find-command.js';
import { type Flag, GLOBAL_FLAGS } from './syntax/flag.js';
import { checkFlags } from './syntax/ignored-flags.js';
import { hideSecrets, shownValue } from './syntax/secrets.js';
import { fromUtf8, rawArguments, write, writeError } from './text.js';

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
  const found = findCommand(words);
  if (found.spec === undefined && found.rest.length > 0)
    throw new UnknownCommand(`unknown help topic "${words.join(' ')}"`);
  write(helpOf(found));
}

/** Throws UsageError unless the line asks for help. etcdctl exits with 0 here, so a misspelt health check would pass. */
function checkAsksForHelp({ group, rest }: Found, parsed: ParsedFlags): void {
  const [word] = parsed.positionals;
  if (word !== undefined && word !== 'help')
    throw new UsageError(`unknown ${group === undefined ? 'command' : 'subcommand'} "${word}"`);
  const isBare = rest.length === 0 && group?.isLocal !== true;
  if (word === undefined && !parsed.help && !isBare)
    throw new UsageError(`a ${group === undefined ? 'command' : 'subcommand'} is missing`);
}

async function run(found: Found, env: NodeJS.ProcessEnv): Promise<void> {
  const { spec, group } = found;
  const flags = flagsOf(found);
  const parsed = parseFlags(flags, found.rest);
  if (found.isHelp === true) return help(parsed.positionals);
  if (spec === undefined) checkAsksForHelp(found, parsed);
  if (parsed.help || spec === undefined) return write(helpOf(found));
  hideSecrets(spec.path, parsed);
  const complete = group?.isLocal === true ? parsed : withEnvironment(parsed, env, spec, group);
  const context = new Context(optionsOf(flags, complete.given), env, parsed);
  if (context.global.debug) writeError(settings(complete));
  if (spec.refusesProtobuf === true && context.global.writeOut === 'protobuf') refuseFormat('protobuf');
  checkArguments(spec.path, parsed.positionals, spec.args);
  checkFlags(spec.path, parsed, complete);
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
    return `${name}=${shownValue(flag.title, given.get(flag) ?? flag.fallback)}\n`;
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
    write(helpOf(found ?? { rest: [] }));
    writeError(`\nError: ${error.message}\n`);
    // Commands that also exist in etcdctl use etcdctl's exit code for usage errors.
    return found?.group?.isLocal === true ? Exit.badArguments : Exit.error;
  }
  writeError(`Error: ${fromUtf8(Error.isError(error) ? error.message : String(error))}\n`);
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

/** A message that nobody can read must not end a command, least of all while it terminates a job. */
function onUnwrittenMessage(): void {}

/** Runs the program; resolves with its exit code. */
export async function main(argv: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    // The terminal has closed without ending this process, as after `disown`. Like etcdctl, the command goes on.
    if (error.code === 'EIO' && process.stdout.isTTY) return;
    // EPIPE means that the reader closed the pipe, as `head` does, which is not a failure.
    process.exit(error.code === 'EPIPE' ? Exit.ok : Exit.error);
  });
  process.stderr.off('error', onUnwrittenMessage).on('error', onUnwrittenMessage);
  process.off('unhandledRejection', onUnhandledRejection).on('unhandledRejection', onUnhandledRejection);
  const args = rawArguments(argv);
  let found: Found | undefined;
  try {
    found = findCommand(args);
    await run(found, env);
    return Exit.ok;
  } catch (error) {
    return report(error, found);
  }
}
