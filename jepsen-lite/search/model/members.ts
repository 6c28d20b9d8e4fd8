// Checks that the revisions of one member do not go back. This holds only while its process runs.

import { groupBy, Latest } from '../../checkers/findings.js';
import { show } from './difference.js';
import { type Call, isKv } from './target.js';
import { isSerializable } from './validation.js';

const revisionOf = ({ response }: Call): number => response?.header?.revision ?? 0;

/**
 * A member's writes and linearizable reads form one series. A serializable read has the revision of the partitions that
 * it touches, so it is compared only with identical ones.
 */
function seriesOf(call: Call): string {
  const member = call.response?.header?.memberId;
  return isSerializable(call) ? `${member} ${show(call.request, Number.POSITIVE_INFINITY)}` : `${member}`;
}

/** Describes each response with a lower revision than one of its series that had ended before it began. */
export function* revisionsGoingBack(calls: readonly Call[]): Generator<string> {
  const compared = calls.filter((call) => isKv(call) && call.response !== undefined && call.isBounded !== true);
  for (const series of groupBy(compared, seriesOf).values()) {
    const ended = new Latest(series, ({ end }) => end, revisionOf);
    for (const call of series) {
      const newest = ended.upTo(call.start);
      if (newest === undefined || revisionOf(newest) <= revisionOf(call)) continue;
      const earlier = `${revisionOf(newest)} for ${newest.method} #${newest.start}`;
      yield `${call.method} #${call.start}: a member returned revision ${revisionOf(call)} after ${earlier}; request ${show(call.request)}`;
    }
  }
}
