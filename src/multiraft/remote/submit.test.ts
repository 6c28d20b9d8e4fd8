import { describe, expect, it, vi } from 'vitest';
import { IDLE_NODE } from '../../../jepsen-lite/sim/idle-parts.js';
import { OnceWrite } from '../../../proto/gen/answers.js';
import { Submitted, SubmittedMany } from '../../../proto/gen/remote.js';
import { SpaceReserve, TxnRequest, TxnResponse } from '../../../proto/gen/rpc.js';
import { errors, RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import { decodeTxn, encodeTxn } from '../../mvcc/format/long-responses.js';
import { type ApplyResult, CommandKind } from '../../mvcc/state-machine-types.js';
import { IdempotencyTable } from '../../mvcc/tables/idempotency-table.js';
import type { GroupHandle, LeaderHandler } from '../group-handle.js';
import { PeerMethod } from '../group-handle.js';
import { outcomesOf, serveSubmitted, submitted } from './submit.js';

const applied = (index: number): ApplyResult => ({
  index,
  term: 2,
  revision: index,
  error: undefined,
  response: { kind: 'none' },
});

/** A fake leader that proposes the commands it receives. */
function leader(
  propose: (payload: string) => Promise<ApplyResult>,
  idempotency = new IdempotencyTable(),
  held: readonly unknown[] = [],
): (call: ReturnType<typeof submitted>) => unknown {
  const handlers = new Map<PeerMethod, LeaderHandler>();
  const group = {
    store: { quotaBytes: 0, idempotency },
    propose: (_: CommandKind, payload: Uint8Array) => propose(Buffer.from(payload).toString()),
    setLeaderHandler: (method: PeerMethod, handler: LeaderHandler) => void handlers.set(method, handler),
  };
  serveSubmitted(group as unknown as GroupHandle, () => held as GroupHandle[], IDLE_NODE.disks, IDLE_NODE.pauses);
  return ([method, body]) => handlers.get(method)?.(body);
}

const commandsOf = (payloads: readonly string[]) =>
  payloads.map((payload) => ({ kind: CommandKind.put, payload: Buffer.from(payload), waitMs: 100 }));

describe('commands for a partition without a local replica', () => {
  it('are sent in one request, and each gets its own outcome', async () => {
    const call = leader((payload) =>
      payload === 'b' ? Promise.reject(errors.tooManyRequests()) : Promise.resolve(applied(payload.charCodeAt(0))),
    );
    const request = submitted(commandsOf(['a', 'b', 'c']));
    expect(request[0]).toBe(PeerMethod.submitMany);
    const outcomes = outcomesOf((await call(request)) as Uint8Array, 3);
    expect([outcomes[0], outcomes[2]]).toEqual([applied(97), applied(99)]);
    expect(errors.tooManyRequests.is(outcomes[1])).toBe(true);
  });

  it('use the method of earlier releases if there is only one', async () => {
    const call = leader(() => Promise.resolve(applied(7)));
    const request = submitted(commandsOf(['a']));
    expect(request[0]).toBe(PeerMethod.submit);
    expect(outcomesOf((await call(request)) as Uint8Array, 1)).toEqual([applied(7)]);
  });

  it('report errors under the names that release 0.6.0 acts on', async () => {
    const call = leader(async (payload) => {
      if (payload === 'b') throw errors.replicaGone();
      return { ...applied(7), error: errors.misrouted() };
    });
    const response = (await call(submitted(commandsOf(['a', 'b'])))) as Uint8Array;
    expect(SubmittedMany.decode(response).outcomes).toMatchObject([
      { applied: { error: 'hexkeep: by the routing rules those keys lie elsewhere' } },
      { error: 'hexkeep: this member holds no copy of the partition: ask again' },
    ]);
    const [first, second] = outcomesOf(response, 2);
    expect([errors.misrouted.is((first as ApplyResult).error), errors.replicaGone.is(second)]).toEqual([true, true]);
  });

  it.each([1, 2])(
    'get a long response in its declared format, which neither member decodes (%i at once)',
    async (count) => {
      const kvs = Array(1_100).fill({ key: Buffer.from('k'), value: Buffer.alloc(1_000) });
      const expected = TxnResponse.encode({ succeeded: true, responses: [{ responseRange: { kvs, count: 1_100 } }] });
      const call = leader(async () => ({ ...applied(7), response: { kind: 'txn', txn: decodeTxn(expected) } }));
      const decoding = vi.spyOn(TxnResponse, 'decode');
      const body = (await call(submitted(commandsOf(Array(count).fill('a'))))) as Uint8Array;
      const { response } = outcomesOf(body, count).at(-1) as ApplyResult;
      expect(Math.max(...decoding.mock.calls.map(([{ length }]) => length))).toBeLessThan(100);
      decoding.mockRestore();
      const declared = count === 1 ? Submitted.decode(body) : SubmittedMany.decode(body).outcomes[1]?.applied;
      const found = [
        TxnResponse.encode(declared?.txn ?? {}),
        response.kind === 'txn' ? encodeTxn(response.txn) : Buffer.of(),
      ];
      expect(found.map((bytes) => Buffer.compare(bytes, expected))).toEqual([0, 0]);
    },
  );

  it('are rejected if their idempotency key belongs to another user', async () => {
    const idempotency = new IdempotencyTable();
    const id = { name: 'a', number: 1, settled: 0, user: 'anna', isolated: false };
    const response = Buffer.alloc(0);
    idempotency.keep(
      id,
      {
        number: 1,
        fingerprint: 0,
        kind: CommandKind.put,
        revision: 2,
        response,
        copied: 0,
        responseDropped: false,
      },
      1,
    );
    const call = leader(() => Promise.resolve(applied(7)), idempotency);
    const write = (user: string) => {
      const payload = OnceWrite.encode({ id: { ...id, number: 2, user }, kind: CommandKind.put });
      return call(submitted([{ kind: CommandKind.once, payload, waitMs: 100 }]));
    };
    await expect(write('bob')).rejects.toThrow('already used for a different write');
    expect(outcomesOf((await write('anna')) as Uint8Array, 1)).toEqual([applied(7)]);
  });

  const key = Buffer.from('k');
  const deleting = TxnRequest.encode({ success: [{ requestDeleteRange: { key } }] });
  const putting = TxnRequest.encode({ failure: [{ requestPut: { key } }] });
  const once = (kind: CommandKind, request: Uint8Array = key): Uint8Array =>
    OnceWrite.encode({ id: { name: 'a', number: 1 }, kind, request });

  const reserving = (reserve: SpaceReserve): Uint8Array =>
    TxnRequest.encode({ success: [{ requestTxn: { failure: [{ requestPut: { key } }], reserve } }] });
  const RESERVE = limits.quotaReserveBytesMin;
  const NEVER = Number.POSITIVE_INFINITY;

  it.each([
    ['a put', 0, CommandKind.put, key],
    ['a transaction that puts', 0, CommandKind.txn, putting],
    ['an idempotent put', 0, CommandKind.once, once(CommandKind.put)],
    ['an idempotent transaction that puts', 0, CommandKind.once, once(CommandKind.txn, putting)],
    ['half of the reserve', RESERVE / 2, CommandKind.txn, reserving(SpaceReserve.HALF_RESERVE)],
    ['the whole reserve', RESERVE, CommandKind.once, once(CommandKind.txn, reserving(SpaceReserve.FULL_RESERVE))],
    ['an unknown reserve', 0, CommandKind.txn, reserving(7 as SpaceReserve)],
    ['a grant', RESERVE, CommandKind.leaseGrant, key],
    ['a grant below a second', RESERVE, CommandKind.leaseGrantExact, key],
    ['a deletion', NEVER, CommandKind.deleteRange, key],
    ['a transaction that deletes', NEVER, CommandKind.txn, deleting],
    ['an idempotent deletion', NEVER, CommandKind.once, once(CommandKind.deleteRange)],
    ['an idempotent transaction that deletes', NEVER, CommandKind.once, once(CommandKind.txn, deleting)],
    ['a revocation', NEVER, CommandKind.leaseRevoke, key],
    ['a compaction', NEVER, CommandKind.compact, key],
  ])(
    'are rejected by a full leader if they need space: %s, from %d bytes beyond its quota',
    async (_, refusedFrom, kind, payload) => {
      for (const excess of [0, RESERVE / 2 - 1_000, RESERVE / 2, RESERVE - 1_000, RESERVE]) {
        const used = 1_000 + excess;
        const full = {
          isHere: true,
          store: { quotaBytes: 1_000, quotaUsedBytes: used, sizeBytes: used, movedBytes: 0 },
        };
        const call = leader(() => Promise.resolve(applied(7)), new IdempotencyTable(), [full]);
        for (const count of [1, 2]) {
          const commands = Array.from({ length: count }, () => ({ kind, payload, waitMs: 100 }));
          const outcomes = outcomesOf((await call(submitted(commands))) as Uint8Array, count) as ApplyResult[];
          expect(outcomes.map(({ error }) => errors.noSpace.is(error))).toEqual(
            commands.map(() => excess >= refusedFrom),
          );
        }
      }
    },
  );

  it('fail if the response lacks outcomes', async () => {
    const call = leader(() => Promise.resolve(applied(7)));
    const encoded = (await call(submitted(commandsOf(['a', 'b'])))) as Uint8Array;
    expect(() => outcomesOf(encoded, 3)).toThrow(RpcError);
  });
});
