// The stored form of a mergeable counter. `NAME/ID` holds the tally of one process, as "INCREMENTS DECREMENTS".
// `NAME/base` holds the sum of the tallies that were folded into it, then a line "ID INCREMENTS DECREMENTS" for each of
// the latest of them. `NAME/@REGION` holds a copy of the sum of another region's cluster.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import type { TxnRequestInit } from '../../../../proto/gen/rpc.js';
import { clientErrors } from '../../../errors.js';
import type { ClientEnvironment } from '../../base/environment.js';
import { randomId } from '../../base/random.js';
import { op, when } from '../../kv/txn.js';

/** Both totals only grow. */
export interface Tally {
  readonly up: bigint;
  readonly down: bigint;
}

export const ZERO: Tally = { up: 0n, down: 0n };
export const plus = (a: Tally, b: Tally): Tally => ({ up: a.up + b.up, down: a.down + b.down });
export const minus = (a: Tally, b: Tally): Tally => ({ up: a.up - b.up, down: a.down - b.down });
export const isZero = ({ up, down }: Tally): boolean => up === 0n && down === 0n;
export const encodeTally = ({ up, down }: Tally): string => `${up} ${down}`;

export interface StoredTally {
  readonly id: string;
  readonly tally: Tally;
  readonly createRevision: number;
  readonly modRevision: number;
}

const BASE = 'base';
const REGION_MARK = '@';
const ID_LENGTH = 16;
const ID = new RegExp(`^[0-9a-z]{${ID_LENGTH}}$`);
const TALLY = /^(\d{1,40}) (\d{1,40})$/;
/** How many folded tallies the base lists for their owners. */
const FOLDED_MAX = 256;

export const newId = (environment: Pick<ClientEnvironment, 'random'>): string => randomId(environment, ID_LENGTH);

export const keyOf = (prefix: Uint8Array, id: string): Uint8Array => Buffer.concat([prefix, Buffer.from(id)]);

export const regionKeyOf = (prefix: Uint8Array, region: string): Uint8Array => keyOf(prefix, REGION_MARK + region);

function decodeTally(text: string, key: Uint8Array): Tally {
  const [, up, down] = TALLY.exec(text) ?? [];
  if (up !== undefined && down !== undefined) return { up: BigInt(up), down: BigInt(down) };
  throw clientErrors.unexpectedValue(Buffer.from(key).toString(), 'a tally of a mergeable counter');
}

/** All keys of a counter at one revision. */
export class Tallies {
  readonly entries = new Map<string, StoredTally>();
  /** What other processes have folded into the base, oldest first. */
  readonly folded = new Map<string, Tally>();
  readonly #prefix: Uint8Array;
  #base = ZERO;
  #baseRevision = 0;
  #otherRegions = ZERO;

  /** Throws FAILED_PRECONDITION for a malformed value. Ignores keys with other names, such as those of `NAME/other/`. */
  constructor(prefix: Uint8Array, kvs: readonly KeyValue[]) {
    this.#prefix = prefix;
    for (const { key, value, createRevision, modRevision } of kvs) {
      const id = Buffer.from(key.subarray(prefix.length)).toString('latin1');
      const text = Buffer.from(value).toString('latin1');
      if (ID.test(id)) this.entries.set(id, { id, tally: decodeTally(text, key), createRevision, modRevision });
      if (id.startsWith(REGION_MARK) && !id.includes('/'))
        this.#otherRegions = plus(this.#otherRegions, decodeTally(text, key));
      if (id !== BASE) continue;
      const [sum = '', ...lines] = text.split('\n');
      this.#base = decodeTally(sum, key);
      this.#baseRevision = modRevision;
      for (const line of lines) this.folded.set(line.slice(0, ID_LENGTH), decodeTally(line.slice(ID_LENGTH + 1), key));
    }
  }

  get sum(): Tally {
    return plus(this.ownSum, this.#otherRegions);
  }

  /** What the processes of this cluster have counted. */
  get ownSum(): Tally {
    return [...this.entries.values()].reduce((sum, { tally }) => plus(sum, tally), this.#base);
  }

  /**
   * The transaction that moves `entries` into the base, unless one of them or the base has changed. With `areListed`,
   * the base records what it took from each, for an owner that is still running.
   */
  fold(entries: readonly StoredTally[], areListed: boolean): TxnRequestInit {
    const baseKey = keyOf(this.#prefix, BASE);
    const listed = entries
      .filter(({ tally }) => areListed && !isZero(tally))
      .map(({ id, tally }) => [id, tally] as const);
    const lines = [...this.folded, ...listed].slice(-FOLDED_MAX).map(([id, tally]) => `${id} ${encodeTally(tally)}`);
    const sum = entries.reduce((total, { tally }) => plus(total, tally), this.#base);
    return {
      compare: [
        when.modRevision(baseKey, '=', this.#baseRevision),
        ...entries.map(({ id, modRevision }) => when.modRevision(keyOf(this.#prefix, id), '=', modRevision)),
      ],
      success: [
        op.put(baseKey, [encodeTally(sum), ...lines].join('\n')),
        ...entries.map(({ id }) => op.delete(keyOf(this.#prefix, id))),
      ],
    };
  }
}
