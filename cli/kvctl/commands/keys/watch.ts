import { EventType } from '../../../../proto/gen/kv.js';
import { type Client, type WatchBatch, WatchCompactedError, type Watcher } from '../../../../src/client/index.js';
import type { Context } from '../../context.js';
import { Exit, ExitError, refuse, SilentExit } from '../../exit.js';
import { startProgram } from '../../process/spawn.js';
import { refuseSurplus } from '../../syntax/arguments.js';
import { optionsOf, parseFlags, UsageError } from '../../syntax/cobra.js';
import type { Run } from '../../syntax/command-spec.js';
import { quote } from '../../syntax/go-format.js';
import { checkFlags } from '../../syntax/ignored-flags.js';
import { LineReader } from '../../syntax/input.js';
import { keyRange } from '../../syntax/key-range.js';
import { fromBytes, toUtf8, write, writeError } from '../../text.js';
import { argify } from './argify.js';
import { WATCH_FLAGS } from './flags.js';
import {
  WatchArgumentsError,
  type WatchEnvironment,
  type WatchTarget,
  watchEnvironment,
  watchTarget,
} from './watch-arguments.js';

interface WatchFlags {
  readonly prefix: boolean;
  readonly prevKv: boolean;
  readonly progressNotify: boolean;
  readonly rev: number;
}

export const watch: Run = async (context) => {
  let env: WatchEnvironment;
  try {
    env = watchEnvironment(context.env);
    const flags = context.options<WatchFlags & { interactive: boolean }>();
    if (flags.interactive) {
      refuseSurplus(context.commandLine.positionals, 0);
      await context.whileWatching(interactive(context, env));
      return;
    }
    const target = watchTarget(context.commandLine, env);
    const client = await context.client();
    const unreachableWarning = context.warnIfUnreachable();
    const watcher = open(client, target, flags);
    void watcher.ready.then(unreachableWarning.cancel, () => undefined);
    await context.whileWatching(print(context, watcher, target.command));
  } catch (error) {
    if (error instanceof WatchArgumentsError) refuse(error.message);
    throw error;
  }
  throw new ExitError(Exit.interrupted, 'watch is canceled by the server');
};

/** Opens the watch for a target. Throws WatchArgumentsError. */
function open(client: Client, { watched }: WatchTarget, flags: WatchFlags): Watcher {
  const [key = '', end] = watched;
  refuseSurplus(watched, 2);
  if (end !== undefined && flags.prefix)
    throw new WatchArgumentsError('`range_end` and `--prefix` are mutually exclusive');
  const range = keyRange(key, end, { prefix: flags.prefix, fromKey: false });
  const options = { startRevision: flags.rev, prevKv: flags.prevKv, progressNotify: flags.progressNotify };
  return range.rangeEnd === undefined
    ? client.watch.key(range.key, options)
    : client.watch.range(range.key, range.rangeEnd, options);
}

/** Prints events until the server cancels the watch, and then prints the reason. */
async function print(context: Context, watcher: Watcher, command: readonly string[]): Promise<void> {
  const printer = await context.printer();
  try {
    for await (const { events, header, revision } of watcher) {
      if (events.length === 0) write(`progress notify: ${revision}\n`);
      printer.watch({ header, events, compactRevision: 0, canceled: false });
      if (command.length > 0) await runForEach(context, { events, header, revision }, command);
    }
  } catch (error) {
    if (error instanceof ExitError || error instanceof SilentExit) throw error;
    writeError(`watch was canceled (${await context.reason(error)})\n`);
    if (error instanceof WatchCompactedError) {
      const { header, compactRevision } = error;
      printer.watch({ header, events: [], compactRevision, canceled: true });
    } else printer.watch({ header: undefined, events: undefined, compactRevision: 0, canceled: true });
  }
}

async function runForEach(context: Context, batch: WatchBatch, command: readonly string[]): Promise<void> {
  for (const { type, kv } of batch.events) {
    const { ended } = startProgram(command, {
      ...context.env,
      ETCD_WATCH_REVISION: String(batch.header?.revision ?? batch.revision),
      ETCD_WATCH_EVENT_TYPE: type === EventType.PUT ? '"PUT"' : '"DELETE"',
      ETCD_WATCH_KEY: toUtf8(quote(fromBytes(kv?.key ?? Buffer.alloc(0)))),
      ETCD_WATCH_VALUE: toUtf8(quote(fromBytes(kv?.value ?? Buffer.alloc(0)))),
    });
    const failure = await ended;
    if (failure === undefined) continue;
    writeError(`command [${command.map(quote).join(' ')}] error (${failure.text})\n`);
    throw new SilentExit(Exit.error);
  }
}

/** Parses a `watch …` line of interactive mode. Throws WatchArgumentsError. */
function typedWatch(words: readonly string[], env: WatchEnvironment): { target: WatchTarget; flags: WatchFlags } {
  try {
    const parsed = parseFlags(WATCH_FLAGS, words);
    checkFlags('watch', parsed);
    return { target: watchTarget(parsed, env), flags: optionsOf(WATCH_FLAGS, parsed.given) as unknown as WatchFlags };
  } catch (error) {
    if (error instanceof UsageError) throw new WatchArgumentsError(error.message);
    throw error;
  }
}

/** Reads `watch …` and `progress` lines from standard input. The watches run concurrently. */
async function interactive(context: Context, env: WatchEnvironment): Promise<void> {
  const client = await context.client();
  let last: Watcher | undefined;
  const { promise: failed, reject: fail } = Promise.withResolvers<never>();
  const lines = new LineReader();
  for (;;) {
    const line = await Promise.race([lines.next(), failed]);
    if (line === undefined) throw new ExitError(Exit.invalidInput, 'Error reading watch request line: EOF');
    const words = argify(line);
    if (words[0] === undefined) writeError(`Invalid command: ${line} (watch and progress supported)\n`);
    else if (words[0] === 'progress' && words.length === 1) last?.requestProgress();
    else if (words[0] !== 'watch') writeError(`Invalid command ${line} (only support watch)\n`);
    else if (words.length < 2 && env.key === '')
      writeError(`Invalid command ${line} (command type or key is not provided)\n`);
    else {
      const { target, flags } = typedWatch(words.slice(1), env);
      try {
        last = open(client, target, flags);
        print(context, last, target.command).catch(fail);
      } catch (error) {
        writeError(`Invalid command ${line} (${(error as Error).message})\n`);
      }
    }
  }
}
