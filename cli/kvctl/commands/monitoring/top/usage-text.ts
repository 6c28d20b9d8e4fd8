// Flags and text that `kvctl du` and `kvctl top` share.

import { limits } from '../../../../../src/limits.js';
import type { Context } from '../../../context.js';
import { refuse } from '../../../exit.js';
import { quote } from '../../../syntax/go-format.js';
import { fromBytes, hexOf, toBytes, toUtf8 } from '../../../text.js';

export interface UsageFlags {
  readonly depth: number;
  readonly limit: number;
  readonly separator: string;
  readonly sort: string;
}

/** The fields that both usage requests have. Throws ExitError for invalid flags. */
export function usageRequest<Order>(
  context: Context,
  args: readonly string[],
  orders: Readonly<Record<string, Order>>,
  limitMax: number,
): { prefix: Uint8Array; depth: number; limit: number; separator: Uint8Array; order: Order } {
  const { depth, limit, separator, sort } = context.options<UsageFlags>();
  if (depth < 1 || depth > limits.usageDepthMax) refuse(`--depth must be from 1 to ${limits.usageDepthMax}`);
  if (limit < 1 || limit > limitMax) refuse(`--limit must be from 1 to ${limitMax}`);
  if (separator.length !== 1) refuse('--separator must be one byte, such as / or :');
  if (!Object.hasOwn(orders, sort)) refuse(`--sort must be one of ${Object.keys(orders).join(', ')}`);
  return { prefix: toBytes(args[0] ?? ''), depth, limit, separator: toBytes(separator), order: orders[sort] as Order };
}

export const whole = (value: number): string => Math.round(value).toLocaleString('en-US');
export const withDecimal = (value: number): string => (value >= 100 ? whole(value) : value.toFixed(1));

/** Formats a size in binary units, as quotas are given. */
export function sizeText(bytes: number): string {
  const units = ['KiB', 'MiB', 'GiB', 'TiB'];
  const exponent = Math.min(units.length, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return exponent === 0 ? `${Math.round(bytes)} B` : `${(bytes / 1_024 ** exponent).toFixed(1)} ${units[exponent - 1]}`;
}

/** A key or prefix on one line. It is quoted unless it is plain text. A prefix ends with `*`. */
export function keyText(key: Uint8Array, isPrefix: boolean, isHex: boolean): string {
  const quoted = quote(fromBytes(key));
  const text = isHex ? hexOf(key) : toUtf8(/[\\ *]/.test(quoted) ? quoted : quoted.slice(1, -1));
  return isPrefix ? `${text}*` : text;
}

/** Lines of a table without borders. The first `numbers` columns are aligned to the right. */
export function columns(head: readonly string[], rows: readonly (readonly string[])[], numbers: number): string[] {
  const all = [head.map((name) => name.toUpperCase()), ...rows];
  const widths = head.map((_, i) => Math.max(...all.map((row) => row[i]?.length ?? 0)));
  const pad = (text: string, i: number): string =>
    i < numbers ? text.padStart(widths[i] ?? 0) : text.padEnd(widths[i] ?? 0);
  return all.map((row) => row.map(pad).join('  ').trimEnd());
}
