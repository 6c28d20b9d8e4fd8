// Every label of the metrics, with its meaning and the most values that it may have. No label of a member holds a key, a
// user or a client address, so clients cannot create series.

export interface Label {
  readonly meaning: string;
  readonly valuesMax: number;
}

const MEMBERS_MAX = 256;

export const LABELS = {
  From: { meaning: 'The member ID of the sender, in hexadecimal.', valuesMax: MEMBERS_MAX },
  Local: { meaning: "This member's ID, in hexadecimal.", valuesMax: 1 },
  Remote: { meaning: 'The member ID of a peer, in hexadecimal.', valuesMax: MEMBERS_MAX },
  To: { meaning: 'The member ID of the recipient, in hexadecimal.', valuesMax: MEMBERS_MAX },
  alarm: { meaning: '`NOSPACE` or `CORRUPT`.', valuesMax: 2 },
  cell: { meaning: 'One of the ten worst unhealthy cells of a service, in `kvctl recipe export`.', valuesMax: 2_000 },
  certificate: {
    meaning:
      "`client` or `peer` for a listener's certificate; with `-outgoing` for a separate certificate for outgoing connections, with `-ca` for the trusted CA, and with `-crl` for the revocation list.",
    valuesMax: 8,
  },
  client_api_version: { meaning: "The release of etcd's Go client, such as `3.6`, or `unknown`.", valuesMax: 13 },
  cluster_version: { meaning: 'The minor version of etcd that the cluster reports.', valuesMax: 1 },
  directory: { meaning: '`data`, or `log` for `--wal-dir`.', valuesMax: 2 },
  group: { meaning: 'The ID of a Raft group: 0 for the system group, otherwise a partition.', valuesMax: 1_025 },
  grpc_code: { meaning: 'The gRPC status, such as `OK` or `Unavailable`.', valuesMax: 17 },
  grpc_method: { meaning: 'A method that the server implements. Unknown methods are not counted.', valuesMax: 160 },
  grpc_service: { meaning: 'The service of the method.', valuesMax: 32 },
  grpc_type: { meaning: '`unary`, `server_stream` or `bidi_stream`.', valuesMax: 3 },
  key: { meaning: 'The name of the encryption key.', valuesMax: 1 },
  kind: { meaning: 'The kind of event; see the metric.', valuesMax: 8 },
  limit: { meaning: 'The name of a limit that an operator has set.', valuesMax: 260 },
  name: { meaning: 'The name of a recipe, in `kvctl recipe export`.', valuesMax: 1_000 },
  peer: { meaning: 'The member ID of a peer, in hexadecimal.', valuesMax: MEMBERS_MAX },
  result: { meaning: 'The outcome of a comparison.', valuesMax: 8 },
  server_id: { meaning: "This member's ID, in hexadecimal.", valuesMax: 1 },
  server_version: { meaning: 'The version of etcd that the member reports.', valuesMax: 1 },
  state: { meaning: 'The state of what a metric of a recipe counts.', valuesMax: 8 },
  store: { meaning: '`log` or `state`.', valuesMax: 2 },
  success: { meaning: '`true` or `false`.', valuesMax: 2 },
  task: { meaning: 'The name of a background job, or a backup task such as `log` or `full`.', valuesMax: 32 },
  type: { meaning: 'The kind of request: a method such as `Put`, or `unary` or `stream`.', valuesMax: 16 },
  version: { meaning: 'The version of Hexkeep.', valuesMax: 1 },
  worker: { meaning: 'The name of a worker of an ownership group, in `kvctl recipe export`.', valuesMax: 2_000 },
} as const satisfies Record<string, Label>;

export type LabelName = keyof typeof LABELS;
