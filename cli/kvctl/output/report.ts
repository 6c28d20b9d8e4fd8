// Output of commands that etcdctl does not have: lists of records, independent of the output format.

import type { ResponseHeader } from '../../../proto/gen/rpc.js';
import { fromBytes, fromUtf8 } from '../text.js';

/** Text that contains keys, or a single key. Keys need not be valid UTF-8. */
export class KeyText {
  readonly #parts: readonly (string | Uint8Array)[];

  constructor(...parts: readonly (string | Uint8Array)[]) {
    this.#parts = parts;
  }

  /** Returns the text as a byte string. The `show` argument formats each key. */
  show(show: (key: Uint8Array) => string = fromBytes): string {
    return this.#parts.map((part) => (typeof part === 'string' ? fromUtf8(part) : show(part))).join('');
  }
}

export type ReportValue = string | number | bigint | boolean | readonly bigint[] | KeyText;

/** The field names and values of one record, in order. IDs are bigints. */
export type ReportRecord = readonly (readonly [name: string, value: ReportValue])[];

export interface ReportList {
  /** The list's field name in JSON output. */
  readonly title: string;
  readonly records: readonly ReportRecord[];
}

export interface Report extends ReportList {
  readonly header: ResponseHeader | undefined;
  /** Further lists, printed after the first. */
  readonly more?: readonly ReportList[];
  /** Text that the simple format prints instead of the records. */
  readonly picture?: string | KeyText;
  /** True if `picture` is one sentence without a newline. It is meant for people, so it is escaped even in a pipe. */
  readonly isMessage?: boolean;
}

/** Formats a value as a table cell (a byte string). IDs are hexadecimal. */
export function cell(value: ReportValue, show?: (key: Uint8Array) => string): string {
  if (value instanceof KeyText) return value.show(show);
  if (typeof value === 'bigint') return value.toString(16);
  return typeof value === 'object' ? value.map((id) => id.toString(16)).join(' ') : fromUtf8(String(value));
}
