// Finds the collections of a cell whose values are in the other place, because a deploy has moved them between `state` and `stored`.

import type { RequestOpInit } from '../../../../../proto/gen/rpc.js';
import { serviceErrors } from '../../../../errors/service.js';
import type { RpcError } from '../../../../errors.js';
import { prefixEnd } from '../../../base/bytes.js';
import type { CallOptions } from '../../../connection/options.js';
import { op } from '../../../kv/txn.js';
import type { Definition, Place } from '../definition.js';
import type { CellKeys } from '../stored/keys.js';

type Places = Pick<Definition, Place>;

/** The error for each such collection, by its name. */
export type Misplaced = ReadonlyMap<string, RpcError>;

/** Resolves to whether a range has keys. */
export type Probe = (keys: CellKeys, range: RequestOpInit, options: CallOptions) => Promise<boolean>;

export const NONE_MISPLACED: Misplaced = new Map();

const OTHER = { state: 'stored', stored: 'state' } as const;
const CELLS_REMEMBERED_MAX = 10_000;

/** Looks into the other place of each collection. `probe` may send all its ranges in one request. */
export async function findMisplaced(
  places: Places,
  keys: CellKeys,
  probe: Probe,
  options: CallOptions,
): Promise<Misplaced> {
  const found = new Map<string, RpcError>();
  const check = async (place: Place, name: string): Promise<void> => {
    const prefix = `${keys[OTHER[place]]}${name}/`;
    // The key that equals the prefix marks a deletion, and is no value.
    const range = op.range(`${prefix}\0`, prefixEnd(prefix), { limit: 1, keysOnly: true });
    if (await probe(keys, range, options))
      found.set(name, serviceErrors.collectionMoved(name, keys.cell, place, OTHER[place]));
  };
  const checkAll = (place: Place): Promise<void>[] => Array.from(places[place].keys(), (name) => check(place, name));
  await Promise.all([...checkAll('state'), ...checkAll('stored')]);
  return found.size === 0 ? NONE_MISPLACED : found;
}

/** Stands in for a collection, and throws at any use. */
export const refusing = (error: RpcError): object =>
  new Proxy(
    {},
    {
      get: () => {
        throw error;
      },
    },
  );

/** Lets a worker check each cell once. A cell with a misplaced collection is checked each time, so that a repair takes effect. */
export class PlaceChecks {
  readonly #places: Places;
  readonly #probe: Probe;
  /** The cells in which nothing was misplaced, the oldest first. */
  readonly #cells = new Set<string>();

  constructor(places: Places, probe: Probe) {
    this.#places = places;
    this.#probe = probe;
  }

  isKnownAsRight({ cell }: CellKeys): boolean {
    return this.#cells.has(cell);
  }

  /** Also for each load of a cell, because another version may have owned it since the last one. */
  async check(keys: CellKeys, signal: AbortSignal): Promise<Misplaced> {
    const found = await findMisplaced(this.#places, keys, this.#probe, { signal });
    if (found.size === 0) this.#cells.add(keys.cell);
    else this.#cells.delete(keys.cell);
    if (this.#cells.size > CELLS_REMEMBERED_MAX) this.#cells.delete(this.#cells.values().next().value as string);
    return found;
  }
}
