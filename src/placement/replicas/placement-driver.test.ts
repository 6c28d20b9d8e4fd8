import { expect, it } from 'vitest';
import { FactorSource, Placement } from '../../../proto/gen/placement.js';
import { Scheduler } from '../../../test/support/fakes/scheduler.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { CommandKind } from '../../mvcc/state-machine-types.js';
import { NO_CONF } from '../../raft/conf-change.js';
import type { NodeId } from '../../raft/raft-types.js';
import { NO_SIZE } from './partition-status.js';
import { PlacementDriver } from './placement-driver.js';

const REPLACE_AFTER_MS = 300_000;

/** Five members and one partition, placed on three of them. */
function start() {
  const scheduler = new Scheduler();
  const { runtime } = scheduler.host();
  const ids = [1n, 2n, 3n, 4n, 5n];
  const voters = new Map<number, readonly NodeId[]>([[1, [1n, 2n, 3n]]]);
  const leadership = { term: 1 };
  const written: string[] = [];
  const system = {
    leadership,
    store: {
      placement: { replicationFactor: 3, factorSource: FactorSource.OPERATOR, voters, pinned: new Set(), version: 1 },
      memberTable: {
        members: new Map(ids.map((ID) => [ID, { ID }])),
        leaving: new Set(),
        zones: new Map(),
        regions: new Map(),
        version: 1,
      },
      routing: { numbersItself: false, table: { pending: false } },
    },
    propose: async (_: CommandKind, payload: Uint8Array) => {
      written.push(...Placement.decode(payload).partitions.map((partition) => partition.voters.join(' ')));
    },
  } as unknown as GroupHandle;
  const down = new Set<NodeId>();
  const driver = new PlacementDriver({
    groups: [{ id: 1, store: { routing: { isInReserve: false } } } as unknown as GroupHandle],
    system,
    existing: { among: (groups) => [...groups] },
    self: 1n,
    runtime,
    replicationFactor: 3,
    replaceAfterMs: REPLACE_AFTER_MS,
    isConnected: (id) => !down.has(id),
    standings: { conf: () => ({ ...NO_CONF, voters: [1n, 2n, 3n] }), size: () => NO_SIZE },
  });
  /** Advances the clock by `ms`, runs the driver once and returns what it wrote. */
  const pollAfter = async (ms: number): Promise<string[]> => {
    await scheduler.advance(ms);
    driver.poll();
    await scheduler.settle();
    return written.splice(0);
  };
  return { leadership, voters, down, pollAfter };
}

it('replaces a member only after it has been down long enough within the current term', async () => {
  const { leadership, down, pollAfter } = start();
  down.add(3n);
  expect(await pollAfter(0)).toEqual([]);
  leadership.term = 3;
  expect(await pollAfter(REPLACE_AFTER_MS)).toEqual([]);
  expect(await pollAfter(REPLACE_AFTER_MS - 1)).toEqual([]);
  expect(await pollAfter(1)).toEqual([expect.stringMatching(/^1 2 [45]$/)]);
});

it('gives each replica move its full timeout before rolling it back, even directly after another move', async () => {
  const { voters, pollAfter } = start();
  voters.set(1, [1n, 2n, 4n]);
  expect(await pollAfter(0)).toEqual([]);
  expect(await pollAfter(limits.replicaMoveTimeoutMs - 1)).toEqual([]);
  voters.set(1, [1n, 2n, 5n]);
  expect(await pollAfter(1)).toEqual([]);
  expect(await pollAfter(limits.replicaMoveTimeoutMs - 1)).toEqual([]);
  expect(await pollAfter(1)).toEqual(['1 2 3']);
});
