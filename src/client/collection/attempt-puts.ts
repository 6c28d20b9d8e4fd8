// The puts of an attempt whose bytes are not known at once: the validator is asynchronous, or the value that they replace is unread.

import { keyOfName, nameOf } from '../base/bytes.js';
import { TXN_OPERATIONS_MAX } from '../base/limits.js';
import { when } from '../kv/txn.js';
import { type AttemptInternals, internalsOf } from '../stm/internals.js';
import { isDenied } from '../stm/misuse.js';
import { ONE_KEY } from '../stm/read-set.js';
import type { StmAttempt } from '../stm/stm.js';

/** A commit that cannot compare each replaced key compares this many, and a range of each collection for the others. */
const SINGLE_COMPARISONS_MAX = 100;

const TOO_MANY = `the commit would need more than ${TXN_OPERATIONS_MAX} comparisons to keep the unknown fields of the values that it replaces: put fewer values at once, or put with { replace: true }`;

/** The keys of one collection that are not compared singly, and the revision of their earliest read. */
interface Span {
  readonly names: string[];
  revision: number;
}

/** Returns the bytes to store. Only its first call does any work. */
export type Completion = () => Promise<Uint8Array>;

interface Pending {
  /** The attempt's own copy of the provisional bytes. Any later write of the key replaces this object. */
  readonly written: Uint8Array | undefined;
  readonly complete: Completion;
}

const putsByAttempt = new WeakMap<StmAttempt, PendingPuts>();

/** Keys are given as their `nameOf`. */
export class PendingPuts {
  readonly #attempt: AttemptInternals;
  /** The latest such put of each key. */
  readonly #puts = new Map<string, Pending>();
  /** The compared reads in flight. */
  #reading = 0;
  #singlesMax = SINGLE_COMPARISONS_MAX;
  /** By the prefix of their collection. */
  readonly #spans = new Map<string, Span>();

  private constructor(attempt: AttemptInternals) {
    this.#attempt = attempt;
    attempt.writes.require(() => this.#completeAll());
  }

  /** Each call of `collection.in` makes a new object, so those cannot keep the puts. */
  static of(attempt: StmAttempt): PendingPuts {
    return putsByAttempt.getOrInsertComputed(attempt, () => new PendingPuts(internalsOf(attempt)));
  }

  /** The put that the attempt's value of the key comes from, if its final bytes are not in place yet. */
  static find(attempt: StmAttempt, name: string): Completion | undefined {
    const puts = putsByAttempt.get(attempt);
    return puts === undefined ? undefined : puts.#find(name);
  }

  #find(name: string): Completion | undefined {
    const pending = this.#puts.get(name);
    return pending?.written === this.#attempt.writes.visible(name)?.value ? pending?.complete : undefined;
  }

  /** Makes the commit store the result of `complete` in place of the key's latest put. */
  add(name: string, complete: Completion): void {
    let result: Promise<Uint8Array> | undefined;
    const written = this.#attempt.writes.visible(name)?.value;
    this.#puts.set(name, { written, complete: () => (result ??= complete()) });
  }

  get #comparisons(): number {
    const { reads, guards } = this.#attempt;
    return reads.entries.size + reads.expected.size + guards.length + this.#reading;
  }

  async #completeAll(): Promise<void> {
    const { reads, writes } = this.#attempt;
    const names = [...this.#puts.keys()];
    // Parts and the commit of a cell need some of the server's limit themselves.
    const hasWholeLimit = writes.included.length === 0 && writes.outer === undefined;
    const unread = names.filter((name) => !reads.has(name) && !this.#attempt.verifiesDirectRead(name)).length;
    if (hasWholeLimit && this.#comparisons + unread <= TXN_OPERATIONS_MAX) this.#singlesMax = TXN_OPERATIONS_MAX;
    await Promise.all(names.map((name) => this.#amend(name)));

    if (this.#spans.size > 0 && this.#comparisons + this.#spans.size > TXN_OPERATIONS_MAX)
      throw new RangeError(TOO_MANY);
    for (const { names: spanned, revision } of this.#spans.values()) {
      const [first = '', last = first] = [spanned.sort().at(0), spanned.at(-1)];
      const unchanged = when.modRevision(keyOfName(first), '<', revision + 1);
      reads.expect(JSON.stringify([first, last]), () => when.all(unchanged, keyOfName(`${last}\0`)));
    }
  }

  async #amend(name: string): Promise<void> {
    const complete = this.#find(name);
    if (complete === undefined) return;
    const bytes = await complete();
    if (this.#find(name) === complete) this.#attempt.writes.amend(name, bytes);
  }

  /** Reads the stored value of a key of the collection with `prefix`. Resolves to undefined if there is none, or the user may only write it. */
  async read(key: Uint8Array, prefix: string): Promise<Uint8Array | undefined> {
    const { kv, options, reads } = this.#attempt;
    const name = nameOf(key);
    try {
      if (!reads.has(name)) {
        if (this.#attempt.verifiesDirectRead(name)) return (await kv.get(key, options))?.value;
        if (this.#comparisons >= this.#singlesMax) return await this.#readInSpan(key, prefix);
        this.#reading++;
        await reads.fetch(key, name, options, {}).finally(() => this.#reading--);
      }
      return reads.get(name)?.value;
    } catch (error) {
      if (!isDenied(error)) throw error;
      return undefined;
    }
  }

  async #readInSpan(key: Uint8Array, prefix: string): Promise<Uint8Array | undefined> {
    const { kv, options } = this.#attempt;
    const { kvs, header } = await kv.range(key, ONE_KEY, options);
    const span = this.#spans.getOrInsertComputed(
      prefix,
      (): Span => ({ names: [], revision: Number.POSITIVE_INFINITY }),
    );
    span.names.push(nameOf(key));
    span.revision = Math.min(span.revision, header?.revision ?? 0);
    return kvs[0]?.value;
  }
}
