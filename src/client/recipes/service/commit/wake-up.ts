// Keeps a cell's wake-up in step with the timers and retries that a commit leaves.
//
// Invariant: each timer or retry has a wake-up that is not later than its due time. That is the one which the key `wake` names,
// or the one that was stored with it.

import { keyOfName, nameOfText, prefixEnd } from '../../../base/bytes.js';
import { when } from '../../../kv/txn.js';
import type { OuterAttempt } from '../../../stm/internals.js';
import { utf8 } from '../../shared/reader.js';
import type { Contents } from '../cell/contents.js';
import type { CellKeys } from '../stored/keys.js';
import { decodeSend, type TimedWrite } from '../stored/sends.js';

const NEVER = Number.POSITIVE_INFINITY;
/** A cell may always have a timer that is due. Its wake-up follows at this distance, because the status takes an old one for a stall. */
const LAG_MS_MAX = 1_000;

export interface WakeUpSituation {
  readonly keys: CellKeys;
  readonly contents: Contents;
  /** The `nameOf` each wake-up that has come. */
  readonly arrived: ReadonlySet<string>;
  /** A commit without a response may have changed the timers, or may still do so. */
  readonly isUnsure: boolean;
  readonly wallMs: number;
}

export interface WakeUpChange {
  /** Whether the commit changes a timer, a retry or the wake-up. */
  readonly isScheduling: boolean;
  /** The wake-ups that have come, and that the commit ends. */
  readonly ended: readonly string[];
}

const NO_CHANGE: WakeUpChange = { isScheduling: false, ended: [] };

/** What the writes of a commit do to the schedule. */
function effectOf(
  { writes }: OuterAttempt,
  { schedule }: Contents,
): { changes: number; left: number; earliestMs: number } {
  let [changes, left, earliestMs] = [0, schedule.size, NEVER];
  for (const [name, write] of writes.latest) {
    if (!schedule.covers(name)) continue;
    const { value, dueMs }: TimedWrite = write;
    const exists = schedule.get(name) !== undefined;
    changes += Number(exists || value !== undefined);
    left += Number(value !== undefined) - Number(exists);
    if (value !== undefined) earliestMs = Math.min(earliestMs, dueMs ?? decodeSend('send', value).dueMs ?? 0);
  }
  return { changes, left, earliestMs };
}

/** Adds the comparisons and writes to `commit`, which must have all others. */
export function moveWakeUp(commit: OuterAttempt, situation: WakeUpSituation): WakeUpChange {
  const { keys, contents, arrived, isUnsure, wallMs } = situation;
  const { schedule, wake } = contents;
  const { changes, left, earliestMs } = effectOf(commit, contents);
  const storedMs = wake === undefined ? NEVER : Number(utf8(wake.value)) || 0;
  const dueMs = arrived.size === 0 ? undefined : schedule.dueMsBeside((name) => commit.writes.latest.has(name));
  // This may be the time of a timer that the commit replaces. The wake-up then comes early, and is moved again.
  const nextMs = left === 0 ? NEVER : Math.min(earliestMs, schedule.nextMs ?? NEVER, dueMs ?? NEVER);
  const hasCaughtUp = nextMs > wallMs && dueMs === undefined;
  const mayMove = arrived.size > 0 && !schedule.hasSetAside && (hasCaughtUp || nextMs - storedMs >= LAG_MS_MAX);
  const isSettled = left === 0 ? changes > 0 || arrived.size > 0 : mayMove;
  if (changes === 0 && !isSettled) return NO_CHANGE;

  const wakeName = nameOfText(keys.wake);
  const wantedMs = isSettled ? nextMs : Math.min(storedMs, earliestMs);
  commit.reads.set(wakeName, wake);
  if (!isSettled && !isUnsure && wantedMs === storedMs) return { isScheduling: true, ended: [] };

  if (isUnsure)
    for (const prefix of [keys.timers, keys.retries])
      commit.reads.expect(prefix, () =>
        when.all(when.modRevision(prefix, '<', contents.revision + 1), prefixEnd(prefix)),
      );
  const write = (name: string, value?: string): void =>
    commit.writes.set(name, {
      key: keyOfName(name),
      value: value === undefined ? value : Buffer.from(value),
      lease: 0n,
    });
  const ended = isSettled ? [...arrived] : [];
  for (const name of ended) write(name);
  if (wake !== undefined) write(nameOfText(keys.due(storedMs)));
  // The put makes the lane look at the wake-up again, even if its time stays the same.
  if (wantedMs < NEVER) write(nameOfText(keys.due(wantedMs)), '');
  if (wantedMs < NEVER || wake !== undefined) write(wakeName, wantedMs < NEVER ? String(wantedMs) : undefined);
  return { isScheduling: true, ended };
}
