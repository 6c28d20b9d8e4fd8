// The lock and election services of one node in a fake cluster.

import { createElectionService, type ElectionService } from '../../../src/coordination/election.js';
import { createLockService, type LockService, Locks } from '../../../src/coordination/lock.js';
import type { Code } from '../../../src/errors.js';
import { createLessor } from '../../../src/lease/lessor.js';
import { limits } from '../../../src/limits.js';
import { Rerouting } from '../../../src/placement/routing/router.js';
import { createWatchHub } from '../../../src/watch/hub.js';
import { FakeCluster } from './group.js';
import { testJobs } from './jobs.js';
import type { FakeStore } from './store.js';

export interface Watched<T> {
  value: T | undefined;
  error: { code: Code; message: string } | undefined;
  readonly settled: boolean;
}

/** Exposes the current state of a promise. */
export function track<T>(promise: Promise<T>): Watched<T> {
  const state: { value: T | undefined; error: Watched<T>['error']; settled: boolean } = {
    value: undefined,
    error: undefined,
    settled: false,
  };
  promise.then(
    (value) => Object.assign(state, { value, settled: true }),
    (error) => Object.assign(state, { error, settled: true }),
  );
  return state;
}

export class Coordinated {
  readonly cluster: FakeCluster;
  readonly store: FakeStore;
  readonly kinds: Locks;
  readonly locks: LockService;
  readonly elections: ElectionService;
  readonly subscriptions: () => number;

  /** `leases`: the IDs of leases that exist from the start. Watches get the events of `watched`. */
  constructor(leases: readonly bigint[], cluster = new FakeCluster(), watched = cluster.leader) {
    this.cluster = cluster;
    this.store = cluster.leader.store;
    const { router, host } = this.cluster.leader;
    const { runtime } = host;
    const watch = createWatchHub({ router: watched.router, runtime });
    const services = {
      router,
      runtime,
      rerouting: new Rerouting(router, runtime),
      revisions: undefined,
      config: { maxRequestBytes: limits.requestBytesMax },
      checkSpace: () => undefined,
      lessor: createLessor({ router, runtime, jobs: testJobs(router.system, runtime), minTtlSeconds: 2 }),
      watch,
    };
    this.kinds = new Locks(services);
    this.locks = createLockService(this.kinds);
    this.elections = createElectionService(services);
    this.subscriptions = () => watch.watchers;
    for (const id of leases) for (const { store } of cluster.members) store.grantLease(id, 1_000);
  }

  settle(): Promise<void> {
    return this.cluster.scheduler.settle();
  }

  /** Returns the outcome of a promise that must settle without the clock advancing. */
  async done<T>(promise: Promise<T>): Promise<Watched<T>> {
    const state = track(promise);
    await this.settle();
    if (!state.settled) throw new Error('the promise is still pending');
    return state;
  }
}
