// The callers, prefixes and hot keys of `kvctl top`, as text and as records.

import { CallerKind, type KeyTraffic, TrafficCounts, type TrafficResponse } from '../../../../../proto/gen/usage.js';
import { escapeControlCharacters } from '../../../../../src/terminal-text.js';
import { KeyText, type ReportList, type ReportRecord } from '../../../output/report.js';
import { columns, keyText, sizeText, whole, withDecimal } from './usage-text.js';

const KINDS: Readonly<Record<CallerKind, string>> = {
  [CallerKind.ADDRESS]: 'address',
  [CallerKind.USER]: 'user',
  [CallerKind.CERTIFICATE]: 'certificate',
};
const HEAD = ['load', 'reads/s', 'writes/s', 'sent/s', 'written/s', 'watches'];

/** Rates per second, and the percentage of all load. */
function ratesOf({ windowMs, total }: TrafficResponse, counts: TrafficCounts = TrafficCounts.empty()) {
  const perSecond = (count: number): number => (1_000 * count) / Math.max(1, windowMs);
  return {
    loadPercent: (100 * counts.load) / Math.max(1, total?.load ?? 0),
    reads: perSecond(counts.reads),
    writes: perSecond(counts.writes),
    sentBytes: perSecond(counts.sentBytes),
    writtenBytes: perSecond(counts.writtenBytes),
    watches: counts.watches,
    errorPercent: (100 * counts.loadError) / Math.max(1, counts.load),
  };
}

/** A rare request must not look like none. */
const rateText = (rate: number): string => (rate > 0 && rate < 0.1 ? '<0.1' : withDecimal(rate));

/** One line of totals, and three lists of at most `rowsMax` rows. */
export function trafficLines(traffic: TrafficResponse, rowsMax: number, isHex: boolean): string[] {
  const figures = (counts: TrafficCounts | undefined): string[] => {
    const { loadPercent, reads, writes, sentBytes, writtenBytes, watches } = ratesOf(traffic, counts);
    return [
      `${Math.round(loadPercent)}%`,
      rateText(reads),
      rateText(writes),
      sizeText(sentBytes),
      sizeText(writtenBytes),
      whole(watches),
    ];
  };
  // A screen has no lines to spare, but printed lists are long and need a gap between them.
  const gap = Number.isFinite(rowsMax) ? [] : [''];
  const list = (names: readonly string[], rows: readonly string[][]): string[] =>
    rows.length === 0 ? [] : [...gap, ...columns([...HEAD, ...names], rows.slice(0, rowsMax), HEAD.length)];
  const keyRow = ({ key, isPrefix, counts, caller }: KeyTraffic): string[] => [
    ...figures(counts),
    keyText(key, isPrefix, isHex),
    escapeControlCharacters(caller),
  ];
  const callers = traffic.callers.map(({ name, kind, address, prefix, counts }) => [
    ...figures(counts),
    escapeControlCharacters(kind === CallerKind.ADDRESS ? name : `${name} (${address})`),
    keyText(prefix, true, isHex),
  ]);
  const [, reads, writes, sent, written, watches] = figures(traffic.total);
  const missing = escapeControlCharacters(traffic.missingMembers.join(', '));
  return [
    `Last ${Math.ceil(traffic.windowMs / 1_000)} s: ${reads} reads/s, ${writes} writes/s, ${sent}/s sent, ${written}/s written, ${watches} watches`,
    ...(missing === '' ? [] : [`Not included, because they are down: ${missing}`]),
    ...list(['caller', 'main prefix'], callers),
    ...list(['prefix', 'main caller'], traffic.prefixes.map(keyRow)),
    ...list(['hot key', 'main caller'], traffic.hotKeys.map(keyRow)),
  ];
}

export function trafficLists(traffic: TrafficResponse): ReportList[] {
  const rounded = (value: number): number => Math.round(value * 1_000) / 1_000;
  const figures = (counts: TrafficCounts | undefined): ReportRecord =>
    Object.entries(ratesOf(traffic, counts)).map(([name, value]) => [
      name.replace(/[A-Z]/g, (c) => `_${c.toLowerCase()}`),
      rounded(value),
    ]);
  const callers = traffic.callers.map(
    ({ name, kind, address, prefix, counts }): ReportRecord => [
      ['caller', name],
      ['kind', KINDS[kind] ?? ''],
      ['address', address],
      ['prefix', new KeyText(prefix)],
      ...figures(counts),
    ],
  );
  const prefixes = traffic.prefixes.map(
    ({ key, caller, counts }): ReportRecord => [
      ['prefix', new KeyText(key)],
      ['caller', caller],
      ...figures(counts),
      // With etcd this is the only figure, so a script that reads it works with both servers.
      ['changes', rounded(ratesOf(traffic, counts).writes)],
    ],
  );
  const hotKeys = traffic.hotKeys.map(
    ({ key, isPrefix, caller, counts }): ReportRecord => [
      ['key', new KeyText(key)],
      ['is_range', isPrefix],
      ['caller', caller],
      ...figures(counts),
    ],
  );
  const total: ReportRecord = [
    ['window_ms', traffic.windowMs],
    ['missing_members', traffic.missingMembers.join(' ')],
    ...figures(traffic.total),
  ];
  return [
    { title: 'traffic', records: [total] },
    { title: 'callers', records: callers },
    { title: 'prefixes', records: prefixes },
    { title: 'hot_keys', records: hotKeys },
  ];
}
