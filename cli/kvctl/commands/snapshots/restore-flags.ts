// The flags of every command that creates a member's data directory from a snapshot or a backup.

import { Flag, switchFlag } from '../../syntax/flag.js';

export const RESTORE_FLAGS: readonly Flag[] = [
  new Flag(
    'bump-revision',
    'int or auto',
    'auto',
    'skip this many revisions, with --mark-compacted; auto skips all that may have been used; 0 keeps them',
  ),
  new Flag(
    'continue-at',
    'int or auto',
    '0',
    'continue at this revision if the clock is wrong; 0 and auto use the clock',
  ),
  new Flag('data-dir', 'string', '', 'an empty or new directory for the member; the default is <name>.etcd'),
  new Flag(
    'data-encryption-key-file',
    'string',
    '',
    'encrypt the directory with this key, which may also open the source',
  ),
  switchFlag('drop-placement-rules', 'do not restore the placement rules, so that any member may store their keys'),
  new Flag('initial-advertise-peer-urls', 'string', 'http://localhost:2380', 'URLs at which other members reach it'),
  new Flag('initial-cluster', 'string', 'default=http://localhost:2380', 'all members, as name=URL,name=URL'),
  new Flag('initial-cluster-token', 'string', 'etcd-cluster', 'distinguishes clusters that have the same URLs'),
  switchFlag('mark-compacted', 'with --bump-revision: compact all history'),
  new Flag(
    'member-regions',
    'list',
    '',
    "each member's --region, as name=region; the default is the source's, by name",
  ),
  new Flag('member-zones', 'list', '', "each member's --zone, as name=zone; the default is the source's, by name"),
  new Flag('name', 'string', 'default', "the member's name in --initial-cluster"),
  new Flag(
    'partitions',
    'int or auto',
    '0',
    'number of partitions; 0 keeps the old ones; auto splits them as the data grows',
  ),
  switchFlag('plaintext', 'do not encrypt the directory, although --encryption-key-file is given'),
  new Flag('quota-backend-bytes', 'int', '0', "the members' quota, which the data must fit; 0 assumes the source's"),
  new Flag('replication-factor', 'count', '0', "the number of members that hold each partition; 0 keeps the source's"),
  new Flag('root-password-file', 'string', '', "reset root's password to the first line of this file"),
  new Flag('routing-rules', 'string', '', 'replace the routing rules of the snapshot, such as "cells/ +1" or "none"'),
  switchFlag('skip-space-check', 'restore even if the data seems too large for the quota or the disk'),
  new Flag('wal-dir', 'string', '', 'a separate directory for the Raft log; give kvd the same --wal-dir'),
];
