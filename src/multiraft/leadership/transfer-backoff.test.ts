import { expect, it } from 'vitest';
import { TransferBackoff } from './transfer-backoff.js';

function start() {
  const peer = { up: true, leaving: false };
  const backoff = new TransferBackoff({ beatsPerElection: 1, liveness: () => (peer.up ? peer : undefined) });
  /** Balancing avoids a node from its second failure on. */
  const waitForPause = (): number => {
    let elections = 0;
    for (; backoff.failuresOf(2n) > 1; elections++) backoff.beat();
    return elections;
  };
  /** Returns the pause if the peer is lost this long after a transfer. */
  const loseAfter = (elections: number): number => {
    peer.up = true;
    backoff.transferred(2n);
    for (let i = 0; i < elections; i++) backoff.beat();
    peer.up = false;
    backoff.beat();
    return waitForPause();
  };
  return { peer, backoff, waitForPause, loseAfter };
}

it('S12: doubles the pause of a node from its second failed transfer on', () => {
  const { backoff, waitForPause } = start();
  for (const elections of [0, 30, 60, 120, 240, 480, 960, 960]) {
    backoff.beat();
    backoff.failed(2n);
    expect([backoff.failuresOf(3n), waitForPause()]).toEqual([0, elections]);
  }
});

it('counts the early loss of a target as a failure, and starts over once a target has stayed', () => {
  // The second loss comes after the probation for the first, so it doubles that.
  expect([5, 29, 5, 30, 5, 5].map(start().loseAfter)).toEqual([0, 60, 120, 0, 0, 30]);
});

it('does not count planned stops', () => {
  const { peer, loseAfter } = start();
  peer.leaving = true;
  expect([5, 5, 5].map(loseAfter)).toEqual([0, 0, 0]);
});

it('counts transfers that fail together as one', () => {
  const { backoff } = start();
  for (let group = 0; group < 20; group++) backoff.failed(2n);
  expect(backoff.failuresOf(2n)).toBe(1);
});
