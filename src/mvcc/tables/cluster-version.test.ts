import { expect, it } from 'vitest';
import { RoutingTable } from '../../../proto/gen/routing.js';
import { Registry } from './registry.js';

it.each([
  ['nothing', {}, 0],
  ['users', { users: 2 }, 1],
  ['moved keys', { users: 2, table: { hasMoved: true } }, 2],
  ['limits', { limits: 1, table: { hasMoved: true } }, 3],
  ['partitions on demand', { table: { leaseHomes: 1 } }, 3],
  ['holders', { limits: 1, table: { hasMoved: true, holdersKnown: true } }, 4],
  ['an incarnation', { stored: 5, table: { holdersKnown: true } }, 5],
])('a cluster that has used %s is at the version of that feature', (_, used, expected) => {
  const { users = 1, limits = 0, stored = 0, table = {} } = used as Record<string, never>;
  const state = {
    members: { clusterVersion: stored },
    users: { revision: users },
    limits: { revision: limits },
    routing: { table: { ...RoutingTable.empty(), ...(table as object) } },
  };
  expect(Object.assign(new Registry(), state).clusterVersion).toBe(expected);
});
