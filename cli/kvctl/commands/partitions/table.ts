// Help and flags of the commands for partitions and routing rules.

import { exactly } from '../../syntax/arguments.js';
import type { CommandSpec, GroupSpec } from '../../syntax/command-spec.js';
import { Flag, switchFlag } from '../../syntax/flag.js';
import { BACKUP_SOURCE_FLAGS } from '../backup/table.js';

export const PARTITION_GROUPS: readonly GroupSpec[] = [
  { path: 'partition', summary: 'Shows, splits and moves the Raft groups that share the keys', flags: [] },
  { path: 'routing', summary: 'Manages the rules that assign keys to partitions', flags: [] },
];

const WAIT = new Flag('wait', 'bool', 'true', 'return only when all keys have moved');

const partition = async () => import('./partition.js');
const routing = async () => import('./routing.js');

export const PARTITION_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'partition balance',
    usage: 'partition balance [flags]',
    summary: 'Spreads replicas evenly over the members, or changes the replication factor',
    description:
      'The cluster balances replicas automatically. This command also releases replicas that "partition move" has\npinned, and retries moves that were postponed.',
    examples: ['kvctl partition balance --replication-factor=5'],
    flags: [
      new Flag('replication-factor', 'int', '0', 'number of voters in each partition; 0 keeps the current number'),
      switchFlag('follow-members', 'let the replication factor follow the member count again, up to five'),
    ],
    refusesProtobuf: true,
    load: async () => (await partition()).balance,
  },
  {
    path: 'partition list',
    usage: 'partition list [flags]',
    summary: 'Lists the partitions, as the contacted member sees them',
    description: [
      'Columns: number, leader, Raft term, applied index, revision, keys, size, slots, voters.',
      'Number 0 is the system group, which holds members, alarms and the sequencer.',
      'On a terminal and with -w table, the output is a table that omits partitions without keys.',
      'The progress of a running split or merge is printed to standard error.',
    ].join('\n'),
    examples: ['kvctl partition list -w table --all'],
    flags: [switchFlag('all', 'include partitions without keys in the table')],
    load: async () => (await partition()).list,
  },
  {
    path: 'partition merge',
    usage: 'partition merge <partition> --into <partition> [flags]',
    args: exactly(1, 'partition merge command needs one argument: the partition'),
    summary: 'Moves all keys of a partition to another one',
    description: 'Clients can read and write the keys while they move. A later split can reuse the empty partition.',
    examples: ['kvctl partition merge 4 --into=2'],
    flags: [new Flag('into', 'string', '', 'number of the partition that receives the keys'), WAIT],
    refusesProtobuf: true,
    load: async () => (await partition()).merge,
  },
  {
    path: 'partition move',
    usage: 'partition move <partition> --from <member> --to <member> [flags]',
    args: exactly(1, 'partition move command needs one argument: the partition'),
    summary: 'Moves a voting replica of a partition to another member',
    description:
      'If the members become uneven, a replica of another partition moves the other way. The moved replica is pinned\nuntil "partition balance" runs, or until its member leaves or stays down.',
    examples: ['kvctl partition move 2 --from=node1 --to=node4'],
    flags: [
      new Flag('from', 'string', '', 'name or ID of the member that gives up its replica'),
      new Flag('to', 'string', '', 'name or ID of the member that receives the replica'),
    ],
    refusesProtobuf: true,
    load: async () => (await partition()).move,
  },
  {
    path: 'partition recover',
    usage: 'partition recover --lost <members> [--confirm <plan>] [flags]',
    summary: 'Recovers the partitions that have lost their quorum for good',
    description: [
      'Without --confirm, it shows what may be lost and changes nothing. With --confirm, it removes the lost members',
      'permanently and restarts each partition from its most up-to-date replica. Acknowledged writes that only the',
      'lost members had are gone, and so is the history of these partitions. Other partitions keep serving.',
      '',
      'A partition without a surviving replica is restored from --from-backup, except for keys that have a lease.',
      'Without that flag it starts empty and all its keys are lost; the plan then begins with "give-up-".',
      '',
      'Switch the lost members off first. All other members must be running, and the system group needs a quorum.',
      'If the command is interrupted, the recovery continues; run it again to wait for the result.',
    ].join('\n'),
    examples: [
      'kvctl partition recover --lost=node4,node5',
      'kvctl partition recover --lost=node4,node5 --confirm=5f0c1a9e37b2',
      'kvctl partition recover --lost=node3 --from-backup=s3://backups/prod',
    ],
    flags: [
      new Flag('lost', 'string', '', 'comma-separated names or IDs of all members that will not return'),
      new Flag('confirm', 'string', '', 'the plan that the preview printed; starts the recovery'),
      new Flag(
        'from-backup',
        'string',
        '',
        'restore partitions without a replica from this directory or s3://BUCKET/FOLDER',
      ),
      ...BACKUP_SOURCE_FLAGS,
    ],
    refusesProtobuf: true,
    load: async () => (await import('./partition-recover.js')).recover,
  },
  {
    path: 'partition ring',
    usage: 'partition ring [flags]',
    summary: 'Draws the ring of partitions and the members that hold their replicas',
    flags: [],
    load: async () => (await partition()).ring,
  },
  {
    path: 'partition show',
    usage: 'partition show <partition> [flags]',
    args: exactly(1, 'partition show command needs one argument: the partition'),
    summary: 'Shows the replicas of a partition, as its leader sees them',
    description:
      'Columns: member ID, name, zone, role, planned change, entries behind the leader, recently active or not.\nIf the members have regions, the region follows.',
    examples: ['kvctl partition show 2 -w table'],
    flags: [],
    load: async () => (await partition()).show,
  },
  {
    path: 'partition split',
    usage: 'partition split <partition> [flags]',
    args: exactly(1, 'partition split command needs one argument: the partition'),
    summary: "Moves half of a partition's slots, with their keys, to another partition",
    description:
      'Clients can read and write the keys while they move. Keys with the same routing part stay together;\n"routing add" can separate them.',
    examples: ['kvctl partition split 1'],
    flags: [
      new Flag('to', 'string', '', 'number of the partition that receives the keys; the default is an empty one'),
      WAIT,
    ],
    refusesProtobuf: true,
    load: async () => (await partition()).split,
  },
  {
    path: 'partition where',
    usage: 'partition where <key> [flags]',
    args: exactly(1, 'partition where command needs one argument: the key'),
    summary: "Prints the partition that owns a key, and that partition's leader",
    examples: ['kvctl partition where jobs/42'],
    flags: [],
    load: async () => (await partition()).where,
  },
  {
    path: 'routing add',
    usage: 'routing add <rule> [flags]',
    args: 'any',
    summary: 'Adds a routing rule and prints all rules',
    description: [
      'A rule is a prefix that ends in a slash, and a number of path segments. With "cells/ +1", keys below "cells/"',
      'share a partition if their next segment is the same. Without a rule, all of them are in one partition.',
      '',
      'Keys that the rule assigns to other partitions move there while clients keep using them.',
      '"routing check" counts these keys beforehand.',
    ].join('\n'),
    examples: ['kvctl routing add "cells/ +1"'],
    flags: [WAIT],
    refusesProtobuf: true,
    load: async () => (await routing()).add,
  },
  {
    path: 'routing check',
    usage: 'routing check <key or rule> [flags]',
    args: 'any',
    summary: 'Shows how a key is routed, or what a new rule would move',
    description: [
      'Columns for a key: key, extent, rule, routing part, slot, partition.',
      'In JSON, a key that is not UTF-8 appears as "key_base64" instead of "key".',
      'For a rule, it counts the keys that would move and changes nothing. The exit code is 1 if the rule cannot be',
      'added, or if --command-timeout ends the count early.',
    ].join('\n'),
    examples: ['kvctl routing check cells/a/1', 'kvctl routing check "cells/ +1"'],
    flags: [],
    load: async () => (await routing()).check,
  },
  {
    path: 'routing list',
    usage: 'routing list [flags]',
    summary: 'Lists the routing rules',
    description: 'While keys move between partitions, the progress is printed to standard error.',
    flags: [],
    load: async () => (await routing()).list,
  },
  {
    path: 'routing remove',
    usage: 'routing remove <prefix> [flags]',
    args: 'any',
    summary: 'Removes the routing rule for a prefix and prints the remaining rules',
    description: 'Keys that belong to another partition without the rule move there.',
    examples: ['kvctl routing remove cells/'],
    flags: [WAIT],
    refusesProtobuf: true,
    load: async () => (await routing()).remove,
  },
];
