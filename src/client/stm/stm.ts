// Software transactional memory: an attempt reads and writes keys, and its commit verifies that nothing it read has changed.

import type { CompareInit } from '../../../proto/gen/rpc.js';
import {
  callback,
  check,
  checkOption,
  checkOptions,
  flag,
  id,
  protective,
  record,
  trailingOptions,
} from '../base/arguments.js';
import { type Bytes, nameOf, toBytes } from '../base/bytes.js';
import { type CallOptions, callOptions } from '../connection/options.js';
import { guardKind } from '../kv/conditions.js';
import type { Kv } from '../kv/kv.js';
import { AttemptInternals, INTERNALS, type OuterAttempt } from './internals.js';
import type { StmPart } from './write-set.js';

export { checkAttempt } from './internals.js';
export type { StmPart } from './write-set.js';

/** `timeoutMs` applies to each request of an attempt. Use `signal` to limit the whole transaction. */
export interface StmOptions extends CallOptions {
  /** The transaction fails with ABORTED after this many conflicts. Default: 100. */
  readonly attemptsMax?: number;
  /**
   * Comparisons that must hold at the commit, usually `lock.guard()`. If one does not, nothing is written and the transaction
   * fails with FAILED_PRECONDITION.
   */
  readonly guard?: CompareInit | readonly CompareInit[];
}

export const putOptions = { lease: protective(id), keepLease: flag };

/** Throws TypeError for an invalid part, or one whose guard is given but void. */
function checkedPart(part: StmPart): StmPart {
  check('the part', part, record);
  check('part.op', part.op, record);
  checkOption('the onCommit of the part', part.onCommit, callback);
  if ('guard' in part) checkOptions({ guard: part.guard }, { guard: guardKind }, 'part');
  return part;
}

/**
 * The reads and writes of one attempt. Reads may overlap. All of them see the revision of the first response, plus the
 * writes that the attempt made before the read was called.
 *
 * Await all work inside the action. Nothing is committed, and `atomically` rejects with TypeError, if the action leaves a read
 * unawaited, or if a task writes a key that another task has written since it read it. A write after the commit has begun
 * throws TypeError.
 */
export class StmAttempt {
  readonly #internals: AttemptInternals;

  static {
    // For `internalsOf`. Defined in this way, it is not part of the type.
    Object.defineProperty(StmAttempt.prototype, INTERNALS, {
      get(this: StmAttempt): AttemptInternals {
        return this.#internals;
      },
    });
  }

  /** @internal */
  constructor(kv: Kv, options: CallOptions, guards: readonly CompareInit[] = [], outer?: OuterAttempt) {
    this.#internals = new AttemptInternals(kv, options, guards, outer);
  }

  /** The value of a key, or undefined if the key does not exist. */
  get(key: Bytes, options?: CallOptions): Promise<Uint8Array | undefined>;
  get(key: Bytes): Promise<Uint8Array | undefined>;
  get(key: Bytes, ...rest: unknown[]): Promise<Uint8Array | undefined> {
    const internals = this.#internals;
    const read = async () => await internals.read(toBytes(key), trailingOptions<CallOptions>(rest, callOptions));
    return internals.misuse.asRead(read(), Object(rest[0]));
  }

  /**
   * Sets a key's value. Unlike `Kv.put`, it keeps the key's lease, and so the remaining time to live. `lease` attaches
   * another lease, and `keepLease: false` makes the key permanent.
   *
   * Keeping the lease requires permission to read the key.
   */
  put(key: Bytes, value: Bytes, options: { readonly lease?: bigint; readonly keepLease?: boolean } = {}): void {
    const bytes = toBytes(key);
    checkOptions(options, putOptions);
    if (options.lease !== undefined && options.keepLease === true)
      throw new TypeError('options.lease and options.keepLease are mutually exclusive');
    const name = nameOf(bytes);
    const lease = options.lease ?? (options.keepLease === false ? 0n : this.#internals.writes.latest.get(name)?.lease);
    // The caller may reuse its buffers before the commit.
    this.#internals.write(name, { key: Buffer.from(bytes), value: Buffer.from(toBytes(value, 'value')), lease });
  }

  delete(key: Bytes): void;
  delete(key: Bytes, ...rest: unknown[]): void {
    const bytes = toBytes(key);
    trailingOptions(rest, {});
    this.#internals.write(nameOf(bytes), { key: Buffer.from(bytes), value: undefined, lease: 0n });
  }

  /**
   * Adds an operation to the commit. `part` is called just before the commit, with the options for its requests. The
   * attempt's reads do not see what the operation writes. Throws TypeError once the commit has begun.
   */
  include(part: (options: CallOptions) => StmPart | Promise<StmPart>): void {
    check('part', part, callback);
    const { writes, misuse } = this.#internals;
    misuse.onInclude();
    // The check belongs to the part, so that it fails only its own call of those that share a commit.
    writes.include(async (options) => checkedPart(await part(options)));
  }
}
