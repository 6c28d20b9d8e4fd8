// The last step of an upgrade, which an operator takes when no program of 0.6.0 is left. [compat:data]

import { serviceErrors } from '../../../../errors/service.js';
import type { GroupAccess } from '../../ownership/context.js';
import { Mover } from './mover.js';
import { isValue, type OldKey, oldKeysUnder } from './old-keys.js';
import { readGroup } from './prepare.js';

/** Deletes the tombstones of a migrated group, and moves the values that old programs have written since. Resolves to the number of both. */
export async function finishUpgrade(access: GroupAccess, signal: AbortSignal): Promise<number> {
  const { format } = await readGroup(access, signal);
  if (format.state !== 'current') throw serviceErrors.notUpgraded(access.layout.name);
  let count = 0;
  const onMoved = async (keys: number): Promise<void> => {
    count += keys;
  };
  const mover = new Mover(access, signal, { onMoved, leavesTombstones: false });
  async function* values(): AsyncGenerator<OldKey[]> {
    for await (const page of oldKeysUnder(access, `${access.layout.name}/`, mover.send)) yield page.filter(isValue);
  }
  await mover.move(values(), 0);
  return count;
}
