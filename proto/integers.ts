// The values that an add reads and writes: signed 64-bit integers as decimal text.

export const INT64_MIN = -(2n ** 63n);
export const INT64_MAX = 2n ** 63n - 1n;
/** The length of the longest value, which is INT64_MIN. */
export const INTEGER_BYTES_MAX = 20;

/** Each integer has one spelling, so that a transaction can compare a counter by its value. */
const CANONICAL = /^(?:0|-?[1-9]\d*)$/;

/** Returns undefined unless `value` is what `encodeInteger` writes for a signed 64-bit integer. */
export function decodeInteger(value: Uint8Array): bigint | undefined {
  if (value.length > INTEGER_BYTES_MAX) return undefined;
  const text = String.fromCharCode(...value);
  if (!CANONICAL.test(text)) return undefined;
  const integer = BigInt(text);
  return integer >= INT64_MIN && integer <= INT64_MAX ? integer : undefined;
}

export const encodeInteger = (integer: bigint): Uint8Array => Buffer.from(integer.toString(), 'latin1');
