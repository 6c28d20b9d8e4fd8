import { describe, expect, it } from 'vitest';
import { Code, RpcError } from '../../errors.js';
import type { Connection } from '../connection/connection.js';
import type { Session } from '../lease/session.js';
import type { Watches } from '../watch/watch.js';
import type { AcquiredCandidate, Candidates } from './candidates.js';
import { Elections } from './election.js';

/** Starts a campaign whose key already exists, because the response to an earlier attempt was lost. */
function setup(answers: (RpcError | boolean)[]) {
  const withdrawn: unknown[] = [];
  const entry = { key: Buffer.from('cell/7'), token: 5, isOld: true } as unknown as AcquiredCandidate;
  const candidates = {
    enter: async () => entry,
    withdraw: async (place: AcquiredCandidate) => withdrawn.push(place.token),
  } as unknown as Candidates;
  const environment = {
    nowMs: () => 0,
    random: () => 0,
    after: (_: number, fn: () => void) => {
      queueMicrotask(fn);
      return { cancel: () => {} };
    },
  };
  const unary = async () => {
    const answer = answers.shift();
    if (answer instanceof RpcError) throw answer;
    return { succeeded: answer, responses: [] };
  };
  const elections = new Elections({ environment, unary } as unknown as Connection, candidates, {} as Watches);
  const session = { signal: new AbortController().signal, alive: true, lease: 7n } as unknown as Session;
  return { leadership: elections.campaign('cell', 'me', session), withdrawn };
}

describe('a campaign that finds its own key', () => {
  it('retries until it has written its value', async () => {
    const { leadership, withdrawn } = setup([new RpcError(Code.deadlineExceeded, 'late'), true]);
    expect([(await leadership).token, withdrawn]).toEqual([5, []]);
  });

  it('resigns if it cannot write its value, so that it does not block the others', async () => {
    const { leadership, withdrawn } = setup([false]);
    await expect(leadership).rejects.toThrow('not leader');
    expect(withdrawn).toEqual([5]);
  });
});
