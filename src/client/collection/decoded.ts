// The result of a validation: a value, or the error that says why there is none.

/** A value is not JSON, does not fit the schema of its collection, cannot be put without a loss, or may belong to a nested collection. */
export class InvalidValueError extends TypeError {
  override readonly name = 'InvalidValueError';
  /** The key of the value, without the prefix of a namespace. */
  readonly key: string;
  /** Its ID in the collection, for a `put` or `delete`. */
  readonly id: string;

  /** @internal */
  constructor(key: string, reason: string, cause: unknown, id = key) {
    super(`the value of ${JSON.stringify(key)} is invalid: ${reason}`, { cause });
    this.key = key;
    this.id = id;
  }
}

export type Decoded<T> =
  { readonly value: T; readonly error?: undefined } | { readonly value?: undefined; readonly error: InvalidValueError };

/** Returns the value, or throws the error. */
export function unwrap<T>({ value, error }: Decoded<T>): T {
  if (error !== undefined) throw error;
  return value;
}

/** The result of a put's validation: the schema's output, and the JSON text that reads back as that, perhaps also parsed. */
export type Encoded<T> =
  | { readonly value: T; readonly text: string; readonly parsed?: unknown; readonly error?: undefined }
  | { readonly value?: undefined; readonly text?: undefined; readonly error: InvalidValueError };

/** Returns the result of a put that is refused for this reason. */
export type Refuse = (reason: string) => Encoded<never>;
