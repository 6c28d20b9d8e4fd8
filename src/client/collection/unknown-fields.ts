// Finds the fields of a stored value that a schema does not know: its output lacks them, and is the same without them.

import { types } from 'node:util';
import { containsObject, equalsJson, type Fields, fieldOf, hasField, hasFields, itemOf } from './json-parts.js';
import { readsAs, readsLike, type Validations } from './validations.js';

/** A field of one object in a parsed value. */
export interface Field {
  readonly holder: Fields;
  readonly name: string;
  /** The number of objects above `holder`. */
  readonly depth: number;
}

/** The names of some fields, by the object that has them. */
export type FieldNames = ReadonlyMap<unknown, ReadonlySet<string>>;

/** Fields of one kind, such as the `note` of each item of a list, have the same label. */
export const labelOf = ({ name, depth }: Field): string => `${depth} ${name}`;

export function namesOf(fields: readonly Field[]): FieldNames {
  const names = new Map<unknown, Set<string>>();
  for (const { holder, name } of fields) names.getOrInsertComputed(holder, () => new Set()).add(name);
  return names;
}

/** Whether `next` has every field of `stored`, so that no schema could find one to keep. */
export function hasAllFields(stored: unknown, next: unknown): boolean {
  if (Array.isArray(stored))
    return stored.every((item, i) => !containsObject(item) || equalsJson(itemOf(next, i), item));
  if (!hasFields(stored)) return true;
  return Object.keys(stored).every((name) => hasField(next, name) && hasAllFields(stored[name], next[name]));
}

/** Lists the outermost fields of `value` that both `output` and `next` lack. The items of lists are not looked up in `next`. */
export function strippedFields(value: unknown, output: unknown, next: unknown, depth = 0): Field[] {
  if (Array.isArray(value))
    return value.flatMap((item, i) => strippedFields(item, itemOf(output, i), undefined, depth));
  if (!hasFields(value)) return [];
  // Otherwise each entry would need validations of its own to show that the schema reads it.
  if (types.isMap(output))
    return strippedFields(
      value,
      Object.fromEntries(output.entries().filter(([key]) => typeof key !== 'object')),
      next,
      depth,
    );
  return Object.keys(value).flatMap((name) =>
    hasField(output, name) || hasField(next, name)
      ? strippedFields(value[name], fieldOf(output, name), fieldOf(next, name), depth + 1)
      : [{ holder: value, name, depth }],
  );
}

/**
 * Returns the changes that do not affect how a value reads. `textWith` gives the value with some changes, and `output` is how it reads
 * with none. The changes of one group are taken or left together.
 */
export function* withoutEffect<Change>(
  groups: readonly (readonly Change[])[],
  textWith: (changes: readonly Change[]) => string,
  output: unknown,
): Validations<Change[]> {
  const all = groups.flat();
  if (readsAs(yield textWith(all), output)) return all;
  const unchanged = yield textWith([]);
  // The schema generates a part of each output, so no comparison shows an effect.
  if (!readsLike(unchanged, output)) return all;
  const isSame = readsAs(unchanged, output) ? readsAs : readsLike;
  function* search(some: typeof groups, taken: Change[]): Validations<Change[]> {
    const tried = taken.concat(some.flat());
    if (isSame(yield textWith(tried), output)) return tried;
    if (some.length === 1) return taken;
    const half = Math.ceil(some.length / 2);
    return yield* search(some.slice(half), yield* search(some.slice(0, half), taken));
  }
  return yield* search(groups, []);
}

function textWithout(value: unknown, fields: readonly Field[]): string {
  const names = namesOf(fields);
  return JSON.stringify(value, function (this: unknown, name, part: unknown) {
    return names.get(this)?.has(name) ? undefined : part;
  });
}

/** Returns the unknown fields of `stored`, which reads as `output`. It may leave out those that `next` has too. */
export function* unknownFields(stored: unknown, output: unknown, next: unknown): Validations<Field[]> {
  let unknown: Field[] = [];
  let stripped = strippedFields(stored, output, next);
  while (stripped.length > 0) {
    const groups = [...Map.groupBy(stripped, labelOf).values()];
    const found = new Set(yield* withoutEffect(groups, (fields) => textWithout(stored, fields), output));
    unknown = [...unknown, ...found];
    // The schema reads the others, for example to rename them. It may still not know all that is inside them.
    stripped = stripped.flatMap((field) =>
      found.has(field) ? [] : strippedFields(field.holder[field.name], undefined, undefined, field.depth + 1),
    );
  }
  return unknown;
}
