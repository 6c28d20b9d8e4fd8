// Requests: JSON to protobuf, as etcd's gateway reads it. What has another type than its field, or no meaning, is refused
// with the place where it stands; only fields that nobody knows are ignored.

import { fromSigned, Writer } from '../../../proto/wire.js';
import { errors } from '../../errors.js';
import { type Json, JsonNumber, type JsonObject } from './json.js';
import { type EnumType, type FieldType, type MessageType, type Scalar, WireType, wireTypeOf } from './message-types.js';

/** Bits, and whether it has a sign. */
const INTEGERS: Readonly<Partial<Record<Scalar, readonly [bits: number, isSigned: boolean]>>> = {
  int32: [32, true],
  int64: [64, true],
  uint32: [32, false],
  uint64: [64, false],
};

/** What 64 bits hold has no more characters. */
const DIGITS_MAX = 20;
const INTEGER = /^-?(?:0|[1-9]\d*)$/;

/** Something in a message: `place` is where, from the inside out. */
class Misfit extends Error {
  readonly place: string[] = [];
}

function within<T>(place: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof Misfit) error.place.unshift(place);
    throw error;
  }
}

const SHOWN_MAX = 40;

function shown(value: Json): string {
  if (value instanceof Map) return 'an object';
  if (Array.isArray(value)) return 'a list';
  const text = value instanceof JsonNumber ? value.text : JSON.stringify(value);
  return text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text;
}

/** The encoded message. Throws RpcError, invalidArgument, with what is wrong and where. `json`: undefined is an empty one. */
export function encodeJson(type: MessageType, json: Json | undefined): Uint8Array {
  const writer = Writer.create();
  try {
    writeMessage(type, json ?? null, writer);
  } catch (error) {
    if (!(error instanceof Misfit)) throw error;
    const place = error.place.join('.').replaceAll('.[', '[');
    throw errors.invalidJson(place === '' ? error.message : `${place}: ${error.message}`);
  }
  return writer.finish();
}

function writeMessage(type: MessageType, json: Json, writer: Writer): void {
  if (json === null) return;
  if (!(json instanceof Map)) throw new Misfit(`an object is expected, not ${shown(json)}`);
  const chosen = new Map<string, string>();
  for (const field of type.fields) {
    const value = valueIn(field, json);
    if (value === null) continue;
    const { name, oneof } = field;
    if (oneof !== undefined) {
      const other = chosen.get(oneof);
      if (other !== undefined) throw new Misfit(`"${other}" and "${name}" exclude each other`);
      chosen.set(oneof, name);
    }
    within(name, () => (field.isRepeated ? writeList(field, value, writer) : writeField(field, value, writer)));
  }
}

/** Null is as good as nothing. Of both names the one in camelCase counts, as in etcd. */
function valueIn({ name, jsonName }: FieldType, json: JsonObject): Json {
  const value = json.get(jsonName);
  return value === undefined ? (json.get(name) ?? null) : value;
}

function writeList(field: FieldType, json: Json, writer: Writer): void {
  if (!Array.isArray(json)) throw new Misfit(`a list is expected, not ${shown(json)}`);
  if (json.length === 0) return;
  const isPacked = wireTypeOf(field) === WireType.varint;
  if (isPacked) writer.uint32(tagOf(field, WireType.lengthDelimited)).fork();
  for (const [i, value] of json.entries()) {
    within(`[${i}]`, () => {
      if (value === null) throw new Misfit('a list has no place for null');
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
      if (typeof json !== 'boolean') throw new Misfit(`true or false is expected, not ${shown(json)}`);
      writer.bool(json);
      return;
    case 'string':
      if (typeof json !== 'string') throw new Misfit(`a string is expected, not ${shown(json)}`);
      writer.bytes(Buffer.from(json));
      return;
    case 'bytes':
      writer.bytes(bytesOf(json));
      return;
    default:
      // Any integer is written as its 64 bits.
      writer.int64(fromSigned(integerOf(type, json)));
  }
}

function enumNumber({ name, numbers }: EnumType, json: Json): number {
  if (typeof json !== 'string') return Number(integerOf('int32', json));
  const number = numbers.get(json);
  if (number !== undefined) return number;
  throw new Misfit(`${shown(json)} is no ${name}: write one of ${[...numbers.keys()].join(', ')}`);
}

/** As a number, or as a string that holds one: what 2^53 and more needs in most languages. */
function integerOf(type: Scalar, json: Json): bigint {
  const [bits, isSigned] = INTEGERS[type] ?? [64, true];
  const text =
    json instanceof JsonNumber
      ? json.text
      : typeof json === 'string'
        ? json.replace(/^[ \t\r\n]+|[ \t\r\n]+$/g, '')
        : '';
  // In a string, too: so etcd reads it.
  if (text === 'null') return 0n;
  if (!INTEGER.test(text) || (!isSigned && text.startsWith('-')))
    throw new Misfit(`an integer is expected, not ${shown(json)}`);
  const value = text.length > DIGITS_MAX ? undefined : BigInt(text);
  if (value === undefined || value !== (isSigned ? BigInt.asIntN(bits, value) : BigInt.asUintN(bits, value))) {
    throw new Misfit(`${shown(json)} does not fit ${type}`);
  }
  return value;
}

/**
 * Base64 in either alphabet, with its padding or without, and with line breaks, which many encoders write. etcd 3.4 takes the
 * standard alphabet with padding only, later ones take all.
 */
function bytesOf(json: Json): Uint8Array {
  if (Array.isArray(json)) return bytesOfList(json);
  if (typeof json !== 'string') throw new Misfit(`a string in base64 is expected, not ${shown(json)}`);
  const text = /[\r\n]/.test(json) ? json.replace(/[\r\n]+/g, '') : json;
  const digits = text.endsWith('==') ? text.length - 2 : text.endsWith('=') ? text.length - 1 : text.length;
  const foreign = text.slice(0, digits).search(/[^A-Za-z0-9+/_-]/);
  if (foreign >= 0) throw new Misfit(`illegal base64: ${shown(text.charAt(foreign))} at position ${foreign}`);
  // A lone digit holds no byte, and padding fills the last four.
  if (digits % 4 === 1 || (digits < text.length && text.length % 4 !== 0)) {
    throw new Misfit(`illegal base64: ${digits} digits and ${text.length - digits} for padding`);
  }
  return Buffer.from(text, 'base64');
}

/** Go writes and reads bytes so, too. */
function bytesOfList(json: readonly Json[]): Uint8Array {
  return Buffer.from(
    json.map((value, i) =>
      within(`[${i}]`, () => {
        const byte = integerOf('uint32', value instanceof JsonNumber ? value : shown(value));
        if (byte > 255n) throw new Misfit(`${byte} is no byte`);
        return Number(byte);
      }),
    ),
  );
}
