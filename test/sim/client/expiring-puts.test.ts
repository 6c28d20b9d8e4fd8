// The leases of puts with `ttlSeconds` are revoked only when that deletes nothing.

import { expect, it } from 'vitest';
import { Code, RpcError } from '../../../src/client/index.js';
import { intercept } from '../../support/client-spies.js';
import { inScene } from './recipe-scene.js';

const TTL = { ttlSeconds: 600 };
const UNKNOWN = [Code.deadlineExceeded, Code.canceled, Code.unavailable, Code.internal, Code.resourceExhausted];

it.each(UNKNOWN)('a put that was applied stays, although it has failed with code %i', (code) =>
  inScene(async ({ client, sleep }) => {
    await client.kv.put('seen', 'old', TTL);
    intercept((_, send) => send().then(() => Promise.reject(new RpcError(code, 'lost'))));
    await expect(client.kv.put('seen', 'new', TTL)).rejects.toThrow('lost');
    await sleep(1_000);
    expect(await client.kv.getText('seen')).toBe('new');
  }),
);

it('a put that arrives after its timeout still finds its lease', () =>
  inScene(async ({ client, sleep }) => {
    intercept((_, send) => {
      void sleep(500).then(send);
      return Promise.reject(new RpcError(Code.deadlineExceeded, 'late'));
    });
    await expect(client.kv.put('seen', 'new', TTL)).rejects.toThrow('late');
    await sleep(1_000);
    expect(await client.kv.getText('seen')).toBe('new');
  }));

it.each([
  new RpcError(Code.unavailable, 'not sent', true),
  new RpcError(Code.permissionDenied, 'denied'),
  new RpcError(Code.resourceExhausted, 'no space'),
])('a put that fails with "$message" leaves no lease', (error) =>
  inScene(async ({ client, session, sleep }) => {
    intercept(() => Promise.reject(error));
    await expect(client.kv.put('seen', 'new', TTL)).rejects.toBe(error);
    await sleep(100);
    expect([...(await client.lease.list())]).toEqual([session.lease]);
  }),
);

it('the next put revokes the former lease, unless another key has it', () =>
  inScene(async ({ client, sleep }) => {
    for (const value of ['1', '2']) await client.kv.put('seen', value, TTL);
    await client.kv.put('index', 'kept', { lease: (await client.kv.get('seen'))?.lease ?? 0n });
    await client.kv.put('seen', '3', TTL);
    await sleep(100);
    expect(await client.kv.getText('index')).toBe('kept');
    // The session has the third.
    expect(await client.lease.list()).toHaveLength(3);
  }));

it('the buffers of a put may be reused at once', () =>
  inScene(async ({ client }) => {
    const buffer = Buffer.from('a');
    const put = client.kv.put(buffer, buffer, TTL);
    buffer.fill('b');
    await put;
    expect(await client.kv.getText('a')).toBe('a');
  }));
