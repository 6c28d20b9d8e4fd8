import { isUtf8 } from 'node:buffer';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { PlacementService } from '../../../../proto/gen/hexkeep.js';
import type { KeyValue } from '../../../../proto/gen/kv.js';
import { KVService, LeaseService } from '../../../../proto/gen/rpc.js';
import { errors } from '../../../../src/errors.js';
import type { KeyRange } from '../../../../src/lock-queue/candidate.js';
import { isUnimplemented } from '../../../../src/remote-cluster/etcd-client.js';
import type { Context } from '../../context.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import { printsJson } from '../../output/plain-output.js';
import { withProgress } from '../../output/progress.js';
import { untilInterrupted } from '../../process/signals.js';
import type { Run } from '../../syntax/command-spec.js';
import { keyRange } from '../../syntax/key-range.js';
import { type Point, pointFlag } from '../../syntax/point-in-time.js';
import { escapeBytes, fromBytes, fromUtf8, hexOf, toBytes, toUtf8, warn, write, writeError } from '../../text.js';
import { asBackupExit, openRepository } from '../backup/backup-target.js';
import { openSnapshot } from '../snapshots/snapshot-file.js';
import { revisionAt, rpcCause } from './revision-at.js';
import { applyPlan, checkUnchanged, keysAt } from './undo/apply.js';
import { type Difference, isAction, makePlan, SKIP_REASONS, type Verdict } from './undo/plan.js';
import { snapshotKeys } from './undo/snapshot-keys.js';
import { Spool } from './undo/spool.js';

interface UndoOptions {
  readonly encryptionKeyFile: string;
  readonly fromBackup: string;
  readonly fromSnapshot: string;
  readonly history: string;
  readonly maxTxnOps: number;
  readonly prefix: string;
  readonly restoreLeased: boolean;
  readonly to: string;
  readonly unchangedSince: number;
  readonly yes: boolean;
}

const VALUE_BYTES_SHOWN = 40;
const LEASES_CACHED_MAX = 100_000;

/** Other commands end with success when a reader such as `head` closes the pipe. Here the changes come after the output. */
function onClosedOutput(): never {
  writeError('Error: standard output was closed, so the undo may be incomplete; run the command again\n');
  process.exit(Exit.error);
}

export const undo: Run = async (context) => {
  const { fromBackup, fromSnapshot, maxTxnOps, to, yes } = context.options<UndoOptions>();
  if (!context.isGiven('prefix')) refuse('undo needs --prefix; --prefix="" selects all keys');
  if (fromBackup !== '' && fromSnapshot !== '')
    refuse('--from-backup and --from-snapshot are mutually exclusive: give one');
  if (to === '' && fromSnapshot === '') refuse('undo needs --to, with a time or a revision');
  if (maxTxnOps < 2) refuse('--max-txn-ops must be at least 2');
  const point = to === '' ? undefined : pointFlag('--to', to);
  const spool = new Spool();
  if (yes) process.stdout.prependListener('error', onClosedOutput);
  try {
    await previewAndApply(context, point, spool);
  } catch (error) {
    if (!errors.compacted.is(rpcCause(error))) throw asBackupExit(error);
    const remedy = 'read the earlier state with --from-backup or --from-snapshot, or preview again';
    throw new ExitError(Exit.error, `${(error as Error).message}; nothing was undone: ${remedy}`);
  } finally {
    process.stdout.off('error', onClosedOutput);
    await spool.close();
  }
};

/** Returns the earlier state. `clusterId` is 0 unless it comes from a file. */
async function openEarlier(
  context: Context,
  range: KeyRange,
  point: Point | undefined,
  spool: Spool,
): Promise<{ revision: number; clusterId: bigint; keys: AsyncIterator<KeyValue, undefined> }> {
  const options = context.options<UndoOptions>();
  const prefix = toBytes(options.prefix);
  if (options.fromBackup !== '') {
    const { openBackup } = await import('../../../../src/backup/repository/restore-point.js');
    const repository = await openRepository(context, options.fromBackup);
    const target = { ...point, history: toUtf8(options.history) || undefined };
    const { source } = await openBackup(repository, target, new AbortController().signal);
    return withProgress('Reading', 'revisions', (progress) => snapshotKeys(source, { prefix }, spool, progress));
  }
  if (point === undefined || options.fromSnapshot !== '') {
    if (point !== undefined && 'timeMs' in point) refuse('a snapshot file has no times: give a revision, or omit --to');
    const source = await openSnapshot(options.fromSnapshot, options);
    return withProgress('Reading', 'revisions', (progress) =>
      snapshotKeys(source, { prefix, ...point }, spool, progress),
    );
  }
  const revision = 'revision' in point ? point.revision : await revisionAt(context, point.timeMs);
  return { revision, clusterId: 0n, keys: keysAt(context, range, revision) };
}

async function previewAndApply(context: Context, point: Point | undefined, spool: Spool): Promise<void> {
  const options = context.options<UndoOptions>();
  const isJson = printsJson(context);
  const range = keyRange(options.prefix, undefined, { prefix: true, fromKey: false }) as KeyRange;
  const earlier = await openEarlier(context, range, point, spool);
  const { header } = await context.ask(KVService.range, { ...range, countOnly: true }, 'read');
  const previewed = options.unchangedSince || (header?.revision ?? 0);
  if (earlier.clusterId !== 0n && earlier.clusterId !== header?.clusterId)
    warn(`the earlier state is from another cluster, with the ID ${earlier.clusterId.toString(16)}`);
  const { steps, totals, count } = await makePlan({
    range,
    earlier: earlier.keys,
    present: keysAt(context, range, previewed),
    placed: await placedPrefixes(context),
    // Each transaction also has one comparison and one count of its range.
    writesMax: options.maxTxnOps - 1,
    restoresLeased: options.restoreLeased,
    spool,
    isAlive: leaseChecker(context),
    onDifference: async (difference, verdict) => {
      write(`${isJson ? jsonLine(difference, verdict) : textLine(difference, verdict, context.global.hex)}\n`);
      if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain');
    },
  });
  const finish = (text: string, revision?: number): void => {
    const summary = { to: earlier.revision, previewed, ...totals, transactions: steps.length };
    write(`${isJson ? JSON.stringify({ ...summary, applied: revision !== undefined, revision }) : text}\n`);
  };
  if (steps.length === 0) return finish(`Nothing to undo; ${totals.skip} skipped.`);
  const how = steps.length === 1 ? 'in one transaction' : `in ${steps.length} transactions, not atomically`;
  const amounts = `${totals.create} to create, ${totals.update} to update, ${totals.delete} to delete, ${totals.skip} skipped`;
  if (!isJson) write(`Back to revision ${earlier.revision}: ${amounts}, ${how}.\n`);
  // A relative time would mean another revision in a later run.
  const rerun = `--to=${earlier.revision}`;
  if (!options.yes && !(await confirmed()))
    return finish(
      `Nothing was changed. To apply this preview, run again with ${rerun} --unchanged-since=${previewed} --yes`,
    );
  await checkUnchanged(context, range, previewed, count);
  const signal = untilInterrupted();
  const revision = await withProgress('Undoing', 'keys', (progress) =>
    applyPlan(context, { steps, totals, count }, previewed, { signal, progress, rerun }),
  );
  finish(`Undone at revision ${revision}. The previous state is revision ${previewed}.`, revision);
}

/** etcd has no placement rules. */
const placedPrefixes = (context: Context): Promise<Uint8Array[]> =>
  context.ask(PlacementService.list, {}, 'read').then(
    ({ rules }) => rules.map(({ prefix }) => prefix),
    (error: unknown) => (isUnimplemented(error) ? [] : Promise.reject(error)),
  );

function leaseChecker(context: Context): (ID: bigint) => Promise<boolean> {
  const known = new Map<bigint, boolean>();
  return async (ID) => {
    // The TTL is -1 for a lease that has ended, and 0 in a lease's last second.
    const isAlive = known.get(ID) ?? (await context.ask(LeaseService.leaseTimeToLive, { ID }, 'read')).TTL >= 0;
    if (known.size === LEASES_CACHED_MAX) known.clear();
    known.set(ID, isAlive);
    return isAlive;
  };
}

async function confirmed(): Promise<boolean> {
  if (process.stdin.isTTY !== true || process.stderr.isTTY !== true) return false;
  writeError('Apply these changes? [y/N] ');
  const lines = createInterface({ input: process.stdin, terminal: false });
  try {
    for await (const line of lines) return /^y(es)?$/i.test(line.trim());
    return false;
  } finally {
    lines.close();
  }
}

function textLine({ key, earlier, present }: Difference, verdict: Verdict, isHex: boolean): string {
  const show = (bytes: Uint8Array): string => (isHex ? hexOf(bytes) : escapeBytes(fromBytes(bytes)));
  if (!isAction(verdict)) return `skip    ${show(key)}: ${SKIP_REASONS[verdict]}`;
  const version = ({ value, lease }: KeyValue): string => {
    const rest = value.length > VALUE_BYTES_SHOWN ? `... (${value.length} bytes)` : '';
    return `"${show(value.subarray(0, VALUE_BYTES_SHOWN))}"${rest}${lease === 0n ? '' : ` lease=${lease.toString(16)}`}`;
  };
  return `${verdict}  ${show(key)}: ${[present, earlier].flatMap((kv) => (kv === undefined ? [] : version(kv))).join(' -> ')}`;
}

function jsonLine({ key, earlier, present }: Difference, verdict: Verdict): string {
  const field = (name: string, bytes: Uint8Array | undefined): Record<string, string> | undefined =>
    bytes &&
    (isUtf8(bytes)
      ? { [name]: Buffer.from(bytes).toString() }
      : { [`${name}_base64`]: Buffer.from(bytes).toString('base64') });
  const action = isAction(verdict) ? { action: verdict } : { action: 'skip', reason: verdict };
  return fromUtf8(
    JSON.stringify({
      ...action,
      ...field('key', key),
      ...field('present', present?.value),
      ...field('earlier', earlier?.value),
    }),
  );
}
