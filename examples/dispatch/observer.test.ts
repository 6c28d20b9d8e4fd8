import { afterEach, expect, it, vi } from 'vitest';
import { EventType, type Keys } from '../../src/client/index.js';
import { laneOf } from '../../src/client/recipes/ownership/lanes.js';
import { cellOutsideLanesOf, cellsInLaneOf } from '../../test/support/service-keys.js';
import { ownerKey } from './keys.js';
import { Observer } from './observer.js';
import type { Cause } from './page/city.js';

const OWNER_KEY = ownerKey(laneOf('cell'));

/** Keys whose only events are those of the owner key of one lane. */
const keysWith = (responses: Iterable<object>): Keys =>
  ({ watch: { key: (key: string) => (key === OWNER_KEY ? responses : []), prefix: () => [] } }) as unknown as Keys;

function ownedBy(owner?: string): object {
  const kv = { key: Buffer.from(OWNER_KEY), value: Buffer.from(owner ?? '') };
  return { events: [{ type: owner === undefined ? EventType.DELETE : EventType.PUT, kv }] };
}

afterEach(() => void vi.restoreAllMocks());

it('times a takeover from its fault, and a handover from the release', async () => {
  const causes: (Cause | undefined)[] = [];
  const observer = new Observer((_, cause) => causes.push(cause));
  const now = vi.spyOn(performance, 'now');
  const at = (ms: number, owner?: string) => {
    now.mockReturnValue(ms);
    return ownedBy(owner);
  };
  function* responses() {
    yield at(100, 'anna');
    observer.faultAt('anna', 'killed');
    yield at(500);
    yield at(530, 'bert');
    yield at(900);
    yield at(907, 'anna');
  }
  await observer.follow(keysWith(responses()), 1, ['cell']);
  const killed = { reason: 'killed' };
  expect(causes).toEqual([
    undefined,
    killed,
    killed,
    { ...killed, tookMs: 430 },
    undefined,
    { reason: 'handover', tookMs: 7 },
  ]);
  expect([...observer.takeovers]).toEqual([['killed', [430]]]);
});

it("takes a lane's owner for the leader of all its cells, and of no others", async () => {
  const observer = new Observer(() => {});
  const together = ['cell', ...cellsInLaneOf('cell', 2)];
  await observer.follow(keysWith([ownedBy('anna')]), 1, [...together, cellOutsideLanesOf('cell')]);
  expect([observer.cellsOf('anna'), observer.ledCells]).toEqual([together, 3]);
});

it('counts a dispatcher whose lanes have no cells', async () => {
  const observer = new Observer(() => {});
  await observer.follow(keysWith([ownedBy('anna')]), 1, [cellOutsideLanesOf('cell')]);
  expect([observer.owners, observer.ledCells]).toEqual([1, 0]);
});
