// Converts between the IDs and values of a collection and the keys and JSON texts in the store.

import { types } from 'node:util';
import { check, type Kind, nonEmptyText } from '../arguments.js';
import { jsonOf, jsonText } from '../bytes.js';
import { messageOf } from '../callbacks.js';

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

/** A value is not JSON, or does not fit the schema of its collection. */
export class InvalidValueError extends TypeError {
  override readonly name = 'InvalidValueError';
  /** The key of the value, without the prefix of a namespace. */
  readonly key: string;

  /** @deprecated Not part of the public API. */
  constructor(key: string, reason: string, cause: unknown) {
    super(`the value of ${JSON.stringify(key)} is invalid: ${reason}`, { cause });
    this.key = key;
  }
}

export type Decoded<T> =
  | { readonly value: T; readonly error?: undefined }
  | { readonly value?: undefined; readonly error: InvalidValueError };

/** Returns the value, or throws the error. */
export function unwrap<T>({ value, error }: Decoded<T>): T {
  if (error !== undefined) throw error;
  return value;
}

const ISSUES_SHOWN_MAX = 3;

function decodedOf<T>(key: string, result: SchemaResult<T>): Decoded<T> {
  if (!result.issues) return { value: result.value };
  const reasons = [...result.issues].slice(0, ISSUES_SHOWN_MAX).map(({ message, path = [] }) => {
    const field = [...path].map((part) => String(typeof part === 'object' ? part.key : part)).join('.');
    return field === '' ? message : `${field}: ${message}`;
  });
  return { error: new InvalidValueError(key, reasons.join('; '), result.issues) };
}

export class Codec<T> {
  readonly prefix: string;
  readonly #schema: Schema<T, unknown>;

  constructor(prefix: string, schema: Schema<T, unknown>) {
    this.prefix = prefix;
    this.#schema = schema;
  }

  keyOf(id: string): string {
    check('id', id, nonEmptyText);
    return this.prefix + id;
  }

  /** Returns an empty string for the prefix itself, which is not part of the collection. */
  idOf(key: Uint8Array): string {
    return Buffer.from(key).toString('utf8', Buffer.byteLength(this.prefix));
  }

  /** Never throws or rejects. The result is a promise only if the validator is asynchronous. */
  decode(id: string, bytes: Uint8Array): Decoded<T> | Promise<Decoded<T>> {
    const key = this.prefix + id;
    const failed = (cause: unknown): Decoded<T> => ({ error: new InvalidValueError(key, messageOf(cause), cause) });
    try {
      const result = this.#schema['~standard'].validate(jsonOf(bytes));
      if (!types.isPromise(result)) return decodedOf(key, result);
      return result.then((settled) => decodedOf(key, settled)).catch(failed);
    } catch (cause) {
      return failed(cause);
    }
  }

  /** Validates the value as it will be read back, so that no put stores what a get refuses. */
  encode(id: string, value: unknown): { bytes: Uint8Array; decoded: Decoded<T> | Promise<Decoded<T>> } {
    const bytes = Buffer.from(jsonText('value', value, { isExact: this.#schema === UNCHECKED }));
    return { bytes, decoded: this.decode(id, bytes) };
  }
}
