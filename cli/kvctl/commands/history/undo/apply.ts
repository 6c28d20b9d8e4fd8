// Applies the plan of an undo. Invariant: no change that another client made after the preview is overwritten.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import {
  CompareResult,
  CompareTarget,
  KVService,
  type RangeResponse,
  type TxnRequestInit,
} from '../../../../../proto/gen/rpc.js';
import { hadNoEffect } from '../../../../../src/client/base/timing.js';
import { readPages } from '../../../../../src/client/kv/paged-range.js';
import { isBeyondMemoryBudget } from '../../../../../src/errors.js';
import type { KeyRange } from '../../../../../src/lock-queue/candidate.js';
import type { Context } from '../../../context.js';
import { Exit, ExitError } from '../../../exit.js';
import type { Progress } from '../../../output/progress.js';
import { escapeBytes, fromBytes, warn } from '../../../text.js';
import { rpcCause } from '../revision-at.js';
import type { Plan, Step } from './plan.js';

type Cluster = Pick<Context, 'ask'>;

/** Small enough that a page of the largest values fits in memory. */
const PAGE_KEYS = 256;
const KEYS_ONLY_PAGE_KEYS = 65_536;

const shown = (key: Uint8Array): string => `"${escapeBytes(fromBytes(key))}"`;

function pagesOf(
  cluster: Cluster,
  { key, rangeEnd }: KeyRange,
  revision: number,
  keysOnly: boolean,
): AsyncGenerator<RangeResponse> {
  return readPages({ key, limit: keysOnly ? KEYS_ONLY_PAGE_KEYS : PAGE_KEYS, revision }, (page) =>
    cluster.ask(KVService.range, { ...page, rangeEnd, keysOnly }, 'read').catch((error: unknown) => {
      throw page.limit > 1 && isBeyondMemoryBudget(rpcCause(error)) ? rpcCause(error) : error;
    }),
  );
}

/**
 * Yields the keys of a range at `revision`, in order. Every response counts all keys up to its range's end, so small
 * pages of the whole range would take quadratic time. Large pages without values supply an end for each small page.
 */
export async function* keysAt(
  cluster: Cluster,
  range: KeyRange,
  revision: number,
): AsyncGenerator<KeyValue, undefined> {
  for await (const { kvs: listed } of pagesOf(cluster, range, revision, true)) {
    for (let from = 0; from < listed.length; from += PAGE_KEYS) {
      const part = listed.slice(from, from + PAGE_KEYS);
      const [first, last] = [part[0], part.at(-1)] as [KeyValue, KeyValue];
      const bounds = { key: first.key, rangeEnd: Buffer.concat([last.key, Buffer.of(0)]) };
      for await (const { kvs } of pagesOf(cluster, bounds, revision, false)) yield* kvs;
    }
  }
}

/** Throws ExitError unless the range still has the `count` keys that it had at `revision`, unmodified. */
export async function checkUnchanged(
  cluster: Cluster,
  range: KeyRange,
  revision: number,
  count: number,
): Promise<void> {
  const changed = (what: string): ExitError =>
    new ExitError(Exit.error, `${what} after the preview at revision ${revision}; nothing was undone. Preview again`);
  let found = 0;
  for await (const { kvs } of pagesOf(cluster, range, 0, true)) {
    const written = kvs.find(({ modRevision }) => modRevision > revision);
    if (written !== undefined) throw changed(`${shown(written.key)} was written`);
    found += kvs.length;
  }
  if (found !== count) throw changed('keys were deleted');
}

function txnOf({ key, rangeEnd, writes }: Step, revision: number): TxnRequestInit {
  const target = CompareTarget.MOD;
  return {
    compare: [
      // The range comparison detects puts, also of new keys. It cannot detect deletions, so each key is compared too.
      { key, rangeEnd, target, result: CompareResult.LESS, modRevision: revision + 1 },
      ...writes.map(({ key, modRevision }) => ({ key, target, result: CompareResult.EQUAL, modRevision })),
    ],
    success: [
      { requestRange: { key, rangeEnd, countOnly: true } },
      ...writes.map(({ key, put }) =>
        put === undefined ? { requestDeleteRange: { key } } : { requestPut: { key, ...put } },
      ),
    ],
  };
}

/** `previewed` is the revision of the preview. Returns the revision of the last step. Throws ExitError. */
export async function applyPlan(
  cluster: Cluster,
  { steps, totals }: Plan,
  previewed: number,
  { signal, progress, rerun }: { readonly signal: AbortSignal; readonly progress: Progress; readonly rerun: string },
): Promise<number> {
  const total = totals.create + totals.update + totals.delete;
  let [done, revision] = [0, 0];
  for (const load of steps) {
    const step = await load();
    const stopped = (reason: string, exit: number = Exit.error): ExitError => {
      const state =
        done === 0
          ? `0 of ${total} changes are confirmed`
          : `${done} of ${total} changes are confirmed, up to revision ${revision}: all for the keys before ${shown(step.key)}`;
      return new ExitError(exit, `${reason}. ${state}. To preview the rest, run the command again with ${rerun}`);
    };
    if (signal.aborted) throw stopped('interrupted', Exit.interrupted);
    const response = await cluster.ask(KVService.txn, txnOf(step, previewed), 'once').catch((error: unknown) => {
      if (!(error instanceof ExitError)) throw error;
      const isUnknown = !hadNoEffect(rpcCause(error));
      throw stopped(
        `${error.message}${isUnknown ? `; the next ${step.writes.length} changes may have been applied` : ''}`,
      );
    });
    if (!response.succeeded) throw stopped(`another client changed keys after the preview at revision ${previewed}`);
    if (response.responses[0]?.responseRange?.count !== step.count)
      warn(`another client deleted keys at or after ${shown(step.key)} during the undo; they stay deleted`);
    done += step.writes.length;
    revision = response.header?.revision ?? 0;
    progress.update(done, total);
  }
  return revision;
}
