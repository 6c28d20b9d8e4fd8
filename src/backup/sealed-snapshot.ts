// A snapshot that a member encrypts for its client. It has etcd's envelope, so that `etcdctl snapshot save` accepts it.
//
//    sealed file   sealed-file.ts, with a whole snapshot file inside
//    padding       zeros, so that the label ends at a multiple of 512
//    label         16 bytes of magic, and the revision as a little-endian u64
//    sha256        32 bytes over everything before
//
// The label lets a client without the key tell which of two files is the later one.

import { createHash } from 'node:crypto';
import { sealFile } from '../disk/encryption/sealed-file.js';
import type { Random } from '../runtime/ports.js';
import { paddingAfter, SHA256_BYTES } from './snapshot-file.js';

const LABEL_MAGIC = Buffer.from('HEXKEEP REVISION', 'latin1');
const LABEL_BYTES = LABEL_MAGIC.length + 8;
export const TRAILER_BYTES = LABEL_BYTES + SHA256_BYTES;

/** `revision` is called when `file` has ended. */
export async function* sealSnapshot(
  file: AsyncIterable<Uint8Array>,
  key: Uint8Array,
  random: Random,
  revision: () => number,
): AsyncGenerator<Uint8Array> {
  const sha = createHash('sha256');
  let size = 0;
  for await (const piece of sealFile(file, key, random)) {
    sha.update(piece);
    size += piece.length;
    yield piece;
  }
  const label = Buffer.concat([LABEL_MAGIC], LABEL_BYTES);
  label.writeBigUInt64LE(BigInt(revision()), LABEL_MAGIC.length);
  const end = Buffer.concat([Buffer.alloc(paddingAfter(size + LABEL_BYTES)), label]);
  yield Buffer.concat([end, sha.update(end).digest()]);
}

/** The revision in the last TRAILER_BYTES of a file. Undefined if the file has no label. */
export function labelledRevision(trailer: Buffer): number | undefined {
  const hasLabel = trailer.length === TRAILER_BYTES && trailer.subarray(0, LABEL_MAGIC.length).equals(LABEL_MAGIC);
  return hasLabel ? Number(trailer.readBigUInt64LE(LABEL_MAGIC.length)) : undefined;
}
