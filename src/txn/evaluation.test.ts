// Runs random transactions on several partitions and on a single store with all keys, and expects the same responses
// and changes.

import { afterEach, describe, expect, it } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { CompareResult, CompareTarget, TxnRequest, type TxnRequestInit } from '../../proto/gen/rpc.js';
import { TxnFrozen, TxnName, TxnOutcome, TxnState } from '../../proto/gen/txn.js';
import { MemoryState } from '../../test/support/fakes/memory-state.js';
import { ALL_SEEDS, seeds } from '../../test/support/seeds.js';
import { RpcError } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { checkTxn } from '../mvcc/eval/request-checks.js';
import { encodeCommand, stamp } from '../mvcc/format/command.js';
import { type MvccStore, openMvcc } from '../mvcc/state-machine.js';
import { type ApplyResult, byPlace, CommandKind, type MvccEvent } from '../mvcc/state-machine-types.js';
import { EntryType } from '../raft/raft-types.js';
import { type Evaluated, Evaluation, type PartitionState, type Partitions } from './evaluation.js';
import { freezeStates, readFrozen } from './frozen-states.js';

const SELF = 1n;
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];
const PARTITIONS = 3;
const EMPTY = Buffer.alloc(0);
const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

class State implements PartitionState {
  readonly id: number;
  readonly store: MvccStore;
  #index = 0;
  #result: ApplyResult | undefined;

  private constructor(id: number, store: MvccStore) {
    this.id = id;
    this.store = store;
    store.onApplied((_, result) => {
      this.#result = result;
    });
  }

  static async open(id: number): Promise<State> {
    const state = new MemoryState();
    return new State(id, await openMvcc({ self: SELF, state, quotaBytes: 1e9, sequenced: true }));
  }

  async apply(kind: CommandKind, payload: Uint8Array, revision = 0): Promise<ApplyResult> {
    const index = ++this.#index;
    const plain = encodeCommand(kind, SELF, index, payload);
    const data = revision > 0 ? stamp(plain, revision) : plain;
    await this.store.apply([{ index, term: 1, type: EntryType.normal, data }]);
    return this.#result as ApplyResult;
  }
}

const partitionOf = (key: Uint8Array): number => ((key[0] as number) % PARTITIONS) + 1;

function partitionsOf(states: readonly State[]): Partitions {
  return {
    forKey: (key) => states[partitionOf(key) - 1] as State,
    forRange: (key, end) => (end.length === 0 ? [states[partitionOf(key) - 1] as State] : states),
  };
}

/** The prepared partitions as a coordinator without replicas reads them. */
function remotely(name: TxnName, requests: readonly TxnRequest[], states: readonly State[]) {
  const groups = states.map(({ id, store }) => {
    const callLeader = async (_: unknown, body: Uint8Array) => TxnFrozen.encode(await readFrozen(group, body));
    const group = { id, store, callLeader } as unknown as GroupHandle;
    return { group, replica: undefined };
  });
  return freezeStates(
    name,
    requests.map((request) => ({ request, once: undefined, groups: [] })),
    groups,
    partitionsOf(states),
  );
}

class Generator {
  readonly #random: SimRandom;
  constructor(random: SimRandom) {
    this.#random = random;
  }

  #pick<T>(values: readonly T[]): T {
    return values[this.#random.below(values.length)] as T;
  }

  #span(): { key: Uint8Array; rangeEnd: Uint8Array } {
    const key = Buffer.from(this.#pick(KEYS));
    const end = this.#random.float();
    if (end < 0.4) return { key, rangeEnd: EMPTY };
    return { key, rangeEnd: end < 0.6 ? Buffer.from([0]) : Buffer.from(this.#pick(KEYS)) };
  }

  txn(revision: number, depth = 0, names = true): TxnRequestInit {
    const ops = (): TxnRequestInit['success'] =>
      Array.from({ length: this.#random.below(4) }, () => this.#op(revision, depth, names));
    return {
      compare: Array.from({ length: this.#random.below(3) }, () => ({
        ...this.#span(),
        target: this.#pick([CompareTarget.VERSION, CompareTarget.CREATE, CompareTarget.MOD, CompareTarget.VALUE]),
        result: this.#pick([CompareResult.EQUAL, CompareResult.GREATER, CompareResult.LESS, CompareResult.NOT_EQUAL]),
        version: 1,
        createRevision: this.#random.below(revision + 1),
        modRevision: this.#random.below(revision + 1),
        value: Buffer.from(this.#pick(['x', 'y'])),
      })),
      success: ops(),
      failure: ops(),
    };
  }

  #op(revision: number, depth: number, names: boolean) {
    const kind = this.#random.float();
    if (kind < 0.35) return { requestPut: this.#put() };
    if (kind < 0.5) return { requestDeleteRange: { ...this.#span(), prevKv: this.#random.float() < 0.5 } };
    if (kind < 0.6 && depth < 2) return { requestTxn: this.txn(revision, depth + 1, names) };
    const named = names && this.#random.float() < 0.3 ? 1 + this.#random.below(revision + 3) : 0;
    return {
      requestRange: {
        ...this.#span(),
        revision: named,
        limit: this.#random.below(3),
        sortOrder: this.#random.below(3) as 0,
        sortTarget: this.#random.below(5) as 0,
        keysOnly: this.#random.float() < 0.2,
        countOnly: this.#random.float() < 0.2,
        minModRevision: this.#random.float() < 0.2 ? this.#random.below(revision + 1) : 0,
      },
    };
  }

  #put() {
    const ignoreValue = this.#random.float() < 0.2;
    return {
      key: Buffer.from(this.#pick(KEYS)),
      value: ignoreValue ? EMPTY : Buffer.from(this.#pick(['x', 'y', 'z'])),
      prevKv: this.#random.float() < 0.5,
      ignoreValue,
      lease: this.#random.float() < 0.05 ? 7n : 0n,
    };
  }
}

async function eventsOf({ store }: State): Promise<(MvccEvent & { revision: number })[]> {
  const batches = await store.history(1, store.revision, Number.MAX_SAFE_INTEGER, true);
  return batches.flatMap(({ revision, events }) => events.map((event) => ({ revision, ...event })));
}

const isValid = (request: TxnRequest): boolean => {
  try {
    checkTxn(request, 128);
    return true;
  } catch {
    return false;
  }
};

describe('a cross-partition transaction', () => {
  it.each(['keys', 'ranges'])(
    'has the same responses and changes as in one partition, if deletions are sent as %s',
    async (form) => {
      let ranges = 0;
      let effects = 0;
      let refusals = 0;
      for (const seed of seeds(form === 'keys' ? 7 : 15)) {
        if (form === 'ranges') Object.assign(limits, { massDeletionKeys: seed % 15 === 1 ? 1 : 0 });
        Object.assign(limits, {
          massDeletionBytes: seed % 2 === 0 ? 0 : usual.massDeletionBytes,
          txnReadPageKeys: seed % 15 || 15,
        });
        const random = new SimRandom(seed);
        const generator = new Generator(random);
        const whole = await State.open(0);
        const states = await Promise.all([1, 2, 3].map((id) => State.open(id)));
        const partitions = partitionsOf(states);
        for (let number = 1; number <= 60; number++) {
          const begin = whole.store.revision;
          const decided: Evaluated[] = [];
          const first = begin + 1 + random.below(3);
          const count = 1 + random.below(4);
          // A transaction that shares a batch never reads at an explicit revision.
          const requests = Array.from({ length: count }, () =>
            TxnRequest.decode(TxnRequest.encode(generator.txn(begin, 0, count === 1))),
          ).filter(isValid);
          const name = { term: 1, number };
          for (const state of states) await state.apply(CommandKind.txnPrepare, TxnName.encode(name));
          const frozen = number % 2 === 0 ? await remotely(name, requests, states) : { partitions, states };
          const evaluation = new Evaluation(frozen.partitions, frozen.states, begin);
          for (const [i, request] of requests.entries()) {
            const revision = first + decided.length;
            const found = await evaluation.run(request, revision).catch((error: unknown) => {
              if (error instanceof RpcError) return error.message;
              throw error;
            });
            const hasRanges = typeof found !== 'string' && found.txn.deferred.length > 0;
            if (hasRanges && decided.length > 0) break;
            const before = whole.store.revision;
            const place = `seed ${seed}, batch ${number}, transaction ${i}`;
            const expected = await whole.apply(CommandKind.txn, TxnRequest.encode(request), revision);
            if (typeof found === 'string') {
              refusals++;
              expect(expected.error?.message, place).toBe(found);
              expect(before, place).toBeLessThanOrEqual(revision);
              break;
            }
            expect(expected.response, place).toEqual({ kind: 'txn', txn: found.response });
            if (found.changes.size === 0) break;
            evaluation.add(found);
            decided.push(found);
            ranges += Number(hasRanges);
            if (hasRanges) break;
          }
          effects += decided.length;
          const last = first + decided.length - 1;
          for (const state of states) {
            const changes = decided.flatMap(({ changes: made }, i) =>
              (made.get(state.id) ?? []).map((change) => ({ ...change, earlier: decided.length - 1 - i })),
            );
            const outcome = { name, state: TxnState.COMMITTED, revision: last, changes };
            if (decided.length === 0) await state.apply(CommandKind.txnAbort, TxnName.encode(name));
            else await state.apply(CommandKind.txnCommit, TxnOutcome.encode(outcome), last);
          }
          for (const key of KEYS) {
            const here = partitions.forKey(Buffer.from(key)).store.current(key);
            expect(here?.kv, `seed ${seed}, batch ${number}: ${key}`).toEqual(whole.store.current(key)?.kv);
          }
        }
        // The partitions' events, merged, equal those of the single store, in the same order.
        const parts = await Promise.all(states.map(eventsOf));
        const all = parts.flat().sort((a, b) => a.revision - b.revision || byPlace(a, b));
        const shown = (events: typeof all) => (form === 'keys' ? events : events.map(({ sub: _, ...rest }) => rest));
        expect(shown(all), `seed ${seed}`).toEqual(shown(await eventsOf(whole)));
      }
      if (!ALL_SEEDS) return;
      expect(effects).toBeGreaterThan(150);
      expect(ranges > 20).toBe(form === 'ranges');
      expect(refusals).toBeGreaterThan(20);
    },
  );
});
