// The commands about partitions, and about which keys lie in which.

import type { CommandSpec } from './commands.js';
import { Flag, switchFlag } from './flag.js';

/** Of commands that move keys between partitions. */
const WAIT = new Flag('wait', 'bool', 'true', 'wait until all keys have moved');

export const PARTITION_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'partition balance',
    usage: 'partition balance [flags]',
    summary: 'Spreads replicas evenly, those that were moved by hand too',
    description:
      'The cluster keeps replicas even by itself. This frees those that "partition move" has moved, tries again what\nwas given up for a while, and changes how many members vote in each partition.',
    flags: [
      new Flag('replication-factor', 'int', '0', 'members that vote in each partition; 0 leaves it as it is'),
      switchFlag('follow-members', 'let the replication factor follow the member count again, up to five'),
    ],
    refusesProtobuf: true,
    load: async () => (await import('./commands/partition.js')).balance,
  },
  {
    path: 'partition list',
    usage: 'partition list [flags]',
    summary: 'Lists the Raft groups that share the keys, as the asked member sees them',
    description: [
      'On a terminal, and with --write-out=table, it prints a table of the partitions that own keys.',
      'Elsewhere, when --write-out is set to simple, it prints out comma-separated lists, of all of them.',
      'The items in the lists are number, leader, raft term, applied index, revision, keys, size, slots, voters.',
      'Number 0 is the system group: members, alarms and the sequencer.',
      'While a partition is split or merged, it says so on the standard error, and how many keys have moved.',
    ].join('\n'),
    flags: [switchFlag('all', 'in the table also those that own no keys')],
    load: async () => (await import('./commands/partition.js')).list,
  },
  {
    path: 'partition merge',
    usage: 'partition merge <partition> [flags]',
    summary: 'Moves all keys of a partition to another one',
    description:
      'Clients go on reading and writing them meanwhile. The partition is empty then, until it gets keys by a split.',
    flags: [new Flag('into', 'string', '', 'number of the partition that gets the keys'), WAIT],
    refusesProtobuf: true,
    load: async () => (await import('./commands/partition.js')).merge,
  },
  {
    path: 'partition move',
    usage: 'partition move <partition> [flags]',
    summary: 'Moves a vote in a partition from one member to another',
    description:
      'Where that makes members uneven, another partition moves the other way. What is moved stays there until\n"partition balance" is called, or the member leaves or is down for long.',
    flags: [
      new Flag('from', 'string', '', 'name or ID of the member that gives up its replica'),
      new Flag('to', 'string', '', 'name or ID of the member that receives the replica'),
    ],
    refusesProtobuf: true,
    load: async () => (await import('./commands/partition.js')).move,
  },
  {
    path: 'partition ring',
    usage: 'partition ring [flags]',
    summary: 'Draws the ring of partitions, and who holds what',
    flags: [],
    load: async () => (await import('./commands/partition.js')).ring,
  },
  {
    path: 'partition show',
    usage: 'partition show <partition> [flags]',
    summary: 'Shows the replicas of a partition, as its leader sees them',
    description: [
      'When --write-out is set to simple, this command prints out comma-separated lists.',
      'The items in the lists are member, name, zone, role, plan, entries behind, heard of.',
    ].join('\n'),
    flags: [],
    load: async () => (await import('./commands/partition.js')).show,
  },
  {
    path: 'partition split',
    usage: 'partition split <partition> [flags]',
    summary: 'Moves half of a partition to another one',
    description:
      'Half of its slots, with their keys, which clients go on reading and writing meanwhile. Keys that belong together\nstay together: "routing add" splits them.',
    flags: [
      new Flag('to', 'string', '', 'number of the partition that gets the keys; by default one that owns none'),
      WAIT,
    ],
    refusesProtobuf: true,
    load: async () => (await import('./commands/partition.js')).split,
  },
  {
    path: 'partition where',
    usage: 'partition where <key> [flags]',
    summary: 'Tells which partition owns a key, and who leads it',
    flags: [],
    load: async () => (await import('./commands/partition.js')).where,
  },
];

export const ROUTING_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'routing add',
    usage: 'routing add <rule> [flags]',
    summary: 'Adds a routing rule',
    description: [
      'A rule is a prefix that ends with a slash, and a number: with "cells/ +1" keys that begin with "cells/" belong',
      'together up to and including one more segment. Without it all of them lie in one partition.',
      '',
      'Keys that it gives to other partitions are moved there, while clients go on reading and writing them. "routing',
      'check" tells how many. Prints the rules that there are then.',
    ].join('\n'),
    flags: [WAIT],
    refusesProtobuf: true,
    load: async () => (await import('./commands/routing.js')).add,
  },
  {
    path: 'routing check',
    usage: 'routing check <key or rule> [flags]',
    summary: 'Tells where a key belongs, or whether a rule could be added',
    description: [
      'When --write-out is set to simple, this command prints a comma-separated list for a key.',
      'Its items are key, extent, rule, routing part, slot, partition.',
      'In JSON a key that is no text is base64, and named so: "key_base64" instead of "key".',
      'For a rule it tells how many keys would move, and whether that can be; the exit code is 1 if not. Nothing is',
      'changed. Of millions of keys it counts as many as it can within --command-timeout, and says so.',
    ].join('\n'),
    flags: [],
    load: async () => (await import('./commands/routing.js')).check,
  },
  {
    path: 'routing list',
    usage: 'routing list [flags]',
    summary: 'Lists the routing rules',
    description: 'While keys are moving between partitions, it says so on the standard error, and how many have moved.',
    flags: [],
    load: async () => (await import('./commands/routing.js')).list,
  },
  {
    path: 'routing remove',
    usage: 'routing remove <prefix> [flags]',
    summary: 'Removes the routing rule for a prefix',
    description: 'Moves the keys that belong elsewhere without it. Prints the rules that are left.',
    flags: [WAIT],
    refusesProtobuf: true,
    load: async () => (await import('./commands/routing.js')).remove,
  },
];
