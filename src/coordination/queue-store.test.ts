import { describe, expect, it } from 'vitest';
import { KeyValue } from '../../proto/gen/kv.js';
import { RoutingTable } from '../../proto/gen/routing.js';
import { candidatePrefix, candidatesUnder } from '../lock-queue/candidate.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { RoutingRecord } from '../mvcc/tables/routing-record.js';
import { createRouter } from '../placement/routing/router.js';
import type { CoordinationServices } from './dependencies.js';
import { groupsUnder, onlyCandidate, readCandidates } from './queue-store.js';

const newGroups = () => Array.from({ length: 8 }, (_, i) => ({ id: i + 1, store: { routing: new RoutingRecord() } }));
const groups = newGroups() as unknown as GroupHandle[];
const router = createRouter(groups);
const under = (routes: typeof router, name: string) =>
  groupsUnder(routes.routes, candidatePrefix(Buffer.from(name, 'latin1')));

describe('the partitions that hold the candidates of a name', () => {
  it.each(['a', 'cells/8928308280fffff', '/locks/a/b', '/', '{tag}a', 'a{tag}', '\xff', 'a/'])(
    'are a single partition for %j',
    (name) => {
      const found = under(router, name);
      expect(found).toHaveLength(1);
      for (const lease of ['1', 'beef', '7fffffffffffffff']) {
        expect(router.forKey(Buffer.from(`${name}/${lease}`, 'latin1'))).toBe(found[0]);
      }
    },
  );

  it('are all partitions for the empty name', () => {
    expect(under(router, '')).toEqual(groups);
  });

  it('are all partitions for a name that a routing rule splits, as soon as the rule is pending', () => {
    const stores = newGroups();
    const changing = createRouter(stores as unknown as GroupHandle[]);
    const change = (version: number, pending: boolean): void => {
      const rules = [{ prefix: Buffer.from('cells/'), segments: 1 }];
      const table = RoutingTable.encode({ version, pending, ...(pending ? { next: rules } : { rules }) });
      stores[3]?.store.routing.change({ length: 0, put() {}, del() {} }, RoutingTable.decode(table));
    };
    expect(under(changing, 'cells')).toEqual(under(changing, 'cells/a'));
    for (const pending of [true, false]) {
      change(1, pending);
      expect(under(changing, 'cells')).toHaveLength(8);
      expect(under(changing, 'other')).toHaveLength(1);
    }
    expect(under(changing, 'cells/a')).toEqual([changing.forKey(Buffer.from('cells/a/1f'))]);
  });
});

it('candidates are read from the leader while the local replica may lack some', async () => {
  const [here, there] = ['here', 'there'].map((name) => ({ ...KeyValue.empty(), key: Buffer.from(name) }));
  const stores = newGroups().map(({ id, store }) => ({
    id,
    isHere: true,
    store: Object.assign(store, { revision: 5, range: async () => ({ kvs: [here] }), only: () => here }),
    reader: { range: async () => ({ response: { kvs: [there] } }) },
  }));
  const router = createRouter(stores as unknown as GroupHandle[]);
  const services = { router, rerouting: { run: (work: () => unknown) => work() } } as unknown as CoordinationServices;
  const prefix = candidatePrefix(Buffer.from('lock'));
  const range = { ...candidatesUnder(prefix), keysOnly: false };
  const after = async (entered: number) => (await readCandidates(services, prefix, range, entered)).kvs;
  const seen = async () => [onlyCandidate(services, prefix), ...(await after(0))];
  expect(await seen()).toEqual([here, here]);
  const table = RoutingTable.decode(RoutingTable.encode({ version: 1, slots: [{ first: 0, partition: 2 }] }));
  const apply = (partition: number) =>
    stores[partition - 1]?.store.routing.change({ length: 0, put() {}, del() {} }, table);
  apply(1);
  expect(await seen()).toEqual([undefined, there]);
  apply(2);
  expect(await seen()).toEqual([here, here]);
  // The leader acknowledged the candidate's entry, and the new local replica has not applied it yet.
  expect([await after(5), await after(6)]).toEqual([[here], [there]]);
});
