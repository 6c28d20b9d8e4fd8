// kvd's flags for the founding and the layout of a cluster, as rows of its flag table.

import { LOCATION_FLAGS } from './location-flags.js';

export const CLUSTER_FLAGS = [
  ['initial-advertise-peer-urls', 'string', 'http://localhost:2380', 'URLs at which other members reach this one.'],
  [
    'initial-cluster',
    'string',
    'default=http://localhost:2380',
    'All members at the first start, as name=URL,name=URL.',
  ],
  [
    'initial-cluster-state',
    'string',
    'new',
    "'new' bootstraps a cluster; 'existing' joins a running cluster after \"member add\".",
  ],
  ['strict-reconfig-check', 'bool', 'true', 'Refuse membership changes that could leave the cluster without a quorum.'],
  ['max-learners', 'int', '1', 'How many learners the cluster may have at a time.'],
  [
    'replication-factor',
    'int',
    '5',
    'Number of voters in each partition, limited by the number of members. If it is not set, every member votes, up to five. To change it in an existing cluster, use "kvctl partition balance".',
  ],
  ...LOCATION_FLAGS,
  [
    'replace-after',
    'duration',
    '5m',
    "Move a member's replicas to other members after it has been down for this long. With --join and no --cluster-size-file, a waiting new member then takes its place.",
  ],
  [
    'upgrade-finish-after',
    'string',
    '24h',
    'Finish an upgrade once every member has run the new release for this long without a restart. Until then, members can be rolled back. With "never", only "kvctl upgrade finish" finishes it.',
  ],
  [
    'initial-cluster-token',
    'string',
    'etcd-cluster',
    'Distinguishes clusters that are bootstrapped with the same URLs.',
  ],
  ['advertise-client-urls', 'string', 'http://localhost:2379', 'URLs at which clients reach this member.'],
  [
    'partitions',
    'int or auto',
    'auto',
    'Number of Raft groups that share the keys, chosen when the cluster is bootstrapped. With auto, the cluster starts with one and splits it as members are added. If it is not set, an existing cluster keeps its setting.',
  ],
  [
    'auto-split',
    'bool',
    'true',
    'Split large and busy partitions, even them out, and merge those that are no longer needed. Needs --partitions auto and more members than the replication factor. A split for load needs that many members for each partition: 10 by default for the first split. After the first split, revision numbers permanently have gaps.',
  ],
  [
    'gather-leaders',
    'bool',
    'true',
    'Under light load, let one member lead all partitions that have the same voters, which reduces overhead. If any member sets false, leaders are spread evenly, so that a member failure interrupts fewer writes.',
  ],
  [
    'sequencer-lease',
    'bool',
    'true',
    'With several partitions, let the sequencer assign revisions under a time-based lease. This requires clocks whose rates differ by less than 2% and that keep running while a machine is suspended. If all members set false, each batch of revisions needs a round trip to a quorum instead.',
  ],
  [
    'routing-rules',
    'string',
    '',
    "Initial routing rules of a new cluster, separated by commas. With 'cells/ +1', keys below cells/ stay in one partition only if their next path segment is the same. Not needed after the first start.",
  ],
] as const;
