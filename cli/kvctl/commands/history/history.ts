// Walks back through a key's versions with point reads, so the cost does not depend on the history of other keys.

import { isUtf8 } from 'node:buffer';
import { once } from 'node:events';
import type { KeyValue } from '../../../../proto/gen/kv.js';
import { KVService } from '../../../../proto/gen/rpc.js';
import { type TimeSample, TimeService } from '../../../../proto/gen/time.js';
import { errors } from '../../../../src/errors.js';
import { isUnimplemented } from '../../../../src/remote-cluster/etcd-client.js';
import type { Context } from '../../context.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import { printsJson } from '../../output/plain-output.js';
import type { Run } from '../../syntax/command-spec.js';
import { listLimit } from '../../syntax/list-limit.js';
import { formatTime, type Point, pointFlag } from '../../syntax/point-in-time.js';
import { escapeBytes, fromBytes, fromUtf8, hexOf, toBytes, warn, write } from '../../text.js';
import { revisionAt, rpcCause } from './revision-at.js';

interface Change {
  readonly revision: number;
  /** Undefined for a deletion. */
  readonly kv?: KeyValue | undefined;
}

/** Yields the changes at or below `until` (0: the newest revision) and at or above `since`. */
async function* changesOf(context: Context, key: Buffer, since: number, until: number): AsyncGenerator<Change> {
  let revision = until;
  try {
    do {
      const { kvs, header } = await context.ask(KVService.range, { key, revision }, 'read');
      const [kv] = kvs;
      const at = { key, revision: revision || (header?.revision ?? 0) };
      const changed = kv?.modRevision ?? (await context.ask(TimeService.lastDeletion, at, 'read')).revision;
      if (changed < since) return;
      yield { revision: changed, kv };
      revision = changed - 1;
    } while (revision >= since);
  } catch (error) {
    if (!isUnimplemented(error) && !errors.compacted.is(rpcCause(error))) throw error;
    const reason = isUnimplemented(error)
      ? 'this server is etcd, which cannot list deletions or the versions before a deletion'
      : `the history at revision ${revision} and before is compacted`;
    if (context.isGiven('since')) throw new ExitError(Exit.error, `the list does not reach back to --since: ${reason}`);
    warn(reason);
  }
}

/** Returns undefined if the server does not record times. */
const timeOf = (context: Context, revision: number): Promise<TimeSample | undefined> =>
  context.ask(TimeService.timeOf, { revision }, 'read').then(
    ({ sample }) => sample,
    (error: unknown) => (isUnimplemented(error) ? undefined : Promise.reject(error)),
  );

function jsonLine({ revision, kv }: Change, time: TimeSample | undefined): string {
  const value = kv && Buffer.from(kv.value);
  const line = {
    revision,
    type: kv === undefined ? 'DELETE' : 'PUT',
    earliest: time?.earliestMs ? formatTime(time.earliestMs) : undefined,
    latest: time && formatTime(time.latestMs),
    version: kv?.version,
    lease: kv?.lease ? kv.lease.toString(16) : undefined,
    ...(value && (isUtf8(value) ? { value: value.toString() } : { value_base64: value.toString('base64') })),
  };
  return fromUtf8(JSON.stringify(line));
}

function textLine({ revision, kv }: Change, time: TimeSample | undefined, isHex: boolean): string {
  const precision = time?.earliestMs
    ? `within ${Math.ceil((time.latestMs - time.earliestMs) / 100) / 10} s`
    : 'or earlier';
  const start = `${revision}  ${time === undefined ? '-' : `${formatTime(time.latestMs)} (${precision})`}`;
  if (kv === undefined) return `${start}  DELETE`;
  const lease = kv.lease === 0n ? '' : ` lease=${kv.lease.toString(16)}`;
  return `${start}  PUT${lease}  ${isHex ? hexOf(kv.value) : escapeBytes(fromBytes(kv.value))}`;
}

export const history: Run = async (context, [given = '']) => {
  const key = toBytes(given);
  const isJson = printsJson(context);
  const options = context.options<{ since: string; until: string }>();
  const since: Point = options.since === '' ? { revision: 1 } : pointFlag('--since', options.since);
  const until: Point = options.until === '' ? { revision: 0 } : pointFlag('--until', options.until);
  const last = 'revision' in until ? until.revision : await revisionAt(context, until.timeMs);
  // A time before the map begins resolves to 0, which selects the whole history.
  const first =
    'revision' in since ? since.revision : (await context.ask(TimeService.revisionAt, since, 'read')).revision + 1;
  if (last > 0 && first > last + 1) refuse('--since is after --until');
  const limit = listLimit(context);
  let printed = 0;
  for await (const change of changesOf(context, key, first, last)) {
    if (printed === limit && printed > 0)
      return warn(`there are older changes: list them with --until=${change.revision}`);
    const time = await timeOf(context, change.revision);
    write(`${isJson ? jsonLine(change, time) : textLine(change, time, context.global.hex)}\n`);
    if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain');
    printed++;
  }
};
