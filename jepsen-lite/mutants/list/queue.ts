import type { Mutant } from '../types.js';

/** Bugs in the client's work queue, outbox and sagas. */
export const queueMutants: readonly Mutant[] = [
  {
    name: 'ack-of-any-claim',
    layer: 'client',
    what: "A job's guard checks only that the job is claimed: a worker that has lost its session acknowledges the claim of its successor.",
    patches: [
      {
        file: 'src/client/recipes/queue/claim.ts',
        find: "when.createRevision(bindKey(this.#key(CLAIM), this.session), '=', this.job.token)",
        replace: 'when.exists(bindKey(this.#key(CLAIM), this.session))',
      },
    ],
    hint: { workloads: ['queue'], faults: ['clientsDelay', 'freezeClient'] },
  },
  {
    name: 'outbox-in-key-order',
    layer: 'client',
    what: 'An outbox delivers its messages in key order: a message that was prepared early and committed late overtakes others.',
    patches: [
      {
        file: 'src/client/recipes/outbox/commit-order.ts',
        find: 'a.createRevision - b.createRevision || Buffer.compare(rest(a), rest(b))',
        replace: 'Buffer.compare(a.key, b.key)',
      },
    ],
    hint: { workloads: ['outbox'], faults: ['clientsDelay', 'compact'] },
  },
  {
    name: 'saga-step-not-fenced',
    layer: 'client',
    what: "A saga's step commits without the guard of its claim: a worker that has lost its session repeats a step of its successor.",
    patches: [
      {
        file: 'src/client/recipes/saga/runner.ts',
        find: 'guard: [job.guard(), isSameSaga, isUnchanged]',
        replace: 'guard: [isSameSaga]',
      },
    ],
    hint: { workloads: ['saga'], faults: ['clientsDelay', 'freezeClient'] },
  },
];
