// Help and flags of `kvctl changes`.

import { atMost } from './arguments.js';
import type { CommandSpec } from './command-spec.js';
import { Flag } from './flag.js';

export const CHANGES_COMMAND: CommandSpec = {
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
  load: async () => (await import('./commands/changes.js')).changes,
};
