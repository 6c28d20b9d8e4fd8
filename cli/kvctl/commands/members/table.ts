// Help and flags of the commands that show and change members.

import { atLeast, exactly, usingOnly } from '../../syntax/arguments.js';
import type { CommandSpec, GroupSpec } from '../../syntax/command-spec.js';
import { Flag, switchFlag } from '../../syntax/flag.js';

export const CLUSTER = switchFlag('cluster', 'contact every member instead of only --endpoints');

export const MEMBER_GROUPS: readonly GroupSpec[] = [
  { path: 'endpoint', summary: 'Inspects members one by one', flags: [CLUSTER] },
  { path: 'member', summary: 'Shows and changes the members of the cluster', flags: [] },
];

const MEMBER = '<member> is a name or a hexadecimal ID, as "member list" shows them.';

const endpoint = async () => import('./endpoint.js');
const member = async () => import('./member.js');

export const MEMBER_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'endpoint hashkv',
    usage: 'endpoint hashkv [flags]',
    args: usingOnly(0),
    summary: "Prints a hash of each endpoint's keys, to compare members",
    examples: ['kvctl endpoint hashkv --cluster --rev=120000'],
    flags: [new Flag('rev', 'int', '0', 'hash the keys at this revision; 0 is the latest')],
    load: async () => (await endpoint()).hashKv,
  },
  {
    path: 'endpoint health',
    usage: 'endpoint health [flags]',
    args: usingOnly(0),
    summary: 'Tests whether each endpoint reaches a quorum and has no alarm',
    examples: ['kvctl endpoint health --cluster'],
    flags: [],
    load: async () => (await endpoint()).health,
  },
  {
    path: 'endpoint status',
    usage: 'endpoint status [flags]',
    args: usingOnly(0),
    summary: 'Shows the version, size and Raft position of each endpoint',
    description:
      'Columns: endpoint, member ID, version, database size, leader or not, learner or not, Raft term, Raft index,\napplied index, errors. --output-version=3.6 has the columns of etcdctl 3.6.',
    examples: ['kvctl endpoint status --cluster -w table'],
    flags: [],
    load: async () => (await endpoint()).status,
  },
  {
    path: 'member add',
    usage: 'member add <name> --peer-urls <URLs> [flags]',
    args: atLeast(1, 'member name not provided'),
    summary: 'Registers a new member and prints the settings to start it with',
    examples: ['kvctl member add node4 --peer-urls=http://10.0.0.4:2380'],
    flags: [
      switchFlag('learner', 'the member does not vote until "member promote"'),
      new Flag('peer-urls', 'string', '', 'URLs at which other members reach it, separated by commas'),
    ],
    load: async () => (await member()).add,
  },
  {
    path: 'member list',
    usage: 'member list [flags]',
    args: usingOnly(0),
    summary: 'Prints each member with its ID and URLs',
    description: 'Columns: ID, started or not, name, peer URLs, client URLs, learner or not.',
    examples: ['kvctl member list -w table'],
    flags: [new Flag('consistency', 'string', 's', "s: one member's view, which needs no quorum; l: linearizable")],
    load: async () => (await member()).list,
  },
  {
    path: 'member promote',
    usage: 'member promote <member> [flags]',
    args: exactly(1, 'member ID is not provided'),
    summary: 'Lets a learner vote',
    description: MEMBER,
    examples: ['kvctl member promote node4'],
    flags: [],
    load: async () => (await member()).promote,
  },
  {
    path: 'member remove',
    usage: 'member remove <member> [flags]',
    args: exactly(1, 'member ID is not provided'),
    summary: 'Takes a member out of the cluster permanently',
    description: MEMBER,
    examples: ['kvctl member remove node2'],
    flags: [],
    load: async () => (await member()).remove,
  },
  {
    path: 'member update',
    usage: 'member update <member> --peer-urls <URLs> [flags]',
    args: exactly(1, 'member ID is not provided'),
    summary: 'Changes the peer URLs of a member',
    description: MEMBER,
    examples: ['kvctl member update node2 --peer-urls=http://10.0.1.2:2380'],
    flags: [new Flag('peer-urls', 'string', '', 'the new URLs, separated by commas')],
    load: async () => (await member()).update,
  },
  {
    path: 'move-leader',
    usage: 'move-leader <member> [flags]',
    args: exactly(1, 'move-leader command needs 1 argument'),
    summary: 'Makes another member the leader',
    description: `${MEMBER}\n--endpoints must include the current leader.\nIf <member> does not vote in a partition, another voter takes over that partition.`,
    examples: ['kvctl move-leader node3'],
    flags: [],
    load: async () => (await import('./move-leader.js')).moveLeader,
  },
];
