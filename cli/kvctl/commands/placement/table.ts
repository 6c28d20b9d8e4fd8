// Help and flags of the commands for placement rules.

import { atLeast, exactly } from '../../syntax/arguments.js';
import type { CommandSpec, GroupSpec } from '../../syntax/command-spec.js';
import { Flag, switchFlag } from '../../syntax/flag.js';

export const PLACEMENT_GROUP: GroupSpec = {
  path: 'placement',
  summary: 'Manages the rules that keep keys in regions',
  flags: [],
};

const WAIT = new Flag('wait', 'bool', 'true', 'return only when the change is complete');

const placement = async () => import('./placement.js');

export const PLACEMENT_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'placement list',
    usage: 'placement list [flags]',
    summary: 'Lists the placement rules and their status',
    description: [
      'Columns: prefix, regions, preferred region of the leader, state, partition, leader, replicas.',
      'The state is "in effect", "moving keys", "moving replicas", "removing", or "unreachable" if the leader of the',
      'partition does not respond.',
    ].join('\n'),
    examples: ['kvctl placement list -w table'],
    flags: [],
    refusesProtobuf: true,
    load: async () => (await placement()).list,
  },
  {
    path: 'placement remove',
    usage: 'placement remove <prefix> [flags]',
    args: exactly(1, 'placement remove command needs one argument: the prefix of the rule'),
    summary: 'Removes the placement rule of a prefix and prints the remaining rules',
    description: 'The keys move back to the other partitions. Their values may then be stored in any region.',
    examples: ['kvctl placement remove cells/vienna/'],
    flags: [WAIT],
    refusesProtobuf: true,
    load: async () => (await placement()).remove,
  },
  {
    path: 'placement sequencer',
    usage: 'placement sequencer [<region>] [flags]',
    args: 'any',
    summary: 'Shows where the sequencer is, or pins it to a region',
    description: [
      'Every write needs the sequencer, so writes are fastest in its region. While no member there can lead, it runs',
      'elsewhere, and returns afterwards. Columns: pinned region, current member, region of that member.',
    ].join('\n'),
    examples: ['kvctl placement sequencer eu', 'kvctl placement sequencer --unpin'],
    flags: [switchFlag('unpin', 'let the sequencer run in any region')],
    refusesProtobuf: true,
    load: async () => (await placement()).sequencer,
  },
  {
    path: 'placement set',
    usage: 'placement set <prefix>... --regions <region>[,<region>...] [flags]',
    args: atLeast(1, 'placement set command needs a prefix, as in "cells/vienna/"'),
    summary: 'Keeps the keys under a prefix in the named regions',
    description: [
      'The keys move while clients keep using them. Values that are written once the rule is in effect are stored only',
      'by members whose --region is named. Earlier values stay elsewhere until they are compacted.',
      '',
      'Prefixes with the same regions and leader region share a partition, and change together. A transaction that puts',
      'one of their keys cannot use keys of other partitions.',
    ].join('\n'),
    examples: [
      'kvctl placement set cells/vienna/ --regions=eu',
      'kvctl placement set cells/boston/ rides/boston/ --regions=us,ca --leader-region=us',
    ],
    flags: [
      new Flag('regions', 'list', '', 'regions whose members may store the keys'),
      new Flag('leader-region', 'string', '', 'the one of these regions in which the leader should be'),
      WAIT,
    ],
    refusesProtobuf: true,
    load: async () => (await placement()).set,
  },
];
