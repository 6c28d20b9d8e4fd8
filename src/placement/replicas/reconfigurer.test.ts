import { expect, it } from 'vitest';
import { NO_CONF } from '../../raft/conf-change.js';
import type { ConfChange, ConfState } from '../../raft/raft-types.js';
import type { Logger } from '../../runtime/ports.js';
import { type PlacedGroup, Reconfigurer } from './reconfigurer.js';

const QUIET: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {}, child: () => QUIET };
const CONF: ConfState = { ...NO_CONF, voters: [1n, 2n, 3n], learners: [4n] };
const WANTED = { voters: new Set([1n, 2n, 3n, 4n]), learners: new Set<bigint>() };
const WRITES_PER_POLL = 20;

/**
 * Number of steps until a learner is promoted if it lags by `pollsBehind` steps under constant writes. Undefined: not
 * within 100.
 */
function votesAfter(pollsBehind: number): number | undefined {
  let commit = 1_000;
  let changes: readonly ConfChange[] = [];
  const progress = (match: number) => ({ match, recentlyActive: true });
  const group = {
    id: 1,
    leadership: { ready: true },
    status: () => ({
      term: 1,
      commit,
      conf: CONF,
      progress: new Map([
        [2n, progress(commit)],
        [3n, progress(commit)],
        [4n, progress(commit - pollsBehind * WRITES_PER_POLL)],
      ]),
    }),
    changeConf: (requested: readonly ConfChange[]) => {
      changes = requested;
      return { ok: true };
    },
  } as unknown as PlacedGroup;
  const reconfigurer = new Reconfigurer(group, 1n, QUIET);
  for (let poll = 1; poll <= 100; poll++) {
    commit += WRITES_PER_POLL;
    reconfigurer.step(WANTED);
    if (changes.length > 0) return poll;
  }
  return undefined;
}

it.each<[what: string, pollsBehind: number, votes: boolean]>([
  ['is near', 0, true],
  ['is far away', 3, true],
  ['is an election timeout behind', 10, true],
  ['cannot keep up', 11, false],
])('a learner that %s under constant writes', (_, pollsBehind, votes) => {
  expect(votesAfter(pollsBehind) !== undefined).toBe(votes);
});
