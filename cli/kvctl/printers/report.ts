// What has no format of etcdctl's: a list of records, which every format can print.

import type { ResponseHeader } from '../../../proto/gen/rpc.js';
import { fromBytes, fromUtf8 } from '../text.js';

/** Text with keys in it, or a key alone: they need not be UTF-8. */
export class KeyText {
  readonly #parts: readonly (string | Uint8Array)[];

  constructor(...parts: readonly (string | Uint8Array)[]) {
    this.#parts = parts;
  }

  /** As a byte string; `show` makes one of a key. */
  show(show: (key: Uint8Array) => string = fromBytes): string {
    return this.#parts.map((part) => (typeof part === 'string' ? fromUtf8(part) : show(part))).join('');
  }
}

export type ReportValue = string | number | bigint | boolean | readonly bigint[] | KeyText;

/** Names and values of one record, in order; IDs are bigints. */
export type ReportRecord = readonly (readonly [name: string, value: ReportValue])[];

export interface ReportList {
  /** In JSON. */
  readonly title: string;
  readonly records: readonly ReportRecord[];
}

export interface Report extends ReportList {
  readonly header: ResponseHeader | undefined;
  /** Lists behind the first one. */
  readonly more?: readonly ReportList[];
  /** What the simple format prints instead. */
  readonly picture?: string | KeyText;
  /** `picture` is one sentence without a newline. It is no data for scripts, so it is escaped in a pipe too. */
  readonly isMessage?: boolean;
}

/** As in a row of a table, as a byte string: IDs in hexadecimal. */
export function cell(value: ReportValue, show?: (key: Uint8Array) => string): string {
  if (value instanceof KeyText) return value.show(show);
  if (typeof value === 'bigint') return value.toString(16);
  return typeof value === 'object' ? value.map((id) => id.toString(16)).join(' ') : fromUtf8(String(value));
}
