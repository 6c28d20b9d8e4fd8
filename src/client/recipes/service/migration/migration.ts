// One worker's turn at the migration of a whole group. [compat:data]
//
// It first ends the old ownerships and removes the cells from the group, and then moves the keys that exist at that time. An old caller that stores a call or a
// send later adds its cell again, so a worker adopts it. The worker rewrites the format key every second, with its progress. That
// keeps the other workers waiting, which only saves work: see mover.ts.

import { type RequestOpInit, SpaceReserve } from '../../../../../proto/gen/rpc.js';
import { FROM_KEY, keyOfName, prefixEnd } from '../../../base/bytes.js';
import { WRITES_PER_TXN_MAX } from '../../../base/limits.js';
import { op, when } from '../../../kv/txn.js';
import type { GroupAccess } from '../../ownership/context.js';
import { commitRepeatable } from '../../shared/commits.js';
import { describeProgress, encodeFormat, type MigrationProgress } from './format.js';
import { Mover } from './mover.js';
import { type OldKey, oldKeysOfGroup } from './old-keys.js';

const PUBLISH_EVERY_MS = 1_000;
const WARN_AFTER_MS = 3_000;
const WARN_EVERY_MS = 10_000;
const REMOVED_PER_TXN = 1_000;

/** The format key has changed, so another worker may have taken over. */
class TurnEnded extends Error {}

export class Migration {
  readonly #access: GroupAccess;
  readonly #signal: AbortSignal;
  readonly #mover: Mover;
  #progress: MigrationProgress;
  /** That of this worker's last write of the format key. */
  #revision: number;
  #publishedMs: number;
  #warnAtMs: number;

  /** The worker has written `progress` to the format key at `revision`. */
  constructor(access: GroupAccess, signal: AbortSignal, progress: MigrationProgress, revision: number) {
    this.#access = access;
    this.#signal = signal;
    this.#mover = new Mover(access, signal, { onMoved: (keys) => this.#advance(keys) });
    this.#progress = progress;
    this.#revision = revision;
    this.#publishedMs = access.connection.environment.nowMs();
    this.#warnAtMs = this.#publishedMs + WARN_AFTER_MS;
  }

  /** Resolves when the format is current, or when the turn has ended. */
  async run(): Promise<void> {
    const { layout } = this.#access;
    try {
      await this.#endOwnerships();
      await this.#removeAll(layout.resources);
      await this.#removeAll(layout.home(''));
      const revision = await this.#publish(encodeFormat(this.#progress));
      await this.#mover.move(this.#pages(), revision);
      await this.#publish(encodeFormat());
    } catch (error) {
      if (!(error instanceof TurnEnded)) throw error;
    }
  }

  async *#pages(): AsyncGenerator<OldKey[]> {
    for await (const page of oldKeysOfGroup(this.#access, this.#mover.send)) {
      await this.#advance(0);
      yield page;
    }
  }

  /** A worker that has left its group can still commit while it has an owner key. The same pass counts the other keys, with the tombstones of an earlier turn. */
  async #endOwnerships(): Promise<void> {
    let total = 0;
    for await (const page of this.#pages()) {
      const owners = page.filter(({ kind }) => kind === 'owner');
      total += page.length - owners.length;
      for (let at = 0; at < owners.length; at += WRITES_PER_TXN_MAX) {
        const deletions = owners.slice(at, at + WRITES_PER_TXN_MAX).map(({ key }) => op.delete(keyOfName(key)));
        await this.#publish(encodeFormat(this.#progress), ...deletions);
      }
    }
    this.#progress = { keys: 0, total };
  }

  /** Deletes the keys under `prefix`, in one pass, so that old callers cannot keep it busy. */
  async #removeAll(prefix: string): Promise<void> {
    const { kv } = this.#access;
    const end = prefixEnd(prefix);
    for (let from: Uint8Array = Buffer.from(prefix), more = true; more;) {
      const page = await this.#mover.send((options) =>
        kv.range(from, end, { ...options, keysOnly: true, limit: REMOVED_PER_TXN }),
      );
      const last = page.kvs.at(-1);
      if (last === undefined) return;
      const next = Buffer.concat([last.key, FROM_KEY]);
      await this.#publish(encodeFormat(this.#progress), op.delete(from, next));
      [from, more] = [next, page.more];
    }
  }

  async #advance(keys: number): Promise<void> {
    const { connection, layout } = this.#access;
    const nowMs = connection.environment.nowMs();
    this.#progress = { ...this.#progress, keys: this.#progress.keys + keys };
    if (nowMs - this.#publishedMs >= PUBLISH_EVERY_MS) await this.#publish(encodeFormat(this.#progress));
    if (nowMs < this.#warnAtMs) return;
    this.#warnAtMs = nowMs + WARN_EVERY_MS;
    const text = `the service ${JSON.stringify(layout.name)} starts when it is upgraded: ${describeProgress(this.#progress)}`;
    process.emitWarning(text, { code: 'HEXKEEP_MIGRATION' });
  }

  /** Writes the format key and runs `ops`, unless the turn has ended. Resolves to the revision. */
  async #publish(value: string, ...ops: RequestOpInit[]): Promise<number> {
    const { connection, layout } = this.#access;
    const key = layout.format;
    const request = {
      compare: [when.modRevision(key, '=', this.#revision)],
      success: [op.put(key, value), ...ops],
      reserve: SpaceReserve.FULL_RESERVE,
    };
    const { succeeded, header } = await this.#mover.send(() => commitRepeatable(connection, request, this.#signal));
    if (!succeeded) throw new TurnEnded();
    this.#revision = header?.revision ?? 0;
    this.#publishedMs = connection.environment.nowMs();
    return this.#revision;
  }
}
