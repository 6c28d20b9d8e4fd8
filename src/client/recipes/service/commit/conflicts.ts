// Finds out which comparisons have made a commit fail, and what is stored for the IDs of its calls. It only reads.

import { type CompareInit, CompareTarget, type RequestOpInit } from '../../../../../proto/gen/rpc.js';
import { nameOf, nameOfText } from '../../../base/bytes.js';
import { uniqueId } from '../../../base/random.js';
import { op } from '../../../kv/txn.js';
import type { Call, Earlier } from '../cell/call.js';
import { aliasesOf, routeOf } from '../deploy/routes.js';
import { carriedHash } from '../stored/input-hash.js';
import type { CellKeys } from '../stored/keys.js';
import { objectOf } from '../stored/results.js';
import type { LaneAccess } from '../worker/serving.js';

/** A key that differs from what a commit has compared. */
export interface Difference {
  /** The `nameOf` the key, or of the beginning of the range that was compared. */
  readonly name: string;
  /** The revision of its last change, or 0 if it has been deleted. */
  readonly revision: number;
}

async function differenceOf(lane: LaneAccess, comparison: CompareInit, kind?: string): Promise<Difference[]> {
  const { key = Buffer.of(), rangeEnd, modRevision = 0 } = comparison;
  // The comparison of a range requires that all its keys are older than `modRevision`.
  const newer = rangeEnd === undefined ? {} : { rangeEnd, minModRevision: modRevision, limit: 1 };
  const [kv] = await read(lane, { requestRange: { key, keysOnly: true, ...newer } }, kind);
  const revision = kv?.modRevision ?? 0;
  return revision === (rangeEnd === undefined ? modRevision : 0) ? [] : [{ name: nameOf(key), revision }];
}

const read = async ({ serving, keys, watch }: LaneAccess, range: RequestOpInit, kind?: string) =>
  (await serving.reads.add(keys, range, { signal: watch.signal }, kind)).range.kvs;

/** With `areOthersWanted`, it also looks at the keys outside the lane, unless they are unavailable or forbidden. */
export async function findDifferences(
  lane: LaneAccess,
  comparisons: readonly CompareInit[],
  areOthersWanted: boolean,
): Promise<Difference[]> {
  const prefix = nameOfText(lane.keys.prefix);
  // Those keys may be in other partitions, so they share no request with the reads of other cells.
  const ownRequest = uniqueId(lane.serving.connection.environment);
  const found = comparisons.map((comparison) => {
    if (comparison.target !== CompareTarget.MOD) return [];
    if (nameOf(comparison.key ?? Buffer.of()).startsWith(prefix)) return differenceOf(lane, comparison);
    return areOthersWanted ? differenceOf(lane, comparison, ownRequest).catch(() => []) : [];
  });
  return (await Promise.all(found)).flat();
}

/** The keys of the results of a chosen ID under the other names that the request or the worker has for its method. */
export function aliasResultsOf({ serving }: LaneAccess, keys: CellKeys, { json, method, id }: Call): string[] {
  const request = objectOf<object>(json) ?? {};
  const names = new Set([...aliasesOf(request), ...(routeOf(serving.routes, method, request)?.names ?? [])]);
  names.delete(method);
  return Array.from(names, (name) => keys.result(name, id));
}

export async function readEarlier(lane: LaneAccess, keys: CellKeys, call: Call): Promise<Earlier> {
  const hasChosenId = call.kind !== 'timer' && carriedHash(call.json) !== undefined;
  if (call.kind !== 'call' && !hasChosenId) return {};
  const [[result], [marker], ...ofAliases] = await Promise.all([
    read(lane, op.get(keys.result(call.method, call.id))),
    hasChosenId ? read(lane, op.get(keys.ids + call.name)) : [],
    ...(hasChosenId ? aliasResultsOf(lane, keys, call) : []).map((key) => read(lane, op.get(key))),
  ]);
  return { result, marker, aliasResults: ofAliases.map(([one]) => one) };
}
