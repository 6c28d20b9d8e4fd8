// Cell services on a simulated cluster.

import { expect, it } from 'vitest';
import { typed } from '../../../src/client/index.js';
import { dispatchOf, SERVICE_CASES } from '../../support/service-cases.js';
import { inScene } from './recipe-scene.js';

it.each(Object.entries(SERVICE_CASES))('%s', (_, test) =>
  inScene(({ client, cluster }) => test(client.namespace('app/'), cluster.client('caller').namespace('app/'))),
);

it('keeps a result for five minutes, and recovers from revoked leases', () =>
  inScene(async ({ client }) => {
    const dispatch = dispatchOf(client);
    await using _ = await dispatch.serve();
    const count = () => dispatch.at('north').count(undefined, { id: 'a' });
    await count();
    const { lease = 0n } = (await client.kv.get('cells/north/results/count/a')) ?? {};
    expect(await client.lease.timeToLive(lease)).toMatchObject({ grantedTtlSeconds: 320 });
    for (const id of await client.lease.list()) await client.lease.revoke(id);
    expect(await count()).toBe(2);
  }));

it('refuses names that would hide something', () =>
  inScene(async ({ client }) => {
    const [cells, any] = [client.ownership.group('cells'), typed()];
    expect(() => cells.service({ state: { tx: any }, methods: {} })).toThrow("a name in definition.state is 'tx'");
    expect(() => cells.service({ state: { a: any }, stored: { a: any }, methods: {} })).toThrow('definition.stored');
    expect(() => dispatchOf(client).at('a/b')).toThrow('cell is');
  }));
