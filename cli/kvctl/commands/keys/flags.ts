// Flags of the commands that can also be written as a line of `txn` or `watch -i`.

import { Flag, switchFlag } from '../../syntax/flag.js';

const RANGE_FLAGS = [
  switchFlag('from-key', 'select <key> and every key that sorts after it'),
  switchFlag('prefix', 'select every key that starts with <key>'),
];

export const GET_FLAGS: readonly Flag[] = [
  ...RANGE_FLAGS,
  new Flag('consistency', 'string', 'l', 'l: linearizable; s: serializable, which needs no quorum and may be stale'),
  switchFlag('count-only', 'print the number of matching keys instead of the keys'),
  switchFlag('keys-only', 'leave out the values'),
  new Flag('limit', 'int', '0', 'return at most this many keys; 0 returns all'),
  new Flag('max-create-rev', 'int', '0', 'skip keys created after this revision'),
  new Flag('max-mod-rev', 'int', '0', 'skip keys last changed after this revision'),
  new Flag(
    'max-staleness',
    'duration',
    '0s',
    'accept data up to this old, such as 500ms, so that one member can respond alone',
  ),
  new Flag('min-create-rev', 'int', '0', 'skip keys created before this revision'),
  new Flag('min-mod-rev', 'int', '0', 'skip keys last changed before this revision'),
  new Flag('order', 'string', '', 'direction of the sort: ASCEND, which is the default, or DESCEND'),
  switchFlag('print-value-only', 'leave out the keys; needs the simple format'),
  new Flag('rev', 'int', '0', 'read the keys as they were at this revision; 0 is the latest'),
  new Flag('sort-by', 'string', '', 'field to sort on: KEY, VALUE, VERSION, CREATE or MODIFY'),
];

export const PUT_FLAGS: readonly Flag[] = [
  switchFlag('ignore-lease', 'keep the lease that the key has'),
  switchFlag('ignore-value', 'keep the value that the key has'),
  new Flag('lease', 'string', '0', 'delete the key when the lease with this hexadecimal ID expires'),
  switchFlag('prev-kv', 'also print the key and value that were overwritten'),
];

export const ADD_FLAGS: readonly Flag[] = [
  new Flag('max', 'string', '', 'fail and change nothing if the sum would be greater than this'),
  new Flag('min', 'string', '', 'fail and change nothing if the sum would be less than this'),
];

export const DEL_FLAGS: readonly Flag[] = [
  ...RANGE_FLAGS,
  switchFlag('prev-kv', 'also print each deleted key with its value'),
  switchFlag('range', 'confirm that a second argument is the end of a range; optional in kvctl'),
];

export const WATCH_FLAGS: readonly Flag[] = [
  switchFlag('interactive', 'read "watch ..." and "progress" lines from standard input', 'i'),
  switchFlag('prefix', 'watch every key that starts with <key>'),
  switchFlag('prev-kv', 'also print the value that each change replaced'),
  switchFlag('progress-notify', 'print the current revision at intervals while nothing changes'),
  new Flag('rev', 'int', '0', 'first replay the changes from this revision on'),
];
