// Sends seeded random request shapes over many keys to members with a small heap.

import { expect } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { DeleteRangeRequest, KVService, RangeRequest, SortOrder, SortTarget, TxnRequest } from '../../proto/gen/rpc.js';
import { IDEMPOTENCY_KEY } from '../../proto/metadata.js';
import { Code } from '../../src/errors.js';
import { isReadOnly } from '../../src/kv/evaluate-read-txn.js';
import { decodeDeletion, decodeTxn, encodeDeletion, encodeTxn } from '../../src/mvcc/format/long-responses.js';
import { numberedKey, RequestShapes } from '../support/fakes/request-shapes.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { CallError } from '../support/harness/rpc.js';

const FILL_KEYS_PER_TXN = 2_000;
const TIMEOUT_MS = 300_000;
/** Long elections, so that a busy machine does not change the leader. */
const FLAGS = [`--max-txn-ops=${FILL_KEYS_PER_TXN}`, '--election-timeout=10000', '--heartbeat-interval=500'];
const REFUSAL = /would not fit in one response|needs more than the member's memory budget/;

export interface ShapesOptions {
  readonly seed: number;
  readonly keys: number;
  readonly requests: number;
  readonly heapMiB: number;
}

interface Sent {
  readonly path: string;
  readonly body: Uint8Array;
  readonly isWrite: boolean;
}

const txnOf = (request: Parameters<typeof TxnRequest.encode>[0], isWrite = true): Sent => ({
  path: KVService.txn.path,
  body: TxnRequest.encode(request),
  isWrite,
});
const rangeOf = (request: Parameters<typeof RangeRequest.encode>[0]): Sent => ({
  path: KVService.range.path,
  body: RangeRequest.encode(request),
  isWrite: false,
});

/** The requests that collect the most. They are sent whatever the seed. */
function worstCases(keys: number): Sent[] {
  const requestRange = { key: numberedKey(0), rangeEnd: numberedKey(keys) };
  const put = { requestPut: { key: numberedKey(0), value: Buffer.from('first') } };
  return [
    txnOf({ success: [put, { requestRange }] }),
    txnOf({ success: [put, ...Array(8).fill({ requestRange })] }),
    txnOf({ success: [{ requestRange }] }, false),
    rangeOf({ ...requestRange, sortOrder: SortOrder.DESCEND, sortTarget: SortTarget.MOD }),
  ];
}

function randomCase(shapes: RequestShapes, dice: number, revision: number): Sent {
  if (dice < 0.25) return rangeOf(shapes.range(revision));
  if (dice < 0.35)
    return { path: KVService.deleteRange.path, body: DeleteRangeRequest.encode(shapes.deletion()), isWrite: true };
  const request = shapes.txn(revision, dice >= 0.5);
  return txnOf(request, !isReadOnly(request));
}

/** The header names the member that responds. */
const withoutHeader = (path: string, response: Uint8Array): Uint8Array =>
  path === KVService.txn.path
    ? encodeTxn({ ...decodeTxn(response), header: undefined })
    : encodeDeletion({ ...decodeDeletion(response), header: undefined });

async function fill(cluster: Cluster, keys: number): Promise<void> {
  const caller = cluster.caller(await cluster.leader());
  for (let first = 0; first < keys; first += FILL_KEYS_PER_TXN) {
    const success = Array.from({ length: Math.min(FILL_KEYS_PER_TXN, keys - first) }, (_, i) => ({
      requestPut: { key: numberedKey(first + i), value: Buffer.from(`${((first + i) * 7_919) % 1_000}`) },
    }));
    await caller.bytes(KVService.txn.path, TxnRequest.encode({ success }), {}, TIMEOUT_MS);
  }
}

/** Each request must be served or clearly refused, none may end a member, and all must restart. Returns a summary. */
export async function runShapes({ seed, keys, requests, heapMiB }: ShapesOptions): Promise<string> {
  const nodeOptions = [`--max-old-space-size=${heapMiB}`];
  await using cluster = await Cluster.start({ kind: 'hexkeep', flags: FLAGS, nodeOptions });
  const callerAt = (i: number) => cluster.caller(cluster.members[i % cluster.members.length] as Member);
  const stateAt = async (i: number) => {
    const all = { key: numberedKey(0), rangeEnd: numberedKey(keys), countOnly: true };
    const { header, count } = await callerAt(i).unary(KVService.range, all, TIMEOUT_MS);
    return { revision: header?.revision ?? 0, count };
  };
  await fill(cluster, keys);
  const { pids } = cluster;
  const random = new SimRandom(seed);
  const shapes = new RequestShapes(random, keys, Math.ceil(keys / 100));
  const worst = worstCases(keys);
  const totals = { served: 0, refused: 0, retried: 0, largestBytes: 0, slowestMs: 0 };
  for (let i = 0; i < worst.length + requests; i++) {
    const before = await stateAt(i);
    const { path, body, isWrite } = worst[i] ?? randomCase(shapes, random.float(), before.revision);
    const metadata = isWrite && (i === 0 || random.float() < 0.5) ? { [IDEMPOTENCY_KEY]: `${i}` } : undefined;
    const send = (member: number): Promise<Buffer> => callerAt(member).bytes(path, body, metadata, TIMEOUT_MS);
    const sentMs = performance.now();
    const outcome = await send(i).catch((error: unknown) => error);
    totals.slowestMs = Math.max(totals.slowestMs, Math.round(performance.now() - sentMs));
    const place = `seed ${seed}, request ${i}`;
    if (outcome instanceof Buffer) {
      totals.served++;
      totals.largestBytes = Math.max(totals.largestBytes, outcome.length);
      if (metadata === undefined) continue;
      totals.retried++;
      expect(
        Buffer.compare(withoutHeader(path, await send(i + 1)), withoutHeader(path, outcome)),
        `${place}: the retry`,
      ).toBe(0);
    } else {
      const isRefusal =
        outcome instanceof CallError && outcome.code === Code.resourceExhausted && REFUSAL.test(outcome.message);
      if (!isRefusal) throw new Error(`${place}: ${outcome}\n${cluster.logs()}`);
      totals.refused++;
      expect(await stateAt(i), `${place}: a refusal has no effect`).toEqual(before);
    }
  }
  const states = (): Promise<unknown[]> => Promise.all(cluster.members.map((_, i) => stateAt(i)));
  const last = await states();
  expect([cluster.pids, last]).toEqual([pids, last.map(() => last[0])]);
  await Promise.all(cluster.members.map((member) => member.kill()));
  await cluster.startAll(TIMEOUT_MS);
  expect(await states()).toEqual(last);
  return JSON.stringify(totals);
}
