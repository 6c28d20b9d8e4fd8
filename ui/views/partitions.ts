// The Partitions view: each partition's share of the slots, its leader and its replicas.

import { fetchPartitions, type KeyMove, leaderOf, marginOf, type Partition, SLOTS } from '../api/partitions.js';
import { status } from '../api/status.js';
import { type Child, h } from '../components/dom.js';
import { labelOfId, memberLabel, memberList, memberWithId } from '../components/member.js';
import { ring } from '../components/ring.js';
import { table } from '../components/table.js';
import { badge, card, footnote, note, quiet } from '../components/widgets.js';
import { num, percent, plural, size, whole } from '../model/format.js';
import type { View } from '../shell/view.js';

function describeMove({ from, to, all, keys_moved }: KeyMove): string {
  const what =
    from === undefined
      ? 'A routing rule is changing'
      : `Partition ${from} is ${all === true ? 'merging' : 'splitting'} into partition ${to}`;
  return `${what}: ${plural(keys_moved, 'key')} moved so far.`;
}

function leaderCell(partition: Partition): Child {
  const leader = leaderOf(partition);
  return leader === undefined ? badge('bad', marginOf(partition) < 0 ? 'no quorum' : 'no leader') : labelOfId(leader);
}

function followersCell(partition: Partition): Child {
  const byName = (a: string, b: string): number => num(memberWithId(a)?.index) - num(memberWithId(b)?.index);
  const followers = (partition.voters ?? []).filter((id) => id !== leaderOf(partition)).sort(byName);
  return memberList([
    ...followers.map(labelOfId),
    ...(partition.learners ?? []).map((id) => h('span', {}, labelOfId(id), quiet(' (learner)'))),
  ]);
}

export const partitions: View = {
  name: 'partitions',
  title: 'Partitions',
  everyMs: 5_000,
  open:
    ({ render }) =>
    async () => {
      const { used, system, spare, keyMove } = await fetchPartitions();
      const ledShare = (id: string): number =>
        used.filter((one) => leaderOf(one) === id).reduce((all, { slots }) => all + num(slots), 0) / SLOTS;
      const legend = status().members.map((member) =>
        h('li', {}, memberLabel(member), h('span', {}, `leads ${percent(ledShare(member.id))}`)),
      );
      const ofData = (cell: (partition: Partition) => Child) => (partition: Partition) =>
        partition === system ? quiet('–') : cell(partition);
      const classOf = (partition: Partition): string | undefined =>
        leaderOf(partition) === undefined ? 'bad' : undefined;
      render(
        keyMove !== undefined && note(describeMove(keyMove)),
        h(
          'div',
          { class: 'beside' },
          card('Slots by leader', ring(used), h('ul', { class: 'shares' }, legend)),
          card(
            'Replicas',
            table(
              { label: 'Partitions', keyOf: ({ number }) => String(number), classOf, isStacked: true },
              [...used, system ?? []].flat(),
              [
                {
                  name: 'Partition',
                  cell: (partition) => h('b', {}, partition === system ? 'system' : partition.number),
                },
                { name: 'Slots', isNumber: true, cell: ofData(({ slots }) => percent(num(slots) / SLOTS)) },
                { name: 'Keys', isNumber: true, cell: ofData(({ keys }) => whole(keys)) },
                { name: 'Data', isNumber: true, cell: ofData(({ size_bytes }) => size(size_bytes)) },
                { name: 'Term', isNumber: true, isExtra: true, cell: ({ term }) => term },
                { name: 'Leader', cell: leaderCell },
                { name: 'Followers', isWide: true, cell: followersCell },
              ],
            ),
            spare > 0 &&
              footnote(`${plural(spare, 'spare partition')} without slots ${spare === 1 ? 'is' : 'are'} not shown.`),
          ),
        ),
      );
    },
};
