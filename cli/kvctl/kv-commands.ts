// Help and flags of the commands for keys, leases, locks and elections.

import { atLeast, between, exactly, none, usingOnly } from './arguments.js';
import type { CommandSpec, GroupSpec } from './command-spec.js';
import { Flag, switchFlag } from './flag.js';
import { HISTORY_COMMANDS, TIME_FORMS } from './history-commands.js';
import { ADD_FLAGS, DEL_FLAGS, GET_FLAGS, PUT_FLAGS, WATCH_FLAGS } from './kv-flags.js';

export const KV_GROUPS: readonly GroupSpec[] = [
  { path: 'lease', summary: 'Manages leases, which delete their keys when they expire', flags: [] },
];

const RANGE = 'With <range end>, it selects the keys from <key> up to, but not including, <range end>.';

const lease = async () => import('./commands/lease.js');

export const KV_COMMANDS: readonly CommandSpec[] = [
  ...HISTORY_COMMANDS,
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
    load: async () => (await import('./commands/add.js')).add,
  },
  {
    path: 'del',
    usage: 'del <key> [<range end>] [flags]',
    args: 'any',
    summary: 'Deletes keys and prints how many there were',
    description: RANGE,
    examples: ['kvctl del greeting', 'kvctl del jobs/ --prefix --prev-kv'],
    flags: DEL_FLAGS,
    load: async () => (await import('./commands/del.js')).del,
  },
  {
    path: 'elect',
    usage: 'elect <election> [<value>] [flags]',
    args: between(1, 2, 'elect takes one election name argument and an optional proposal argument'),
    summary: 'Campaigns in an election, or prints who leads it',
    description: 'A candidate prints its key and value when it wins, and leads until it is interrupted.',
    examples: ['kvctl elect scheduler host-a', 'kvctl elect scheduler --listen'],
    flags: [switchFlag('listen', 'do not campaign; print each new leader', 'l')],
    load: async () => (await import('./commands/elect.js')).elect,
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
    load: async () => (await import('./commands/get.js')).get,
  },
  {
    path: 'lease grant',
    usage: 'lease grant <TTL in seconds> [flags]',
    args: exactly(1, 'lease grant command needs TTL argument'),
    summary: 'Creates a lease and prints its ID',
    examples: ['kvctl lease grant 60'],
    flags: [],
    load: async () => (await lease()).grant,
  },
  {
    path: 'lease keep-alive',
    usage: 'lease keep-alive <lease ID> [flags]',
    args: exactly(1, 'lease keep-alive command needs lease ID as argument'),
    summary: 'Renews a lease until it is interrupted',
    examples: ['kvctl lease keep-alive 694d7a1c2b3e4f05'],
    flags: [switchFlag('once', 'renew the lease a single time, then exit')],
    load: async () => (await import('./commands/lease-keep-alive.js')).keepAlive,
  },
  {
    path: 'lease list',
    usage: 'lease list [flags]',
    args: usingOnly(0),
    summary: 'Prints the IDs of the leases that have not expired',
    flags: [],
    load: async () => (await lease()).list,
  },
  {
    path: 'lease revoke',
    usage: 'lease revoke <lease ID> [flags]',
    args: exactly(1, 'lease revoke command needs 1 argument'),
    summary: 'Deletes a lease and the keys attached to it',
    examples: ['kvctl lease revoke 694d7a1c2b3e4f05'],
    flags: [],
    load: async () => (await lease()).revoke,
  },
  {
    path: 'lease timetolive',
    usage: 'lease timetolive <lease ID> [flags]',
    args: exactly(1, 'lease timetolive command needs lease ID as argument'),
    summary: 'Prints how long a lease has left',
    examples: ['kvctl lease timetolive 694d7a1c2b3e4f05 --keys'],
    flags: [switchFlag('keys', 'also list the keys that will expire with it')],
    load: async () => (await lease()).timeToLive,
  },
  {
    path: 'lock',
    usage: 'lock <name> [-- <command> <argument> ...] [flags]',
    args: atLeast(1, 'lock takes a lock name argument and an optional command to execute'),
    summary: 'Waits for a lock, and holds it while a command runs or until it is interrupted',
    description: [
      "kvctl exits with the command's exit code, or with 128 plus the number of the signal that killed it.",
      'If the lock is lost, or kvctl is interrupted or killed, the command and its children get SIGTERM, then SIGKILL',
      'after --kill-after. Another client may hold the lock before they exit, so make their writes conditional on it:',
      "ETCD_LOCK_KEY has the lock's key, and ETCD_LOCK_REV has its create revision, which is a fencing token.",
    ].join('\n'),
    examples: ['kvctl lock jobs/nightly -- ./backup.sh', 'kvctl lock builds --permits=3 --try -- make'],
    flags: [
      new Flag('kill-after', 'duration', '10s', 'time between SIGTERM and SIGKILL for the command'),
      new Flag('permits', 'int', '1', 'allow this many holders at a time; all of them must give the same number'),
      switchFlag('shared', 'take a read lock, which other --shared holders can hold too'),
      switchFlag('try', 'fail instead of waiting if the lock is taken'),
      new Flag('ttl', 'int', '10', 'release the lock this many seconds after kvctl stops renewing it'),
    ],
    load: async () => (await import('./commands/lock.js')).lock,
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
    load: async () => (await import('./commands/put.js')).put,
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
    load: async () => (await import('./commands/txn.js')).txn,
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
    load: async () => (await import('./commands/watch.js')).watch,
  },
];
