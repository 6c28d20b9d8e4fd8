// kvd's flags for the zone and region of a member, as rows of its flag table.

export const LOCATION_FLAGS = [
  [
    'zone',
    'string',
    '',
    'Failure zone of this member. The replicas of a partition are placed in different zones where possible.',
  ],
  [
    'zone-file',
    'string',
    '',
    'Like --zone, but the zone is read from this file at startup. An empty file means no zone.',
  ],
  [
    'region',
    'string',
    '',
    'Region of this member. "kvctl placement set" keeps the keys under a prefix in named regions.',
  ],
] as const;
