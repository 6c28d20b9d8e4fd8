// Writes a Hexkeep snapshot in etcd's format (docs/design/recovery.md).

import { createHash } from 'node:crypto';
import { EventType, KeyValue } from '../../../proto/gen/kv.js';
import { type SnapshotBlock, type SnapshotChange, SnapshotHead, SnapshotLease } from '../../../proto/gen/snapshot.js';
import { Role, type UserTable } from '../../../proto/gen/users.js';
import { EMPTY } from '../../../proto/wire.js';
import { toName } from '../../bytes.js';
import { invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import { compactionCovering } from '../../mvcc/tables/abandoned-revisions.js';
import { SHA256_BYTES } from './bolt-format.js';
import { BOLT_START, BoltWriter } from './bolt-writer.js';
import { revisionOf, withoutCompacted, withoutMoves } from './export-history.js';
import { losesPassword, lossesOf } from './export-losses.js';
import {
  Bucket,
  encodeLease,
  encodeRevision,
  encodeUser,
  HEAD_KEY,
  leaseKey,
  plainLease,
  putNumber,
} from './schema.js';
import type { ExportSpool } from './spool.js';

/** Matches no password. With an empty hash the user would count as one who may never get a password. */
const NO_MATCH = '!';

export interface ExportSummary {
  readonly revision: number;
  /** Every version and deletion. */
  readonly changes: number;
  readonly leases: number;
  readonly bytes: number;
  /** What etcd will not have. Hexkeep restores the file without these losses. */
  readonly losses: readonly string[];
}

export interface ExportOptions {
  readonly openSpool: () => Promise<ExportSpool>;
  /** Called when all blocks have been read, before the bulk of the file is yielded. */
  readonly onSummary?: (summary: ExportSummary) => void;
}

/**
 * Yields the file in chunks. Its first pages say how many pages follow, so the rest waits in a spool until all blocks
 * have been read. Only a few constant bytes are yielded before that.
 */
export async function* encodeEtcdSnapshot(
  blocks: AsyncIterable<SnapshotBlock>,
  { openSpool, onSummary }: ExportOptions,
): AsyncGenerator<Uint8Array> {
  yield BOLT_START;
  const spool = await openSpool();
  const iterator = blocks[Symbol.asyncIterator]();
  try {
    const { meta, summary } = await new Exporter(spool, openSpool).run(iterator);
    onSummary?.(summary);
    const sha = createHash('sha256').update(meta);
    yield meta.subarray(BOLT_START.length);
    for await (const pages of spool.blocks()) {
      sha.update(pages);
      for (let at = 0; at < pages.length; at += limits.snapshotChunkBytes) {
        yield pages.subarray(at, at + limits.snapshotChunkBytes);
      }
    }
    yield sha.digest();
  } finally {
    await spool.close().finally(() => iterator.return?.());
  }
}

class Exporter {
  readonly #db = new BoltWriter(Object.values(Bucket));
  readonly #spool: ExportSpool;
  readonly #openSpool: () => Promise<ExportSpool>;
  readonly #leases = new Map<bigint, SnapshotLease>();
  /** By key name, the lease of each key whose lease ended while the snapshot was taken. */
  readonly #orphans = new Map<string, bigint>();
  #revision = 0;
  #sub = 0;
  #changes = 0;
  #spooledBytes = 0;

  constructor(spool: ExportSpool, openSpool: () => Promise<ExportSpool>) {
    this.#spool = spool;
    this.#openSpool = openSpool;
  }

  async run(blocks: AsyncIterator<SnapshotBlock>): Promise<{ meta: Buffer; summary: ExportSummary }> {
    const first = await blocks.next();
    const head = first.done === true ? undefined : first.value.head;
    invariant(head !== undefined, 'the snapshot has no header block');
    const history = withoutMoves(this.#changesOf(blocks), head.compactRevision);
    for await (const changes of withoutCompacted(history, head, this.#openSpool)) {
      for (const change of changes) this.#putChange(change);
      if (this.#db.pendingBytes >= limits.snapshotChunkBytes) await this.#flush();
    }
    this.#putRevisions(head);
    this.#putUsers(head.users);
    // etcd would keep those keys forever if their leases were missing.
    for (const id of this.#orphans.values()) this.#leases.set(id, { ...plainLease(id, 1), ending: true });
    const leases = [...this.#leases.values()];
    await this.#putLeasesAndHead(leases, head);
    const meta = this.#db.finish();
    await this.#flush();
    const bytes = meta.length + this.#spooledBytes + SHA256_BYTES;
    const losses = lossesOf(head, leases, bytes);
    return { meta, summary: { revision: head.revision, changes: this.#changes, leases: leases.length, bytes, losses } };
  }

  async *#changesOf(blocks: AsyncIterator<SnapshotBlock>): AsyncGenerator<readonly SnapshotChange[]> {
    for (let next = await blocks.next(); next.done !== true; next = await blocks.next()) {
      for (const lease of next.value.leases) this.#leases.set(lease.ID, lease);
      yield next.value.events;
    }
  }

  async #flush(): Promise<void> {
    this.#spooledBytes += this.#db.pendingBytes;
    await this.#spool.add(this.#db.take());
  }

  /** A key that is known only by its arrival in a partition is stored at that revision, with its own mod revision. */
  #putChange(change: SnapshotChange): void {
    const { kv } = change;
    invariant(kv !== undefined, 'a change has no key');
    const revision = revisionOf(change);
    this.#sub = revision === this.#revision ? this.#sub + 1 : 0;
    this.#revision = revision;
    this.#changes++;
    const isDeletion = change.type === EventType.DELETE;
    const value = KeyValue.encode(isDeletion ? { key: kv.key } : kv);
    this.#db.put(Bucket.key, encodeRevision(revision, this.#sub, isDeletion), value);
    if (!isDeletion && kv.lease !== 0n && !this.#leases.has(kv.lease)) this.#orphans.set(toName(kv.key), kv.lease);
    else if (this.#orphans.size > 0) this.#orphans.delete(toName(kv.key));
  }

  #putRevisions({ revision, abandoned, compactRevision: ownCompaction }: SnapshotHead): void {
    // etcd can refuse abandoned revisions only with all older ones. Their changes stay in the file, for Hexkeep.
    const compactRevision = compactionCovering(abandoned, ownCompaction);
    // etcd takes its revision from the last entry. An empty one raises it, as etcd's own --bump-revision does.
    if (revision > Math.max(1, this.#revision)) this.#db.put(Bucket.key, encodeRevision(revision), EMPTY);
    if (compactRevision <= 0) return;
    for (const name of ['finishedCompactRev', 'scheduledCompactRev']) {
      this.#db.put(Bucket.meta, Buffer.from(name), encodeRevision(compactRevision));
    }
  }

  #putUsers(table: UserTable | undefined): void {
    if (table === undefined) return;
    this.#db.put(Bucket.auth, Buffer.from('authEnabled'), Buffer.of(table.enabled ? 1 : 0));
    this.#db.put(Bucket.auth, Buffer.from('authRevision'), putNumber(Buffer.alloc(8), table.revision));
    for (const [key, user] of sorted(table.users, ({ name }) => Buffer.from(name))) {
      this.#db.put(Bucket.users, key, encodeUser(losesPassword(user) ? { ...user, password: NO_MATCH } : user));
    }
    for (const [key, role] of sorted(table.roles, ({ name }) => Buffer.from(name))) {
      this.#db.put(Bucket.roles, key, Role.encode(role));
    }
  }

  async #putLeasesAndHead(leases: readonly SnapshotLease[], head: SnapshotHead): Promise<void> {
    const own: [Buffer, Uint8Array][] = [[HEAD_KEY, SnapshotHead.encode(head)]];
    for (const [key, lease] of sorted(leases, ({ ID }) => leaseKey(ID))) {
      const { ID, ttl, ttlMs, ending, owner } = lease;
      this.#db.put(Bucket.lease, key, encodeLease(ID, ending ? 1 : Math.max(1, ttl)));
      if (ending || owner !== '' || ttlMs > 0) own.push([key, SnapshotLease.encode(lease)]);
      if (this.#db.pendingBytes >= limits.snapshotChunkBytes) await this.#flush();
    }
    for (const [key, [, value]] of sorted(own, ([name]) => name)) this.#db.put(Bucket.hexkeep, key, value);
  }
}

const sorted = <T>(items: readonly T[], keyOf: (item: T) => Buffer): (readonly [Buffer, T])[] =>
  items.map((item) => [keyOf(item), item] as const).sort(([a], [b]) => a.compare(b));
