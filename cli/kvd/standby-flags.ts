// The flags of a standby cluster.

const text = (name: string, help: string): readonly [string, 'string', string, string] => [name, 'string', '', help];

export const STANDBY_FLAGS = [
  text(
    'standby-of',
    'Client URLs of an etcd or Hexkeep cluster. A new cluster copies it, and a restored one waits for "kvctl standby rejoin". Both are read-only until "kvctl standby promote". Give it to every member. It can stay after a promotion. Give the other --standby-* flags to both clusters, so that each can follow the other.',
  ),
  text(
    'standby-trusted-ca-file',
    "CA certificates that verify the other cluster. The default is the system's CA store.",
  ),
  text('standby-cert-file', 'Client certificate for the other cluster.'),
  text('standby-key-file', 'Private key of --standby-cert-file.'),
  text('standby-user', 'User with the root role at the other cluster.'),
  text('standby-password-file', 'File that contains the password of --standby-user.'),
];
