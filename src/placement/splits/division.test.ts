import { describe, expect, it } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import type { RangeRequest } from '../../../proto/gen/rpc.js';
import { SLOTS, SlotMap } from '../../../proto/slots.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { rangeContains } from '../../mvcc/format/key-range.js';
import { formatRule, parseRules } from '../routing/routing-rules.js';
import { type Division, divide } from './division.js';
import { type KeySource, sampleStored, sampleWrites } from './key-sample.js';
import type { Portion } from './slot-cuts.js';

const HALF: Portion = { least: 0.1, best: 0.5, most: 0.9 };

const many = (prefix: string, count = 50, suffix = ''): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}${suffix}`);

/** A name that ends with `*` has a lease. */
const kvOf = (name: string): KeyValue => ({
  ...KeyValue.empty(),
  key: Buffer.from(name.replace(/\*$/, '')),
  lease: name.endsWith('*') ? 7n : 0n,
});

interface Case {
  /** One revision each; a space separates the keys of a transaction, and a leading `-` makes it a deletion. */
  readonly writes?: readonly string[];
  /** By default, the written keys. */
  readonly stored?: readonly string[];
  readonly rules?: string;
  readonly portion?: Portion;
  readonly compacted?: number;
  /** The size of a stored key's value. */
  readonly valueBytes?: (key: string) => number;
}

function sourceOf({ writes = [], stored = writes, compacted = 0, valueBytes }: Case): KeySource {
  const all = [...new Set(stored)].map(kvOf).sort((a, b) => Buffer.compare(a.key, b.key));
  const byName = new Map(all.map((kv) => [`${kv.key}`, kv]));
  const read = ({ key, rangeEnd, limit }: RangeRequest) => {
    const one = rangeEnd.length === 0 && byName.get(`${key}`);
    if (one) {
      // Only the length of a stored value is read.
      const value = { length: valueBytes?.(`${key}`) ?? 1_000 } as Uint8Array;
      return { header: undefined, kvs: [{ ...one, value }], more: false, count: 1 };
    }
    const found = all.filter((kv) => rangeContains(key, rangeEnd, kv.key));
    return { header: undefined, kvs: found.slice(0, limit), more: found.length > limit, count: found.length };
  };
  return {
    reader: {
      closedRevision: async () => writes.length,
      range: async (request) => ({ revision: Math.max(compacted, writes.length), response: read(request) }),
      rangeAt: async (request, at) => (at < compacted ? Promise.reject(errors.compacted()) : read(request)),
    },
    history: async (from, to, eventsMax) => {
      if (from < compacted) throw errors.compacted();
      const end = writes.findIndex((write, i) => i >= from - 1 && write.split(' ').length >= eventsMax) + 1;
      return writes.slice(from - 1, end || to).map((write, i) => {
        const type = write.startsWith('-') ? 'delete' : 'put';
        const names = write.replace(/^-/, '').split(' ');
        return {
          revision: from + i,
          events: names.map((name, sub) => ({ type, sub, kv: kvOf(name), prev: undefined })),
        };
      });
    },
  };
}

const mapOf = (rules = ''): SlotMap => new SlotMap(4, parseRules(rules), [{ first: 0, partition: 1 }]);

const divisionOf = (c: Case, slots = mapOf(c.rules)): Promise<Division> =>
  divide(sourceOf(c), {
    partition: 1,
    slots,
    rules: parseRules(c.rules ?? ''),
    goal: c.writes === undefined ? 'space' : 'load',
    portion: c.portion ?? HALF,
    needsSizes: c.writes === undefined || c.valueBytes !== undefined,
  });

async function outcome(c: Case): Promise<string> {
  const division = await divisionOf(c);
  if (division.kind === 'slots') return 'split';
  return division.kind === 'rule' ? formatRule(division.rule) : division.reason;
}

const PODS = many('/registry/pods/default/p', 60);
const LEASES = many('/registry/leases/kube-node-lease/n', 20);
const EVENTS = many('/registry/events/default/e', 20, '*');
const KUBERNETES = [...PODS, ...LEASES, ...EVENTS, '/registry/masterleases/10.0.0.1*', 'compact_rev_key'];
const RIDES = many('cells/').map((cell) => `${cell}/requests/r ${cell}/assigned/r`);
const GROUP_KEYS = [...many('cells/', 50, '/owner*'), 'cells/.group/plan', 'cells/.group/workers/1f*'];
const HOT = Array<string>(50).fill('app/hot');

describe('a derived rule', () => {
  it.each<[string, Case, string]>([
    ['separates the resource types of Kubernetes', { writes: KUBERNETES }, '/registry/ +1'],
    ['follows the stored keys of a large partition', { stored: KUBERNETES }, '/registry/ +1'],
    ['follows the writes of a busy partition', { writes: many('a/'), stored: [...many('a/'), ...many('b/')] }, 'a/ +1'],
    ['separates the resources of an ownership group', { writes: RIDES, stored: GROUP_KEYS }, 'cells/ +1'],
    ['is preferred to a very uneven split', { writes: [...many('a/', 85), ...many('b/', 15)] }, 'a/ +1'],
    ['is not needed for a nearly even split', { writes: [...many('a/', 60), ...many('b/', 40)] }, 'split'],
    ['tolerates a rare transaction', { writes: [...many('bank/', 200), 'bank/1 bank/2'] }, 'bank/ +1'],
    ['is as long as needed', { writes: [...many('app/v1/users/'), 'app/config'] }, 'app/v1/users/ +1'],
    ['separates whole locks', { writes: many('locks/l', 50, '/694d7a1b2c3d4e5f*') }, 'locks/ +1'],
    ['separates whole queues', { writes: many('q/').map((q) => `${q}/data/1 ${q}/ready/1`) }, 'q/ +1'],
    ['ignores deletions of many keys', { writes: [...many('a/'), '-a/1 a/2 a/3'] }, 'a/ +1'],
    [
      'follows the writes after a deletion that exceeds the sample',
      { writes: [`-${many('old/', 5_000).join(' ')}`, ...many('a/')], stored: many('a/') },
      'a/ +1',
    ],
    ['ignores a lock under another prefix', { writes: [...many('app/users/'), 'app/lock/1f*'] }, 'app/users/ +1'],
  ])('%s', async (_, c, rule) => expect(await outcome(c)).toBe(rule));

  const GROUP = 'one lock or recipe';
  it.each<[string, Case, string]>([
    ['one key', { writes: HOT }, 'the key "app/hot" has 100% of its writes'],
    ['keys with one hash tag', { writes: many('{a}/') }, 'hash tag "a"'],
    [
      'keys that have a rule',
      { writes: PODS, rules: '/registry/ +1' },
      '"/registry/pods/" have 100% of its writes, and a routing rule',
    ],
    ['the candidates of a lock', { writes: many('app/lock/', 50, '*'), stored: [] }, GROUP],
    ['the name of a held lock', { writes: many('a/'), stored: [...many('a/', 9_000), 'a/f1*'] }, GROUP],
    ['a part of a held lock', { writes: many('a/b/'), stored: ['a/f1*'] }, GROUP],
    ["etcd's read-write lock", { writes: [...many('rw/read/', 50, '*'), ...many('rw/write/', 50, '*')] }, GROUP],
    ["etcd's queue", { writes: many('jobs/17000000000000000', 100).slice(10) }, GROUP],
    ["etcd's priority queue", { writes: many('jobs/0000', 5).flatMap((p) => many(`${p}/000000000000000`, 9)) }, GROUP],
    ['a prefix of too many segments', { writes: many('a/'.repeat(17)) }, 'the keys under "a/"'],
    ['the backlog of a queue', { stored: [...many('jobs/data/'), ...many('jobs/dead/')] }, GROUP],
    ['the messages of an outbox', { writes: many('app/out/messages/') }, GROUP],
    ['one resource of an ownership group', { writes: many('cells/north/assigned/'), stored: GROUP_KEYS }, GROUP],
    ['two prefixes that are written together', { writes: Array<string>(50).fill('a/x b/x') }, 'span two partitions'],
    ['keys that are written together', { writes: [...many('bank/'), 'bank/1 bank/2'] }, 'transactions'],
    ['a prefix with control characters', { writes: many('a\u001b/') }, 'not printable'],
    ['a prefix that is too long', { writes: many(`${'a'.repeat(limits.routingPrefixBytesMax)}/`) }, 'the keys under'],
    ['the reserved rules', { writes: many('a/'), rules: many('r', 128, '/ +1').join() }, 'reserved'],
  ])('is not made for %s', async (_, c, reason) => expect(await outcome(c)).toContain(reason));

  it('reports how much it moves to other partitions', async () => {
    const home = mapOf().slotOf(Buffer.from('a/'));
    const runs = [0, home, home + 1].map((first) => ({ first, partition: first === home ? 1 : 2 }));
    const c = { writes: many('a/'), valueBytes: (key: string) => 100 - key.length };
    expect(await divisionOf(c, new SlotMap(4, [], runs))).toMatchObject({
      dataShares: new Map([[2, expect.closeTo(1)]]),
    });
    expect(await divisionOf(c)).toMatchObject({ dataShares: new Map() });
  });

  it('is not made for a prefix that is not UTF-8', async () => {
    const source = sourceOf({ writes: many('a/') });
    const history: KeySource['history'] = async (...range) => {
      const revisions = await source.history(...range);
      for (const { events } of revisions) for (const { kv } of events) kv.key[0] = 0xff;
      return revisions;
    };
    const subject = {
      partition: 1,
      slots: mapOf(),
      rules: [],
      goal: 'load',
      portion: HALF,
      needsSizes: false,
    } as const;
    expect(await divide({ ...source, history }, subject)).toMatchObject({ reason: expect.stringMatching(/printable/) });
  });

  it('is postponed if a compaction has just removed the writes of a busy partition', async () => {
    const writes = many('bank/').map((account) => `${account} bank/total`);
    await expect(divisionOf({ writes, stored: many('bank/'), compacted: 50 })).rejects.toThrow('too few recent writes');
  });
});

describe('a split', () => {
  async function moved(c: Case): Promise<string[]> {
    const division = await divisionOf(c);
    if (division.kind !== 'slots') throw new Error(`no split: ${JSON.stringify(division)}`);
    const map = mapOf(c.rules);
    return (c.writes ?? []).filter((name) => {
      const slot = map.slotOf(kvOf(name).key);
      return slot >= division.first.firstSlot && slot < division.first.endSlot;
    });
  }

  it.each<[string, string[], boolean]>([
    ['three heavily written prefixes', KUBERNETES, true],
    ['two such prefixes and a light one', [...PODS, ...LEASES, ...EVENTS.slice(0, 5)], false],
    ['an even load', many('cell', 100, '/state'), false],
  ])('is followed by a second one only if needed: %s', async (_, writes, hasSecond) => {
    const second = hasSecond ? expect.anything() : undefined;
    expect(await divisionOf({ writes, rules: '/registry/ +1' })).toMatchObject({ kind: 'slots', second });
  });

  it('moves the requested portion', async () => {
    const portion = { least: 0.1, best: 1 / 3, most: 0.5 };
    expect(await moved({ writes: many('cell', 99, '/state'), portion })).toHaveLength(33);
  });

  it('leaves a partition some slots if all its keys must move', async () => {
    const division = await divisionOf({ stored: ['a'], portion: { least: 0.2, best: 1, most: 1 } });
    expect(division).toMatchObject({ first: { firstSlot: 0, endSlot: SLOTS - 1, dataShare: 1 } });
  });

  it('halves an even load', async () => {
    expect(await moved({ writes: many('cell', 100, '/state') })).toHaveLength(50);
  });

  it.each([
    [PODS, LEASES],
    [PODS, EVENTS],
    [[...LEASES, ...LEASES.map((name) => `${name}b`)], EVENTS],
  ])('separates two resource types, and moves the one with fewer keys (%#)', async (more, fewer) => {
    expect(await moved({ writes: [...more, ...fewer], rules: '/registry/ +1' })).toEqual(fewer);
  });
});

it('moves the side with fewer bytes, not fewer keys, if space is short', async () => {
  const valueBytes = (key: string): number => (key.includes('leases') ? 1_000_000 : 100) - key.length;
  const division = await divisionOf({ writes: [...PODS, ...LEASES], rules: '/registry/ +1', valueBytes });
  expect(division).toMatchObject({ first: { dataShare: expect.closeTo(0, 2) } });
});

describe('the samples', () => {
  it('cover all stored keys evenly, within their limit, even if the scan is overtaken by a compaction', async () => {
    const stored = [...many('a/', 7_500), ...many('b/', 2_500)];
    const sample = await sampleStored(sourceOf({ stored, compacted: 5, valueBytes: (key) => 100 - key.length }), true);
    expect(sample.reduce((sum, { bytes }) => sum + bytes, 0)).toBe(100 * stored.length);
    expect(sample).toHaveLength(2_500);
    expect(sample.filter(({ key }) => key[0] === 0x62)).toHaveLength(625);
  });

  it('include only writes that are not compacted', async () => {
    expect(await sampleWrites(sourceOf({ writes: many('a/', 100), compacted: 60 }))).toHaveLength(25);
  });
});
