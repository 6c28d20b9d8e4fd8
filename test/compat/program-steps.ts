// Requests in the shapes that programs send, reduced to the parts of the responses on which those programs rely.

import { AuthService } from '../../proto/gen/auth.js';
import {
  type CompareInit,
  CompareTarget,
  KVService,
  LeaseService,
  type RangeRequestInit,
  type RequestOpInit,
  SortOrder,
  SortTarget,
  WatchService,
} from '../../proto/gen/rpc.js';
import type { Caller } from '../support/harness/rpc.js';
import { outcome } from './raw-steps.js';
import type { Session, Step } from './session.js';
import { under } from './transcript.js';

const b = (text: string): Buffer => Buffer.from(text, 'latin1');
const put = (key: string, lease = 0n): RequestOpInit => ({ requestPut: { key: b(key), value: b('v'), lease } });
const unchanged = (key: string, modRevision: number): CompareInit => ({
  key: b(key),
  target: CompareTarget.MOD,
  modRevision,
});

const step = (name: string, run: (caller: Caller, session: Session) => Promise<unknown>): Step => ({
  name,
  run: (session) => run(session.cluster.caller(session.member(0)), session),
});

/** Resolves to the revision in the header. */
const commit = async (caller: Caller, ...success: RequestOpInit[]): Promise<number> =>
  (await caller.unary(KVService.txn, { success })).header?.revision ?? 0;

async function listed(caller: Caller, request: RangeRequestInit): Promise<unknown> {
  const { kvs, count, more } = await caller.unary(KVService.range, request);
  return { kvs, count, more };
}

interface JsonWatchResult {
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly compact_revision?: string;
}

/** The results of a watch through the JSON gateway, up to its cancellation. */
async function untilCancelled(session: Session, request: object, headers = {}): Promise<JsonWatchResult[]> {
  const body = JSON.stringify({ create_request: { key: b('apisix').toString('base64'), ...request } });
  const response = await fetch(`http://${session.member(0).endpoint}/v3/watch`, { method: 'POST', body, headers });
  let text = '';
  for await (const chunk of response.body as unknown as AsyncIterable<Uint8Array>) {
    text += Buffer.from(chunk).toString();
    // APISIX parses nothing until a chunk ends with a newline.
    if (text.includes('"canceled"') && text.endsWith('\n')) break;
  }
  const lines = text.trimEnd().split('\n');
  return lines.map((line) => (JSON.parse(line) as { result: JsonWatchResult }).result);
}

const data: readonly Step[] = [
  step('Dapr: each nested write has its own condition and lease', async (caller) => {
    const written = await commit(caller, put('dapr-a'), put('dapr-b'));
    const { ID } = await caller.unary(LeaseService.leaseGrant, { ID: 0xda9n, TTL: 600 });
    const { succeeded, responses } = await caller.unary(KVService.txn, {
      success: [
        { requestTxn: { compare: [unchanged('dapr-a', written)], success: [put('dapr-a', ID)] } },
        { requestTxn: { compare: [unchanged('dapr-b', written - 1)], success: [put('dapr-b', ID)] } },
        { requestTxn: { success: [put('dapr-c', ID)] } },
      ],
    });
    const nested = responses.map(({ responseTxn }) => responseTxn?.succeeded);
    return { succeeded, nested, after: await listed(caller, under('dapr-')) };
  }),
  ...[127, 128].map((count) =>
    step(`Dapr: ${count} nested writes`, (caller) => {
      const writes = Array.from({ length: count }, (_, i) => ({ requestTxn: { success: [put(`many-${i}`)] } }));
      return outcome(commit(caller, ...writes).then(() => 'accepted'));
    }),
  ),
  step('Dapr: pages in the order of creation, at a past revision', async (caller) => {
    const created: number[] = [];
    for (const name of ['d', 'b', 'e', 'a', 'c']) created.push(await commit(caller, put(`pages-${name}`)));
    await commit(caller, put('pages-f'), put('pages-b'), { requestDeleteRange: { key: b('pages-a') } });
    const order = { sortTarget: SortTarget.CREATE, sortOrder: SortOrder.ASCEND };
    const page = { ...under('pages-'), ...order, keysOnly: true, limit: 2, revision: created.at(-1) };
    return Promise.all([0, created[2], created[4]].map((from) => listed(caller, { ...page, minCreateRevision: from })));
  }),
  step("Vitess: a lock's waiter finds its predecessor, and sees it go", async (caller) => {
    const { ID } = await caller.unary(LeaseService.leaseGrant, { ID: 0x717n, TTL: 600 });
    await commit(caller, put('vitess-3'));
    await commit(caller, put('vitess-1', ID));
    const own = await commit(caller, put('vitess-2'));
    await commit(caller, put('vitess-4'));
    const newest = { ...under('vitess-'), sortTarget: SortTarget.MOD, sortOrder: SortOrder.DESCEND, limit: 1 };
    const predecessor = await listed(caller, { ...newest, maxModRevision: own - 1 });
    await caller.unary(LeaseService.leaseRevoke, { ID });
    const stream = caller.stream(WatchService.watch);
    stream.send({ createRequest: { key: b('vitess-1'), startRevision: own } });
    const events = [(await stream.next())?.events, (await stream.next())?.events];
    stream.cancel();
    return { predecessor, events };
  }),
  step('JuiceFS: as many comparisons as writes, at the limit, on binary keys', async (caller) => {
    const keys = Array.from({ length: 128 }, (_, i) => `jfs\xfd${String.fromCharCode(255 - 2 * i)}\0/\xff`);
    const request = { compare: keys.map((key) => unchanged(key, 0)), success: keys.map((key) => put(key)) };
    const first = await caller.unary(KVService.txn, request);
    const second = await caller.unary(KVService.txn, request);
    // A filter applies before the limit, so a page of changed keys does not end the scan.
    await commit(caller, ...keys.slice(-5).map((key) => put(key)));
    const page = await listed(caller, { ...under('jfs'), limit: 3, maxModRevision: first.header?.revision });
    return { succeeded: [first.succeeded, second.succeeded], page };
  }),
  step('Milvus: overlapping prefixes are deleted beside a put', async (caller) => {
    await commit(caller, put('milvus-a1'), put('milvus-a2'), put('milvus-b'));
    const deletions = ['milvus-a1', 'milvus-a'].map((prefix) => ({ requestDeleteRange: under(prefix) }));
    await commit(caller, put('milvus-c'), ...deletions);
    const inside = await outcome(commit(caller, put('milvus-a3'), ...deletions));
    return { inside, after: await listed(caller, under('milvus-')) };
  }),
  step('APISIX: a compacted watch names the revision from which to resume', async (caller, session) => {
    const first = await commit(caller, put('apisix'));
    await commit(caller, put('apisix'));
    const revision = await commit(caller, put('apisix'));
    await caller.unary(KVService.compact, { revision, physical: true });
    const results = await untilCancelled(session, { start_revision: first });
    return results.map(({ created, canceled, compact_revision }) => ({
      created,
      canceled,
      resumes: compact_revision === String(revision),
    }));
  }),
];

const UNKNOWN_TOKEN = 'unknown.1';

/** These leave authentication enabled. */
const tokens: readonly Step[] = [
  step('authentication is enabled', async (caller) => {
    await caller.unary(AuthService.userAdd, { name: 'root', options: { noPassword: true } });
    await caller.unary(AuthService.roleAdd, { name: 'root' });
    await caller.unary(AuthService.userGrantRole, { user: 'root', role: 'root' });
    await caller.unary(AuthService.authEnable, {});
    return 'enabled';
  }),
  // jetcd logs in again after either text, but gives a watch up if its stream ends with UNAUTHENTICATED.
  step('jetcd: a watch with an expired token is cancelled on an open stream', async (caller) => {
    const stream = caller.stream(WatchService.watch, { token: UNKNOWN_TOKEN });
    stream.send({ createRequest: { key: b('jetcd') } });
    const { created, canceled, cancelReason = '' } = (await stream.next()) ?? {};
    stream.send({ createRequest: { key: b('jetcd') } });
    const isOpen = (await stream.next()) !== undefined;
    stream.cancel();
    return {
      created,
      canceled,
      isOpen,
      logsIn: /etcdserver: (invalid auth token|permission denied)/.test(cancelReason),
    };
  }),
  step('jetcd: the status of a read with an expired token', (caller) => {
    const body = KVService.range.request.encode({ key: b('jetcd') });
    return outcome(caller.bytes(KVService.range.path, body, { token: UNKNOWN_TOKEN }));
  }),
  step('APISIX: a watch with an expired token is cancelled, but not as compacted', async (_, session) => {
    const results = await untilCancelled(session, {}, { authorization: UNKNOWN_TOKEN });
    return results.map(({ created, canceled, compact_revision }) => ({ created, canceled, compact_revision }));
  }),
];

export const programSteps: readonly Step[] = [...data, ...tokens];
