import { describe, expect, it } from 'vitest';
import { errors } from '../../errors.js';
import { type ApplyResult, CommandKind } from '../../mvcc/state-machine-types.js';
import type { GroupHandle, Leadership } from '../group-handle.js';
import { type LeaderTerm, WhileLeading } from './leader-term.js';

function setup(first: Partial<Leadership> = {}) {
  const listeners: ((l: Leadership) => void)[] = [];
  const story: string[] = [];
  const terms: LeaderTerm[] = [];
  const proposed: unknown[][] = [];
  const result = { index: 1, revision: 0, error: undefined } as ApplyResult;
  const group = {
    leadership: { term: 1, leader: 2n, isLeader: false, ready: false, ...first },
    onLeadership: (fn: (l: Leadership) => void) => void listeners.push(fn),
    propose: async (...args: unknown[]) => {
      proposed.push(args);
      return group.result;
    },
    result,
  };
  const leading = new WhileLeading(group as Pick<GroupHandle, 'leadership' | 'onLeadership' | 'propose'>, (term) => {
    story.push(`begins ${term.number}`);
    // `now` must already be cleared when the end listeners run.
    term.onEnd(() => story.push(`ends ${term.number}, now ${leading.now ?? 'none'}`));
    terms.push(term);
    return `work of ${term.number}`;
  });
  const notify = (term: number, isLeader: boolean, ready: boolean): void => {
    group.leadership = { term, leader: isLeader ? 1n : 2n, isLeader, ready };
    for (const fn of listeners) fn(group.leadership);
  };
  return { group, leading, story, terms, proposed, notify };
}

describe('a leader term', () => {
  it('begins when its no-op entry is applied, not at the election', () => {
    const { leading, story, notify } = setup();
    notify(3, true, false);
    expect([leading.now, story]).toEqual([undefined, []]);
    expect(() => leading.get()).toThrow(errors.noLeader().message);
    notify(3, true, true);
    notify(3, true, true);
    expect([leading.get(), story]).toEqual(['work of 3', ['begins 3']]);
  });

  it('begins at once if the node is already the leader', () => {
    expect(setup({ term: 4, isLeader: true, ready: true }).leading.get()).toBe('work of 4');
  });

  it('ends before the next begins, even if no other leader was seen in between', () => {
    const { leading, story, terms, notify } = setup();
    notify(3, true, true);
    notify(5, true, true);
    expect(story).toEqual(['begins 3', 'ends 3, now none', 'begins 5']);
    expect(terms.map(({ isOver }) => isOver)).toEqual([true, false]);
    expect(() => terms[0]?.check()).toThrow(errors.leaderChanged().message);
    terms[1]?.check();
    notify(6, false, false);
    expect([leading.now, story.at(-1)]).toEqual([undefined, 'ends 5, now none']);
  });

  it('does not begin again after the node stops', () => {
    const { leading, story, notify } = setup();
    notify(3, true, true);
    leading.close();
    leading.close();
    notify(4, true, true);
    expect([leading.now, story]).toEqual([undefined, ['begins 3', 'ends 3, now none']]);
  });

  it('proposes only in its own term, even after that has ended, and throws if the command is refused', async () => {
    const { group, terms, proposed, notify } = setup();
    notify(3, true, true);
    notify(5, true, true);
    await terms[0]?.log(CommandKind.leaseDrop, Buffer.of(1), 100);
    expect(proposed).toEqual([[CommandKind.leaseDrop, Buffer.of(1), 100, 3, undefined]]);
    group.result = { ...group.result, error: errors.leaseNotFound() };
    await expect(terms[1]?.log(CommandKind.leaseDrop, Buffer.of(1))).rejects.toThrow('lease not found');
  });
});
