// Reads a revision that may have millions of events, one page at a time.

import { limits } from '../../limits.js';
import type { HistoryReader } from '../history/history-types.js';
import type { MvccEvent, RevisionPage } from '../state-machine-types.js';
import { eventsOf } from './history.js';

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
  history: HistoryReader,
  revision: number,
  fromSub: number,
  prevKv: boolean,
): Promise<RevisionPage> {
  const events: MvccEvent[] = [];
  let bytes = 0;
  for await (const changes of history.scan({ revision, sub: fromSub }, revision)) {
    for await (const some of eventsOf(history, changes, prevKv)) {
      for (const event of some) {
        if (bytes >= limits.revisionPagePreviousBytes) return { events, nextSub: event.sub };
        bytes += event.prev?.value.length ?? 0;
        events.push(event);
      }
    }
    return { events, nextSub: (changes.at(-1)?.sub ?? 0) + 1 };
  }
  return { events, nextSub: 0 };
}
