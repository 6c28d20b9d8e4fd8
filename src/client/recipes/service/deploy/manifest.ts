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
  /** A digest of `up` to the newest version. */
  readonly up?: string | undefined;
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
  /** What earlier definitions have had beyond it: collections that it lacks, and later versions. Their keys may still exist. */
  readonly left?: Description;
}

/** The names of which a definition may not understand every stored request or value. */
export interface Scope {
  readonly methods: ReadonlySet<string>;
  readonly collections: ReadonlySet<string>;
}

export interface Doubts {
  readonly lost: Scope;
  /** The names whose newest version had another meaning in a definition that was rolled back. */
  readonly reused: Scope;
}

/** A schema may generate its defaults anew each time that it describes itself. */
const withoutDefaults = (name: string, value: unknown): unknown =>
  name === 'default' || name === '_prefault' ? undefined : value;

const digestOf = (value: unknown): string =>
  hash('sha256', JSON.stringify(value, withoutDefaults), 'base64url').slice(0, 16);

const byName = (a: Described, b: Described): number => (a.name < b.name ? -1 : 1);

const described = (name: string, forms: Forms): Described => ({
  name,
  oldest: forms.oldestRead,
  newest: forms.version,
  up: forms.source && digestOf(forms.source),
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
  digestOf(
    [...methods, ...collections].map(({ name, oldest, newest, place }: Described & { place?: Place }) => [
      name,
      oldest,
      newest,
      place,
    ]),
  );

const named = <T extends Described>(all: readonly T[] = [], { name }: Described): T | undefined =>
  all.find((one) => one.name === name);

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
  const own = describe(definition);
  const shapes = new Set([shapeOf(own), ...(previous?.shapes ?? [])]);
  const beyond = <T extends Described>(
    kept: readonly T[],
    lackedAt: number,
    ...earlier: (readonly T[] | undefined)[]
  ): T[] => {
    const later = earlier
      .flatMap((some = []) => some)
      .filter((one) => one.newest > (named(kept, one)?.newest ?? lackedAt));
    return [...new Map(later.map((one) => [one.name, one])).values()];
  };
  const left = {
    methods: beyond(own.methods, 1, previous?.left?.methods, previous?.methods),
    collections: beyond(own.collections, 0, previous?.left?.collections, previous?.collections),
  };
  return { ...own, shapes: [...shapes].slice(0, EARLIER_MAX), left };
}

/** Whether the definition has the names and versions of one that was served before the latest. */
export const isEarlier = (previous: Manifest | undefined, definition: Definition): boolean =>
  (previous?.shapes.indexOf(shapeOf(describe(definition))) ?? -1) > 0;

const covers = (own: Described | undefined, other: Described): boolean =>
  own !== undefined && own.oldest <= other.oldest && own.newest >= other.newest;

const differs = (kept: DescribedCollection, other: DescribedCollection): boolean =>
  !covers(kept, other) || kept.place !== other.place || (kept.schema ?? other.schema) !== other.schema;

const namesOf = (all: readonly Described[] = []): Set<string> => new Set(all.map(({ name }) => name));

/** What earlier definitions have understood, and this one may not. A rollback hides no collection that only a later version has had. */
export function doubtsOf(previous: Manifest | undefined, definition: Definition): Doubts {
  const own = describe(definition);
  const isRollback = isEarlier(previous, definition);
  const lostCollections = (previous?.collections ?? []).filter((other) => {
    const kept = named(own.collections, other);
    return kept === undefined ? !isRollback && !definition.dropped.has(other.name) : differs(kept, other);
  });
  const returned = (previous?.left?.collections ?? []).filter((other) => {
    const kept = named(own.collections, other);
    return kept !== undefined && named(previous?.collections, other) === undefined && differs(kept, other);
  });
  const reusedIn = (kind: keyof Description): Set<string> =>
    namesOf(
      own[kind].filter((one) => {
        const other = named<Described>(previous?.left?.[kind], one);
        return one.newest > 1 && other?.newest === one.newest && other.up !== one.up;
      }),
    );
  return {
    lost: {
      methods: namesOf(previous?.methods.filter((other) => !covers(named(own.methods, other), other))),
      collections: namesOf([...lostCollections, ...returned]),
    },
    reused: { methods: reusedIn('methods'), collections: reusedIn('collections') },
  };
}
