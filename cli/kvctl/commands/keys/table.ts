// Help and flags of the commands that read, write and watch keys.

import { none } from '../../syntax/arguments.js';
import type { CommandSpec } from '../../syntax/command-spec.js';
import { Flag, switchFlag } from '../../syntax/flag.js';
import { TIME_FORMS } from '../history/table.js';
import { ADD_FLAGS, DEL_FLAGS, GET_FLAGS, PUT_FLAGS, WATCH_FLAGS } from './flags.js';

const RANGE = 'With <range end>, it selects the keys from <key> up to, but not including, <range end>.';

export const KEY_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'add',
    usage: 'add <key> [<delta>] [flags]',
    args: 'any',
    summary: 'Adds to the integer in a key atomically, and prints the sum',
    description: [
      'The value is a signed 64-bit decimal integer. A missing key counts as 0, and a key keeps its lease.',
      '<delta> is 1 by default. Write -- before a negative one. etcd does not support this command.',
    ].join('\n'),
    examples: ['kvctl add visits', 'kvctl add seats 40', 'kvctl add seats --min=0 -- -2'],
    flags: ADD_FLAGS,
    load: async () => (await import('./add.js')).add,
  },
  {
    path: 'del',
    usage: 'del <key> [<range end>] [flags]',
    args: 'any',
    summary: 'Deletes keys and prints how many there were',
    description: RANGE,
    examples: ['kvctl del greeting', 'kvctl del jobs/ --prefix --prev-kv'],
    flags: DEL_FLAGS,
    load: async () => (await import('./del.js')).del,
  },
  {
    path: 'get',
    usage: 'get <key> [<range end>] [flags]',
    args: 'any',
    summary: 'Prints keys and their values',
    description: [RANGE, TIME_FORMS].join('\n'),
    examples: [
      'kvctl get greeting --print-value-only',
      'kvctl get jobs/ --prefix --keys-only --limit=10',
      "kvctl get greeting --at='10 minutes ago'",
    ],
    flags: [
      new Flag('at', 'string', '', 'read the keys as they were at this time or revision'),
      switchFlag('stream', 'receive the range in chunks, which works for any size'),
      ...GET_FLAGS,
    ],
    load: async () => (await import('./get.js')).get,
  },
  {
    path: 'put',
    usage: 'put <key> [<value>] [flags]',
    args: 'any',
    summary: 'Sets the value of a key',
    description: [
      'Without <value>, all of standard input is stored, byte for byte.',
      'Write -- before a key or value that starts with a dash.',
    ].join('\n'),
    examples: ['kvctl put greeting "hello world"', 'kvctl put config < config.json', 'kvctl put offset -- -5'],
    flags: PUT_FLAGS,
    load: async () => (await import('./put.js')).put,
  },
  {
    path: 'txn',
    usage: 'txn [flags]',
    args: none('txn command does not accept argument'),
    summary: 'Runs a transaction that it reads from standard input',
    description: [
      'The script has three sections, each ended by an empty line: comparisons, the requests to run if all',
      'comparisons hold, and the requests to run otherwise. It may be UTF-8 or UTF-16.',
      '',
      'A comparison is value, version, create, mod or lease, with =, !=, < or >: mod("key") > "0".',
      'A request is get, put, add or del with its usual flags. Put quotes around a key or value that contains spaces.',
    ].join('\n'),
    examples: [String.raw`printf 'value("state") = "idle"\n\nput state busy\n\nget state\n\n' | kvctl txn`],
    flags: [switchFlag('interactive', 'print a prompt before each section', 'i')],
    load: async () => (await import('./txn.js')).txn,
  },
  {
    path: 'watch',
    usage: 'watch <key> [<range end>] [flags] [-- <command> <argument> ...]',
    args: 'any',
    summary: 'Prints changes to keys as they happen',
    description: [
      RANGE,
      'A command is run once for each change, with ETCD_WATCH_KEY, ETCD_WATCH_VALUE, ETCD_WATCH_REVISION and',
      'ETCD_WATCH_EVENT_TYPE in its environment.',
    ].join('\n'),
    examples: ['kvctl watch jobs/ --prefix', 'kvctl watch config -- ./reload.sh'],
    flags: WATCH_FLAGS,
    load: async () => (await import('./watch.js')).watch,
  },
];
