// Help and flags of the commands that read, follow and restore the history of keys.

import { atMost, exactly } from '../../syntax/arguments.js';
import type { CommandSpec } from '../../syntax/command-spec.js';
import { Flag, switchFlag } from '../../syntax/flag.js';
import { BACKUP_SOURCE_FLAGS } from '../backup/table.js';

export const TIME_FORMS =
  "A time is '10 minutes ago', '1h30m', '2026-03-14 08:15' in the local time zone, or RFC 3339.";

export const HISTORY_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'history',
    usage: 'history <key> [flags]',
    args: exactly(1, 'history command needs one argument as key'),
    summary: 'Prints the puts and deletions of a key, newest first',
    description: [
      'Each line has the revision, a time by which it was written, the type, the lease and the value.',
      'The exit code is 1 if the history does not reach back to --since.',
      TIME_FORMS,
      'With etcd there are no times, and the list ends where the key was last created.',
    ].join('\n'),
    examples: ['kvctl history config', "kvctl history config --since='1 hour ago' --limit=0 -w json"],
    flags: [
      new Flag(
        'limit',
        'count',
        '20',
        'print at most this many changes; 0 prints all; the default is only for a terminal',
      ),
      new Flag('since', 'string', '', 'leave out changes before this time or revision'),
      new Flag('until', 'string', '', 'leave out changes after this time or revision'),
    ],
    refusesProtobuf: true,
    load: async () => (await import('./history.js')).history,
  },
  {
    path: 'undo',
    usage: 'undo --prefix=<prefix> --to=<time or revision> [flags]',
    summary: 'Returns the keys under a prefix to an earlier state, after a preview',
    description: [
      'It prints what would change, and asks on a terminal. Elsewhere it changes nothing without --yes.',
      'It stops if another client changes the keys meanwhile. Changes that fit one transaction are atomic; more are',
      'applied in steps, and running the command again completes them. The old values are written as new revisions.',
      'Locks, keys whose lease has ended and keys that were attached to a lease since are skipped.',
      `${TIME_FORMS} With etcd, give a revision.`,
    ].join('\n'),
    examples: [
      "kvctl undo --prefix=config/ --to='10 minutes ago'",
      'kvctl undo --prefix=config/ --to=1200 --unchanged-since=1250 --yes',
      "kvctl undo --prefix=config/ --to='2 days ago' --from-backup=/backups/prod",
    ],
    flags: [
      ...BACKUP_SOURCE_FLAGS,
      new Flag('from-backup', 'string', '', 'read the earlier state from this continuous backup'),
      new Flag('from-snapshot', 'string', '', 'read it from this snapshot file; --to is then an optional revision'),
      new Flag('max-txn-ops', 'count', '128', "the server's limit on the operations of one transaction"),
      new Flag('prefix', 'string', '', 'the keys to restore; --prefix="" selects all'),
      switchFlag('restore-leased', 'also recreate deleted keys whose lease is still alive'),
      new Flag('to', 'string', '', 'the time or revision to return to'),
      new Flag('unchanged-since', 'count', '0', 'fail if the keys have changed since the preview at this revision'),
      switchFlag('yes', 'apply the changes without asking', 'y'),
    ].sort((a, b) => (a.title < b.title ? -1 : 1)),
    refusesProtobuf: true,
    load: async () => (await import('./undo.js')).undo,
  },
  {
    path: 'changes',
    usage: 'changes [<prefix>] [flags]',
    args: atMost(1, 'changes command accepts at most one prefix'),
    summary: 'Prints changes to keys as JSON Lines, in a stream that can be resumed',
    description: [
      'It runs until it is interrupted. Each line is a "put" or "delete" in revision order, or a "progress" line while',
      'no key changes. To continue, pass "resume" of the last line that you processed as --from-revision. If that line',
      'was in the middle of a revision, the whole revision is printed again.',
      'A key or value that is not UTF-8 is printed as "key_base64" or "value_base64". Lease IDs are hexadecimal.',
    ].join('\n'),
    examples: ['kvctl changes jobs/ --from-revision=120 >> jobs.jsonl', 'kvctl changes | jq .key'],
    flags: [new Flag('from-revision', 'count', '0', 'the first revision to print; 0 starts with the next change')],
    refusesProtobuf: true,
    load: async () => (await import('./changes.js')).changes,
  },
];
