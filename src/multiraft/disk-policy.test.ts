import { expect, it } from 'vitest';
import { NO_CONF } from '../raft/conf-change.js';
import { DiskState } from '../raft/raft-types.js';
import type { Logger } from '../runtime/ports.js';
import { DiskMonitor } from '../storage/disk-monitor.js';
import { DiskPolicy } from './disk-policy.js';

const ignore = (): void => {};

/** A member with a heartbeat interval of 100 ms, and two peers that report `disk`. */
function member(disk = 0) {
  const log = { isWriting: false, steps: 0 };
  const monitor = new DiskMonitor({
    stores: { log, state: { ...log } },
    reserve: undefined,
    config: { heartbeatMs: 100, electionMs: 1_000 },
    logger: { info: ignore, warn: ignore, error: ignore } as unknown as Logger,
    onReopen: ignore,
  });
  const group = {
    store: { confState: { ...NO_CONF, voters: [1n, 2n, 3n] } },
    abstains: false,
    abstain: (abstains: boolean): void => void Object.assign(group, { abstains }),
  };
  const peers = [2n, 3n].map((id) => ({ id, up: true, liveness: { disk, leaving: false }, beat: ignore }));
  const peer = (id: bigint) => peers.find((one) => one.id === id);
  const policy = new DiskPolicy({ self: 1n, groups: [group], peers, beatsPerElection: 10, peer }, monitor);
  const pass = (ms: number, isWriting = false): void => {
    log.isWriting = isWriting;
    for (let at = 0; at < ms; at += 100) policy.beat();
  };
  const sync = (...durations: number[]): void => {
    for (const ms of durations) {
      pass(ms, true);
      log.steps++;
      pass(100);
    }
  };
  return { policy, group, peers, pass, sync };
}

it('doubles the probation of a disk that is slow again and again, and forgets that in the end', () => {
  const { policy, pass, sync } = member();
  const probationSeconds = (): number => {
    sync(1_000, 1_000, 1_000, 0, 0, 0, 0, 0);
    let seconds = 0;
    for (; policy.declinesLeadership; seconds++) pass(1_000);
    return seconds;
  };
  expect(Array.from({ length: 7 }, probationSeconds)).toEqual([30, 60, 120, 240, 480, 960, 960]);
  pass(1_000_000);
  expect(probationSeconds()).toBe(30);
});

it('lets a slow member lead again when it is needed for a quorum, or has long been idle', () => {
  const { group, peers, pass, sync, policy } = member();
  sync(1_500, 1_500, 1_500);
  for (const up of [true, false, true]) {
    peers[0]!.up = up;
    pass(100);
    expect(group.abstains).toBe(up);
  }
  pass(30_000);
  expect([group.abstains, policy.state]).toEqual([false, 0]);
});

it('hands over from a hung disk to slow ones once it has waited four times as long as they do', () => {
  const other = member();
  other.sync(1_000);
  const { group, pass } = member(other.policy.state);
  pass(3_800, true);
  expect(group.abstains).toBe(false);
  pass(400, true);
  expect(group.abstains).toBe(true);
});

it('hands over after a failed read, if the others are a quorum and one of them accepts leadership', () => {
  const { policy, group, peers, pass } = member();
  const afterFailure = (): boolean[] => {
    const handsOver = policy.readFailed(group.store.confState);
    pass(100);
    return [handsOver, group.abstains, policy.declinesLeadership];
  };
  peers[0]!.up = false;
  expect(afterFailure()).toEqual([false, false, false]);
  peers[0]!.up = true;
  expect(afterFailure()).toEqual([true, true, true]);
  pass(1_000);
  expect([group.abstains, policy.declinesLeadership]).toEqual([false, true]);
  for (const { liveness } of peers) liveness.leaving = true;
  expect(afterFailure()).toEqual([false, false, true]);
  peers[1]!.liveness.leaving = false;
  expect(afterFailure()).toEqual([true, true, true]);
});

it('declines leadership no longer than a stall lasts if the other disks are stalled too', () => {
  const { policy, pass } = member(DiskState.stalled);
  pass(5_000, true);
  expect(policy.declinesLeadership).toBe(true);
  pass(200);
  expect(policy.declinesLeadership).toBe(false);
});
