import { describe, expect, it } from 'vitest';
import { PutRequest, RangeRequest, type RangeRequestInit, TxnRequest } from '../../proto/gen/rpc.js';
import { MemoryState } from '../../test/support/fakes/memory-state.js';
import { type Entry, EntryType } from '../raft/raft-types.js';
import { encodeCommand, stamp } from './format/command.js';
import { openMvcc } from './state-machine.js';
import { CommandKind } from './state-machine-types.js';

const [a, b, c] = ['a', 'b', 'c'].map((key) => Buffer.from(key)) as [Buffer, Buffer, Buffer];

const entry = (index: number, revision: number, kind: CommandKind, payload: Uint8Array): Entry => {
  const data = stamp(encodeCommand(kind, 1n, index, payload), revision);
  return { term: 1, index, type: EntryType.normal, data };
};
const put = (index: number, revision: number): Entry =>
  entry(index, revision, CommandKind.put, PutRequest.encode({ key: a, value: b }));

describe('a read at exactly one revision', () => {
  const forms: readonly [string, RangeRequestInit][] = [
    ['of a key', { key: a }],
    ['of a key, with a minimum mod revision', { key: a, minModRevision: 1 }],
    ['of a range', { key: a, rangeEnd: b }],
  ];
  for (const [what, request] of forms) {
    it.each([
      [5, 5],
      [10, 10],
      [15, 10],
    ])(`${what} shows nothing that is applied while it waits: at %i`, async (revision, shown) => {
      const store = await openMvcc({
        self: 1n,
        state: new MemoryState(),
        quotaBytes: 0,
        sequenced: true,
      });
      await store.apply([put(1, 5), put(2, 10)]);
      // The first entry must read history from disk, so the reads below arrive in the middle of the batch.
      const scanning = TxnRequest.encode({ success: [{ requestRange: { key: b, rangeEnd: c, revision: 5 } }] });
      const applying = store.apply([entry(3, 16, CommandKind.txn, scanning), put(4, 20)]);
      const reads = [];
      while (store.revision < 20) {
        reads.push(store.rangeAt(RangeRequest.decode(RangeRequest.encode(request)), revision));
        await Promise.resolve();
      }
      await applying;
      const answers = await Promise.all(reads);
      expect(answers.length).toBeGreaterThan(5);
      expect(new Set(answers.map(({ kvs }) => kvs[0]?.modRevision))).toEqual(new Set([shown]));
    });
  }
});

it('a filtered read of one key takes a negative revision for the current one', async () => {
  const store = await openMvcc({
    self: 1n,
    state: new MemoryState(),
    quotaBytes: 0,
    sequenced: true,
  });
  await store.apply([put(1, 5), put(2, 10)]);
  const { kvs } = await store.range({ ...RangeRequest.empty(), key: a, minModRevision: 1, revision: -1 });
  expect(kvs).toMatchObject([{ modRevision: 10, version: 2 }]);
});
