// kvd's flags for the name, storage, listeners and limits of a member, as rows of its flag table.

import { ETCD_VERSION } from '../../src/version.js';

export const MEMBER_FLAGS = [
  ['name', 'string', 'default', 'Identifies this member in --initial-cluster and in member lists.'],
  [
    'data-dir',
    'string',
    '<name>.etcd',
    'Directory in which this member stores its data. It is created if it is missing.',
  ],
  [
    'wal-dir',
    'string',
    '',
    'Directory for the write-ahead log, for example on its own disk. The default is <data-dir>/member/log.',
  ],
  [
    'config-file',
    'string',
    '',
    'Read all settings from this YAML file, and ignore other flags and environment variables.',
  ],
  [
    'listen-peer-urls',
    'string',
    'http://localhost:2380',
    'Accept connections from other members at these URLs, separated by commas.',
  ],
  [
    'listen-client-urls',
    'string',
    'http://localhost:2379',
    'Accept gRPC and HTTP clients at these URLs: http://, https://, unix:// or unixs://.',
  ],
  ['listen-client-http-urls', 'string', '', 'Serve HTTP at these URLs. --listen-client-urls then serves only gRPC.'],
  ['enable-grpc-gateway', 'bool', 'true', 'Serve the API as JSON over HTTP, under /v3/.'],
  [
    'cors',
    'string',
    '*',
    'Origins whose web pages may read HTTP responses, separated by commas; * allows all. The entry "loopback" allows local pages, and refuses all requests of pages that are not listed.',
  ],
  [
    'host-whitelist',
    'string',
    '*',
    'Accepted values of the Host header in HTTP requests without TLS; * allows all. The entry "private" accepts addresses and names that are not public.',
  ],
  [
    'max-concurrent-streams',
    'int',
    '4294967295',
    'Limit of concurrent requests per client connection. JSON gateway requests share one such limit, and queue when it is reached.',
  ],
  [
    'grpc-keepalive-interval',
    'duration',
    '2h',
    'Ping a gRPC client after this much silence, so that proxies keep idle watches open. 0 disables the pings.',
  ],
  [
    'grpc-keepalive-timeout',
    'duration',
    '20s',
    'Close a connection that stays silent this long after such a ping. 0 disables the pings.',
  ],
  [
    'reported-version',
    'string',
    ETCD_VERSION,
    'The etcd version to report. Clients such as the Kubernetes API server use it to decide which features to use.',
  ],
  ['heartbeat-interval', 'int', '100', 'How often a leader sends heartbeats, in milliseconds.'],
  [
    'election-timeout',
    'int',
    '1000',
    'Start an election after this many milliseconds without a leader. Must be at least 5 heartbeat intervals.',
  ],
  ['snapshot-count', 'int', '10000', 'Truncate the Raft log each time this many entries have been applied.'],
  [
    'snapshot-format',
    'string',
    'hexkeep',
    "The format of the backups that clients save: 'hexkeep', or 'etcd' for etcd's tools to read them too. With 'etcd', new passwords are hashed with bcrypt.",
  ],
  [
    'snapshot-catchup-entries',
    'int',
    '5000',
    'Keep this many entries when truncating the log, so that slow followers can catch up without a snapshot. Fewer are kept if the logs exceed 256 MiB, which a higher value raises in proportion, or if disk space is short.',
  ],
  [
    'quota-backend-bytes',
    'int',
    '0',
    'Storage quota in bytes, above which writes are refused. 0 means 2 GiB; a negative value disables the quota.',
  ],
  ['max-txn-ops', 'int', '128', 'Reject transactions with more operations than this.'],
  ['max-request-bytes', 'int', '1572864', 'Reject requests larger than this many bytes.'],
  [
    'memory-limit-bytes',
    'int',
    '0',
    "The memory for which the member sizes its caches, its heap and --memory-budget-bytes. 0 is the container's or service's limit, or else the machine's memory. Give a member at least 256 MiB.",
  ],
  [
    'memory-budget-bytes',
    'int',
    '0',
    'Memory for requests, responses and watches of all clients; 0 is a quarter of the memory limit, at most 768 MiB.',
  ],
  ['auto-compaction-mode', 'string', 'periodic', "'periodic' keeps history by age, 'revision' by number of revisions."],
  [
    'auto-compaction-retention',
    'string',
    '0',
    "How much history to keep. In periodic mode, a duration such as '5m', or a number of hours; in revision mode, a number of revisions. 0 keeps everything.",
  ],
  [
    'watch-progress-notify-interval',
    'duration',
    '10m',
    'How often to send a progress notification to an idle watch that requested them.',
  ],
  [
    'pre-vote',
    'bool',
    'true',
    'Check that an election can be won before starting it, so that a rejoining member does not depose the leader.',
  ],
] as const;
