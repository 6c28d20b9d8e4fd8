import { isUtf8 } from 'node:buffer';
import { once } from 'node:events';
import { EventType, KeyValue } from '../../../proto/gen/kv.js';
import { KVService } from '../../../proto/gen/rpc.js';
import { type WatchBatch, WatchCompactedError, type Watcher, WatchRestoredError } from '../../../src/client/index.js';
import type { Run } from '../command-spec.js';
import { Exit, ExitError, refuse, refuseFormat } from '../exit.js';
import { keyRange } from '../key-range.js';
import { untilInterrupted } from '../signals.js';
import { fromUtf8, toBytes, write } from '../text.js';

/** Uses the ordinary Watch RPC, so it needs only read permission for the prefix, and works with etcd too. */
export const changes: Run = async (context, args) => {
  if (args.length > 1) refuse('changes command accepts at most one prefix');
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
  for await (const batch of watcher) {
    for (const line of linesOf(batch)) {
      write(fromUtf8(`${JSON.stringify(line)}\n`));
      if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain');
    }
  }
}

function textField(name: string, bytes: Uint8Array): Record<string, string> {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return isUtf8(buffer) ? { [name]: buffer.toString() } : { [`${name}_base64`]: buffer.toString('base64') };
}

function* linesOf({ events, revision: covered }: WatchBatch): Generator<object> {
  if (events.length === 0) yield { revision: covered, type: 'progress', resume: covered + 1 };
  for (const [i, { type, kv = KeyValue.empty() }] of events.entries()) {
    const { modRevision: revision, createRevision, version, lease } = kv;
    const resume = events[i + 1]?.kv?.modRevision === revision ? revision : revision + 1;
    const key = textField('key', kv.key);
    if (type === EventType.DELETE) {
      yield { revision, type: 'delete', ...key, resume };
      continue;
    }
    const leased = lease === 0n ? {} : { lease: lease.toString(16).padStart(lease < 0n ? 0 : 16, '0') };
    const value = textField('value', kv.value);
    yield { revision, type: 'put', ...key, ...value, create_revision: createRevision, version, ...leased, resume };
  }
}
