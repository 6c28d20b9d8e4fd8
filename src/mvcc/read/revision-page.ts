// Reads a revision that may have millions of events, one page at a time.

import { toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import type { StateSnapshot } from '../../storage/storage-types.js';
import { readChange } from '../format/scan.js';
import { decodeChange, subOfChange } from '../format/state-records.js';
import { scanChanges } from '../format/version-blocks.js';
import type { MvccEvent, RevisionPage } from '../state-machine-types.js';
import { seekHistory, sweepHistory } from './past-range.js';

/** A page ends once the previous values of its events have this size. */
const PREVIOUS_BYTES = 1024 * 1024;

/** Yields the events of all pages that `read` returns, given the sub-revision at which each starts. */
export async function* pagesOf(read: (sub: number) => Promise<RevisionPage>): AsyncGenerator<readonly MvccEvent[]> {
  let sub = 0;
  do {
    const page = await read(sub);
    yield page.events;
    sub = page.nextSub;
  } while (sub > 0);
}

/** With `prevKv`, the revision before `revision` must not be compacted. */
export async function readRevisionPage(
  view: StateSnapshot,
  revision: number,
  fromSub: number,
  prevKv: boolean,
): Promise<RevisionPage> {
  const changes: MvccEvent[] = [];
  let nextSub = 0;
  for await (const entries of scanChanges(view, revision, revision, limits.rangeBatchKeys, fromSub)) {
    for (const [place, record] of entries) {
      const sub = subOfChange(place);
      const { type, kv, moved } = decodeChange(revision, record);
      if (!moved) changes.push({ type, sub, kv, prev: undefined });
      nextSub = sub + 1;
    }
    break;
  }
  if (!prevKv) return { events: changes, nextSub };
  const names = changes.map(({ kv }) => toName(kv.key));
  const swept = await sweepHistory(view, [...new Set(names)].sort(), revision - 1);
  const events: MvccEvent[] = [];
  let bytes = 0;
  for (const [i, change] of changes.entries()) {
    if (bytes >= PREVIOUS_BYTES) return { events, nextSub: change.sub };
    const name = names[i] as string;
    const then = swept.get(name) ?? (await seekHistory(view, name, revision - 1));
    const prev = then?.tombstone === false ? (await readChange(view, then.revision, then.sub)).kv : undefined;
    bytes += prev?.value.length ?? 0;
    events.push({ ...change, prev });
  }
  return { events, nextSub };
}
