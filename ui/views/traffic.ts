// The Traffic view: who causes the requests, and on which prefixes and keys.

import { homeOf } from '../api/access.js';
import { fetchTraffic, type KeyTraffic, type TrafficCounts } from '../api/usage.js';
import type { Child } from '../components/dom.js';
import { labelOfName, memberList } from '../components/member.js';
import { type Column, table } from '../components/table.js';
import {
  bar,
  breadcrumbs,
  card,
  footnote,
  keyLink,
  keyText,
  link,
  note,
  prefixIn,
  quiet,
  spanLink,
  tabs,
  tile,
  tiles,
  toolbar,
} from '../components/widgets.js';
import { fromBase64, textOf, under } from '../model/bytes.js';
import { compact, duration, num, percent, size, whole } from '../model/format.js';
import { urlOf } from '../shell/url.js';
import type { View } from '../shell/view.js';

const ORDERS = {
  load: 'Load',
  reads: 'Reads',
  writes: 'Writes',
  sent_bytes: 'Sent',
  written_bytes: 'Written',
  watches: 'Watches',
} as const;
type Order = keyof typeof ORDERS;

interface Counted {
  readonly counts?: TrafficCounts;
}

export const traffic: View = {
  name: 'traffic',
  title: 'Traffic',
  everyMs: 5_000,
  open({ render, params, access }) {
    const prefix = prefixIn(params, homeOf(access));
    const orders = Object.keys(ORDERS) as Order[];
    const order = orders.find((one) => one === params.get('order')) ?? 'load';
    return async () => {
      const {
        window_ms,
        total = {},
        callers = [],
        prefixes = [],
        hot_keys = [],
        missing_members = [],
      } = await fetchTraffic(prefix, order.toUpperCase());
      const perSecond = (count: string | undefined): number => (1_000 * num(count)) / Math.max(1, num(window_ms));
      const shareOf = ({ counts }: Counted): number =>
        Math.min(1, num(counts?.[order]) / Math.max(1, num(total[order])));
      const counts: readonly Column<Counted>[] = [
        { name: 'Share', cell: (row) => [bar(shareOf(row)), percent(shareOf(row))] },
        { name: 'Reads/s', isNumber: true, cell: (row) => compact(perSecond(row.counts?.reads)) },
        { name: 'Writes/s', isNumber: true, cell: (row) => compact(perSecond(row.counts?.writes)) },
        { name: 'Sent/s', isNumber: true, cell: (row) => size(perSecond(row.counts?.sent_bytes)) },
        { name: 'Written/s', isNumber: true, cell: (row) => size(perSecond(row.counts?.written_bytes)) },
        { name: 'Watches', isNumber: true, cell: (row) => whole(row.counts?.watches) },
      ];
      const section = <Row extends Counted>(
        label: string,
        rows: readonly Row[],
        keyOf: (row: Row) => string,
        name: string,
        cell: (row: Row) => Child,
      ): Child =>
        card(
          label,
          rows.length === 0
            ? note('No requests.')
            : table<Row>({ label, keyOf, isStacked: true }, rows, [{ name, cell, isWide: true }, ...counts]),
        );
      const keyOf = ({ key, is_prefix }: KeyTraffic): string => `${key} ${is_prefix}`;
      const mostlyBy = ({ caller }: KeyTraffic): Child => caller !== undefined && quiet(` mostly by ${caller}`);
      const keyCell = (row: KeyTraffic): Child => [
        row.is_prefix === true ? spanLink(under(fromBase64(row.key))) : keyLink(fromBase64(row.key)),
        mostlyBy(row),
      ];
      const prefixCell = (row: KeyTraffic): Child => {
        const key = fromBase64(row.key);
        if (key === prefix) return [spanLink(under(key)), mostlyBy(row)];
        return key.endsWith('/')
          ? [link('traffic', { prefix: textOf(key), order }, keyText(key)), mostlyBy(row)]
          : keyCell(row);
      };
      render(
        toolbar(
          breadcrumbs('traffic', prefix),
          tabs(
            'Order',
            orders.map((one) => [ORDERS[one], urlOf('traffic', { prefix: textOf(prefix), order: one }), one === order]),
          ),
        ),
        !access.isRoot && note('These figures cover only your own requests.'),
        tiles(
          tile('Reads per second', compact(perSecond(total.reads))),
          tile('Writes per second', compact(perSecond(total.writes))),
          tile('Sent per second', size(perSecond(total.sent_bytes))),
          tile('Written per second', size(perSecond(total.written_bytes))),
          tile('Open watches', whole(total.watches)),
        ),
        section(
          'Callers',
          callers,
          ({ name = '' }) => name,
          'Caller',
          (row) => [
            row.name,
            row.address !== row.name && row.address !== undefined && quiet(` at ${row.address}`),
            row.prefix !== undefined && [quiet(' mostly on '), keyText(fromBase64(row.prefix))],
          ],
        ),
        section('Prefixes', prefixes, keyOf, 'Prefix', prefixCell),
        section('Hot keys', hot_keys, keyOf, 'Key', keyCell),
        missing_members.length > 0 && footnote('No data from ', memberList(missing_members.map(labelOfName))),
        footnote(
          `Averages over the last ${duration(num(window_ms))}${total.load_error === undefined ? '' : ', estimated from a sample of the requests'}. Load is the bytes in both directions plus a fixed cost per request.`,
        ),
      );
    };
  },
};
