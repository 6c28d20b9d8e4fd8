import { describe, expect, it } from 'vitest';
import { Scheduler } from '../../test/support/fakes/scheduler.js';
import { InvariantViolation } from '../errors.js';
import { AGAIN } from '../runtime/retry.js';
import type { GroupHandle, Leadership } from './group-handle.js';
import { type Job, Jobs } from './jobs.js';

function fakeGroup(id: number) {
  const listeners: ((leadership: Leadership) => void)[] = [];
  const group = {
    id,
    store: { clusterVersion: 1, standby: { isReadOnly: false } },
    leadership: { ready: true, term: 1 } as Leadership,
    onLeadership: (listener: (leadership: Leadership) => void) => listeners.push(listener),
    lead(ready: boolean): void {
      group.leadership = { ...group.leadership, ready, term: group.leadership.term + 1 };
      for (const listener of listeners) listener(group.leadership);
    },
  };
  return group as typeof group & GroupHandle;
}

/** A job that is always due. `runs` has the time and the term of each run, which ends as `state.outcome` does. */
function start(over: Partial<Job<true>> = {}) {
  const scheduler = new Scheduler();
  const { runtime } = scheduler.host();
  const system = fakeGroup(0);
  const warnings: string[] = [];
  const fatal: unknown[] = [];
  const logger = { ...runtime.logger, warn: (_: object, message: string) => void warnings.push(message) };
  const jobs = new Jobs(system, { ...runtime, logger }, (error) => fatal.push(error));
  const runs: string[] = [];
  const state = { outcome: (): unknown => undefined };
  const job: Job<true> = {
    name: 'example',
    intervalMs: 10,
    due: () => true,
    run(term) {
      runs.push(`${scheduler.nowMs} in term ${term.number}`);
      return state.outcome();
    },
    ...over,
  };
  const status = () => jobs.statuses.get('example');
  return { jobs, job, system, runs, state, status, warnings, fatal, advance: (ms: number) => scheduler.advance(ms) };
}

const failing = (message: string) => (): Promise<never> => Promise.reject(new Error(message));

describe('a periodic job', () => {
  it('is checked on every member, but runs only on the leader, and not after the close', async () => {
    let checks = 0;
    const { jobs, job, system, runs, advance } = start({ due: () => ++checks !== 2 });
    jobs.periodic(job);
    await advance(20);
    system.lead(false);
    await advance(10);
    system.lead(true);
    await advance(10);
    jobs.close();
    jobs.periodic(job);
    await advance(100);
    expect([runs, checks]).toEqual([['10 in term 1', '40 in term 3'], 4]);
  });

  it.each([false, true])('with runsOnStandby %s', async (runsOnStandby) => {
    const { jobs, job, system, runs, advance } = start({ runsOnStandby });
    system.store.standby.isReadOnly = true;
    jobs.periodic(job);
    await advance(10);
    expect(runs).toHaveLength(Number(runsOnStandby));
  });

  it('waits until the cluster version enables its feature', async () => {
    const { jobs, job, system, runs, advance } = start({ feature: { since: 2, name: 'an example' } });
    jobs.periodic(job);
    await advance(20);
    system.store.clusterVersion = 2;
    await advance(10);
    expect(runs).toEqual(['30 in term 1']);
  });

  it('waits for its last run in the same group only', async () => {
    const ran: number[] = [];
    const { jobs, job, advance } = start({
      groups: [fakeGroup(1), fakeGroup(2)],
      run: (_, __, { id }) => ran.push(id) && id === 1 && new Promise(() => {}),
    });
    jobs.periodic(job);
    await advance(30);
    expect(ran).toEqual([1, 2, 2, 2]);
  });

  it('counts every failure, logs a repeated one once, and records its last success', async () => {
    const { jobs, job, state, status, warnings, advance } = start();
    jobs.periodic(job);
    expect(status()).toEqual({ lastSuccessMs: 0, failures: 0, problem: '' });
    await advance(10);
    state.outcome = failing('no space');
    await advance(30);
    expect(status()).toEqual({ lastSuccessMs: 10, failures: 3, problem: 'no space' });
    expect(warnings).toEqual(['example failed; retrying']);
    state.outcome = () => undefined;
    await advance(10);
    expect(status()).toEqual({ lastSuccessMs: 50, failures: 3, problem: '' });
  });

  it('does not count the end of its term as a failure', async () => {
    const { jobs, job, system, state, status, advance } = start();
    state.outcome = () => {
      system.lead(false);
      throw new Error('leader changed');
    };
    jobs.periodic(job);
    await advance(10);
    expect(status()).toEqual({ lastSuccessMs: 0, failures: 0, problem: '' });
  });

  it('stops the node if it violates an invariant', async () => {
    const { jobs, job, state, fatal, advance } = start();
    const violation = new InvariantViolation('broken');
    state.outcome = () => Promise.reject(violation);
    jobs.periodic(job);
    await advance(10);
    expect(fatal).toEqual([violation]);
  });

  it('stops the node if it violates an invariant after its term has ended', async () => {
    const { jobs, job, system, state, fatal, advance } = start();
    const violation = new InvariantViolation('broken');
    state.outcome = () => {
      system.lead(false);
      throw violation;
    };
    jobs.periodic(job);
    await advance(10);
    expect(fatal).toEqual([violation]);
  });
});

describe('a job on demand', () => {
  it('runs when a term begins and when it is woken, until no work is due', async () => {
    let left = 2;
    const { jobs, job, system, runs, state, advance } = start({ due: () => left > 0 });
    state.outcome = () => left--;
    const wake = jobs.onDemand(job);
    await advance(0);
    left = 1;
    await advance(50);
    wake();
    await advance(0);
    left = 1;
    system.lead(true);
    expect(runs).toEqual(['0 in term 1', '0 in term 1', '50 in term 1', '50 in term 2']);
  });

  it('pauses after a failure or AGAIN, even if it is woken, and ends with its term', async () => {
    const { jobs, job, system, runs, state, status, advance } = start();
    state.outcome = failing('no leader');
    const wake = jobs.onDemand(job);
    await advance(0);
    wake();
    state.outcome = () => AGAIN;
    await advance(25);
    system.lead(false);
    await advance(100);
    expect(runs).toEqual(['0 in term 1', '10 in term 1', '20 in term 1']);
    expect(status()).toEqual({ lastSuccessMs: 0, failures: 1, problem: '' });
  });
});

it('runs a job of every member on a follower of a standby, without overlap', async () => {
  const { jobs, system, advance } = start();
  system.lead(false);
  system.store.standby.isReadOnly = true;
  let runs = 0;
  jobs.onEveryMember('example', 10, () => ++runs === 2 && new Promise(() => {}));
  await advance(100);
  expect(runs).toBe(2);
});
