// Reads and writes the keys of a cell as another process would, for the tests of sends and timers.

import { type Keys, op, textOf } from '../../../src/client/index.js';
import type { CellKeys } from '../../../src/client/recipes/service/stored/keys.js';

/** Every stored key that names the cell, including its wake-ups and replies. */
export async function keysOfCell({ kv }: Keys, { lane, cell }: CellKeys): Promise<string[]> {
  const { kvs } = await kv.prefix(lane.prefix, { keysOnly: true });
  return kvs.map(({ key }) => textOf(key)).filter((key) => key.slice(lane.prefix.length).split('/').includes(cell));
}

/** Stores a timer together with the wake-up that lets the owner find it. */
export const storeTimer = ({ kv }: Keys, keys: CellKeys, name: string, record: object): Promise<unknown> =>
  kv
    .txn()
    .do(op.put(keys.timers + name, JSON.stringify(record)), op.put(keys.due(0, `test-${name}`), ''))
    .commit();
