// The last step of an upgrade, which an operator takes when no program of 0.6.0 is left. [compat:data]

import { serviceErrors } from '../../../../errors/service.js';
import { textOfName } from '../../../base/bytes.js';
import type { GroupAccess } from '../../ownership/context.js';
import { type Entry, hasValue } from './conversion.js';
import { Mover } from './mover.js';
import { isValue, type OldKey, oldKeysOfGroup } from './old-keys.js';
import { readGroup } from './prepare.js';

export interface Finished {
  /** The number of tombstones. */
  removed: number;
  /** The number of values that old programs have written. A newer value at the new key stays. */
  moved: number;
}

/**
 * Deletes the tombstones of a migrated group, and moves the values that old programs have written since. It leaves those that may have
 * been deleted at their new keys, and then rejects with FAILED_PRECONDITION.
 */
export async function finishUpgrade(access: GroupAccess, signal: AbortSignal): Promise<Finished> {
  const { format } = await readGroup(access, signal);
  if (format.state !== 'current') throw serviceErrors.notUpgraded(access.layout.name);
  const finished: Finished = { removed: 0, moved: 0 };
  const onMoved = async (_keys: number, entries: readonly Entry[]): Promise<void> => {
    for (const entry of entries) finished[hasValue(entry) ? 'moved' : 'removed']++;
  };
  const mover = new Mover(access, signal, { onMoved, leavesTombstones: false });
  async function* values(): AsyncGenerator<OldKey[]> {
    for await (const page of oldKeysOfGroup(access, mover.send)) yield page.filter(isValue);
  }
  await mover.move(values(), 0);
  let [left, first] = [0, ''];
  for await (const page of values()) {
    left += page.length;
    first ||= textOfName(page[0]?.key ?? '');
  }
  if (left > 0) throw serviceErrors.valuesNotMoved(left, first);
  return finished;
}
