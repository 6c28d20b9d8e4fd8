// Converts between the IDs and values of a collection and the keys and JSON texts in the store.

import { isUtf8 } from 'node:buffer';
import { types } from 'node:util';
import {
  callback,
  check,
  type Fields,
  flag,
  type Kind,
  nonEmptyText,
  refusal,
  trailingOptions,
} from '../base/arguments.js';
import { textOf } from '../base/bytes.js';
import { messageOf, warnIfRejected } from '../base/callbacks.js';
import { schemaInput } from '../base/schema-input.js';
import { jsonText } from '../base/storable.js';
import { type Decoded, type Encoded, InvalidValueError, type Refuse } from './decoded.js';
import { containsObject } from './json-parts.js';
import { withUnknownFields } from './merge.js';
import { type Depth, mayBeNested, separatorOf } from './nesting.js';
import { storedForm } from './stored-form.js';
import { runValidations, type Validations } from './validations.js';

export { InvalidValueError };

/** What a Standard Schema validator returns. */
export type SchemaResult<T> =
  | { readonly value: T; readonly issues?: undefined }
  | {
      readonly issues: readonly {
        readonly message: string;
        readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
      }[];
    };

/** A validator that implements [Standard Schema](https://standardschema.dev), as those of zod, Valibot and ArkType do. */
export interface Schema<T = unknown, Input = T> {
  readonly '~standard': {
    readonly validate: (value: unknown) => SchemaResult<T> | Promise<SchemaResult<T>>;
    readonly types?: { readonly input: Input; readonly output: T } | undefined;
  };
}

const UNCHECKED: Schema = { '~standard': { validate: (value) => ({ value }) } };

/** Returns a schema that gives values the type `T` without validating them. A put refuses a Date, which would be read as a string. */
export const typed = <T>(): Schema<T> => UNCHECKED as Schema<T>;

export const schemaKind: Kind = {
  takes: 'a Standard Schema, such as one of zod, or typed<T>()',
  accepts: (value) => typeof (value as Partial<Schema> | null)?.['~standard']?.validate === 'function',
};

export interface ReplaceOptions {
  /** Replaces the whole stored value. By default, a put keeps the fields that the schema does not know. */
  readonly replace?: boolean;
}

export const replaceOptions: Fields<ReplaceOptions> = { replace: flag };

type OnError = (error: InvalidValueError) => void;

/** Returns the `onError` among the arguments of a synchronous iteration, which cannot await it. */
export function onErrorOf(rest: readonly unknown[]): OnError | undefined {
  const { onError } = trailingOptions<{ readonly onError?: OnError }>(rest, { onError: callback });
  return onError && ((error) => warnIfRejected('onError', onError(error)));
}

export function* valuesOf<T>(entries: Iterable<[string, T]>): Generator<T> {
  for (const [, value] of entries) yield value;
}

interface Encoding<T> {
  /** The value as it was given. */
  bytes: Uint8Array;
  /** A promise only if the validator is asynchronous. */
  decoded: Encoded<T> | Promise<Encoded<T>>;
}

const ISSUES_SHOWN_MAX = 3;
const MALFORMED = 'the validator has returned neither a value nor issues';
/** zod also returns a promise if a synchronous transformation throws. */
const NOT_SYNCHRONOUS =
  'the validator has thrown or is asynchronous, but a service\'s "state" must validate synchronously';

function reasonOf(issues: NonNullable<SchemaResult<unknown>['issues']>): string {
  const reasons = [...issues].slice(0, ISSUES_SHOWN_MAX).map(({ message, path = [] }) => {
    const field = [...path].map((part) => String(typeof part === 'object' ? part.key : part)).join('.');
    return field === '' ? message : `${field}: ${message}`;
  });
  return reasons.join('; ');
}

/** Even the description of what a validator has thrown or returned can throw. */
function described(describe: () => string): string {
  try {
    return describe() || 'the validator has given no reason';
  } catch {
    return 'the validator has given no readable reason';
  }
}

const isThenable = (value: unknown): value is PromiseLike<unknown> =>
  typeof (value as Partial<PromiseLike<unknown>> | null)?.then === 'function';

/** Converts between the JSON of a value and the text that is stored for it. Both functions may throw. */
export interface StoredForm {
  openText(stored: string): string;
  sealText(json: string): string;
}

/** Every read and write of a collection, a cache or a cell's state goes through this class, which decides what fits. */
export class Codec<T> {
  readonly prefix: string;
  readonly #schema: Schema<T, unknown>;
  /** The collections of a service are `deep`, because no other can be under them. */
  readonly #depth: Depth;
  readonly #separator: string;
  readonly #form: StoredForm | undefined;

  /**
   * Set for the state of a cell. Its owner compares a collection as a whole, which sees only the keys that exist, so each
   * deletion also rewrites the key that equals the prefix. @internal
   */
  readonly marksDeletions: boolean;

  constructor(
    prefix: string,
    schema: Schema<T, unknown>,
    depth: Depth = 'deep',
    marksDeletions = false,
    form?: StoredForm,
  ) {
    this.#form = form;
    this.marksDeletions = marksDeletions;
    this.prefix = prefix;
    this.#schema = schema;
    this.#depth = depth;
    this.#separator = separatorOf(prefix);
  }

  /** @internal */
  with(depth: Depth): Codec<T> {
    return new Codec(this.prefix, this.#schema, depth, this.marksDeletions, this.#form);
  }

  #excludes(id: string): boolean {
    return this.#depth === 'shallow' && id.includes(this.#separator);
  }

  /** Throws TypeError for an ID that `shallow` leaves out. */
  keyOf(id: string): string {
    check('id', id, nonEmptyText);
    if (this.#excludes(id))
      throw refusal('id', id, { takes: `an ID without "${this.#separator}" to a shallow collection` });
    return this.prefix + id;
  }

  /** Like `keyOf`, for a put or a deletion, which must not reach a key that may belong to a nested collection. */
  keyToWrite(id: string): string {
    const key = this.keyOf(id);
    if (!this.mayBeNested(id)) return key;
    const takes = `an ID without "${this.#separator}", or use collection.deep() if such IDs are the collection's own`;
    throw refusal('id', id, { takes });
  }

  /** Returns an empty string for a key that is not part of the collection: the prefix itself, or one that `shallow` leaves out. */
  idOf(key: Uint8Array): string {
    const id = Buffer.from(key).toString('utf8', Buffer.byteLength(this.prefix));
    return this.#excludes(id) ? '' : id;
  }

  #error(id: string, reason: string, cause?: unknown): InvalidValueError {
    return new InvalidValueError(this.prefix + id, reason, cause, id);
  }

  /** Whether the ID has a separator, and the program has not declared what that means. */
  mayBeNested(id: string): boolean {
    return this.#depth === 'undeclared' && id.includes(this.#separator);
  }

  /** The error for an ID that `mayBeNested`. No `onError` may get it, because that function may delete what it gets. */
  nestingError(id: string): InvalidValueError {
    return this.#error(id, mayBeNested(this.#separator));
  }

  /** The rule of every iteration: it yields the value, gives the error to its `onError`, or throws. */
  listed(id: string, decoded: Decoded<T>, hasOnError: boolean): Decoded<T> {
    if (this.mayBeNested(id)) throw this.nestingError(id);
    if (decoded.error !== undefined && !hasOnError) throw decoded.error;
    return decoded;
  }

  /** Iterates over values in memory, by the rule of `listed`. */
  *entries(all: Iterable<readonly [string, Decoded<T>]>, onError: OnError | undefined): Generator<[string, T]> {
    for (const [id, decoded] of all) {
      const { value, error } = this.listed(id, decoded, onError !== undefined);
      if (error === undefined) yield [id, value];
      else onError?.(error);
    }
  }

  /** Never throws or rejects. The result is a promise only if the validator is asynchronous. */
  decode(id: string, stored: Uint8Array | string): Decoded<T> | Promise<Decoded<T>> {
    let json: string;
    try {
      json = this.jsonOf(stored);
    } catch (cause) {
      return {
        error: this.#error(
          id,
          described(() => messageOf(cause)),
          cause,
        ),
      };
    }
    return this.validate(id, json);
  }

  /** Throws if a stored value is no text, or has no form that this program reads. */
  jsonOf(stored: Uint8Array | string): string {
    const text = typeof stored === 'string' ? stored : textOf(stored);
    return this.#form?.openText(text) ?? text;
  }

  /** Returns the bytes to store, or throws the error. */
  storedBytes({ text, error }: Encoded<unknown>): Buffer {
    if (error !== undefined) throw error;
    return this.#sealed(text);
  }

  #sealed(json: string): Buffer {
    return Buffer.from(this.#form?.sealText(json) ?? json);
  }

  /** Like `decode`, for the JSON of a value. */
  validate(id: string, json: string): Decoded<T> | Promise<Decoded<T>> {
    const failed = (cause: unknown, describe = (): string => messageOf(cause)): Decoded<T> => ({
      error: this.#error(id, described(describe), cause),
    });
    const settle = (settled: unknown): Decoded<T> => {
      const result: SchemaResult<T> = Object(settled);
      const { issues } = result;
      if (issues) return failed(issues, () => reasonOf(issues));
      return 'value' in result ? { value: result.value } : failed(settled, () => MALFORMED);
    };
    try {
      const result = this.#schema['~standard'].validate(JSON.parse(json));
      return isThenable(result) ? Promise.resolve(result).then(settle).catch(failed) : settle(result);
    } catch (cause) {
      return failed(cause);
    }
  }

  /** Like `decode`, for a caller that cannot wait. */
  decodeNow(id: string, stored: Uint8Array | string): Decoded<T> {
    return this.#now(id, this.decode(id, stored));
  }

  #now(id: string, decoded: Decoded<T> | Promise<Decoded<T>>): Decoded<T> {
    return types.isPromise(decoded) ? { error: this.#error(id, NOT_SYNCHRONOUS) } : decoded;
  }

  /**
   * Validates the value as it will be read back, so that no put stores what a get refuses. Throws TypeError if JSON cannot hold
   * the value.
   */
  encode(id: string, value: unknown): Encoding<T> {
    if (this.#schema === UNCHECKED) {
      const text = jsonText('value', value);
      return { bytes: Buffer.from(text), decoded: { value: value as T, text } };
    }
    const input = schemaInput(value);
    return { bytes: Buffer.from(input.text), decoded: this.#run(id, storedForm(input, this.#refuserOf(id))) };
  }

  /** Whether a put of these bytes depends on the value that it replaces. Only an object can take over fields. */
  mayKeepFields(input: Uint8Array): boolean {
    return this.#schema !== UNCHECKED && containsObject(JSON.parse(textOf(input)));
  }

  /** Adds the fields of `stored` that the schema does not know to a put for which `mayKeepFields` holds. */
  merge(id: string, put: Encoded<T>, stored: Uint8Array | undefined): Encoded<T> | Promise<Encoded<T>> {
    return this.#run(id, this.#merging(id, put, stored));
  }

  /** Like `encode` and `merge`, for a caller that cannot wait. Throws InvalidValueError if the put is refused. */
  encodeNow(id: string, value: unknown, stored?: Uint8Array): Uint8Array {
    if (this.#schema === UNCHECKED) return this.#sealed(jsonText('value', value));
    const run = (steps: Validations<Encoded<unknown>>) =>
      runValidations(steps, (json) => this.#now(id, this.validate(id, json))) as Encoded<unknown>;
    return this.storedBytes(run(this.#merging(id, run(storedForm(schemaInput(value), this.#refuserOf(id))), stored)));
  }

  #refuserOf(id: string): Refuse {
    return (reason) => ({ error: this.#error(id, reason) });
  }

  *#merging(id: string, put: Encoded<unknown>, stored: Uint8Array | undefined): Validations<Encoded<unknown>> {
    if (stored === undefined || !isUtf8(stored)) return put;
    let json: string;
    try {
      json = this.jsonOf(stored);
    } catch (cause) {
      return put.error === undefined
        ? {
            error: this.#error(
              id,
              described(() => messageOf(cause)),
              cause,
            ),
          }
        : put;
    }
    return yield* withUnknownFields(put, json, this.#refuserOf(id));
  }

  #run(id: string, steps: Validations<Encoded<unknown>>): Encoded<T> | Promise<Encoded<T>> {
    return runValidations(steps, (text) => this.validate(id, text)) as Encoded<T> | Promise<Encoded<T>>;
  }
}
