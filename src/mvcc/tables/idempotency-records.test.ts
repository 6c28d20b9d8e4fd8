import { afterEach, describe, expect, it } from 'vitest';
import { OnceWrite, type WriteId } from '../../../proto/gen/answers.js';
import { PutRequest } from '../../../proto/gen/rpc.js';
import { MemoryState } from '../../../test/support/fakes/memory-state.js';
import { Replica } from '../../../test/support/fakes/replica.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { CommandKind } from '../state-machine-types.js';
import { fingerprintOf, IdempotencyTable } from './idempotency-table.js';

const REUSED = errors.idempotencyKeyReused().message;
const FULL = errors.tooManyIdempotencyRecords().message;

const id = (user: string, over: Partial<WriteId> = {}): WriteId => ({
  name: 'order',
  number: 0,
  settled: 0,
  user,
  isolated: true,
  ...over,
});
const requestOf = (key: string, value = ''): Uint8Array =>
  PutRequest.encode({ key: Buffer.from(key), value: Buffer.from(value), prevKv: true });

class Store extends Replica {
  static async open(state = new MemoryState()): Promise<Store> {
    return new Store(state, await Replica.store(state, false));
  }

  async restarted(): Promise<Store> {
    await this.store.close();
    return Store.open(this.state);
  }

  /** Applies an idempotent put. Returns the response's revision, or the error message. */
  async put(write: WriteId, key = 'k', value = ''): Promise<number | string> {
    const payload = OnceWrite.encode({ id: write, kind: CommandKind.put, request: requestOf(key, value) });
    const { error, revision } = await this.run(CommandKind.once, payload);
    return error?.message ?? revision;
  }
}

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

describe('idempotency keys of different users', () => {
  it('do not collide, before or after a restart', async () => {
    const before = await Store.open();
    const users = ['anna', 'bob', 'z\0oë €'];
    for (const [i, user] of users.entries()) expect(await before.put(id(user))).toBe(2 + i);
    const after = await before.restarted();
    for (const [i, user] of users.entries()) expect(await after.put(id(user))).toBe(2 + i);
    expect(await after.put(id('anna'), 'other')).toBe(REUSED);
  });

  it('are released separately: one user finishing a write does not drop the record of another', async () => {
    const replica = await Store.open();
    await replica.put(id('anna', { number: 1 }));
    await replica.put(id('carl', { number: 7, settled: 6, isolated: false }));
    expect(await replica.put(id('bob', { number: 9, settled: 8 }))).toBe(4);
    expect(await replica.put(id('anna', { number: 1 }))).toBe(2);
    expect(await replica.put(id('anna', { number: 2, settled: 1 }))).toBe(5);
  });

  it('stay apart when a key move copies them', async () => {
    const source = await Store.open();
    for (const user of ['anna', 'bob']) await source.put(id(user));
    const target = new IdempotencyTable();
    target.storeCopied(target.withoutUserConflicts(source.store.idempotency.since(0, 1, 1e6).answers), 1);
    const found = ['anna', 'bob', 'carl'].map((user) => target.find(id(user), CommandKind.put, requestOf('k')));
    expect(found.map((answer) => answer?.revision)).toEqual([2, 3, undefined]);
  });
});

describe('a retry is not applied twice', () => {
  const forms = [id(''), id('', { isolated: false }), id('anna'), id('anna', { isolated: false })];

  it.each(forms.flatMap((first) => forms.map((retry) => [first, retry])))('as %j, then as %j', async (first, retry) => {
    const replica = await Store.open();
    expect(await replica.put(first)).toBe(2);
    await replica.put(id('bob'), 'other');
    expect(await replica.put(retry)).toBe(2);
    expect(await (await replica.restarted()).put(retry)).toBe(2);
  });

  it('when another user has taken over the anonymous caller', async () => {
    const replica = await Store.open();
    await replica.put(id('', { number: 1, isolated: false }));
    await replica.put(id('bob', { number: 2, isolated: false }), 'other');
    expect(await replica.put(id('anna', { number: 1 }))).toBe(REUSED);
  });
});

describe('stored responses', () => {
  it('are dropped if they exceed the share of space for their user; the write still takes effect once', async () => {
    Object.assign(limits, { idempotencyBytesMax: 10_000, idempotencyPerUserBytesMin: 1_000 });
    const replica = await Store.open();
    await replica.put(id('anna', { name: 'fill' }), 'k', 'x'.repeat(20_000));
    expect(await replica.put(id('anna'))).toBe(3);
    expect([await replica.put(id('bob'), 'b'), await replica.put(id('anna', { name: 'next' }), 'a')]).toEqual([4, 5]);
    const after = await replica.restarted();
    expect(await after.put(id('anna'))).toBe(errors.responseNotKept().message);
    expect(after.store.current('k')?.kv.version).toBe(2);
    // Earlier releases compare fingerprints only, and must not return the empty response.
    const stored = after.store.idempotency.known(id('anna'))?.answer;
    expect(stored?.fingerprint).not.toBe(fingerprintOf(CommandKind.put, requestOf('k')));
  });

  it('of any number of greedy users still leave every other user the minimum share', async () => {
    Object.assign(limits, { idempotencyBytesMax: 4_000, idempotencyPerUserBytesMin: 300 });
    let replica = await Store.open();
    const accepted: number[] = [];
    for (const user of ['a', 'b', 'c', 'd', 'e']) {
      let count = 0;
      while ((await replica.put(id(user, { name: `n${count}` }), `${user}${count}`)) !== FULL) count++;
      accepted.push(count);
      replica = await replica.restarted();
      expect(() => replica.store.idempotency.checkCapacityFor(id(user))).toThrow(FULL);
    }
    expect(accepted).toEqual([30, 7, 3, 3, 3]);
    expect(await replica.put(id('a', { name: 'n0' }), 'a0')).toBe(2);
  });
});
