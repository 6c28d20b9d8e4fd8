// Since when a resource has its owner, and why it has moved.

import { Layout } from '../../src/client/recipes/ownership/layout.js';
import { cached } from '../api/gateway.js';
import { sampleOf } from '../api/kv.js';
import { ownersOf } from '../api/owners.js';
import { status } from '../api/status.js';
import { type Child, h } from '../components/dom.js';
import { table } from '../components/table.js';
import { card, keyText, note, quiet, storedText } from '../components/widgets.js';
import { utf8Of } from '../model/bytes.js';
import { moment } from '../model/format.js';

const recentSampleOf = cached(60_000, sampleOf);

/** A fencing token is the revision at which its owner took over. */
export async function ownedSince(token: number | undefined): Promise<Child> {
  const sample = token === undefined || !status().hasLeader ? undefined : await recentSampleOf(String(token));
  if (sample === undefined) return quiet('–');
  return h('time', {}, sample.earliest_ms === undefined && 'before ', moment(sample.latest_ms));
}

export async function ownerHistory(group: string, id: string): Promise<Child> {
  const title = h('span', {}, 'The latest owners of ', keyText(utf8Of(id)));
  if (!status().hasLeader) return card(title, note('The history cannot be read while there is no leader.'));
  const owners = await ownersOf(new Layout(group), id);
  if (owners.length === 0) return card(title, note('This resource has no owner now.'));
  const rows = await Promise.all(owners.map(async (owner) => ({ ...owner, since: await ownedSince(owner.token) })));
  return card(
    title,
    table({ label: 'Owners', keyOf: ({ token }) => String(token), isStacked: true }, rows, [
      { name: 'Worker', cell: ({ name }) => storedText(name) },
      { name: 'Since', cell: ({ since }) => since },
      { name: 'Token', isNumber: true, cell: ({ token }) => token },
      {
        name: 'Why',
        isWide: true,
        cell: ({ reason }) => (reason === undefined ? quiet('The history has been compacted.') : storedText(reason)),
      },
    ]),
  );
}
