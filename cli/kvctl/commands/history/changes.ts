import { once } from 'node:events';
import { KVService } from '../../../../proto/gen/rpc.js';
import { WatchCompactedError, type Watcher, WatchRestoredError } from '../../../../src/client/index.js';
import { Exit, ExitError, refuse, refuseFormat } from '../../exit.js';
import { untilInterrupted } from '../../process/signals.js';
import type { Run } from '../../syntax/command-spec.js';
import { keyRange } from '../../syntax/key-range.js';
import { fromUtf8, toBytes, write } from '../../text.js';
import { linesOf } from './change-lines.js';

/** Uses the ordinary Watch RPC, so it needs only read permission for the prefix, and works with etcd too. */
export const changes: Run = async (context, args) => {
  const { writeOut, hex } = context.global;
  if (writeOut !== 'simple' && writeOut !== 'json') refuseFormat(writeOut);
  if (hex) refuse('changes does not support --hex: it prints keys and values that are not UTF-8 in base64');
  const { fromRevision } = context.options<{ fromRevision: number }>();
  const [prefix = ''] = args;
  const { key } = keyRange(prefix, undefined, { prefix: true, fromKey: false });
  const next = ((await context.ask(KVService.range, { key, countOnly: true }, 'read')).header?.revision ?? 0) + 1;
  // A watch would wait for that revision, and silently miss everything before it.
  if (fromRevision > next) {
    throw new ExitError(
      Exit.error,
      `--from-revision=${fromRevision} is in the future: the cluster is at revision ${next - 1}. It may be another cluster, or have been restored from a backup`,
    );
  }
  const startRevision = fromRevision || next;
  const { watch } = await context.client();
  const watcher = watch.prefix(toBytes(prefix), { startRevision, progressNotify: true, signal: untilInterrupted() });
  try {
    await context.whileWatching(print(watcher));
  } catch (error) {
    if (error instanceof ExitError) throw error;
    if (!(error instanceof WatchCompactedError) || error instanceof WatchRestoredError)
      throw new ExitError(Exit.error, await context.reason(error));
    throw new ExitError(
      Exit.error,
      `the changes from revision ${watcher.nextRevision} on cannot be printed: history before revision ${error.compactRevision} has been compacted. Read the keys with "kvctl get --prefix -w json", and continue after the revision in its header`,
    );
  }
};

async function print(watcher: Watcher): Promise<void> {
  for await (const { events, revision } of watcher) {
    const lines = events.length > 0 ? linesOf(events) : [{ revision, type: 'progress', resume: revision + 1 }];
    for (const line of lines) {
      write(fromUtf8(`${JSON.stringify(line)}\n`));
      if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain');
    }
  }
}
