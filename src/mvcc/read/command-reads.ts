// Reads ranges for the command being applied. The state cannot change meanwhile. Later commands wait, so no more is read
// than the command needs.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { toName } from '../../bytes.js';
import type { Scan, Visit } from '../eval/scan.js';
import { isSingle } from '../format/key-range.js';
import type { Current } from '../format/state-records.js';
import type { StateView } from '../state/state-view.js';
import type { Versions } from '../state/versions.js';
import { type Pause, scanPast } from './past-range.js';
import { scanAt } from './scan.js';

/** Serves a scan synchronously from the key index, if it can. Otherwise returns false without any effect. */
export function readKnown(versions: Versions, scan: Scan): boolean {
  const { key, end, revision } = scan;
  if (revision > 0) return false;
  if (scan.kind === 'count') {
    const count = versions.countFromIndex(key, end);
    if (count !== undefined) scan.counted(count);
    return count !== undefined;
  }
  const known = versions.known(key, end, scan.kind === 'visit' ? scan.wanted : undefined);
  if (known === undefined) return false;
  if (scan.kind === 'visit') known.every(scan.visit);
  else
    known.map((kv) => toName(kv.key)).every((name) => scan.consume(name, versions.replaced(name) as Current) !== false);
  return true;
}

export async function readNewest(versions: Versions, scan: Scan): Promise<void> {
  // Prefer the key index: a scan of the disk steps over the records of deleted keys until LevelDB has compacted them.
  if (readKnown(versions, scan)) return;
  const { key, end } = scan;
  if (scan.kind === 'count') scan.counted(await versions.countScanning(key, end));
  else if (scan.kind === 'visit')
    await visitAll(keyValuesOf(versions.scan(key, end, { wanted: scan.wanted })), scan.visit);
  else
    for await (const batch of versions.scan(key, end))
      if (!batch.every((one) => scan.consume(toName(one.kv.key), one) !== false)) return;
}

export async function* keyValuesOf(scan: AsyncIterable<readonly Current[]>): AsyncGenerator<KeyValue[]> {
  for await (const batch of scan) yield batch.map(({ kv }) => kv);
}

/** `openView` must resolve to a view that has the scan's revision. */
export async function readPast(
  versions: Versions,
  scan: Scan,
  pause: Pause,
  openView: () => Promise<StateView>,
): Promise<void> {
  const { key, end, revision } = scan;
  const count =
    scan.kind !== 'count' || isSingle(end) ? undefined : await versions.countScanningEdges(revision, key, end);
  if (scan.kind === 'count' && count !== undefined) return scan.counted(count);
  const wanted = scan.kind === 'visit' ? scan.wanted : 0;
  const undone = scanPast(versions, { key, end, revision, wanted, hasValues: true }, pause);
  const view = undone === undefined ? await openView() : undefined;
  try {
    const batches = undone ?? scanAt(view as StateView, key, end, revision, wanted);
    if (scan.kind === 'visit') return await visitAll(batches, scan.visit);
    let seen = 0;
    for await (const { length } of batches) seen += length;
    if (scan.kind === 'count') scan.counted(seen);
  } finally {
    await view?.close();
  }
}

export async function visitAll(batches: AsyncIterable<readonly KeyValue[]>, visit: Visit): Promise<void> {
  for await (const batch of batches) if (!batch.every(visit)) return;
}
