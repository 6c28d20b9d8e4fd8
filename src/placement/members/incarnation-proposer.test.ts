import { describe, expect, it } from 'vitest';
import { MemberChange } from '../../../proto/gen/placement.js';
import { Member } from '../../../proto/gen/rpc.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { LogVersion } from '../../multiraft/log-version.js';
import { findUnsupportingMember } from '../../multiraft/log-version-check.js';
import { MemberTable } from '../../mvcc/tables/member-table.js';
import { NO_CONF } from '../../raft/conf-change.js';
import { IncarnationProposer } from './incarnation-proposer.js';

const RANDOM = 77n;
const UPGRADED = { up: true, logVersion: LogVersion.incarnations };
const EARLIER = { up: true, logVersion: LogVersion.holders };
const DEAD = { up: false, logVersion: 0 };

/** Member 1 of three; member 2 is upgraded. */
function scene({
  third = DEAD,
  isLeaving = false,
  legacy = true,
  incarnation = 0n,
  formerIncarnation = 0n,
  ready = true,
}) {
  const memberTable = new MemberTable();
  for (const ID of [1n, 2n, 3n]) memberTable.members.set(ID, { ...Member.empty(), ID });
  if (isLeaving) memberTable.leaving.add(3n);
  const proposed: bigint[] = [];
  const system = {
    store: { memberTable, confState: { ...NO_CONF, voters: [1n, 2n, 3n] } },
    leadership: { ready, leader: ready ? 1n : 2n, term: 1 },
    readIndex: async () => 0,
    propose: async (_: number, payload: Uint8Array) => proposed.push(MemberChange.decode(payload).incarnationId),
  } as unknown as GroupHandle;
  const proposer = new IncarnationProposer({
    system,
    self: 1n,
    runtime: { random: { uint64: () => RANDOM, float: () => 0, below: () => 0 } },
    lineage: () => ({ incarnation, formerIncarnation, legacy }),
    peer: (id) => (id === 3n ? third : UPGRADED),
  });
  return { system, proposer, proposed };
}

describe('the random incarnation ID of a cluster', () => {
  it.each<[string, Parameters<typeof scene>[0], bigint[]]>([
    ['a new cluster lacks a founder', { legacy: false }, [RANDOM]],
    ['all members are upgraded', { third: UPGRADED }, [RANDOM]],
    ['a dead member is being removed', { isLeaving: true }, [RANDOM]],
    ['the state of a follower has lost it', { incarnation: 9n, ready: false }, [9n]],
    ['a downgraded cluster is upgraded again', { third: UPGRADED, formerIncarnation: 8n }, [8n]],
    ['a member is down', {}, []],
    ['a member runs an earlier release', { third: EARLIER }, []],
    ['a member of an earlier release is being removed and still runs', { third: EARLIER, isLeaving: true }, []],
    ['another member leads', { third: UPGRADED, ready: false }, []],
  ])('is proposed at most once when %s', async (_, options, expected) => {
    const { proposer, proposed } = scene(options);
    proposer.propose();
    proposer.propose();
    await Promise.resolve();
    expect(proposed).toEqual(expected);
  });
});

it('a member that is being removed does not block new kinds of log entries', () => {
  const unaware = (isLeaving: boolean) =>
    findUnsupportingMember(scene({ isLeaving }).system, 1n, (id) => id !== 3n)?.ID;
  expect([unaware(false), unaware(true)]).toEqual([3n, undefined]);
});
