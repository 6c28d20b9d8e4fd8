// Finds out how a schema normalises the fields of a list's items. A program puts back the trimmed text or the parsed date, so
// items must be compared as they are read.

import { containsObject, fieldOf, hasFields, isListOf, looksLike, visible } from './json-parts.js';
import type { Validations } from './validations.js';

/** The strings, numbers and booleans that a schema changes, by the object or list that has them and their name or index. */
export type Normalised = ReadonlyMap<unknown, ReadonlyMap<string, unknown>>;

const isScalar = (value: unknown): boolean => value !== undefined && typeof value !== 'object';

/** Reverses each list of objects. */
function reversed(value: unknown): unknown {
  if (Array.isArray(value)) return containsObject(value) ? value.map(reversed).reverse() : value;
  if (!hasFields(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, reversed(part)]));
}

/** Returns undefined if the schema may reorder items, because the output in an item's place may then be that of another. */
export function* normalisedIn(value: unknown, output: unknown): Validations<Normalised | undefined> {
  const normalised = new Map<unknown, Map<string, unknown>>();
  const compare = (holder: unknown, read: unknown, isInList: boolean): void => {
    const isList = Array.isArray(holder) && isListOf(read, holder.length);
    if (!isList && !hasFields(holder)) return;
    for (const [name, part] of Object.entries(holder)) {
      const readPart = isList ? read[Number(name)] : fieldOf(read, name);
      if (Array.isArray(part) || hasFields(part)) compare(part, readPart, isInList || isList);
      else if (isInList && isScalar(readPart) && readPart !== part)
        normalised.getOrInsertComputed(holder, () => new Map()).set(name, readPart);
    }
  };
  const shown = visible(output);
  compare(value, shown, false);
  if (normalised.size === 0) return normalised;
  const probe = yield JSON.stringify(reversed(value));
  return probe.error === undefined && looksLike(probe.value, reversed(shown)) ? normalised : undefined;
}
