// The lines of an exported file (docs/reference/export.md).

import type { KeyValue } from '../../../../proto/gen/kv.js';
import { Exit, ExitError } from '../../exit.js';
import { escapeBytes, fromBytes, fromUtf8 } from '../../text.js';
import { leaseText, textField } from '../history/change-lines.js';
import type { Entry } from './entry.js';
import { isSagaCounter } from './recipe-keys.js';

const FORMAT = 1;

export type Line =
  | { readonly type: 'export'; readonly prefix: string }
  | { readonly type: 'key'; readonly entry: Entry }
  | { readonly type: 'end' };

export const firstLine = (prefix: Uint8Array, revision: number): string =>
  `${JSON.stringify({ type: 'export', format: FORMAT, ...textField('prefix', prefix), revision })}\n`;

export const lastLine = (keys: number): string => `${JSON.stringify({ type: 'end', keys })}\n`;

export function keyLine({ key, value, createRevision, modRevision, version, lease }: KeyValue, ttl: number): string {
  const revisions = { create_revision: createRevision, mod_revision: modRevision };
  const counted = isSagaCounter(fromBytes(key), value) ? { version } : {};
  const leased = lease === 0n ? {} : { lease: leaseText(lease), ttl };
  return `${JSON.stringify({ ...textField('key', key), ...textField('value', value), ...revisions, ...counted, ...leased })}\n`;
}

/** `problem` is a byte string. */
export const badLine = (line: number, problem: string): ExitError =>
  new ExitError(Exit.invalidInput, `line ${line}: ${problem}`);

export const quoted = (bytes: string): string => `"${escapeBytes(bytes)}"`;

type Fields = Readonly<Record<string, unknown>>;

const KEY_FIELDS: ReadonlySet<string> = new Set([
  ...['key', 'key_base64', 'value', 'value_base64'],
  ...['create_revision', 'mod_revision', 'version', 'lease', 'ttl'],
]);

function bytesIn(fields: Fields, name: string, line: number): Uint8Array {
  const [text, base64] = [fields[name], fields[`${name}_base64`]];
  if ((text === undefined) === (base64 === undefined))
    throw badLine(line, `it needs either "${name}" or "${name}_base64"`);
  if (text === undefined) {
    try {
      return Uint8Array.fromBase64(base64 as string);
    } catch {
      throw badLine(line, `"${name}_base64" is not base64`);
    }
  }
  if (typeof text !== 'string') throw badLine(line, `"${name}" must be a string; in jq, convert it with tojson`);
  if (!text.isWellFormed()) throw badLine(line, `"${name}" has half of a surrogate pair, which UTF-8 cannot store`);
  return Buffer.from(text);
}

function numberIn(fields: Fields, name: string, line: number): number {
  const number = fields[name] ?? 0;
  if (typeof number === 'number' && Number.isSafeInteger(number) && number >= 0) return number;
  throw badLine(line, `"${name}" must be a whole number`);
}

function leaseIn(fields: Fields, line: number): Entry['lease'] {
  const { lease: id, ttl } = fields;
  if (id === undefined && ttl === undefined) return undefined;
  if (typeof id !== 'string' || !/^-?[0-9a-f]{1,16}$/.test(id) || ttl === undefined || ttl === null)
    throw badLine(line, 'a key with a lease needs both "lease", as a hexadecimal string, and "ttl"');
  return { id, ttl: numberIn(fields, 'ttl', line) };
}

function entryIn(fields: Fields, line: number): Entry {
  const unknown = Object.keys(fields).find((name) => !KEY_FIELDS.has(name));
  if (unknown !== undefined) throw badLine(line, `an export has no field ${quoted(fromUtf8(unknown))} in such a line`);
  const key = fromBytes(bytesIn(fields, 'key', line));
  if (key === '') throw badLine(line, 'the key is empty');
  return {
    line,
    key,
    value: bytesIn(fields, 'value', line),
    createRevision: numberIn(fields, 'create_revision', line),
    modRevision: numberIn(fields, 'mod_revision', line),
    version: numberIn(fields, 'version', line),
    lease: leaseIn(fields, line),
  };
}

function objectIn(text: string, line: number): Fields {
  try {
    const parsed: unknown = JSON.parse(text);
    if (typeof parsed === 'object' && parsed !== null && !Array.isArray(parsed)) return parsed as Fields;
  } catch {
    // The parser's message would quote the line, which may have a secret.
  }
  throw badLine(line, 'it is not one complete JSON object; with jq, use -c');
}

/** Throws ExitError. */
export function parseLine(text: string, line: number): Line {
  const fields = objectIn(text, line);
  if (fields['type'] === 'end') return { type: 'end' };
  if (fields['type'] !== 'export') return { type: 'key', entry: entryIn(fields, line) };
  if (fields['format'] !== FORMAT) throw badLine(line, `this release of kvctl reads only "format":${FORMAT}`);
  return { type: 'export', prefix: fromBytes(bytesIn(fields, 'prefix', line)) };
}
