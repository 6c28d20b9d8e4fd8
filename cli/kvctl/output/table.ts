// -w table: supported only for lists, such as members, endpoints and partitions.

import { isUtf8 } from 'node:buffer';
import type { LocateResponse, PartitionListResponse } from '../../../proto/gen/hexkeep.js';
import type { MemberListResponse } from '../../../proto/gen/rpc.js';
import { fromBytes, fromUtf8, hexOf, inline, toUtf8, write } from '../text.js';
import { formatTable } from './format-table.js';
import {
  type EndpointHash,
  type EndpointHealth,
  type EndpointStatus,
  type OutputVersion,
  type SnapshotSummary,
  Unsupported,
} from './printer.js';
import { cell, type Report } from './report.js';
import {
  hashRows,
  healthRows,
  memberRows,
  partitionRows,
  type Rows,
  snapshotRows,
  statusRows,
  whereRows,
} from './rows.js';

/** Table cells must be text, so a key that is not valid UTF-8 is shown in hexadecimal. */
const textOrHex = (key: Uint8Array): string => (isUtf8(key) ? fromBytes(key) : hexOf(key));

export class TablePrinter extends Unsupported {
  readonly #version: OutputVersion;

  constructor(version: OutputVersion = '3.4') {
    super('table');
    this.#version = version;
  }

  #print({ head, rows }: Rows): void {
    const text = rows.map((row) => row.map((cell) => toUtf8(inline(cell))));
    write(fromUtf8(formatTable(head, text, this.#version === '3.7' ? 'lines' : 'ascii')));
  }

  override memberList(response: MemberListResponse): void {
    this.#print(memberRows(response));
  }

  override endpointHealth(list: readonly EndpointHealth[]): void {
    this.#print(healthRows(list));
  }

  override endpointStatus(list: readonly EndpointStatus[]): void {
    this.#print(statusRows(list, this.#version));
  }

  override endpointHashKv(list: readonly EndpointHash[]): void {
    this.#print(hashRows(list, this.#version));
  }

  override partitionList(response: PartitionListResponse): void {
    this.#print(partitionRows(response));
  }

  override partitionWhere(key: string, response: LocateResponse): void {
    this.#print(whereRows(key, response, textOrHex));
  }

  override report(report: Report): void {
    for (const { records } of [report, ...(report.more ?? [])]) {
      const head = (records[0] ?? []).map(([name]) => name.replaceAll('_', ' '));
      this.#print({ head, rows: records.map((record) => record.map(([, value]) => cell(value, textOrHex))) });
    }
  }

  override snapshotStatus(summary: SnapshotSummary): void {
    this.#print(snapshotRows(summary));
  }
}
