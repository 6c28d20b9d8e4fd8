// How far the commit of a run may exceed a quota. See docs/design/limits.md.

import { SpaceReserve } from '../../../../../proto/gen/rpc.js';
import { nameOfText } from '../../../base/bytes.js';
import { internalsOf } from '../../../stm/internals.js';
import type { Run, RunningCell, Success } from '../method/run.js';
import { storedBytesOf } from '../stored/entry.js';

/** The deletion of a value takes two writes, so a small call adds at most one key more than it deletes. */
const SMALL_CALL_WRITES_MAX = 4;
const SMALL_CALL_BYTES_MAX = 2_048;

/**
 * At a full quota, a method may write only if it also deletes. Stored calls can fill the first half of the reserve, and none
 * of them could commit without the second. They get it if they add little, because their result replaces them. A backlog of sends
 * can fill the quota itself, so a send always gets the first half, and all of it if it frees as much as it adds.
 */
export function reserveFor(
  { memory, schedule, reads }: RunningCell,
  run: Run,
  { result, parts }: Success,
): SpaceReserve {
  const { source, kind } = run.call;
  let [puts, deletions, bytes, growth] = [parts.length, Number(run.deletesCell), result.length, 0];
  for (const [name, { value }] of internalsOf(run.tx).writes.latest) {
    const isTimer = schedule.covers(name);
    // The deletion of a timer that does not exist, or of its dead letter, is only a precaution.
    if (value === undefined && (isTimer ? !schedule.get(name) : name.startsWith(nameOfText(memory.keys.dead))))
      continue;
    if (value === undefined) deletions++;
    else puts++;
    bytes += name.length + (value?.length ?? 0);
    if (kind !== 'send') continue;
    growth += storedBytesOf(name, value) - storedBytesOf(name, isTimer ? schedule.get(name) : reads.get(name)?.value);
  }
  const isSend = kind === 'send' && source.kind !== 'direct';
  if (isSend && parts.length === 0 && growth <= storedBytesOf(source.name, source.entry))
    return SpaceReserve.FULL_RESERVE;
  if (puts > 0 && deletions === 0) return isSend ? SpaceReserve.HALF_RESERVE : SpaceReserve.NO_RESERVE;
  const isSmall = puts + deletions <= SMALL_CALL_WRITES_MAX && bytes <= SMALL_CALL_BYTES_MAX;
  return isSmall ? SpaceReserve.FULL_RESERVE : SpaceReserve.HALF_RESERVE;
}
