// Adapts the storage layer's errors, which name kvd's flags for the encryption key, to kvctl.

import { ConfigError } from '../../../../src/errors.js';

const KVD_KEY_FLAGS = '--encryption-key-file or --encryption-key-command';

export function withDataKeyFlag(error: unknown): unknown {
  if (error instanceof ConfigError) error.message = error.message.replace(KVD_KEY_FLAGS, '--data-encryption-key-file');
  return error;
}
