// Help and flags of the commands that copy keys to and from files of JSON Lines.

import { between, exactly } from '../../syntax/arguments.js';
import type { CommandSpec } from '../../syntax/command-spec.js';
import { Flag, switchFlag } from '../../syntax/flag.js';

export const TRANSFER_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'export',
    usage: 'export <prefix> [<file>] [flags]',
    args: between(1, 2, 'export command needs a prefix, and accepts a file; the prefix "" selects all keys'),
    summary: 'Writes the keys under a prefix as JSON Lines, all at one revision',
    description: [
      'Without a file, or with "-", it writes to standard output. A file is created or replaced only when the export is',
      'complete, and only its owner can read it. The first line has the revision, and the last one marks the end.',
      'Each other line has "key" and "value", or "key_base64" and "value_base64" for bytes that are not UTF-8.',
    ].join('\n'),
    examples: ['kvctl export config/ config.jsonl', "kvctl export config/ | jq '.key // empty'"],
    flags: [new Flag('rev', 'count', '0', 'export the keys as they were at this revision; 0 is the latest')],
    refusesProtobuf: true,
    load: async () => (await import('./export.js')).exportKeys,
  },
  {
    path: 'import',
    usage: 'import <file> [flags]',
    args: exactly(1, 'import command needs one file, or "-" for standard input'),
    summary: 'Writes the keys in a file of "kvctl export" to the cluster',
    description: [
      'The file "-" is standard input. The whole file is checked and compared with the cluster before anything is written.',
      'The keys are then written in several transactions. After an interruption, the same command writes the rest.',
      'It deletes nothing. Locks, owners, workers and other keys of running processes are left out.',
      'A service, a queue or an outbox needs a name that is not in use. Start its programs after the import.',
      'The exit code is 3 if the file is malformed or needs --leased, and 5 after an interruption.',
    ].join('\n'),
    examples: [
      'kvctl import config.jsonl',
      'kvctl import config.jsonl --existing=overwrite --dry-run',
      'kvctl export config/ | kvctl import - --dest-prefix=staging/config/',
    ],
    flags: [
      switchFlag('accept-reordering', 'import jobs and outbox messages although later ones may pass them'),
      new Flag('dest-prefix', 'string', '', 'replace the exported prefix, or --prefix, with this one'),
      switchFlag('dry-run', 'check and count, but write nothing'),
      new Flag('existing', 'string', 'refuse', 'for keys that exist with another value: refuse, overwrite or keep'),
      new Flag('leased', 'string', 'refuse', 'for keys that had a lease: refuse, skip, or expire after their "ttl"'),
      new Flag('prefix', 'string', '', 'import only the keys of the file that have this prefix'),
    ],
    refusesProtobuf: true,
    load: async () => (await import('./import.js')).importKeys,
  },
];
