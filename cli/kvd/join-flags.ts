// kvd's flags for automatic membership and DNS discovery, as rows of its flag table.

export const JOIN_FLAGS = [
  [
    'join',
    'string',
    '',
    'Manage membership automatically: find the cluster at these peer URLs, separated by commas, and join it as a learner that is then promoted. A host name counts as all its addresses. Replaces --initial-cluster.',
  ],
  [
    'join-token-file',
    'string',
    '',
    'A secret of at least 16 characters that joining members must know; several lines allow rotation. Required with --join unless peers verify certificates.',
  ],
  [
    'bootstrap-expect',
    'int',
    '0',
    'With --join, bootstrap a new cluster once this many empty members have discovered each other and no existing cluster. 0 never bootstraps one. With --cluster-size-file, the default is that size.',
  ],
  [
    'cluster-size-file',
    'string',
    '',
    'With --join, a file with the wanted number of members, which is read continuously. Names must end in -0, -1 and so on; members whose number is not below the size are removed.',
  ],
  [
    'leave-timeout',
    'duration',
    '2m',
    'With --cluster-size-file, how long a member keeps serving after SIGTERM while it waits for its removal, or while a quorum depends on it.',
  ],
  [
    'discovery-srv',
    'string',
    '',
    "Find the members in this domain's _etcd-server-ssl._tcp and _etcd-server._tcp SRV records. Alone, it replaces --initial-cluster; with --join-token-file, --bootstrap-expect or --cluster-size-file, it replaces --join.",
  ],
  ['discovery-srv-name', 'string', '', 'Suffix of those records, as in _etcd-server-SUFFIX._tcp.'],
] as const;
