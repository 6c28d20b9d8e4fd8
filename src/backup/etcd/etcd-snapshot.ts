// Reads a snapshot or a database (member/snap/db) of etcd as the blocks of a Hexkeep snapshot.

import { createHash } from 'node:crypto';
import { EventType, KeyValue } from '../../../proto/gen/kv.js';
import { type SnapshotBlock, type SnapshotChange, SnapshotHead, SnapshotLease } from '../../../proto/gen/snapshot.js';
import { Role, UserTable } from '../../../proto/gen/users.js';
import { toName } from '../../bytes.js';
import { ConfigError } from '../../errors.js';
import { limits } from '../../limits.js';
import { SUB_BY_KEY } from '../../mvcc/state-machine-types.js';
import type { SnapshotSource } from '../snapshot-source.js';
import { type BoltPair, SHA256_BYTES } from './bolt-format.js';
import { BoltReader, damaged, type ReadableFile } from './bolt-reader.js';
import { Bucket, decodeLease, decodeRevision, decodeUser, HEAD_KEY, readNumber } from './schema.js';

/** The newest storage version whose schema is known: 3.7. */
const MINOR_VERSION_MAX = 7;
const READ_BYTES = 1024 * 1024;

export interface EtcdSnapshotOptions {
  /** Accepts a file without a checksum, such as member/snap/db. A checksum that is present must still match. */
  readonly skipHashCheck?: boolean;
  readonly warn?: (message: string) => void;
}

/** Compares the SHA-256 of the database with the one that follows a snapshot. */
async function verifyChecksum(file: ReadableFile, isRequired: boolean): Promise<void> {
  // etcd's rule: a database is a multiple of 512 bytes.
  const hasChecksum = file.size % 512 === SHA256_BYTES;
  if (!hasChecksum && file.size % 512 !== 0) throw damaged(file, file.size, 'the file is truncated');
  if (!hasChecksum && isRequired) {
    throw new ConfigError(
      `${file.path}: snapshot missing hash but --skip-hash-check=false; add the flag if it is the member/snap/db of a stopped etcd`,
    );
  }
  if (!hasChecksum) return;
  const size = file.size - SHA256_BYTES;
  const sha = createHash('sha256');
  for (let at = 0; at < size; at += READ_BYTES) sha.update(await file.read(at, Math.min(READ_BYTES, size - at)));
  if (!sha.digest().equals(await file.read(size, SHA256_BYTES))) {
    throw damaged(file, size, 'the SHA-256 checksum does not match');
  }
}

/** What must be known about the whole history before its first change is yielded. */
interface Survey {
  lastRevision: number;
  /** By key name, the newest change of each key whose lease does not exist. Changes are numbered in file order. */
  readonly orphans: Map<string, number>;
  /** By key name, the newest change among those that an unfinished compaction covers. */
  readonly kept: Map<string, number>;
}

export class EtcdSnapshot implements SnapshotSource {
  readonly #file: ReadableFile;
  readonly #options: EtcdSnapshotOptions;

  constructor(file: ReadableFile, options: EtcdSnapshotOptions = {}) {
    this.#file = file;
    this.#options = options;
  }

  /** Checks the whole file before it yields the head. Throws CorruptionError or ConfigError. */
  async *blocks(): AsyncGenerator<SnapshotBlock, void, void> {
    const db = await BoltReader.open(this.#file);
    await verifyChecksum(this.#file, this.#options.skipHashCheck !== true);
    const compactions = await this.#compactions(db);
    const own = await this.#ownRecords(db);
    // An export may tell etcd a later compaction than the one that has removed history.
    const removed = own.head && Math.max(0, own.head.compactRevision);
    const { finished, compacted } = removed === undefined ? compactions : { finished: removed, compacted: removed };
    const leases = await this.#leases(db, own.leases);
    const survey = await this.#survey(db, leases, finished, compacted);
    const head: SnapshotHead = {
      ...(own.head ?? { ...SnapshotHead.empty(), partitions: 1, grows: true, users: await this.#users(db) }),
      revision: Math.max(1, survey.lastRevision, compacted),
      compactRevision: own.head?.compactRevision ?? (compacted || -1),
      removedRevision: compacted,
    };
    if (survey.orphans.size > 0) {
      this.#options.warn?.(
        `${survey.orphans.size} keys have a lease that does not exist; as in etcd, they never expire`,
      );
    }
    yield { head, leases: [], events: [] };
    const all = [...leases.values()];
    for (let at = 0; at < all.length; at += limits.snapshotBlockRecords) {
      yield { head: undefined, leases: all.slice(at, at + limits.snapshotBlockRecords), events: [] };
    }
    yield* this.#history(db, survey, compacted);
  }

  /** Reads only the users and roles that etcd itself uses; undefined if there have never been any. */
  async users(): Promise<UserTable | undefined> {
    const db = await BoltReader.open(this.#file);
    await verifyChecksum(this.#file, this.#options.skipHashCheck !== true);
    return this.#users(db);
  }

  #decode<T>(bucket: string, decode: () => T): T {
    try {
      return decode();
    } catch (error) {
      throw damaged(this.#file, -1, `a record in the bucket "${bucket}" is damaged (${(error as Error).message})`);
    }
  }

  /** Also checks that the database is etcd's, and of a known version. */
  async #compactions(db: BoltReader): Promise<{ finished: number; compacted: number }> {
    const { path } = this.#file;
    if (![Bucket.key, Bucket.meta].every((name) => db.bucketNames.includes(name))) {
      throw new ConfigError(`${path} is a bbolt database, but not one of etcd`);
    }
    const meta = byName(await db.entries(Bucket.meta));
    const version = meta.get('storageVersion')?.toString('latin1') ?? '3.4.0';
    const minor = /^3\.(\d{1,3})\.\d{1,3}$/.exec(version)?.[1];
    if (minor === undefined || Number(minor) > MINOR_VERSION_MAX) {
      const shown = version.slice(0, 20).replace(/[^\w.-]/g, '?');
      throw new ConfigError(
        `${path} has etcd's storage version ${shown}, this version reads 3.4 to 3.${MINOR_VERSION_MAX}`,
      );
    }
    const [finished = 0, scheduled = 0] = ['finishedCompactRev', 'scheduledCompactRev'].map((name) => {
      const value = meta.get(name);
      return value && this.#decode(Bucket.meta, () => decodeRevision(value).main);
    });
    return { finished, compacted: Math.max(finished, scheduled) };
  }

  /** Reads what Hexkeep adds to its exports. etcd does not update those records, so they are stale once it has run. */
  async #ownRecords(db: BoltReader): Promise<{ head?: SnapshotHead; leases: SnapshotLease[] }> {
    const own: { head?: SnapshotHead; leases: SnapshotLease[] } = { leases: [] };
    if ((await db.entries(Bucket.members)).length + (await db.entries(Bucket.cluster)).length > 0) return own;
    for (const [key, value] of await db.entries(Bucket.hexkeep)) {
      if (key.equals(HEAD_KEY)) own.head = this.#decode(Bucket.hexkeep, () => SnapshotHead.decode(value));
      else own.leases.push(this.#decode(Bucket.hexkeep, () => SnapshotLease.decode(value)));
    }
    return own;
  }

  /** Returns the leases in the order of their unsigned IDs. */
  async #leases(db: BoltReader, own: readonly SnapshotLease[]): Promise<Map<bigint, SnapshotLease>> {
    const leases = new Map<bigint, SnapshotLease>();
    for await (const entries of db.leaves(Bucket.lease)) {
      for (const [key, value] of entries) {
        const lease = this.#decode(Bucket.lease, () => decodeLease(value));
        if (key.length !== 8 || key.readBigInt64BE() !== lease.ID) {
          throw damaged(this.#file, -1, 'a lease is stored under another ID');
        }
        leases.set(lease.ID, { ...lease, ttl: Math.min(Math.max(1, lease.ttl), limits.leaseTtlSecondsMax) });
      }
    }
    for (const lease of own) if (leases.has(lease.ID)) leases.set(lease.ID, lease);
    return leases;
  }

  async #users(db: BoltReader): Promise<UserTable | undefined> {
    const auth = byName(await db.entries(Bucket.auth));
    const users = (await db.entries(Bucket.users)).map(([, user]) =>
      this.#decode(Bucket.users, () => decodeUser(user)),
    );
    const roles = (await db.entries(Bucket.roles)).map(([, role]) =>
      this.#decode(Bucket.roles, () => Role.decode(role)),
    );
    const stored = auth.get('authRevision');
    const revision = stored === undefined ? 1 : this.#decode(Bucket.auth, () => readNumber(stored));
    const enabled = auth.get('authEnabled')?.[0] === 1;
    if (!enabled && revision <= 1 && users.length + roles.length === 0) return undefined;
    // Revision 1 means that the table has never changed.
    const since = Math.max(2, revision);
    // etcd does not record when a password was set. On a standby, any change thus invalidates all tokens.
    return { ...UserTable.empty(), revision: since, enabled, users: users.map((user) => ({ ...user, since })), roles };
  }

  /** `kv` is undefined for the empty entry that etcd's `--bump-revision` leaves. */
  #change([key, value]: BoltPair): { revision: number; change: SnapshotChange } {
    return this.#decode(Bucket.key, () => {
      const { main, sub, isTombstone } = decodeRevision(key);
      const kv = KeyValue.decode(value);
      const type = isTombstone ? EventType.DELETE : EventType.PUT;
      if (kv.key.length === 0) return { revision: main, change: { type, kv: undefined, sub, came: 0 } };
      const isPut = kv.createRevision > 0 && kv.createRevision <= kv.modRevision;
      const hasVersion = kv.version > 0 && Number.isSafeInteger(kv.version);
      if (main === 0 || sub >= SUB_BY_KEY || !(isTombstone || (isPut && hasVersion))) {
        throw new RangeError(`the change at revision ${main} is inconsistent`);
      }
      const stored = isTombstone ? { ...KeyValue.empty(), key: kv.key, modRevision: main } : kv;
      // Only an export has another mod revision: that of a key which moved between partitions, or was reloaded.
      return { revision: main, change: { type, kv: stored, sub, came: stored.modRevision !== main ? main : 0 } };
    });
  }

  async #survey(
    db: BoltReader,
    leases: ReadonlyMap<bigint, unknown>,
    finished: number,
    compacted: number,
  ): Promise<Survey> {
    const survey: Survey = { lastRevision: 0, orphans: new Map(), kept: new Map() };
    let number = 0;
    for await (const entries of db.leaves(Bucket.key)) {
      for (const entry of entries) {
        const { revision, change } = this.#change(entry);
        const { kv } = change;
        survey.lastRevision = revision;
        number++;
        if (kv === undefined) continue;
        if (change.came > 0 && Math.max(change.came, kv.modRevision) > compacted)
          throw damaged(this.#file, -1, `the change at revision ${revision} is inconsistent`);
        if (revision > finished && revision <= compacted) survey.kept.set(toName(kv.key), number);
        if (kv.lease !== 0n && !leases.has(kv.lease)) survey.orphans.set(toName(kv.key), number);
        else if (survey.orphans.size > 0) survey.orphans.delete(toName(kv.key));
      }
    }
    return survey;
  }

  /** Completes an unfinished compaction, as etcd does when it starts. */
  async *#history(
    db: BoltReader,
    { orphans, kept }: Survey,
    compacted: number,
  ): AsyncGenerator<SnapshotBlock, void, void> {
    let events: SnapshotChange[] = [];
    let [number, bytes, blockStart] = [0, 0, 0];
    for await (const entries of db.leaves(Bucket.key)) {
      for (const entry of entries) {
        const { revision, change } = this.#change(entry);
        const { kv, type } = change;
        number++;
        bytes += entry[0].length + entry[1].length;
        if (kv === undefined) continue;
        if (
          revision < compacted &&
          (type === EventType.DELETE || (kept.size > 0 && (kept.get(toName(kv.key)) ?? number) !== number))
        )
          continue;
        // A restore would treat the missing lease as expired, and delete the key.
        if (kv.lease !== 0n && orphans.size > 0 && orphans.get(toName(kv.key)) === number) kv.lease = 0n;
        events.push(change);
        if (events.length < limits.snapshotBlockRecords && bytes - blockStart < limits.snapshotChunkBytes) continue;
        yield { head: undefined, leases: [], events };
        events = [];
        blockStart = bytes;
      }
    }
    if (events.length > 0) yield { head: undefined, leases: [], events };
  }
}

const byName = (entries: readonly BoltPair[]): Map<string, Buffer> =>
  new Map(entries.map(([key, value]) => [key.toString('latin1'), value]));
