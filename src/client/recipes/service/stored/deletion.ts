// The deletion of a cell, by a method or from outside. Results stay until they expire, so a repeated call does not run again.

import type { RequestOpInit } from '../../../../../proto/gen/rpc.js';
import { nameOfText, prefixEnd } from '../../../base/bytes.js';
import { op, when } from '../../../kv/txn.js';
import { utf8 } from '../../shared/reader.js';
import type { CellKeys } from './keys.js';

const foldersOf = (keys: CellKeys): string[] => [
  keys.stored,
  keys.timers,
  keys.retries,
  keys.sends,
  keys.ids,
  keys.dead,
];

/** Whether the deletion removes the key with this `nameOf`. */
export const isDeletedWith = (keys: CellKeys, name: string): boolean =>
  [keys.state, ...foldersOf(keys)].some((prefix) => name.startsWith(nameOfText(prefix)));

/**
 * `wake` is the value of that key as it was last seen. If it has changed, its wake-up comes in vain. No comparison of a range sees
 * deleted keys, so the deletion puts the key `keys.state`, which such commits compare too. It expires with `lease`, and is left out without one.
 */
export function deletionOf(keys: CellKeys, wake: Uint8Array | undefined, lease: bigint | undefined): RequestOpInit[] {
  const wakeUps = wake === undefined ? [] : [op.delete(keys.due(Number(utf8(wake)) || 0))];
  return [
    { requestDeleteRange: { key: Buffer.from(`${keys.state}\0`), rangeEnd: prefixEnd(keys.state) } },
    ...foldersOf(keys).map((prefix) => op.deletePrefix(prefix)),
    op.delete(keys.wake),
    ...wakeUps,
    ...(lease === undefined ? [] : [op.put(keys.state, '', { lease })]),
  ];
}

/** It fails if the cell has been deleted after `revision`. */
export const notDeletedSince = ({ state }: CellKeys, revision: number) =>
  when.all(when.modRevision(state, '<', revision + 1), `${state}\0`);
