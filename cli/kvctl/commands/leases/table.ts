// Help and flags of the commands for leases, locks and elections.

import { atLeast, between, exactly, usingOnly } from '../../syntax/arguments.js';
import type { CommandSpec, GroupSpec } from '../../syntax/command-spec.js';
import { Flag, switchFlag } from '../../syntax/flag.js';

export const LEASE_GROUPS: readonly GroupSpec[] = [
  { path: 'lease', summary: 'Manages leases, which delete their keys when they expire', flags: [] },
];

const lease = async () => import('./lease.js');

export const LEASE_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'elect',
    usage: 'elect <election> [<value>] [flags]',
    args: between(1, 2, 'elect takes one election name argument and an optional proposal argument'),
    summary: 'Campaigns in an election, or prints who leads it',
    description: 'A candidate prints its key and value when it wins, and leads until it is interrupted.',
    examples: ['kvctl elect scheduler host-a', 'kvctl elect scheduler --listen'],
    flags: [switchFlag('listen', 'do not campaign; print each new leader', 'l')],
    load: async () => (await import('./elect.js')).elect,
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
    load: async () => (await import('./lease-keep-alive.js')).keepAlive,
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
    load: async () => (await import('./lock.js')).lock,
  },
];
