// Maintenance.Snapshot: streams the state of all partitions at a single revision.

import type { ResponseHeader, SnapshotResponseInit } from '../../proto/gen/rpc.js';
import type { SnapshotBlock, SnapshotHead } from '../../proto/gen/snapshot.js';
import { spoolIn } from '../data-directory/spool-folder.js';
import { errors, invariant } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { areClosedRevisionsUsable, withGroupsInUse } from '../placement/routing/router.js';
import { closedIn, newestRevision } from '../txn/read-snapshots.js';
import { clusterVersionOf, reportedBy, VERSION } from '../version.js';
import { cut, type Moment } from './cluster-snapshot.js';
import { copyKeyOf, keyNameOf } from './copy-key.js';
import { encodeEtcdSnapshot } from './etcd/export.js';
import { fileSpool, memorySpool } from './etcd/spool.js';
import { headQuotaOf, headTablesOf } from './head-tables.js';
import { partsOf, type ReadPart } from './partition-sources.js';
import { sealSnapshot } from './sealed-snapshot.js';
import { encodeSnapshot, SnapshotFormat } from './snapshot-file.js';

type Services = Pick<
  NodeServices,
  'clusterId' | 'memberId' | 'router' | 'rerouting' | 'revisions' | 'runtime' | 'config' | 'keys'
>;

/** How long to wait for an up-to-date user table. After that, a member without a leader uses its local copy. */
const USERS_TIMEOUT_MS = 1_000;

const NEEDS_KEY =
  'snapshots of this member are encrypted: only kvctl can read them, and only with this key; --plaintext-copies turns that off';

type Blocks = AsyncGenerator<SnapshotBlock, void, void>;

export interface SnapshotCall {
  readonly header: () => ResponseHeader;
  /** Returns a promise under backpressure; await it before sending more. */
  readonly send: (message: SnapshotResponseInit) => Promise<void> | undefined;
  readonly cancelled: () => boolean;
  /** The client has asked for plaintext, or encrypts the file with a key of its own. */
  readonly plaintext?: boolean | undefined;
}

export class SnapshotService {
  readonly #services: Services;
  readonly #readPart: ReadPart;
  #announcedKey = '';

  constructor(services: Services, readPart: ReadPart = partsOf(services)) {
    this.#services = services;
    this.#readPart = readPart;
  }

  /**
   * Resolves when the snapshot has been sent or the call is cancelled. Rejects with RpcError. `remainingBytes` is an
   * estimate, but it is 0 in the last message and only there.
   */
  async serve({ header, send, cancelled, plaintext }: SnapshotCall): Promise<void> {
    const version = clusterVersionOf(reportedBy(this.#services.config));
    const estimate = this.#services.router.groups.reduce((sum, { store }) => sum + store.sizeBytes, 0);
    let sent = 0;
    let head: SnapshotHead | undefined;
    const message = (blob: Uint8Array, last: boolean): SnapshotResponseInit => {
      sent += blob.length;
      const remainingBytes = last ? 0 : Math.max(1, estimate - sent);
      return { header: header(), remainingBytes, blob, version, unconfirmed: last && head?.unconfirmed === true };
    };
    const { users, routing } = this.#services.router.system.store;
    await this.#services.router.system.readIndex(USERS_TIMEOUT_MS).catch(() => 0);
    // The format number is sent before the revision is chosen, so it may miss the first user. Every release reads the
    // users of a file whatever its number.
    const format = users.revision > 1 ? SnapshotFormat.withUsers : SnapshotFormat.plain;
    const blocks = this.#blocks((found) => {
      head = found;
    });
    const plain =
      this.#services.config.snapshotFormat === 'etcd'
        ? this.#encodeForEtcd(blocks, cancelled)
        : encodeSnapshot(blocks, routing.table.hasMoved ? SnapshotFormat.withMovedKeys : format);
    const key = plaintext === true ? undefined : copyKeyOf(this.#services);
    const file = key === undefined ? plain : this.#seal(plain, key, () => head?.revision ?? 0);
    try {
      // Send the file header before waiting for the partitions' data, because clients time out on a silent server.
      const first = await file.next();
      if (first.done !== true) await send(message(first.value, false));
      for (let piece = await file.next(); piece.done !== true && !cancelled();) {
        const next = await file.next();
        await send(message(piece.value, next.done === true));
        piece = next;
      }
    } finally {
      await file.return(undefined);
    }
  }

  /** etcd's clients cannot be told that their file needs a key, so the log says it once for each key. */
  #seal(file: AsyncIterable<Uint8Array>, secret: Uint8Array, revision: () => number): AsyncGenerator<Uint8Array> {
    const { logger, random } = this.#services.runtime;
    const key = keyNameOf(secret);
    if (key !== this.#announcedKey) logger.warn({ key }, NEEDS_KEY);
    this.#announcedKey = key;
    return sealSnapshot(file, secret, random, revision);
  }

  /** The file is built on disk before it is sent, so building must stop when the client has gone. */
  #encodeForEtcd(blocks: Blocks, cancelled: () => boolean): AsyncGenerator<Uint8Array> {
    const { logger, disk } = this.#services.runtime;
    const folder = spoolIn(this.#services.config.dataDir);
    async function* untilCancelled(): Blocks {
      for await (const block of blocks) {
        yield block;
        if (cancelled()) return;
      }
    }
    return encodeEtcdSnapshot(untilCancelled(), {
      openSpool: async () => {
        const file = await disk.temporaryFile?.(folder, "a snapshot in etcd's format");
        return file === undefined ? memorySpool() : fileSpool(file);
      },
      onSummary: ({ losses }) => {
        if (losses.length > 0) logger.warn({ losses }, 'etcd cannot restore everything in this snapshot; Hexkeep can');
      },
    });
  }

  async *#blocks(onHead: (head: SnapshotHead) => void): Blocks {
    const { clusterId, memberId, router, runtime } = this.#services;
    const { blocks, first, unconfirmed } = await this.#begin();
    const grows = router.routes.view.table.leaseHomes > 0;
    const head = { ...(first.head as SnapshotHead), clusterId, memberId, partitions: router.groups.length, grows };
    onHead({ ...head, unconfirmed });
    runtime.logger.info({ revision: head.revision, unconfirmed }, 'sending a snapshot to a client');
    try {
      // The users must not be older than the keys, or a restore would expose keys that were never readable.
      if (!unconfirmed) await router.system.readIndex(USERS_TIMEOUT_MS).catch(() => 0);
      const tables = headTablesOf(router.system.store, router.groups.length, router.routes.view.table);
      const quotaBytes = headQuotaOf(router.system.store);
      const timeMs = Math.floor(runtime.clock.wallMs());
      yield { ...first, head: { ...head, ...tables, quotaBytes, serverVersion: VERSION, unconfirmed, timeMs } };
      yield* blocks;
    } finally {
      await blocks.return();
    }
  }

  /**
   * Starts reading all partitions at one revision. As in etcd, a member without a quorum serves its local data, which
   * may be all that is left of the cluster, provided that it has a replica of every partition in use. That snapshot is
   * also consistent: it is taken at the newest revision that the member has completely.
   */
  async #begin(): Promise<{ blocks: Blocks; first: SnapshotBlock; unconfirmed: boolean }> {
    const { revisions, router } = this.#services;
    const of = (groups: readonly GroupHandle[], revision: number): Moment => ({
      revision,
      partitions: groups.map(({ id }) => id),
    });
    const newest = () =>
      withGroupsInUse(this.#services, async (groups) => of(groups, await newestRevision(groups, revisions)));
    try {
      return { ...(await this.#cut(newest)), unconfirmed: false };
    } catch (error) {
      const groups = router.inUse;
      if (!isLeaderless(error) || !groups.every(({ isHere }) => isHere)) throw error;
      if (!areClosedRevisionsUsable(router.routes, groups)) throw error;
      return { ...(await this.#cut(async () => of(groups, closedIn(groups)))), unconfirmed: true };
    }
  }

  async #cut(newest: () => Promise<Moment>): Promise<{ blocks: Blocks; first: SnapshotBlock }> {
    const blocks = cut({ readPart: this.#readPart, newest });
    const first = await blocks.next();
    invariant(first.done !== true, 'the snapshot has no header block');
    return { blocks, first: first.value };
  }
}

/** Whether the error means that no leader responded within the request timeout. */
const isLeaderless = (error: unknown): boolean => errors.timeout.is(error) || errors.noLeader.is(error);
