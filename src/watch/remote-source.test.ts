import { expect, it } from 'vitest';
import { type FollowedInit, FollowedRanges } from '../../proto/gen/remote.js';
import { Scheduler } from '../../test/support/fakes/scheduler.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { RemoteSource } from './remote-source.js';
import { WatchedRanges } from './watched-ranges.js';

it('H4: does not advance while the leader has routing rules that this node does not know', async () => {
  const scheduler = new Scheduler();
  const { clock, timers, random } = scheduler.host().runtime;
  let response: FollowedInit = { history: { covered: 10 }, rulesRank: 1 };
  let rulesRank = 1;
  const callLeader = async (): Promise<Uint8Array> => {
    await new Promise<void>((resolve) => void timers.after(5, resolve));
    return FollowedRanges.encode({ followed: response });
  };
  const group = { id: 1, callLeader } as unknown as GroupHandle;
  const source = new RemoteSource({
    group,
    clock,
    timers,
    random,
    ranges: new WatchedRanges(),
    known: () => 20,
    rulesRank: () => rulesRank,
  });
  const seen: string[] = [];
  source.listen({
    events: () => {},
    advanced: (revision) => void seen.push(`comes to ${revision}`),
    compacted: () => {},
    neededAfter: () => 0,
    reset: () => void seen.push(`begins at ${source.revision}`),
  });
  source.begin();
  await scheduler.advance(20);
  response = { history: { covered: 15 }, rulesRank: 2 };
  await scheduler.advance(200);
  expect(seen).toEqual(['begins at 10']);
  rulesRank = 2;
  await scheduler.advance(200);
  expect(seen).toEqual(['begins at 10', 'comes to 15']);
  source.end();
});
