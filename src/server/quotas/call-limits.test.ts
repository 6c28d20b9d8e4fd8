import { beforeEach, describe, expect, it } from 'vitest';
import { AuthService } from '../../../proto/gen/auth.js';
import { LimitEach, type LimitInit } from '../../../proto/gen/hexkeep.js';
import { KVService, LeaseService, MaintenanceService } from '../../../proto/gen/rpc.js';
import { FakeCaller } from '../../../test/support/fakes/call.js';
import { FakeNode } from '../../../test/support/fakes/node.js';
import { type Api, createApi } from '../api.js';
import type { Caller } from '../caller.js';
import { methodInfo } from '../method-info.js';
import { createMethods } from '../methods.js';
import { Rate } from './rate.js';

const b = (text: string): Buffer => Buffer.from(text);

describe('a rate', () => {
  it('allows a burst, then the configured rate, and reports how long to wait', () => {
    const rate = new Rate(10, 3);
    const taken = (nowMs: number): number => {
      const waitMs = rate.waitMs('a', nowMs);
      if (waitMs === 0) rate.take('a', nowMs);
      return waitMs;
    };
    expect([5_000, 5_000, 5_000, 5_000, 5_050, 5_100, 5_100].map(taken)).toEqual([0, 0, 0, 100, 50, 0, 100]);
    expect(rate.waitMs('b', 5_100)).toBe(0);
    // Even after a long pause, only one burst is allowed.
    expect([9_000, 9_000, 9_000, 9_000].map(taken)).toEqual([0, 0, 0, 100]);
  });

  it('evicts the least recently active caller', () => {
    const rate = new Rate(1, 1);
    for (let i = 0; i < 10_000; i++) rate.take(`${i}`, 0);
    rate.take('0', 0);
    rate.take('new', 0);
    expect(['0', '1', '2'].map((caller) => rate.waitMs(caller, 0))).toEqual([2_000, 0, 1_000]);
  });
});

describe('a limit', () => {
  let node: FakeNode;
  let api: Api;
  let call: FakeCaller;
  beforeEach(async () => {
    node = await FakeNode.create();
    api = createApi(node.services);
    call = new FakeCaller(createMethods(api));
  });
  const set = (limit: LimitInit): Promise<unknown> => call.unary('/hexkeep.v1.Limits/Set', { limit });
  const from = (peer: string, commonName?: string): Caller => ({ peer, commonName, metadata: new Map() });
  const put = methodInfo(KVService.put);
  /** Returns how many of five puts are admitted. */
  const allowed = (caller: Caller, key = 'k'): number => {
    const request = KVService.put.request.decode(KVService.put.request.encode({ key: b(key) }));
    let count = 0;
    for (let i = 0; i < 5; i++) {
      try {
        api.interceptor.check(put, request, caller);
        count++;
      } catch {}
    }
    return count;
  };

  it.each<[name: string, limit: LimitInit, allowed: number[]]>([
    ['all together', {}, [2, 0, 0, 0]],
    ['each user, and each address of those without a name', { each: LimitEach.USER }, [2, 0, 2, 2]],
    ['each address', { each: LimitEach.ADDRESS }, [2, 2, 0, 0]],
    ['one user', { user: 'anna' }, [2, 0, 5, 5]],
    ['one address', { address: '10.0.0.2' }, [5, 2, 5, 5]],
    ['one address, written in another way', { address: '::FFFF:10.0.0.2' }, [5, 2, 5, 5]],
    ['another verb', { verb: 'read' }, [5, 5, 5, 5]],
    ['a prefix', { prefix: b('k') }, [2, 0, 0, 0]],
    ['another prefix', { prefix: b('kk') }, [5, 5, 5, 5]],
  ])('for %s', async (_, limit, expected) => {
    await set({ name: 'l', rate: 2, ...limit });
    const callers = [
      from('10.0.0.1:1', 'anna'),
      from('[::ffff:10.0.0.2]:1', 'anna'),
      from('10.0.0.1:2', 'bob'),
      from('10.0.0.1:3'),
    ];
    expect(callers.map((caller) => allowed(caller))).toEqual(expected);
  });

  it('normalizes its address to the form that connections report', async () => {
    await set({ name: 'l', rate: 2, address: '2001:DB8:0:0::1' });
    expect([
      allowed(from('[2001:db8::1]:1')),
      allowed(from('2001:db8::1:2')),
      allowed(from('[2001:db8::2]:1')),
    ]).toEqual([2, 0, 5]);
  });

  it('does not count a request that another limit rejects', async () => {
    await set({ name: 'a', rate: 2 });
    await set({ name: 'b', rate: 1, prefix: b('x') });
    const caller = from('10.0.0.1:1');
    expect([allowed(caller, 'x'), allowed(caller, 'k')]).toEqual([1, 1]);
  });

  it('reports its rate and the retry delay when it rejects a request', async () => {
    await set({ name: 'cells', rate: 4, burst: 1 });
    await call.unary('/etcdserverpb.KV/Put', { key: b('k') });
    const refusal = await call.refusal('/etcdserverpb.KV/Put', { key: b('k') });
    expect(refusal).toBe('8 hexkeep: the limit "cells" allows 4 requests a second: try again in 250 ms');
    expect(api.interceptor.limits.refused).toEqual(new Map([['cells', 1]]));
    await node.scheduler.advance(250);
    await call.unary('/etcdserverpb.KV/Put', { key: b('k') });
  });

  it('can be changed at run time, and unchanged limits keep their counts', async () => {
    await set({ name: 'a', rate: 2 });
    expect(allowed(from('10.0.0.1:1'))).toBe(2);
    await set({ name: 'b', rate: 1_000 });
    expect(allowed(from('10.0.0.1:1'))).toBe(0);
    await set({ name: 'a', rate: 3 });
    expect(allowed(from('10.0.0.1:1'))).toBe(3);
    expect((await call.unary('/hexkeep.v1.Limits/List')).limits).toMatchObject([
      { name: 'a', rate: 3 },
      { name: 'b', rate: 1_000 },
    ]);
    await call.unary('/hexkeep.v1.Limits/Delete', { name: 'a' });
    expect(allowed(from('10.0.0.1:1'))).toBe(5);
    expect(await call.refusal('/hexkeep.v1.Limits/Delete', { name: 'a' })).toMatch('5 hexkeep: limit not found');
    expect(await call.refusal('/hexkeep.v1.Limits/Get', { name: 'a' })).toMatch('5 hexkeep: limit not found');
  });

  it('never applies to root-only methods or health checks, and to lease renewals only if it names that verb', async () => {
    await set({ name: 'l', rate: 1 });
    allowed(from('10.0.0.1:1'));
    const admit = (method: Parameters<typeof methodInfo>[0]): void => {
      const request = method.request.decode(method.request.encode({}));
      for (let i = 0; i < 3; i++) api.interceptor.check(methodInfo(method), request, from('10.0.0.1:1'));
    };
    admit(LeaseService.leaseKeepAlive);
    admit(MaintenanceService.defragment);
    admit(AuthService.authenticate);
    await set({ name: 'm', rate: 1, verb: 'auth' });
    expect(() => admit(AuthService.authenticate)).toThrow('the limit "m" allows 1 requests a second');
    admit(AuthService.userAdd);
  });

  it.each([LimitEach.TOGETHER, LimitEach.USER])(
    'for a user applies to logins under that name, and other addresses cannot use it up (each: %i)',
    async (each) => {
      await set({ name: 'guesses', user: 'anna', verb: 'auth', rate: 1, each });
      const login = (name: string, peer: string) => () =>
        api.interceptor.check(methodInfo(AuthService.authenticate), { name, password: '' }, from(peer));
      expect(login('anna', '10.0.0.1:1')).not.toThrow();
      expect(login('anna', '10.0.0.1:2')).toThrow('allows 1 requests a second');
      expect(login('anna', '10.0.0.2:1')).not.toThrow();
      expect(login('bob', '10.0.0.1:1')).not.toThrow();
    },
  );

  it.each<[LimitInit, string]>([
    [{ name: '', rate: 1 }, 'the name of a limit'],
    [{ name: 'a\nb', rate: 1 }, 'the name of a limit'],
    [{ name: 'a' }, 'a limit needs at least one of'],
    [{ name: 'a', rate: 2 ** 31 }, 'the rate and burst of a limit must not exceed'],
    [{ name: 'a', rate: 1, verb: 'admin' }, 'the verb of a limit must be'],
    [{ name: 'a', rate: 1, address: '10.0.0.1:80' }, 'without a port'],
    [{ name: 'a', rate: 1, address: '10.0.0.256' }, 'must be an IP address'],
    [{ name: 'a', rate: 1, address: '10.0.0.01' }, 'must be an IP address'],
    [{ name: 'a', keys: 1, prefix: b('k'), each: LimitEach.USER }, 'burst and each require a rate'],
    [{ name: 'a', rate: 1, verb: 'auth', prefix: b('k') }, 'no effect: requests with verb=auth name no keys'],
    [{ name: 'a', keys: 1, verb: 'renew', prefix: b('k') }, 'no effect: requests with verb=renew name no keys'],
    [{ name: 'a', rate: 1, keys: 1, verb: 'read', prefix: b('k') }, 'no effect: keys, bytes, history and leases'],
    [{ name: 'a', watches: 1, verb: 'write', prefix: b('k') }, 'no effect: a watch is a read'],
    [{ name: 'a', rate: 1, address: '0.0.0.0' }, 'no effect: no caller has the address'],
    [{ name: 'a', rate: 1, address: '0::0' }, 'no effect: no caller has the address'],
    [{ name: 'a', rate: 1, each: 7 as LimitEach }, 'must be user or address'],
  ])('%j is rejected as invalid', async (limit, reason) => {
    expect(await call.refusal('/hexkeep.v1.Limits/Set', { limit })).toContain(reason);
  });
});
