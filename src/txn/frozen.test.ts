import { expect, it } from 'vitest';
import { OnceWrite } from '../../proto/gen/answers.js';
import { LeaseGrantRequest, PutRequest, TxnRequest } from '../../proto/gen/rpc.js';
import { TxnFrozen, TxnName } from '../../proto/gen/txn.js';
import { MemoryState } from '../../test/support/fakes/memory-state.js';
import type { PeerMethod } from '../multiraft/group-handle.js';
import { encodeCommand, stamp } from '../mvcc/format/command.js';
import { openMvcc } from '../mvcc/state-machine.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { EntryType } from '../raft/raft-types.js';
import { Evaluation, freezeStates, type Partitions, readFrozen } from './evaluation.js';
import type { TxnGroup } from './participant.js';

const name = { term: 1, number: 1 };

/** A partition that applies these commands and is then prepared. The coordinator has no replica of it. */
async function frozenAfter(commands: readonly [CommandKind, Uint8Array, number][]) {
  const store = await openMvcc({ self: 1n, state: new MemoryState(), quotaBytes: 0, sequenced: true });
  const all = [...commands, [CommandKind.txnPrepare, TxnName.encode(name), 0] as const];
  const entries = all.map(([kind, payload, revision], i) => {
    const plain = encodeCommand(kind, 1n, i, payload);
    return { term: 1, index: i + 1, type: EntryType.normal, data: revision > 0 ? stamp(plain, revision) : plain };
  });
  await store.apply(entries);
  const callLeader = async (_method: PeerMethod, body: Uint8Array) => TxnFrozen.encode(await readFrozen(group, body));
  const group = { id: 1, store, callLeader } as unknown as TxnGroup;
  const partitions: Partitions = { forKey: () => group, forRange: () => [group] };
  return (asked: Parameters<typeof freezeStates>[1]) =>
    freezeStates(name, asked, [{ group, replica: undefined }], partitions);
}

it('a put with ignoreLease keeps the lease when the coordinator has no replica', async () => {
  const key = Buffer.from('k');
  const freeze = await frozenAfter([
    [CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID: 7n, TTL: 60 }), 0],
    [CommandKind.put, PutRequest.encode({ key, value: Buffer.from('a'), lease: 7n }), 5],
  ]);
  const request = TxnRequest.decode(
    TxnRequest.encode({ success: [{ requestPut: { key, value: Buffer.from('b'), ignoreLease: true } }] }),
  );
  const { partitions, states } = await freeze([{ request, once: undefined }]);
  const { changes } = await new Evaluation(partitions, states, 5).run(request, 6);
  expect(changes.get(1)).toMatchObject([{ key, value: Buffer.from('b'), lease: 7n }]);
});

it('I4: the stored response of another user is not returned for the same idempotency key', async () => {
  const request = TxnRequest.encode({ success: [{ requestPut: { key: Buffer.from('k') } }] });
  const id = { name: 'a', number: 1, settled: 0, user: 'anna', isolated: false };
  const freeze = await frozenAfter([[CommandKind.once, OnceWrite.encode({ id, kind: CommandKind.txn, request }), 5]]);
  const askAs = async (user: string) => {
    const once = { id: { ...id, user }, request, fingerprint: 0 };
    const { states } = await freeze([{ request: TxnRequest.decode(request), once }]);
    return states[0]?.store.answers.find(once.id, CommandKind.txn, request)?.revision;
  };
  expect(await askAs('anna')).toBe(5);
  await expect(askAs('bob')).rejects.toThrow('already used for a different write');
});
