// Sums traffic by caller, prefix and key, on one member and over all members.

import {
  type CallerKind,
  type CallerTraffic,
  type KeyTraffic,
  TrafficCounts,
  TrafficOrder,
  type TrafficRequest,
  type TrafficResponse,
} from '../../../proto/gen/usage.js';
import { fromName, toName } from '../../bytes.js';
import { groupOf, type Span } from './key-span.js';

export type TrafficLists = Pick<TrafficResponse, 'total' | 'callers' | 'prefixes' | 'hotKeys'>;

export interface Origin {
  readonly caller: string;
  readonly kind: CallerKind;
  readonly address: string;
}

/** A request, a further message of a stream, or an open watch. */
export interface Activity extends Origin {
  readonly type: 'read' | 'write' | 'stream' | 'watch';
  /** Undefined if it names no keys. */
  readonly span: Span | undefined;
  readonly sentBytes: number;
  readonly writtenBytes: number;
  readonly load: number;
}

const FIELDS: Readonly<Record<TrafficOrder, keyof TrafficCounts>> = {
  [TrafficOrder.LOAD]: 'load',
  [TrafficOrder.READS]: 'reads',
  [TrafficOrder.WRITES]: 'writes',
  [TrafficOrder.SENT_BYTES]: 'sentBytes',
  [TrafficOrder.WRITTEN_BYTES]: 'writtenBytes',
  [TrafficOrder.WATCHES]: 'watches',
};

/** Finds the name with the most load. */
class Heaviest {
  name = '';
  #load = -1;
  /** Created for the second name. Most rows have only one. */
  #loads: Map<string, number> | undefined;

  add(name: string, load: number): void {
    if (this.#load >= 0 && name !== this.name) this.#loads ??= new Map([[this.name, this.#load]]);
    const sum = (this.#loads === undefined ? Math.max(0, this.#load) : (this.#loads.get(name) ?? 0)) + load;
    this.#loads?.set(name, sum);
    if (sum <= this.#load) return;
    this.name = name;
    this.#load = sum;
  }
}

class Row {
  reads = 0;
  writes = 0;
  sentBytes = 0;
  writtenBytes = 0;
  watches = 0;
  load = 0;
  #loadVariance = 0;
  #requestsVariance = 0;
  /** For a caller, its prefix. For a prefix or key, its caller. */
  readonly counterpart = new Heaviest();
  readonly address = new Heaviest();

  /** `weight` is the inverse of the probability with which the activity was sampled. */
  add({ type, sentBytes, writtenBytes, load }: Activity, weight: number): void {
    if (type === 'read') this.reads += weight;
    else if (type === 'write') this.writes += weight;
    else if (type === 'watch') this.watches += weight;
    this.sentBytes += sentBytes * weight;
    this.writtenBytes += writtenBytes * weight;
    this.load += load * weight;
    // The Horvitz-Thompson estimate of the variance.
    const variance = weight * (weight - 1);
    this.#loadVariance += variance * load * load;
    if (type === 'read' || type === 'write') this.#requestsVariance += variance;
  }

  /** Members sample independently, so their variances add up. */
  merge(counts: TrafficCounts = TrafficCounts.empty()): void {
    for (const field of Object.values(FIELDS)) this[field as 'load'] += counts[field];
    this.#loadVariance += counts.loadError ** 2;
    this.#requestsVariance += counts.requestsError ** 2;
  }

  get counts(): TrafficCounts {
    return {
      reads: Math.round(this.reads),
      writes: Math.round(this.writes),
      sentBytes: Math.round(this.sentBytes),
      writtenBytes: Math.round(this.writtenBytes),
      watches: this.watches,
      load: Math.round(this.load),
      loadError: Math.ceil(Math.sqrt(this.#loadVariance)),
      requestsError: Math.ceil(Math.sqrt(this.#requestsVariance)),
    };
  }
}

/** Rows by ID. An ID is one digit, the kind of caller or whether a key is a prefix, followed by the name. */
class Rows {
  readonly #rows = new Map<string, Row>();

  of(kind: number, name: string): Row {
    const id = `${kind}${name}`;
    return this.#rows.getOrInsertComputed(id, () => new Row());
  }

  largest(order: TrafficOrder, limit: number): { kind: number; name: string; row: Row }[] {
    const field = FIELDS[order] as 'load';
    return [...this.#rows]
      .sort(([, a], [, b]) => b[field] - a[field] || b.load - a.load || b.watches - a.watches)
      .slice(0, limit)
      .map(([id, row]) => ({ kind: Number(id[0]), name: id.slice(1), row }));
  }
}

export class TrafficTable {
  readonly #request: TrafficRequest;
  readonly #prefix: string;
  readonly #separator: string;
  readonly #total = new Row();
  readonly #callers = new Rows();
  readonly #prefixes = new Rows();
  readonly #keys = new Rows();

  /** `request` must have its defaults filled in. */
  constructor(request: TrafficRequest) {
    this.#request = request;
    this.#prefix = toName(request.prefix);
    this.#separator = toName(request.separator);
  }

  add(activity: Activity, weight: number): void {
    const { span, caller, kind, address } = activity;
    if (!(span?.name ?? '').startsWith(this.#prefix)) return;
    const load = activity.load * weight;
    const byCaller = this.#callers.of(kind, caller);
    this.#total.add(activity, weight);
    byCaller.add(activity, weight);
    byCaller.address.add(address, load);
    if (span === undefined) return;
    const group = groupOf(span, this.#prefix, this.#separator, this.#request.depth);
    byCaller.counterpart.add(group, load);
    for (const row of [this.#prefixes.of(1, group), this.#keys.of(Number(span.isPrefix), span.name)]) {
      row.add(activity, weight);
      row.counterpart.add(caller, load);
    }
  }

  /** Adds the lists of one member. */
  merge({ total, callers, prefixes, hotKeys }: TrafficLists): void {
    this.#total.merge(total);
    for (const { kind, name, counts, address, prefix } of callers) {
      const row = this.#callers.of(kind, name);
      row.merge(counts);
      row.address.add(address, counts?.load ?? 0);
      row.counterpart.add(toName(prefix), counts?.load ?? 0);
    }
    const mergeKeys = (rows: Rows, list: readonly KeyTraffic[]): void => {
      for (const { key, isPrefix, counts, caller } of list) {
        const row = rows.of(Number(isPrefix), toName(key));
        row.merge(counts);
        row.counterpart.add(caller, counts?.load ?? 0);
      }
    };
    mergeKeys(this.#prefixes, prefixes);
    mergeKeys(this.#keys, hotKeys);
  }

  lists(limit: number): TrafficLists {
    const { order } = this.#request;
    const callers = this.#callers.largest(order, limit).map(
      ({ kind, name, row }): CallerTraffic => ({
        name,
        kind: kind as CallerKind,
        counts: row.counts,
        address: row.address.name,
        prefix: fromName(row.counterpart.name),
      }),
    );
    const keys = (rows: Rows): KeyTraffic[] =>
      rows.largest(order, limit).map(({ kind, name, row }) => ({
        key: fromName(name),
        isPrefix: kind === 1,
        counts: row.counts,
        caller: row.counterpart.name,
      }));
    return { total: this.#total.counts, callers, prefixes: keys(this.#prefixes), hotKeys: keys(this.#keys) };
  }
}
