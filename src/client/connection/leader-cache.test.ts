import { describe, expect, it } from 'vitest';
import { RoutesResponse, type RoutesResponseInit } from '../../../proto/gen/hexkeep.js';
import { KVService } from '../../../proto/gen/rpc.js';
import { SlotMap } from '../../../proto/slots.js';
import { Code, RpcError } from '../../errors.js';
import type { Channel, ClientEnvironment } from '../base/environment.js';
import { op, when } from '../kv/txn.js';
import type { Endpoint } from './endpoints.js';
import { isSerializable, keyOf, Routes } from './leader-cache.js';

const b = (text: string): Buffer => Buffer.from(text);
const PARTITIONS = 2;
const slots = new SlotMap(PARTITIONS);
const keyIn = (partition: number): Buffer =>
  Array.from({ length: 100 }, (_, i) => b(`k${i}/`)).find((key) => slots.partitionOf(key) === partition) as Buffer;

class Bench {
  nowMs = 0;
  requests = 0;
  /** The Routes response of each member. Undefined makes the request fail. */
  readonly responses = new Map<string, RoutesResponseInit | undefined>();
  readonly endpoints: Endpoint[];
  readonly routes: Routes;

  constructor(...names: string[]) {
    this.endpoints = names.map((address) => {
      const channel: Pick<Channel, 'unary'> = {
        unary: (_path, _request, _deadlineMs, done) => {
          this.requests++;
          const answer = this.responses.get(address);
          if (answer === undefined) done(new RpcError(Code.unavailable, 'gone'), undefined);
          else done(undefined, RoutesResponse.encode({ partitions: PARTITIONS, ...answer }));
          return { cancel: () => {} };
        },
      };
      return { address, channel, connect: () => true } as unknown as Endpoint;
    });
    this.routes = new Routes({ nowMs: () => this.nowMs, random: () => 0.5 } as ClientEnvironment, this.endpoints);
  }

  leaderOf(partition: number): string | undefined {
    return this.routes.leaderOf(keyIn(partition))?.address;
  }
}

describe('routes', () => {
  it('select the endpoint that reports being the leader, and are cached', () => {
    const bench = new Bench('a', 'b');
    bench.responses.set('a', { leads: [2] }).set('b', { leads: [1] });
    for (let i = 0; i < 50; i++) expect([bench.leaderOf(1), bench.leaderOf(2)]).toEqual(['b', 'a']);
    expect(bench.requests).toBe(2);
    bench.nowMs += 20_000;
    bench.leaderOf(1);
    expect(bench.requests).toBe(4);
  });

  it('are refreshed soon after a failed request', () => {
    const bench = new Bench('a', 'b');
    bench.responses.set('a', { leads: [1, 2] }).set('b', {});
    expect(bench.leaderOf(1)).toBe('a');
    bench.responses.set('a', undefined).set('b', { leads: [1] });
    bench.routes.suspect();
    expect(bench.leaderOf(1)).toBe('a');
    bench.nowMs += 1_000;
    expect([bench.leaderOf(1), bench.leaderOf(2)]).toEqual(['b', undefined]);
  });

  it('prefer the later response when two members report being the leader', () => {
    const bench = new Bench('a', 'b');
    bench.responses.set('a', { leads: [1, 2] }).set('b', { leads: [1] });
    expect([bench.leaderOf(1), bench.leaderOf(2)]).toEqual(['b', 'a']);
  });

  it('spread requests over all endpoints when there is one partition', () => {
    const bench = new Bench('a', 'b');
    bench.responses.set('a', { partitions: 1, leads: [1] }).set('b', { partitions: 1 });
    expect(bench.leaderOf(1)).toBeUndefined();
  });

  it('use the newest routing rules', () => {
    const bench = new Bench('a', 'b');
    const rules = [{ prefix: b('k/'), segments: 1 }];
    const ruled = new SlotMap(PARTITIONS, rules);
    const moved = Array.from({ length: 100 }, (_, i) => b(`k/${i}/`)).find(
      (key) => ruled.partitionOf(key) !== slots.partitionOf(key),
    ) as Buffer;
    bench.responses.set('a', { leads: [ruled.partitionOf(moved)], rules, rulesVersion: 2 });
    bench.responses.set('b', { leads: [slots.partitionOf(moved)], rulesVersion: 1 });
    expect(bench.routes.leaderOf(moved)?.address).toBe('a');
  });
});

describe('the routing key of a request', () => {
  it.each([
    ['a read', KVService.range.path, { key: b('a'), rangeEnd: b('b') }, 'a'],
    ['a serializable read, which prefers a replica', KVService.range.path, { key: b('a'), serializable: true }, 'a'],
    ['a put', KVService.put.path, { key: b('a'), value: b('b') }, 'a'],
    [
      'a transaction with a condition',
      KVService.txn.path,
      { compare: [when.exists('a')], success: [op.put('b', '')] },
      'a',
    ],
    ['a transaction without a condition', KVService.txn.path, { success: [op.put('b', '')] }, 'b'],
    ['a transaction that deletes', KVService.txn.path, { success: [op.delete('c')] }, 'c'],
    ['an empty transaction', KVService.txn.path, {}, undefined],
    ['something else', '/etcdserverpb.Lease/LeaseGrant', { ID: 1n }, undefined],
  ])('%s', (_, path, request, key) => {
    expect(keyOf(path, request)?.toString()).toBe(key);
  });
});

it('a transaction is serializable only if it consists of serializable ranges', () => {
  const local = { requestRange: { serializable: true } };
  const requests = [{ success: [local] }, { success: [local], failure: [{ requestRange: {} }] }, {}];
  expect(requests.map((request) => isSerializable('/etcdserverpb.KV/Txn', request))).toEqual([true, false, false]);
});
