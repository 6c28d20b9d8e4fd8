import { expect, it } from 'vitest';
import { NEWEST_CLUSTER_VERSION as NEWEST } from '../features.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { EARLIER_RELEASE } from '../multiraft/transport/lineage.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { NO_CONF } from '../raft/conf-change.js';
import { DiskState } from '../raft/raft-types.js';
import type { Logger } from '../runtime/ports.js';
import { Upgrade } from './upgrade.js';

const TOO_OLD = 'member n2 runs release 0.1.0, which supports cluster versions up to 5: upgrade it';

/** Member n1 of a cluster at version 5, whose period has passed. Member n2 runs release 0.1.0 and is being removed. */
function duringRemoval(
  up: boolean,
  disks = new Map<bigint, number>(),
  lineage = { incarnation: 9n, clusterVersion: 5 },
) {
  const proposed: number[] = [];
  const members = new Map([1n, 2n].map((id) => [id, { name: `n${id}` }]));
  const system = {
    store: { clusterVersion: 5, memberTable: { members, leaving: new Set([2n]) }, confState: NO_CONF },
    leadership: { leader: 1n },
    readIndex: async () => 0,
    propose: async (kind: number) => {
      proposed.push(kind);
      return {};
    },
  } as unknown as GroupHandle;
  const upgrade = new Upgrade({
    self: 1n,
    system,
    runtime: {
      logger: { info() {} } as unknown as Logger,
      clock: { monotonicMs: () => 0, wallMs: () => 0 },
      random: { uint64: () => 1n, float: () => 0, below: () => 0 },
    },
    lineage: () => ({ ...EARLIER_RELEASE, legacy: false, ...lineage }),
    peer: (id) =>
      id === 2n ? { up, release: '0.1.0', clusterVersion: 5, firstSeenMs: 0, finishAfterMs: 0 } : undefined,
    diskOf: (id) => disks.get(id),
    finishAfterMs: 0,
  });
  return { upgrade, proposed };
}

it('a connected member of an earlier release blocks the upgrade, even while it is being removed', async () => {
  const { upgrade, proposed } = duringRemoval(true);
  expect(upgrade.status()).toMatchObject({ obstacle: TOO_OLD, finishesAutomatically: false });
  expect(upgrade.checkDue()).toBe(false);
  await expect(upgrade.finish('request')).rejects.toThrow(TOO_OLD);
  expect(proposed).toEqual([]);
});

it('a disconnected member that is being removed does not block the upgrade', async () => {
  const { upgrade, proposed } = duringRemoval(false);
  expect(upgrade.status()).toMatchObject({ obstacle: '', members: [{ name: 'n1', newestClusterVersion: NEWEST }] });
  expect(upgrade.checkDue()).toBe(true);
  await upgrade.finish('request');
  expect(proposed).toEqual([CommandKind.raiseClusterVersion]);
});

it.each([
  [1n, 'stalled'],
  [1n, 'full'],
  [2n, 'stalled'],
  [2n, 'full'],
] as const)('the upgrade waits while the disk of member %i is %s', async (id, state) => {
  const { upgrade, proposed } = duringRemoval(id === 2n, new Map([[id, DiskState[state]]]));
  expect(upgrade.checkDue()).toBe(false);
  await expect(upgrade.finish('request')).rejects.toThrow(`the disk of member n${id} is ${state}`);
  expect(proposed).toEqual([]);
});

it('a cluster that is being bootstrapped has no upgrade to finish', () => {
  expect(duringRemoval(false, new Map(), { incarnation: 0n, clusterVersion: 0 }).upgrade.checkDue()).toBe(false);
});
