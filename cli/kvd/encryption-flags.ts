// The flags of encryption at rest.

export const ENCRYPTION_FLAGS = [
  [
    'encryption-key-file',
    'string',
    '',
    'Encrypt data on disk with the key in this file: 32 bytes, raw, in hex or in base64. Existing data is encrypted at startup. The key also encrypts snapshots and the continuous backup.',
  ],
  [
    'encryption-key-command',
    'string',
    '',
    'Like --encryption-key-file, but the key is the output of this shell command.',
  ],
  [
    'encryption-off',
    'bool',
    'false',
    'Decrypt the data on disk at startup and stop encrypting. The key is still needed for this start.',
  ],
  [
    'plaintext-copies',
    'bool',
    'false',
    "Let encrypted data be copied as plaintext: to this member's snapshots, backup and standbys, or from the source of this standby.",
  ],
] as const;
