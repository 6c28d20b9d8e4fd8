// The layout of a bbolt database, as written on a little-endian machine (docs/design/recovery.md).
//
//    page header      id u64, flags u16, count u16, overflow u32 (the number of further pages that belong to it)
//    meta             magic u32, version u32, page size u32, flags u32, root page u64, root sequence u64,
//                     freelist page u64, page count u64, transaction ID u64, checksum u64
//    branch element   position u32, key size u32, child page u64
//    leaf element     flags u32, position u32, key size u32, value size u32
//    bucket value     root page u64, sequence u64; if the root page is 0, an inline leaf page follows
//
// An element's position counts from the start of the element. A value follows its key.

export const BOLT_MAGIC = 0xed0cdaed;
export const BOLT_VERSION = 2;
export const HEADER_BYTES = 16;
export const ELEMENT_BYTES = 16;
export const BUCKET_BYTES = 16;
export const PageFlag = { branch: 0x01, leaf: 0x02, meta: 0x04 } as const;
/** Marks a leaf element whose value is a bucket. */
export const BUCKET_FLAG = 0x01;
/** Offsets of the meta fields in their page. */
export const MetaAt = {
  magic: 16,
  version: 20,
  pageBytes: 24,
  root: 32,
  freelist: 48,
  pages: 56,
  transaction: 64,
  checksum: 72,
  end: 80,
} as const;
/** A snapshot is a database followed by its SHA-256. */
export const SHA256_BYTES = 32;

export type BoltPair = readonly [key: Buffer, value: Buffer];

/** The 64-bit FNV-1a hash of the meta fields before the checksum. */
export function metaChecksum(page: Buffer): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of page.subarray(MetaAt.magic, MetaAt.checksum)) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  }
  return hash;
}

/** Whether a file that starts with these bytes is a bbolt database. */
export const isBolt = (start: Buffer): boolean =>
  start.length >= MetaAt.version && start.readUInt32LE(MetaAt.magic) === BOLT_MAGIC;
