// The description of the latest definition that a worker has begun to serve. The next definition needs to look at the stored keys only
// where it understands less than that one, so a restart reads none and is never refused for them.

import { hash } from 'node:crypto';
import { type Schema, typed } from '../../../collection/codec.js';
import type { CallOptions } from '../../../connection/options.js';
import type { GroupAccess } from '../../ownership/context.js';
import { type Definition, PLACES, type Place } from '../definition.js';
import { objectOf } from '../stored/results.js';
import type { Forms } from './forms.js';

/** A definition among so many earlier ones counts as a rollback. */
const EARLIER_MAX = 16;

/** A name, with the versions that are read under it. */
export interface Described {
  readonly name: string;
  readonly oldest: number;
  readonly newest: number;
}

interface DescribedCollection extends Described {
  readonly place: Place;
  /** It changes with the schema. A collection without validation has none. */
  readonly schema?: string | undefined;
}

export interface Description {
  /** It includes their former names. */
  readonly methods: readonly Described[];
  readonly collections: readonly DescribedCollection[];
}

export interface Manifest extends Description {
  /** The `shapeOf` each definition that was served, the latest first. */
  readonly shapes: readonly string[];
}

/** The names of which a definition may not understand every stored request or value. */
export interface Scope {
  readonly methods: ReadonlySet<string>;
  readonly collections: ReadonlySet<string>;
}

const digestOf = (value: unknown): string => hash('sha256', JSON.stringify(value), 'base64url').slice(0, 16);

const byName = (a: Described, b: Described): number => (a.name < b.name ? -1 : 1);

const described = (name: string, forms: Forms): Described => ({
  name,
  oldest: forms.oldestRead,
  newest: forms.version,
});

/** For a schema that cannot describe itself in JSON Schema, any change of a method counts. */
function fingerprintOf(schema: Schema, { methodNames }: Definition): string | undefined {
  if (schema === typed()) return undefined;
  const { jsonSchema } = schema['~standard'] as { readonly jsonSchema?: { input(options: object): unknown } };
  const code = Array.from(methodNames.keys(), String);
  try {
    return digestOf(jsonSchema?.input({ target: 'draft-2020-12' }) ?? code);
  } catch {
    return digestOf(code);
  }
}

function describe(definition: Definition): Description {
  const collectionsIn = (place: Place): DescribedCollection[] =>
    Array.from(definition[place], ([name, schema]) => ({
      ...described(name, definition.forms.get(name) as Forms),
      place,
      schema: fingerprintOf(schema, definition),
    }));
  return {
    methods: Array.from(definition.routes, ([name, { forms }]) => described(name, forms)).sort(byName),
    collections: PLACES.flatMap(collectionsIn).sort(byName),
  };
}

const shapeOf = ({ methods, collections }: Description): string =>
  digestOf([methods, collections.map(({ schema: _schema, ...shape }) => shape)]);

/** Resolves to undefined if no worker has described the service. */
export async function readManifest(
  { kv, layout }: Pick<GroupAccess, 'kv' | 'layout'>,
  options: CallOptions,
): Promise<Manifest | undefined> {
  const stored = await kv.get(layout.definition, options);
  const manifest = stored && objectOf<Manifest>(stored.value);
  const { methods, collections, shapes } = manifest ?? {};
  return [methods, collections, shapes].every(Array.isArray) ? manifest : undefined;
}

/** The manifest after `definition` has followed `previous`. */
export function manifestOf(definition: Definition, previous: Manifest | undefined): Manifest {
  const description = describe(definition);
  const shapes = new Set([shapeOf(description), ...(previous?.shapes ?? [])]);
  return { ...description, shapes: [...shapes].slice(0, EARLIER_MAX) };
}

const covers = (own: Described | undefined, other: Described): boolean =>
  own !== undefined && own.oldest <= other.oldest && own.newest >= other.newest;

/** What `previous` understood and `definition` may not. A rollback hides no collection that only a later version has had. */
export function lostSince(previous: Manifest | undefined, definition: Definition): Scope {
  const own = describe(definition);
  const isRollback = previous?.shapes.includes(shapeOf(own)) === true;
  const isLostMethod = (other: Described): boolean =>
    !covers(
      own.methods.find(({ name }) => name === other.name),
      other,
    );
  const isLostCollection = (other: DescribedCollection): boolean => {
    const kept = own.collections.find(({ name }) => name === other.name);
    if (kept === undefined) return !isRollback && !definition.dropped.has(other.name);
    return !covers(kept, other) || kept.place !== other.place || (kept.schema ?? other.schema) !== other.schema;
  };
  return {
    methods: new Set(previous?.methods.filter(isLostMethod).map(({ name }) => name)),
    collections: new Set(previous?.collections.filter(isLostCollection).map(({ name }) => name)),
  };
}
