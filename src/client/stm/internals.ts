// The inside of a `StmAttempt`: its read set, its write set and its commit, and the way in which the library reaches them.

import { type CompareInit, MaintenanceService } from '../../../proto/gen/rpc.js';
import { check, type Kind } from '../base/arguments.js';
import { withCallerStack } from '../base/caller-stack.js';
import { warnOnce } from '../base/warnings.js';
import type { Connection } from '../connection/connection.js';
import { resolveGuard } from '../connection/guard.js';
import { rootOf } from '../connection/namespace.js';
import type { CallOptions } from '../connection/options.js';
import type { Kv } from '../kv/kv.js';
import { Committer, committedOrThrow } from './commit.js';
import { CommitSequence } from './compat/early-commit.js';
import { MisuseDetector } from './misuse.js';
import { ReadSet } from './read-set.js';
import { type Included, type Write, WriteSet } from './write-set.js';
import type { AttemptHooks, Footprint } from './writes-beside.js';

export class AttemptInternals {
  readonly kv: Kv;
  /** The timeout and the signal of its requests. */
  readonly options: CallOptions;
  readonly guards: readonly CompareInit[];
  readonly reads: ReadSet;
  readonly writes: WriteSet;
  readonly misuse: MisuseDetector;
  readonly committer: Committer;
  readonly commits: CommitSequence;
  /** Adds a send to the writes. Only the attempt of a service's method has it. */
  sendToCell: ((group: string, cell: string, method: string, input: unknown) => void) | undefined;
  #connection: Connection | undefined;

  /** An attempt that is nested in `outer` shares its read set, and sees its writes. */
  constructor(kv: Kv, options: CallOptions, guards: readonly CompareInit[], outer: AttemptInternals | undefined) {
    this.kv = kv;
    this.options = options;
    this.guards = guards.map(resolveGuard);
    this.reads = outer?.reads ?? new ReadSet(kv);
    this.writes = new WriteSet(outer?.writes);
    this.misuse = new MisuseDetector(this.reads, this.writes);
    this.committer = new Committer(this);
    this.commits = new CommitSequence(this.committer);
  }

  /** Undefined until its function starts, and so in an attempt that a program has constructed itself. */
  get connection(): Connection | undefined {
    return this.#connection;
  }

  get footprint(): Footprint {
    return { revision: this.reads.revision, reads: this.reads.entries, writes: this.writes.latest };
  }

  /** A put or a deletion of the program. */
  write(name: string, write: Write): void {
    this.misuse.onWrite(name);
    this.writes.set(name, write);
  }

  /** Runs the attempt's function, without a commit. */
  async act<T>(connection: Connection, action: () => Promise<T> | T): Promise<T> {
    const { misuse } = this;
    this.#connection = connection;
    misuse.phase = 'running';
    try {
      const result = await action();
      if (misuse.mayHaveReaders) await misuse.refuseLateWrites(connection.environment);
      return result;
    } finally {
      misuse.phase = 'ended';
    }
  }

  /** Runs the attempt's function and commits. Resolves to undefined after a conflict. No commit is in flight afterwards. */
  async run<T>(
    connection: Connection,
    action: () => Promise<T> | T,
    hooks?: AttemptHooks,
  ): Promise<{ readonly result: T } | undefined> {
    const { commits } = this;
    this.committer.hooks = hooks;
    this.reads.onSnapshot = () => hooks?.onSnapshot();
    let result: T;
    try {
      result = await this.act(connection, action);
    } catch (error) {
      await commits.last?.catch(() => {});
      throw error;
    }
    // The function's own commit decides, even if the function has ignored its outcome.
    if (commits.last !== undefined && !committedOrThrow(await commits.last)) return undefined;
    try {
      return committedOrThrow(await commits.commitFinally()) ? { result } : undefined;
    } catch (error) {
      throw withCallerStack(error);
    }
  }
}

/** Registered globally, because a program may load both the ES module and the CommonJS build. */
export const INTERNALS = Symbol.for('hexkeep.attemptInternals');

/** A `StmAttempt`, as far as this file needs to know it. */
interface Attempt {
  include(part: Included): void;
}

/** What a recipe may be given as an attempt. */
interface AnyAttempt extends Attempt {
  readonly [INTERNALS]?: AttemptInternals;
  /** Only in an attempt of release 0.5.0, to which recipes can still add their parts. */
  readonly connection?: Connection;
}

/** The result may belong to another copy of the library, so call its methods, and do not test its class. */
export function internalsOf(attempt: Attempt): AttemptInternals {
  const internals = (attempt as AnyAttempt)[INTERNALS];
  if (internals !== undefined) return internals;
  throw new TypeError('the attempt belongs to another release of the library: use one release for both');
}

const stmAttempt: Kind = {
  takes: 'the attempt that atomically passes to its function',
  accepts: (value) => typeof (value as { include?: unknown } | null)?.include === 'function',
};

/**
 * Throws TypeError if `attempt` commits to another cluster than that of a recipe, where no worker would look for its job or
 * message. Any namespace will do, because recipes use absolute keys.
 */
export function checkAttempt(attempt: Attempt, connection: Connection): void {
  check('attempt', attempt, stmAttempt);
  const given = attempt as AnyAttempt;
  const own = (given[INTERNALS] ?? given).connection;
  if (own === undefined || rootOf(own) === rootOf(connection)) return;
  const ownCluster = own.binding?.clusterId;
  const recipeCluster = connection.binding?.clusterId;
  if (ownCluster === undefined || recipeCluster === undefined)
    warnOnce('HEXKEEP_OTHER_CLIENT', 'the attempt belongs to another client: both must use the same cluster');
  else if (ownCluster !== recipeCluster) {
    // An idle client may not have noticed yet that its cluster was replaced. Any response tells it.
    for (const one of [own, connection]) one.unary(MaintenanceService.status, {}, 'read').catch(() => {});
    throw new TypeError('the attempt belongs to another cluster: call atomically with the client of the recipe');
  }
}
