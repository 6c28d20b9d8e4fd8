// Invariant: a copy of encrypted data is encrypted, unless the operator asks for plaintext (docs/design/backup.md).

import type { NodeConfig } from '../config.js';
import { nameOfKey } from '../disk/encryption/data-keys.js';
import { errors } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';

export type KeyServices = Pick<NodeServices, 'config' | 'keys'>;

/** The key that encrypts copies of this member's data at present. Undefined if they may be plaintext. */
export const copyKeyOf = ({ config, keys }: KeyServices): Uint8Array | undefined =>
  config.plaintextCopies === true ? undefined : keys?.operatorKeys()[0];

/** Throws RpcError unless this member may store the data of an encrypted source. */
export function checkMayStoreEncrypted({ name, encryption, plaintextCopies }: NodeConfig): void {
  if (plaintextCopies === true || (encryption !== undefined && encryption.isOff !== true)) return;
  throw errors.standbyRejected(
    `the source encrypts its data, but ${name} would store it as plaintext: start this cluster's members with --encryption-key-file, or with --plaintext-copies`,
  );
}

/** The name of a key, or the empty name, which stands for plaintext. */
export const keyNameOf = (key: Uint8Array | undefined): string => (key === undefined ? '' : nameOfKey(key));
