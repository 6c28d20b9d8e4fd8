import { describe, expect, it } from 'vitest';
import { PutRequest } from '../../../proto/gen/rpc.js';
import { TxnChange, TxnDecision, TxnName, TxnOutcome, TxnState } from '../../../proto/gen/txn.js';
import { MemoryState } from '../../../test/support/fakes/memory-state.js';
import { Replica } from '../../../test/support/fakes/replica.js';
import { txnKey } from '../format/state-records.js';
import { CommandKind } from '../state-machine-types.js';
import { TxnTable } from './txn-table.js';

const KEY = Buffer.from('k');
const name = (number: number, term = 3): TxnName => ({ term, number });
const change = (value: string, earlier = 0) => ({
  ...TxnChange.empty(),
  key: KEY,
  value: Buffer.from(value),
  lease: 0n,
  deleted: false,
  sub: 0,
  earlier,
});

class Partition extends Replica {
  static async open(state = new MemoryState()): Promise<Partition> {
    return new Partition(state, await Replica.store(state, true));
  }

  async apply(kind: CommandKind, payload: Uint8Array, revision = 0): Promise<string | undefined> {
    return (await this.run(kind, payload, revision)).error?.message;
  }

  prepare(which: TxnName): Promise<string | undefined> {
    return this.apply(CommandKind.txnPrepare, TxnName.encode(which));
  }

  /** Commits `values` at consecutive revisions that end at `revision`. */
  commit(which: TxnName, revision: number, ...values: readonly string[]): Promise<string | undefined> {
    const changes = values.map((value, i) => change(value, values.length - 1 - i));
    const outcome = { name: which, state: TxnState.COMMITTED, revision, changes };
    return this.apply(CommandKind.txnCommit, TxnOutcome.encode(outcome), revision);
  }

  get value(): string | undefined {
    const kv = this.store.current('k')?.kv;
    return kv && `${Buffer.from(kv.value)}@${kv.modRevision}`;
  }
}

describe('a partition’s state', () => {
  it('is prepared for one transaction until its outcome, and never prepares it again (E9)', async () => {
    const replica = await Partition.open();
    expect(await replica.prepare(name(2))).toBe(undefined);
    expect(replica.store.txns.prepared).toEqual({ name: name(2), index: 1 });
    expect(await replica.prepare(name(3))).toBe('hexkeep: the transaction has already ended');
    await replica.commit(name(2), 9, 'x');
    expect([replica.value, replica.store.revision, replica.store.txns.prepared]).toEqual(['x@9', 9, undefined]);
    // A duplicate outcome, or the outcome of another transaction, changes nothing.
    expect(await replica.commit(name(2), 9, 'y')).toBe(undefined);
    expect(await replica.commit(name(5), 12, 'y')).toBe(undefined);
    expect(replica.value).toBe('x@9');
    for (const old of [name(2), name(1), name(9, 2)]) {
      expect(await replica.prepare(old)).toBe('hexkeep: the transaction has already ended');
    }
    expect(await replica.prepare(name(1, 4))).toBe(undefined);
    await replica.apply(CommandKind.txnAbort, TxnName.encode(name(7, 4)));
    expect(replica.store.txns.prepared?.name).toEqual(name(1, 4));
    await replica.apply(CommandKind.txnAbort, TxnName.encode(name(1, 4)));
    expect(replica.store.txns.prepared).toBe(undefined);
    expect(replica.value).toBe('x@9');
  });

  it('rejects writes while prepared, because the transaction was evaluated without them (E4)', async () => {
    const replica = await Partition.open();
    const put = (value: string, revision: number): Promise<string | undefined> =>
      replica.apply(CommandKind.put, PutRequest.encode({ key: KEY, value: Buffer.from(value) }), revision);
    await put('a', 5);
    await replica.prepare(name(1));
    expect(await put('b', 6)).toBe('hexkeep: the revision of a write was out of order');
    expect([replica.value, replica.store.revisionsRefused]).toEqual(['a@5', 1]);
    await replica.commit(name(1), 7, 'c');
    await put('d', 8);
    expect([replica.value, replica.store.revisionsRefused]).toEqual(['d@8', 1]);
  });

  it('applies transactions that committed in one batch in order, each atomically', async () => {
    const replica = await Partition.open();
    const seen: string[] = [];
    replica.store.onEvents(({ revision, events }) => {
      for (const { kv, prev } of events) seen.push(`${prev?.value ?? '-'} ${Buffer.from(kv.value)}@${revision}`);
    });
    await replica.prepare(name(1));
    await replica.commit(name(1), 7, 'x', 'y', 'z');
    expect(seen).toEqual(['- x@5', 'x y@6', 'y z@7']);
    expect(replica.store.current('k')?.kv).toMatchObject({ createRevision: 5, modRevision: 7, version: 3 });
    // The batch is rejected because its first transaction would get revision 7, which is already applied (B3).
    await replica.prepare(name(2));
    expect(await replica.commit(name(2), 8, 'v', 'w')).toBe('hexkeep: the revision of a write was out of order');
    expect([replica.value, replica.store.txns.prepared]).toEqual(['z@7', undefined]);
  });

  it('keeps a commit decision until txnForget', async () => {
    const replica = await Partition.open();
    const decision: TxnDecision = {
      name: name(1),
      revision: 7,
      parts: [
        { group: 1, changes: [change('one')], selection: undefined },
        { group: 2, changes: [change('other')], selection: undefined },
      ],
      leases: Buffer.alloc(0),
      answers: [],
      route: undefined,
      plannedOn: undefined,
      fenceBelow: 0,
      copied: [],
      hasLeaseRevisions: false,
    };
    await replica.apply(CommandKind.txnDecide, TxnDecision.encode(decision));
    expect(replica.store.txns.decision(name(1))?.parts.map(({ group }) => group)).toEqual([1, 2]);
    await replica.apply(CommandKind.txnForget, TxnName.encode(name(1)));
    expect([...replica.store.txns.decisions()]).toEqual([]);
  });

  it('does not write a commit decision that was dropped before the flush', () => {
    const written: string[] = [];
    const batch = { length: 0, put: (key: Uint8Array) => written.push(`${key}`), del: () => {} };
    const table = new TxnTable();
    for (const number of [1, 2]) table.decide({ ...TxnDecision.empty(), name: name(number) });
    table.forget(name(1));
    table.write(batch);
    table.write(batch);
    expect(written).toEqual([`${txnKey('d3.2')}`]);
  });

  it('keeps its transaction state on disk and in snapshots', async () => {
    const replica = await Partition.open();
    await replica.prepare(name(1));
    await replica.commit(name(1), 5, 'x');
    await replica.apply(
      CommandKind.txnDecide,
      TxnDecision.encode({ name: name(4), revision: 6, parts: [{ group: 2 }] }),
    );
    await replica.prepare(name(2));
    const { chunks } = await replica.store.exportSnapshot();
    const copy = new MemoryState();
    const replacement = copy.replace();
    for await (const chunk of chunks) await replica.store.importChunk(replacement, chunk);
    await replacement.finish({ index: replica.store.appliedIndex, term: 1 });
    for (const state of [replica.state, copy]) {
      const { store } = await Partition.open(state);
      expect(store.txns.prepared).toEqual({ name: name(2), index: 4 });
      expect(store.txns.hasSeen(name(2))).toBe(true);
      expect(store.txns.hasSeen(name(3))).toBe(false);
      expect([...store.txns.decisions()].map((decision) => decision.name)).toEqual([name(4)]);
    }
  });
});
