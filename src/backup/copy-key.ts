// Invariant: a copy of encrypted data is encrypted, unless the operator asks for plaintext (docs/design/backup.md).

import { nameOfKey } from '../disk/encryption/data-keys.js';
import type { NodeServices } from '../kv/node-services.js';

export type KeyServices = Pick<NodeServices, 'config' | 'keys'>;

/** The key that encrypts copies of this member's data at present. Undefined if they may be plaintext. */
export const copyKeyOf = ({ config, keys }: KeyServices): Uint8Array | undefined =>
  config.plaintextCopies === true ? undefined : keys?.operatorKeys()[0];

/** The name of a key, or the empty name, which stands for plaintext. */
export const keyNameOf = (key: Uint8Array | undefined): string => (key === undefined ? '' : nameOfKey(key));
