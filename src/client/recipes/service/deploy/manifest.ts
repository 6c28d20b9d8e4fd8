// The descriptions of the definitions that workers have begun to serve. The next definition needs to look at the stored keys only
// where it understands less than the latest or a running one, so a restart reads none and is never refused for them.

import { hash } from 'node:crypto';
import { type Schema, typed } from '../../../collection/codec.js';
import type { CallOptions } from '../../../connection/options.js';
import type { GroupAccess } from '../../ownership/context.js';
import { type Definition, PLACES, type Place } from '../definition.js';
import { objectOf } from '../stored/results.js';
import type { Forms } from './forms.js';

const SERVED_MAX = 16;

/** A name, with the versions that are read under it. */
export interface Described {
  readonly name: string;
  readonly oldest: number;
  readonly newest: number;
  /** A digest of each `up`, by the version to which it converts. */
  readonly ups: Readonly<Record<number, string>>;
  /** It changes with each `up` and `down`. A name without them has none. */
  readonly conversions?: string | undefined;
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

export interface Manifest {
  /** The latest comes first. It is empty if no worker has described the service. */
  readonly served: readonly Description[];
  /** That of its key. */
  readonly revision: number;
}

/** A manifest, with what the running workers say about it. */
export interface History extends Manifest {
  /** The descriptions of the running workers, in the order of `served`. Without workers, it has the latest. */
  readonly inUse: readonly Description[];
}

type ByKind<T> = Readonly<Record<keyof Description, T>>;

export interface Doubts {
  /** The names of which a definition may not understand every stored request or value. */
  readonly lost: ByKind<ReadonlySet<string>>;
  /** The versions of each name that had another meaning in a definition which was rolled back. */
  readonly reused: ByKind<ReadonlyMap<string, readonly number[]>>;
}

/** A schema may generate its defaults anew each time that it describes itself. */
const withoutDefaults = (name: string, value: unknown): unknown =>
  name === 'default' || name === '_prefault' ? undefined : value;

export const digestOf = (value: unknown): string =>
  hash('sha256', JSON.stringify(value, withoutDefaults), 'base64url').slice(0, 16);

const byName = (a: Described, b: Described): number => (a.name < b.name ? -1 : 1);

export const conversionsOf = ({ source }: Forms): string | undefined => (source === '' ? undefined : digestOf(source));

const described = (name: string, forms: Forms): Described => ({
  name,
  oldest: forms.oldestRead,
  newest: forms.version,
  ups: Object.fromEntries(forms.ups.map(([version, up]) => [version, digestOf(String(up))])),
  conversions: conversionsOf(forms),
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

export function describe(definition: Definition): Description {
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

const isDescription = (one: Partial<Description> | null): boolean =>
  Array.isArray(one?.methods) && Array.isArray(one?.collections);

export async function readManifest(
  { kv, layout }: Pick<GroupAccess, 'kv' | 'layout'>,
  options: CallOptions,
): Promise<Manifest> {
  const stored = await kv.get(layout.definition, options);
  const served = stored && objectOf<Manifest>(stored.value)?.served;
  return { served: Array.isArray(served) ? served.filter(isDescription) : [], revision: stored?.modRevision ?? 0 };
}

/** The value of the manifest's key after `own` has been admitted. It is undefined if that is the latest already. */
export function encodeWith({ served }: Manifest, own: Description): string | undefined {
  const digest = digestOf(own);
  if (served[0] !== undefined && digestOf(served[0]) === digest) return undefined;
  return JSON.stringify({ served: [own, ...served.filter((one) => digestOf(one) !== digest)].slice(0, SERVED_MAX) });
}

const covers = (own: Described | undefined, other: Described): boolean =>
  own !== undefined && own.oldest <= other.oldest && own.newest >= other.newest;

const differs = (kept: DescribedCollection, other: DescribedCollection): boolean =>
  !covers(kept, other) ||
  kept.place !== other.place ||
  (kept.schema ?? other.schema) !== other.schema ||
  (kept.conversions ?? other.conversions) !== other.conversions;

/** After the restart of an old worker during a rollout, the latest description is not the newest that runs. */
const predecessorsOf = ({ served, inUse }: History): Description[] => [...served.slice(0, 1), ...inUse];

/** A rollback hides no collection that only a later version has had. One that returns may find the values of any earlier version. */
function lostCollections(history: History, own: Description, dropped: ReadonlySet<string>): Described[] {
  const { served, inUse } = history;
  const isRollback = served.some((one) => shapeOf(one) === shapeOf(own));
  const gone = predecessorsOf(history)
    .flatMap(({ collections }) => collections)
    .filter((one) => !named(own.collections, one) && !dropped.has(one.name));
  const changed = own.collections.filter((kept) => {
    const namesakesIn = (all: readonly Description[]) =>
      all.flatMap(({ collections }) => named(collections, kept) ?? []);
    return [...namesakesIn(served).slice(0, 1), ...namesakesIn(inUse)].some((other) => differs(kept, other));
  });
  return isRollback ? changed : [...gone, ...changed];
}

/** The newest version of a name that is in use. Of several descriptions with that version, it is the latest. */
export const newestInUse = ({ inUse }: History, kind: keyof Description, name: string): Described | undefined =>
  inUse.flatMap((one) => one[kind].filter((other) => other.name === name)).toSorted((a, b) => b.newest - a.newest)[0];

/** A version that is in use keeps its meaning, even if its `up` is corrected. */
function reusedVersions(history: History, kind: keyof Description, own: Described): number[] {
  const others = history.served.flatMap((one) => named<Described>(one[kind], own) ?? []);
  const inUse = newestInUse(history, kind, own.name)?.newest ?? 1;
  return Object.keys(own.ups)
    .map(Number)
    .filter((version) => {
      const abandoned = others.find(({ ups }) => ups[version] !== undefined)?.ups[version];
      return version > inUse && abandoned !== undefined && abandoned !== own.ups[version];
    });
}

export function doubtsOf(history: History, definition: Definition): Doubts {
  const own = describe(definition);
  const namesOf = (all: readonly Described[]): Set<string> => new Set(all.map(({ name }) => name));
  const reusedIn = (kind: keyof Description): Map<string, number[]> => {
    const all = own[kind].map((one): [string, number[]] => [one.name, reusedVersions(history, kind, one)]);
    return new Map(all.filter(([, versions]) => versions.length > 0));
  };
  const formerMethods = predecessorsOf(history).flatMap(({ methods }) => methods);
  return {
    lost: {
      methods: namesOf(formerMethods.filter((other) => !covers(named(own.methods, other), other))),
      collections: namesOf(lostCollections(history, own, definition.dropped)),
    },
    reused: { methods: reusedIn('methods'), collections: reusedIn('collections') },
  };
}
