// Tests rule H1 of docs/design/rules.md: a partition rejects misrouted commands at apply time.

import { describe, expect, it } from 'vitest';
import { RoutingTable } from '../../../proto/gen/routing.js';
import { DeleteRangeRequest, PutRequest, type RequestOpInit, TxnRequest } from '../../../proto/gen/rpc.js';
import { MemoryState } from '../../../test/support/fakes/memory-state.js';
import { errors } from '../../errors.js';
import { EntryType } from '../../raft/raft-types.js';
import { encodeCommand } from '../format/command.js';
import { type MvccStore, openMvcc } from '../state-machine.js';
import { CommandKind } from '../state-machine-types.js';
import type { KeyOwnership } from './routing-record.js';

const SELF = 1n;
const b = (text: string): Buffer => Buffer.from(text);
const MISROUTED = errors.misrouted().message;

/** The partition owns the keys that start with `m`. From version 2 on, it accepts no puts. */
const keyOwnershipOf = ({ version }: RoutingTable): KeyOwnership | undefined =>
  version === 0
    ? undefined
    : {
        isOwner: true,
        isAsked: true,
        refusesLease: () => false,
        mustNotLog: () => false,
        mayPut: (key) => key[0] === 0x6d && version < 2,
        holds: (key, rangeEnd, revision) =>
          key[0] === 0x6d && rangeEnd.length === 0 && (revision === 0 || revision > 5),
      };

const open = (state: MemoryState): Promise<MvccStore> =>
  openMvcc({ self: SELF, state, quotaBytes: 1e9, keyOwnershipOf });

async function apply(store: MvccStore, kind: CommandKind, payload: Uint8Array): Promise<string | undefined> {
  const index = store.appliedIndex + 1;
  let refusal: string | undefined;
  store.onApplied((command, { error }) => {
    if (command.request === index) refusal = error?.message;
  });
  await store.apply([{ index, term: 1, type: EntryType.normal, data: encodeCommand(kind, SELF, index, payload) }]);
  return refusal;
}

const route = (store: MvccStore, version: number, pending = false): Promise<string | undefined> =>
  apply(store, CommandKind.route, RoutingTable.encode({ version, pending }));
const put = (store: MvccStore, key: string): Promise<string | undefined> =>
  apply(store, CommandKind.put, PutRequest.encode({ key: b(key) }));
const txn = (store: MvccStore, ...success: RequestOpInit[]): Promise<string | undefined> =>
  apply(store, CommandKind.txn, TxnRequest.encode({ success: [{ requestTxn: { failure: success } }] }));

describe('a partition with routing rules', () => {
  it('accepts commands for its own keys, and rejects other commands entirely', async () => {
    const store = await open(new MemoryState());
    expect(await put(store, 'x')).toBeUndefined();
    await route(store, 1);
    expect([await put(store, 'm'), await put(store, 'x')]).toEqual([undefined, MISROUTED]);
    const remove = (key: string, rangeEnd = ''): Promise<string | undefined> =>
      apply(store, CommandKind.deleteRange, DeleteRangeRequest.encode({ key: b(key), rangeEnd: b(rangeEnd) }));
    expect([await remove('x'), await remove('a', 'z'), await remove('m')]).toEqual([MISROUTED, MISROUTED, undefined]);
    const { revision } = store;
    const good = { requestPut: { key: b('m') } };
    expect(await txn(store, good, { requestPut: { key: b('x') } })).toBe(MISROUTED);
    expect(await txn(store, good, { requestRange: { key: b('m'), revision: 5 } })).toBe(MISROUTED);
    expect(await txn(store, good, { requestDeleteRange: { key: b('n') } })).toBe(MISROUTED);
    expect([store.revision, store.current('m')]).toEqual([revision, null]);
    await route(store, 2, true);
    expect([await put(store, 'm'), await txn(store, { requestRange: { key: b('m') } })]).toEqual([
      MISROUTED,
      undefined,
    ]);
  });

  it('accepts only newer tables, notifies listeners of each, and keeps the table across a restart', async () => {
    const state = new MemoryState();
    const store = await open(state);
    const seen: string[] = [];
    store.routing.onChange(() => seen.push(`${store.routing.table.version}${store.routing.table.pending ? '?' : ''}`));
    for (const [version, pending] of [
      [1, true],
      [1, false],
      [1, true],
      [3, true],
      [2, false],
      [3, true],
    ] as const) {
      await route(store, version, pending);
    }
    expect(seen).toEqual(['1?', '1', '3?']);
    // I2: the table also records the progress of a key move.
    for (const step of [2, 1]) {
      const moving = { version: 3, pending: true, moving: true, step, moved: b(`m${step}`) };
      await apply(store, CommandKind.route, RoutingTable.encode(moving));
    }
    await store.close();
    const again = await open(state);
    expect(again.routing.table).toMatchObject({ version: 3, pending: true, step: 2, moved: b('m2') });
    expect(await put(again, 'm')).toBe(MISROUTED);
  });
});
