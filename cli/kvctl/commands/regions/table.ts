// Help and flags of the commands for regions that have a cluster each.

import { exactly } from '../../syntax/arguments.js';
import type { CommandSpec, GroupSpec } from '../../syntax/command-spec.js';
import { Flag } from '../../syntax/flag.js';

export const REGION_GROUP: GroupSpec = {
  path: 'region',
  summary: 'Connects regions that have a cluster each',
  flags: [],
};

export const REGION_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'region link',
    usage: 'region link <file> [flags]',
    args: exactly(1, 'region link needs one argument: the JSON file that describes the regions'),
    summary: 'Copies mirrored prefixes and counters from the other regions into the local one',
    description: [
      'The file holds the options of a RegionalClient as JSON. --user and the TLS flags apply to every region that has',
      'no such settings there. The command runs until it is interrupted, and catches up after any outage. Run one in',
      'each region, or several for availability.',
    ].join('\n'),
    examples: ['kvctl region link eu.json --user=link'],
    flags: [new Flag('interval', 'duration', '1s', 'pause after each copy, and before a retry')],
    load: async () => (await import('./region.js')).link,
  },
];
