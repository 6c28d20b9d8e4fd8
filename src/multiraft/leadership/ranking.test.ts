import { expect, it } from 'vitest';
import { DiskState } from '../../raft/raft-types.js';
import { type Candidate, type Reason, successor } from './ranking.js';

const SOUND: Candidate = {
  id: 1n,
  diskFlags: DiskState.sound,
  slowSyncMs: 0,
  coldSeconds: 0,
  isReplicating: true,
  missingEntries: 0,
  hasBacklog: false,
  declines: false,
  failedTransfers: 0,
  cutLinks: 0,
  unreliableLinks: 0,
  isNewlyConnected: false,
  isOutsideRegion: false,
  isSpare: false,
  load: 0,
};

const WORST_FIRST: readonly Partial<Candidate>[] = [
  { diskFlags: DiskState.stalled },
  { diskFlags: DiskState.full },
  { isReplicating: false },
  { declines: true },
  { failedTransfers: 1 },
  { cutLinks: 1 },
  { slowSyncMs: 300 },
  { isNewlyConnected: true },
  { isOutsideRegion: true },
  { unreliableLinks: 1 },
  { missingEntries: 1_000 },
  { missingEntries: 1, hasBacklog: true },
  { coldSeconds: 9 },
  { coldSeconds: 2 },
  { missingEntries: 1 },
  { load: 1 },
  {},
];

it('prefers the lesser of any two faults, and then the lower ID', () => {
  const candidates = WORST_FIRST.map((fault, i) => ({ ...SOUND, ...fault, id: BigInt(i + 1) }));
  for (const worse of candidates) {
    for (const better of candidates.filter(({ id }) => id > worse.id))
      expect(successor('unfit', SOUND, [worse, better])).toBe(better.id);
  }
  expect(successor('unfit', SOUND, [{ ...SOUND, id: 2n }, SOUND])).toBe(1n);
});

it('prefers a voter to a spare voter that leads fewer groups', () => {
  const [spare, voter] = [
    { ...SOUND, isSpare: true },
    { ...SOUND, id: 2n, load: 1 },
  ];
  expect(successor('balancing', SOUND, [spare, voter])).toBe(2n);
});

it.each<[Partial<Candidate>, refusedFor: Reason[]]>([
  [{ failedTransfers: 1 }, []],
  [{ failedTransfers: 2 }, ['balancing']],
  [{ failedTransfers: 3 }, ['balancing', 'brokenLink']],
  [{ slowSyncMs: 300 }, []],
  [{ slowSyncMs: 400 }, ['balancing']],
  [{ missingEntries: 1 }, ['balancing']],
  [{ isNewlyConnected: true }, ['balancing']],
  [{ isOutsideRegion: true }, ['balancing']],
  [{ unreliableLinks: 2 }, ['balancing']],
  [{ cutLinks: 1 }, ['brokenLink']],
  [{ cutLinks: 2 }, ['balancing', 'brokenLink']],
  [{ isReplicating: false }, ['balancing', 'brokenLink']],
  [{ declines: true }, ['balancing', 'brokenLink', 'shutdown']],
  [{ isSpare: true, missingEntries: 1 }, ['shutdown', 'removal', 'moveLeader', 'unfit']],
])('a leader with one cut link refuses a candidate with %o only for %j', (fault, refusedFor) => {
  const reasons: Reason[] = ['balancing', 'brokenLink', 'shutdown', 'removal', 'moveLeader', 'unfit'];
  const leader = { cutLinks: 1, unreliableLinks: 1, slowSyncMs: 300, coldSeconds: 0 };
  const isRefused = (reason: Reason): boolean => successor(reason, leader, [{ ...SOUND, ...fault }]) === undefined;
  expect(reasons.filter(isRefused)).toEqual(refusedFor);
});

it.each([
  { leader: 0, candidate: 2, qualifies: false },
  { leader: 4, candidate: 8, qualifies: false },
  { leader: 4, candidate: 5, qualifies: true },
  { leader: 4, candidate: 0, qualifies: true },
])('S14: balances from a leader that is cold for $leader s to a member that is for $candidate s: $qualifies', (row) => {
  const leader = { ...SOUND, coldSeconds: row.leader };
  const candidates = [{ ...SOUND, coldSeconds: row.candidate }];
  expect(successor('balancing', leader, candidates) !== undefined).toBe(row.qualifies);
  expect(successor('shutdown', leader, candidates)).toBe(1n);
});

it('S14: goes by load among members that have started together', () => {
  const first = { ...SOUND, coldSeconds: 4, load: 1 };
  expect(successor('shutdown', SOUND, [first, { ...SOUND, id: 2n, coldSeconds: 5 }])).toBe(2n);
});
