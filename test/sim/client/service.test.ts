// Cell services on a simulated cluster.

import { expect, it } from 'vitest';
import { typed } from '../../../src/client/index.js';
import { dispatchOf, SERVICE_CASES } from '../../support/service-cases.js';
import { cellKeys } from '../../support/service-keys.js';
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
    const { lease = 0n } = (await client.kv.get(cellKeys('cells', 'north').result('count', 'a'))) ?? {};
    const { grantedTtlSeconds } = await client.lease.timeToLive(lease);
    expect(grantedTtlSeconds).toBeGreaterThan(310);
    expect(grantedTtlSeconds).toBeLessThanOrEqual(330);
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

it('refuses values that would change their type, and a call from a method', () =>
  inScene(async ({ client }) => {
    const service = client.ownership.group('cells').service({
      state: { times: typed<Date>() },
      methods: {
        store: ({ times }, _?: Date) => times.put('now', new Date(0)),
        list: ({ times }) => times.values(),
        forward: () => dispatchOf(client).at('south').count(),
      },
    });
    const reported: unknown[] = [];
    await using _ = await service.serve({ onError: (error) => reported.push(error) });
    const north = service.at('north');
    await expect(north.store(new Date(0))).rejects.toThrow('input is a Date');
    await expect(north.store()).rejects.toThrow('value is a Date');
    await expect(north.list()).rejects.toThrow('result is');
    await expect(north.forward()).rejects.toThrow('must not call a service');
    expect(reported).toEqual(Array(3).fill(expect.any(TypeError)));
  }));

it('runs a call again if another cell deletes a value that it has only counted', () =>
  inScene(async ({ client, sleep }) => {
    const service = client.ownership.group('cells').service({
      state: { free: typed<number>() },
      methods: {
        fill({ free }) {
          for (let id = 10; id < 50; id++) free.put(String(id), id);
        },
        count: ({ free: { size } }) => sleep(1_000).then(() => size),
        takeLast: async ({ inCell }) => {
          const { free } = inCell('north');
          const isFree = (await free.get('49')) !== undefined;
          free.delete('49');
          return isFree;
        },
      },
    });
    await using _ = await service.serve();
    await Promise.all([service.at('north').fill(), service.at('south').fill()]);
    const taken = sleep(300).then(() => service.at('south').takeLast());
    expect([await service.at('north').count(), await taken]).toEqual([39, true]);
  }));
