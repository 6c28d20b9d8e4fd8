// The keys of 0.6.0, and how the history shows them. [compat:data]
//
// The checks see a value, a call or a result under its new key from the start, and do not see its move. So they notice a worker that
// takes it for missing, or changes its age. A send or a timer gets a key that nobody can foresee, so sends.ts follows its move.

import assert from 'node:assert/strict';
import type { Change } from '../../history.js';
import { archiveOf, callsOf, coinsOf, GROUP, itemsOf, type Meaning, resultOf } from '../keys.js';

/** The name of the worker and of the caller that have written the old keys. */
export const OLD_PROCESS = 'old';
export const FORMAT_KEY = `${GROUP}/.group/format`;

/** Under `GROUP/CELL/`, the prefixes of the keys that keep their values, with their new keys. */
const NEW_KEYS = {
  'owner/state/items/': (cell: string, id: string) => itemsOf(cell) + id,
  'owner/state/coins/': (cell: string, id: string) => coinsOf(cell) + id,
  'stored/archive/': (cell: string, id: string) => archiveOf(cell) + id,
  'owner/calls/act/': (cell: string, id: string) => callsOf(cell) + id,
  'results/act/': resultOf,
};

export type OldPrefix = keyof typeof NEW_KEYS | 'owner/sends/act/' | 'owner/timers/';

const PREFIXES = [...Object.keys(NEW_KEYS), 'owner/sends/act/', 'owner/timers/'] as OldPrefix[];

export interface OldKey {
  readonly cell: string;
  readonly prefix: OldPrefix;
  readonly id: string;
}

export const textOfOldKey = ({ cell, prefix, id }: OldKey): string => `${GROUP}/${cell}/${prefix}${id}`;

function parse(key: string): OldKey | undefined {
  const [, cell, rest = ''] = /^[^/]+\/([^./][^/]*)\/(.+)$/.exec(key) ?? [];
  const prefix = PREFIXES.find((one) => rest.startsWith(one));
  return cell === undefined || prefix === undefined ? undefined : { cell, prefix, id: rest.slice(prefix.length) };
}

/** Undefined for a send or a timer. */
export const newKeyOf = ({ cell, prefix, id }: OldKey): string | undefined =>
  prefix in NEW_KEYS ? NEW_KEYS[prefix as keyof typeof NEW_KEYS](cell, id) : undefined;

/** Undefined unless it is the change of an old send or timer. */
export function oldMeaningOf({ key, value }: Change): Meaning | undefined {
  const old = parse(key);
  if (old === undefined) return undefined;
  const kind = old.prefix === 'owner/timers/' ? 'timer' : 'send';
  const isDead = value?.includes('"failed":true') === true;
  return { kind: isDead ? `dead ${kind}` : kind, cell: old.cell, name: old.id, ms: Number.NaN, isOld: true };
}

export const TOMBSTONE = 'upgrade this program';

/** The copy of a call also has the revision of its original. */
const asOriginal = (value: string | undefined): string | undefined => value?.replace(/^\{"originalRevision":\d+,/, '{');

export class OldKeys {
  /** The old values that have not been moved yet, by their new keys. */
  readonly #unmoved = new Map<string, string>();

  /** Returns the changes of one revision as the checks see them. Throws if a move loses or changes a value. */
  translate(changes: readonly Change[]): Change[] {
    const isMove = ({ key, value }: Change): boolean =>
      value !== undefined && this.#unmoved.get(key) === asOriginal(value);
    const moves = changes.filter(isMove);
    for (const { key } of moves) this.#unmoved.delete(key);
    return changes.flatMap((change) => {
      const old = parse(change.key);
      const key = old && newKeyOf(old);
      if (key === undefined) return moves.includes(change) ? [] : change;
      const { value, revision } = change;
      const isEnded = value === undefined || value === TOMBSTONE;
      if (isEnded) assert(!this.#unmoved.has(key), `revision ${revision} has lost ${change.key}`);
      // The commit that ends a copied call stores its result for the old caller too.
      const isSecondResult = old?.prefix === 'results/act/' && changes.some((other) => other.key === key);
      if (isEnded || isSecondResult) return [];
      this.#unmoved.set(key, value);
      return { ...change, key };
    });
  }
}
