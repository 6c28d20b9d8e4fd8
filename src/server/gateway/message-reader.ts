// Converts JSON requests to protobuf, as etcd's gateway does. An invalid value or a value of the wrong type is rejected
// with the path of its field. Only unknown fields are ignored.

import { fromSigned, Writer } from '../../../proto/wire.js';
import { errors } from '../../errors.js';
import { type Json, JsonNumber, type JsonObject } from './json.js';
import { type EnumType, type FieldType, type MessageType, type Scalar, WireType, wireTypeOf } from './message-types.js';

/** Width and signedness of each integer type. */
const INTEGERS: Readonly<Partial<Record<Scalar, readonly [bits: number, isSigned: boolean]>>> = {
  int32: [32, true],
  int64: [64, true],
  uint32: [32, false],
  uint64: [64, false],
};

/** Maximum number of characters in a 64-bit integer. */
const DIGITS_MAX = 20;
const NUMBER = /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/;

/**
 * An invalid value in a message. `place` is the path of its field, which is built up as the error propagates outwards.
 */
class FieldError extends Error {
  readonly place: string[] = [];
}

function atPath<T>(place: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof FieldError) error.place.unshift(place);
    throw error;
  }
}

const SHOWN_MAX = 40;

function describeValue(value: Json): string {
  if (value instanceof Map) return 'an object';
  if (Array.isArray(value)) return 'a list';
  const text = value instanceof JsonNumber ? value.text : JSON.stringify(value);
  return text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text;
}

/**
 * Encodes `json` as protobuf; undefined gives an empty message. Throws an INVALID_ARGUMENT RpcError that names the
 * field and the problem.
 */
export function encodeJson(type: MessageType, json: Json | undefined): Uint8Array {
  const writer = Writer.create();
  try {
    writeMessage(type, json ?? null, writer);
  } catch (error) {
    if (!(error instanceof FieldError)) throw error;
    const place = error.place.join('.').replaceAll('.[', '[');
    throw errors.invalidJson(place === '' ? error.message : `${place}: ${error.message}`);
  }
  return writer.finish();
}

function writeMessage(type: MessageType, json: Json, writer: Writer): void {
  if (json === null) return;
  if (!(json instanceof Map)) throw new FieldError(`an object is expected, not ${describeValue(json)}`);
  const chosen = new Map<string, string>();
  for (const field of type.fields) {
    const value = valueIn(field, json);
    if (value === null) continue;
    const { name, oneof } = field;
    if (oneof !== undefined) {
      const other = chosen.get(oneof);
      if (other !== undefined) throw new FieldError(`"${other}" and "${name}" are mutually exclusive`);
      chosen.set(oneof, name);
    }
    atPath(name, () => (field.isRepeated ? writeList(field, value, writer) : writeField(field, value, writer)));
  }
}

/**
 * Returns the field's value, or null if it is absent. If both spellings of its name are present, camelCase wins, as in
 * etcd.
 */
function valueIn({ name, jsonName }: FieldType, json: JsonObject): Json {
  const value = json.get(jsonName);
  return value === undefined ? (json.get(name) ?? null) : value;
}

function writeList(field: FieldType, json: Json, writer: Writer): void {
  if (!Array.isArray(json)) throw new FieldError(`a list is expected, not ${describeValue(json)}`);
  if (json.length === 0) return;
  const isPacked = wireTypeOf(field) === WireType.varint;
  if (isPacked) writer.uint32(tagOf(field, WireType.lengthDelimited)).fork();
  for (const [i, value] of json.entries()) {
    atPath(`[${i}]`, () => {
      if (value === null) throw new FieldError('a list must not contain null');
      if (isPacked) writeValue(field, value, writer);
      else writeField(field, value, writer);
    });
  }
  if (isPacked) writer.ldelim();
}

const tagOf = ({ number }: FieldType, wireType: number): number => (number << 3) | wireType;

function writeField(field: FieldType, json: Json, writer: Writer): void {
  writer.uint32(tagOf(field, wireTypeOf(field)));
  writeValue(field, json, writer);
}

function writeValue({ type }: FieldType, json: Json, writer: Writer): void {
  if (typeof type === 'object') {
    if (type.kind === 'enum') {
      writer.int32(enumNumber(type, json));
      return;
    }
    writer.fork();
    writeMessage(type, json, writer);
    writer.ldelim();
    return;
  }
  switch (type) {
    case 'bool':
      if (typeof json !== 'boolean') throw new FieldError(`true or false is expected, not ${describeValue(json)}`);
      writer.bool(json);
      return;
    case 'string':
      if (typeof json !== 'string') throw new FieldError(`a string is expected, not ${describeValue(json)}`);
      writer.bytes(Buffer.from(json));
      return;
    case 'bytes':
      writer.bytes(bytesOf(json));
      return;
    default:
      // Every integer type is written as a 64-bit varint.
      writer.int64(fromSigned(integerOf(type, json)));
  }
}

function enumNumber({ name, numbers }: EnumType, json: Json): number {
  if (typeof json !== 'string') return Number(integerOf('int32', json));
  const number = numbers.get(json);
  if (number !== undefined) return number;
  throw new FieldError(`${describeValue(json)} is not a valid ${name}; use one of ${[...numbers.keys()].join(', ')}`);
}

/**
 * Writes a number such as `60.0` or `1e3` without fraction and exponent. Returns undefined if it is not an integer. The
 * result is exact if it has at most DIGITS_MAX characters.
 */
function integerDigitsOf(text: string): string | undefined {
  const [, sign = '', whole, fraction = '', exponent = '0'] = NUMBER.exec(text) ?? [];
  if (whole === undefined) return undefined;
  const digits = (whole + fraction).replace(/^0+/, '');
  if (digits === '') return '0';
  const length = digits.length - fraction.length + Number(exponent);
  if (length < 1 || /[1-9]/.test(digits.slice(length))) return undefined;
  return sign + digits.slice(0, length).padEnd(Math.min(length, DIGITS_MAX + 1), '0');
}

/** Accepts a number or a decimal string. Most languages need the string form for values of 2^53 and above. */
function integerOf(type: Scalar, json: Json): bigint {
  const [bits, isSigned] = INTEGERS[type] ?? [64, true];
  const text =
    json instanceof JsonNumber
      ? json.text
      : typeof json === 'string'
        ? json.replace(/^[ \t\r\n]+|[ \t\r\n]+$/g, '')
        : '';
  // etcd also reads the string "null" as zero.
  if (text === 'null') return 0n;
  const digits = integerDigitsOf(text);
  if (digits === undefined || (!isSigned && digits.startsWith('-')))
    throw new FieldError(`an integer is expected, not ${describeValue(json)}`);
  const value = digits.length > DIGITS_MAX ? undefined : BigInt(digits);
  if (value === undefined || value !== (isSigned ? BigInt.asIntN(bits, value) : BigInt.asUintN(bits, value))) {
    throw new FieldError(`${describeValue(json)} does not fit ${type}`);
  }
  return value;
}

/**
 * Decodes standard or URL-safe base64, with or without padding, and with the line breaks that many encoders write. etcd
 * 3.4 accepts only the standard alphabet with padding; later versions accept all forms.
 */
function bytesOf(json: Json): Uint8Array {
  if (Array.isArray(json)) return bytesOfList(json);
  if (typeof json !== 'string') throw new FieldError(`a string in base64 is expected, not ${describeValue(json)}`);
  const text = /[\r\n]/.test(json) ? json.replace(/[\r\n]+/g, '') : json;
  const digits = text.endsWith('==') ? text.length - 2 : text.endsWith('=') ? text.length - 1 : text.length;
  const foreign = text.slice(0, digits).search(/[^A-Za-z0-9+/_-]/);
  if (foreign >= 0)
    throw new FieldError(`illegal base64: ${describeValue(text.charAt(foreign))} at position ${foreign}`);
  // A single trailing digit encodes no byte, and padding must complete the last group of four.
  if (digits % 4 === 1 || (digits < text.length && text.length % 4 !== 0)) {
    throw new FieldError(`illegal base64: ${digits} digits and ${text.length - digits} for padding`);
  }
  return Buffer.from(text, 'base64');
}

/** Decodes bytes given as an array of numbers, which Go's JSON decoder also accepts. */
function bytesOfList(json: readonly Json[]): Uint8Array {
  return Buffer.from(
    json.map((value, i) =>
      atPath(`[${i}]`, () => {
        const byte = integerOf('uint32', value instanceof JsonNumber ? value : describeValue(value));
        if (byte > 255n) throw new FieldError(`${byte} is not a byte`);
        return Number(byte);
      }),
    ),
  );
}
