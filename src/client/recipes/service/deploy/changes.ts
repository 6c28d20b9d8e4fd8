// What a definition declares about its earlier versions.

import { atLeast, callback, check, checkOptions, keySegment, record, texts } from '../../../base/arguments.js';
import { Forms, type Step } from './forms.js';

/** How an input or the values of a collection have changed from one version to the next. Conversions get and return JSON. */
export interface Change<T = unknown> {
  /** The version of the new shape. The first change has 2. It stays in the definition when `up` and `down` are no longer needed. */
  readonly version?: number;
  /** Converts the previous shape to the new one. */
  readonly up?: (former: never) => T;
  /** Converts the new shape back. Both shapes are then stored, so that the previous version can run beside this one, or after it. */
  down?(value: T): unknown;
}

export interface MethodChange<T = unknown> extends Change<T> {
  /** The method's previous name. */
  readonly formerly?: string;
}

const CHANGE = { version: atLeast(2), up: callback, down: callback };
const FIELDS = { methods: { ...CHANGE, formerly: keySegment }, collections: CHANGE };

type Kind = keyof typeof FIELDS;

export class Changes {
  readonly dropped: ReadonlySet<string>;
  readonly #byKind: Record<Kind, Map<string, readonly MethodChange[]>>;

  /** Throws TypeError for an invalid declaration. `known` has the names of the definition. */
  constructor(given: object, known: Record<Kind, { has(name: string): boolean }>) {
    checkOptions(given, { methods: record, collections: record, dropped: texts }, 'definition.changes');
    const { methods = {}, collections = {}, dropped = [] } = given as Record<Kind, object> & { dropped: string[] };
    const parse = (kind: Kind, all: object) =>
      new Map(Object.entries(all).map(([name, one]) => [name, checked(kind, name, one, known[kind].has(name))]));
    this.#byKind = { methods: parse('methods', methods), collections: parse('collections', collections) };
    this.dropped = new Set(dropped);
    const kept = dropped.find((name) => known.collections.has(name));
    if (kept !== undefined)
      throw new TypeError(`definition.changes.dropped has ${JSON.stringify(kept)}, which is still a collection`);
  }

  formerNamesOf(method: string): string[] {
    return (this.#byKind.methods.get(method) ?? []).flatMap(({ formerly }) => formerly ?? []);
  }

  formsOf(kind: Kind, name: string): Forms {
    const steps = (this.#byKind[kind].get(name) ?? []).filter(({ version }) => version !== undefined) as Step[];
    return new Forms(`${kind === 'methods' ? 'the input' : 'a value'} of ${JSON.stringify(name)}`, steps);
  }
}

function checked(kind: Kind, name: string, given: unknown, isKnown: boolean): readonly MethodChange[] {
  const path = `definition.changes.${kind}.${name}`;
  if (!isKnown) throw new TypeError(`${path} names none of the definition's ${kind}: use the present name`);
  const changes = [given].flat() as MethodChange[];
  let previous: number | undefined;
  for (const change of changes) {
    checkOptions<object>(change, FIELDS[kind], path);
    const { version, up, down } = change;
    if (up !== undefined || down !== undefined) check(`${path}.version`, version, CHANGE.version);
    if (down !== undefined) check(`${path}.up`, up, callback);
    if (version !== undefined && previous !== undefined && version !== previous + 1)
      throw new TypeError(`${path} has version ${version} after ${previous}: list the versions in their order`);
    previous = version ?? previous;
  }
  return changes;
}
