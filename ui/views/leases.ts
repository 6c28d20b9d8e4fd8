// The Leases view: leases with their remaining time and their keys.

import { type Lease, leaseIds, leaseOf } from '../api/leases.js';
import { status } from '../api/status.js';
import { type Child, h } from '../components/dom.js';
import { table } from '../components/table.js';
import {
  bar,
  card,
  facts,
  keyLink,
  leaseLink,
  link,
  note,
  paged,
  quiet,
  searchForm,
  toolbar,
} from '../components/widgets.js';
import { duration, hexId, plural, whole } from '../model/format.js';
import type { Page, View } from '../shell/view.js';

const PAGE_LEASES = 20;
const PAGE_KEYS = 100;
const KEYS_IN_ROW = 2;

/** The server rounds down to whole seconds. */
const seconds = (count: number): string => (count < 1 ? '<1 s' : duration(1_000 * count));

const remaining = ({ remainingSeconds, grantedSeconds }: Lease): Child => [
  bar(remainingSeconds / Math.max(1, grantedSeconds)),
  seconds(remainingSeconds),
];

function keysCell({ id, keys }: Lease): Child {
  if (keys === undefined) return quiet('includes keys that you may not read');
  if (keys.length === 0) return quiet('none');
  const more =
    keys.length > KEYS_IN_ROW && link('leases', { id: hexId(id) }, `and ${whole(keys.length - KEYS_IN_ROW)} more`);
  return h('span', { class: 'lines' }, keys.slice(0, KEYS_IN_ROW).map(keyLink), more);
}

async function leaseList({ params, access }: Page): Promise<Child> {
  const ids = await leaseIds();
  const { shown, pager } = paged('leases', params, ids, PAGE_LEASES);
  const live = (await Promise.all(shown.map(leaseOf))).filter(({ remainingSeconds }) => remainingSeconds >= 0);
  return card(
    `${plural(ids.length, 'lease')}${access.isRoot ? '' : ' granted by you'}`,
    live.length > 0 &&
      table({ label: 'Leases', keyOf: ({ id }) => id, isStacked: true }, live, [
        { name: 'Lease', cell: ({ id }) => leaseLink(id) },
        { name: 'Remaining', cell: remaining },
        { name: 'TTL', isNumber: true, cell: ({ grantedSeconds }) => seconds(grantedSeconds) },
        { name: 'Keys', isWide: true, cell: keysCell },
      ]),
    pager,
  );
}

async function oneLease({ params }: Page, text: string): Promise<Child> {
  const [, sign, digits] = /^(-?)([0-9a-f]{1,16})$/i.exec(text) ?? [];
  if (digits === undefined) return note('A lease ID has up to 16 hexadecimal digits, as kvctl prints it.');
  const lease = await leaseOf(String(BigInt.asIntN(64, BigInt(`0x${digits}`) * (sign === '' ? 1n : -1n))));
  const title = ['Lease ', h('code', {}, hexId(lease.id))];
  if (lease.remainingSeconds < 0)
    return card(h('span', {}, title), note('This lease does not exist. It may have expired or been revoked.'));
  const { shown, pager } = paged('leases', params, lease.keys ?? [], PAGE_KEYS);
  return card(
    h('span', {}, title),
    facts({
      Remaining: remaining(lease),
      TTL: seconds(lease.grantedSeconds),
      Keys: lease.keys && whole(lease.keys.length),
    }),
    lease.keys === undefined && note('This lease has keys that your roles do not allow you to read.'),
    shown.length > 0 &&
      table({ label: 'Keys', keyOf: (key) => btoa(key) }, shown, [{ name: 'Key', isWide: true, cell: keyLink }]),
    pager,
  );
}

export const leases: View = {
  name: 'leases',
  title: 'Leases',
  everyMs: 3_000,
  open: (page) => async () => {
    const id = page.params.get('id')?.trim() ?? '';
    let content: Child = note('Only leaders know the remaining time of leases, and there is no leader now.');
    if (status().hasLeader) content = await (id === '' ? leaseList(page) : oneLease(page, id));
    page.render(
      toolbar(id !== '' && link('leases', {}, 'All leases'), searchForm('leases', 'id', 'Lease ID', id)),
      content,
    );
  },
};
