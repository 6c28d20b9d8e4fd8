// Figures, names and keys as the findings show them.

import { isUtf8 } from 'node:buffer';
import { prefixEnd, SYSTEM_GROUP } from '../../../proto/slots.js';
import { escapeControlCharacters } from '../../terminal-text.js';

export { bytesText } from '../../bytes.js';

const KEY_BYTES_SHOWN = 120;

export function durationText(ms: number): string {
  if (ms < 10) return `${Number(ms.toFixed(1))} ms`;
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  if (ms < 10_000) return `${Number((ms / 1_000).toFixed(1))} s`;
  if (ms < 120_000) return `${Math.round(ms / 1_000)} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} minutes`;
  if (ms < 172_800_000) return `${Math.round(ms / 3_600_000)} hours`;
  return `${Math.round(ms / 86_400_000)} days`;
}

export const microsText = (micros: number): string => durationText(micros / 1_000);
export const percentText = (share: number): string => `${Math.floor(100 * share)}%`;
export const countText = (count: number, noun: string): string =>
  `${count.toLocaleString('en-US')} ${noun}${count === 1 ? '' : 's'}`;

export const listText = (items: readonly string[]): string =>
  items.length < 2 ? items.join('') : `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`;
export const namesText = (members: readonly { readonly name: string }[]): string =>
  listText(members.map(({ name }) => name));

export const groupText = (group: number): string =>
  group === SYSTEM_GROUP ? 'the system group' : `partition ${group}`;

/** Quotes and shortens a key. Control characters, and all bytes beyond ASCII of a key that is not UTF-8, are escaped. */
export function keyText(key: Uint8Array): string {
  const shown = Buffer.from(key.subarray(0, KEY_BYTES_SHOWN));
  const text = isUtf8(shown)
    ? escapeControlCharacters(JSON.stringify(shown.toString()))
    : JSON.stringify(shown.toString('latin1')).replace(/[\x7f-\xff]/g, (c) => `\\x${c.charCodeAt(0).toString(16)}`);
  return key.length > shown.length ? `${text}...` : text;
}

/** `rangeEnd` is as in a RangeRequest. */
export function rangeText(key: Uint8Array, rangeEnd: Uint8Array): string {
  const isZero = (bytes: Uint8Array): boolean => bytes.length === 1 && bytes[0] === 0;
  if (rangeEnd.length === 0) return `the key ${keyText(key)}`;
  if (isZero(rangeEnd)) return isZero(key) || key.length === 0 ? 'all keys' : `all keys from ${keyText(key)}`;
  const end = prefixEnd(key);
  if (end !== undefined && Buffer.compare(end, rangeEnd) === 0) return `the prefix ${keyText(key)}`;
  return `the keys from ${keyText(key)} to ${keyText(rangeEnd)}`;
}

export const callerText = ({ user, address }: { readonly user: string; readonly address: string }): string =>
  user === '' ? `the client at ${address}` : `user ${keyText(Buffer.from(user))} at ${address}`;

export const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);
