// A request that timed out may be applied at any later time. These tests apply a recipe's write again after the state
// has changed, and check that it has no effect.

import { expect, it } from 'vitest';
import { KVService, type TxnRequestInit } from '../../../proto/gen/rpc.js';
import { type Client, textOf } from '../../../src/client/index.js';
import { intercept } from '../../support/client-spies.js';
import { inScene } from './recipe-scene.js';

/** Whether the success branch, or that of a nested transaction, puts or deletes a key under `prefix`. */
function writes(request: TxnRequestInit, kind: 'requestPut' | 'requestDeleteRange', prefix: string): boolean {
  return (request.success ?? []).some((operation) => {
    if (operation.requestTxn !== undefined) return writes(operation.requestTxn, kind, prefix);
    const key = operation[kind]?.key;
    return key !== undefined && textOf(key).startsWith(prefix);
  });
}

/** Records the first transaction that matches. Returns a function that sends it again. */
function recordFirst(matches: (request: TxnRequestInit) => boolean): (client: Client) => Promise<unknown> {
  let first: TxnRequestInit | undefined;
  intercept((request, send) => {
    if (matches(request)) first ??= request;
    return send();
  });
  return (client) => {
    if (first === undefined) throw new Error('no matching transaction was sent');
    return client.call(KVService.txn, first, 'once');
  };
}

it('a late release does not delete the key of a later acquisition', () =>
  inScene(async ({ client, sleep }) => {
    const resend = recordFirst((request) => writes(request, 'requestDeleteRange', 'cells/c0/'));
    const group = client.ownership.group('cells');
    await group.add(['c0']);
    await group.join({ name: 'a', session: () => client.lease.session(2) }, () => {});
    await sleep(1_000);
    await group.remove(['c0']);
    await sleep(1_000);
    await group.add(['c0']);
    await sleep(1_000);
    const owner = await group.ownerOf('c0');
    expect(owner).toBeDefined();
    await resend(client);
    expect(await group.ownerOf('c0')).toEqual(owner);
  }));

it('a late recovery does not offer a job again that has been acknowledged', () =>
  inScene(async ({ client, session, process }) => {
    const queue = client.queue.open('q');
    await queue.enqueue('job');
    const lost = await process('lost');
    await lost.client.queue.open('q').claim(lost.session);
    const resend = recordFirst((request) => writes(request, 'requestDeleteRange', 'q/active/'));
    await lost.session.close();
    const job = await queue.claim(session);
    expect(job.attempt).toBe(2);
    await job.ack();
    await resend(client);
    expect((await client.kv.prefix('q/')).kvs.map(({ key }) => textOf(key))).toEqual([]);
  }));

it("a late update does not undo a later update of an instance's information", () =>
  inScene(async ({ client, sleep }) => {
    const registration = await client.registry.register('api', 'x', 1);
    const live = await client.registry.watch('api');
    const seen: unknown[] = [];
    live.onChange((instances) => seen.push(instances[0]?.info));
    const resend = recordFirst((request) => writes(request, 'requestPut', 'api/x'));
    for (const info of [2, 3]) await registration.update(info);
    await resend(client);
    await sleep(500);
    expect(seen).toEqual([2, 3]);
  }));
