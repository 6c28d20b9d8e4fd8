// Help and flags of the agents through which programs in any language use the recipes.

import { exactly } from '../../syntax/arguments.js';
import type { CommandSpec, GroupSpec } from '../../syntax/command-spec.js';
import { Flag, switchFlag } from '../../syntax/flag.js';

export const AGENT_GROUP: GroupSpec = {
  path: 'agent',
  summary: 'Works in an ownership group or a queue on behalf of the program that starts it',
  flags: [
    new Flag('ttl', 'count', '10', 'seconds after which an unresponsive program or agent loses its work'),
    new Flag('grace', 'duration', '0s', 'how soon a crashed agent loses its work; 0 waits for --ttl; needs Hexkeep'),
    new Flag('standby-endpoints', 'list', '', 'members of the standby cluster, whose promotion the agent follows'),
    new Flag('password-file', 'string', '', 'file with the password of --user; it is read again for each login'),
    new Flag('auth-jwt-token-file', 'string', '', 'file with a token; it is read again when the token is refused'),
  ],
};

const PROTOCOL = [
  'The program starts the agent as a child process, and exchanges one JSON object per line with it. The agent sends',
  '"start", "stop" and "ping". The program responds with "done" and "pong", and guards its writes by comparing the',
  'create revision of the key in "start" with the token. The guide "Other languages" lists all messages.',
].join('\n');

export const AGENT_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'agent own',
    usage: 'agent own <group> --name <worker> [flags]',
    args: exactly(1, 'agent own needs one argument: the name of the group'),
    summary: 'Joins an ownership group on behalf of a program',
    description: PROTOCOL,
    examples: ['kvctl agent own cells --name=north --address=10.0.0.7:8080'],
    flags: [
      new Flag('name', 'string', '', 'name of the worker'),
      new Flag('address', 'string', '', 'where the program accepts requests'),
      new Flag('weight', 'count', '1', 'capacity of the worker, relative to the others'),
      new Flag('zone', 'string', '', 'zone of the worker'),
      new Flag('resources-max', 'count', '0', 'the most resources that the worker takes; 0 is no limit'),
      new Flag('restart-delay', 'duration', '0s', 'how long its resources wait for a worker of the same name'),
      new Flag('join-delay', 'duration', '0s', 'how long the worker waits before it takes resources from others'),
      new Flag('handover-timeout', 'duration', '10s', 'how long the program may take from "stop" to "done"'),
      switchFlag('prepare', 'send "prepare" before each "start", while the previous owner still serves'),
      new Flag('prepare-timeout', 'duration', '1m', 'how long the program may take from "prepare" to "prepared"'),
    ],
    load: async () => (await import('./own.js')).own,
  },
  {
    path: 'agent directory',
    usage: 'agent directory <group> [flags]',
    args: exactly(1, 'agent directory needs one argument: the name of the group'),
    summary: 'Tells a program who owns the resources of an ownership group',
    description: [
      'The program starts the agent as a child process, and exchanges one JSON object per line with it. It sends "lookup"',
      'to find the owner of a resource, and gets "owner" for each change. The guide "Other languages" lists all messages.',
    ].join('\n'),
    examples: ['kvctl agent directory cells'],
    flags: [],
    load: async () => (await import('./directory.js')).directory,
  },
  {
    path: 'agent work',
    usage: 'agent work <queue> [flags]',
    args: exactly(1, 'agent work needs one argument: the name of the queue'),
    summary: 'Claims and enqueues the jobs of a queue on behalf of a program',
    description: PROTOCOL,
    examples: ['kvctl agent work emails --concurrency=4'],
    flags: [
      new Flag('concurrency', 'count', '1', 'the most jobs that the program has at once; 0 only enqueues'),
      new Flag('retry-delay', 'duration', '1s', 'the longest delay before the first retry of a failed job'),
    ],
    load: async () => (await import('./work.js')).work,
  },
];
