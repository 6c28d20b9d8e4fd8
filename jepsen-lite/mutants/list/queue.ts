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
    name: 'job-id-ends-with-its-lease',
    layer: 'client',
    what: "A job's ID lasts only as long as its lease: a job that waits for over a day is added again.",
    patches: [{ file: 'src/client/recipes/queue/ids.ts', find: 'op.put(held, own),', replace: '' }],
    hint: { search: 'library' },
  },
  {
    name: 'outage-denies-chosen-id',
    layer: 'client',
    what: "A call with the caller's own ID reports an outage as retryable: the caller takes a job or a saga that exists for missing.",
    patches: [
      {
        file: 'src/client/base/chosen-ids.ts',
        find: '? clientErrors.idUnconfirmed(error)',
        replace: "? clientErrors.about('the call', error)",
      },
    ],
    hint: { search: 'library' },
  },
  {
    name: 'discarded-job-keeps-its-id',
    layer: 'client',
    what: 'A discarded dead letter keeps its ID: the corrected job is never added.',
    patches: [
      { file: 'src/client/recipes/queue/queue.ts', find: ', ...freeing)', replace: ', ...freeing.slice(0, 0))' },
    ],
    hint: { search: 'library' },
  },
  {
    name: 'handlers-start-in-one-tick',
    layer: 'client',
    what: 'All waiting handlers start in one tick: their synchronous work adds up, the session is lost, and they run again.',
    patches: [
      { file: 'src/client/recipes/shared/turns.ts', find: 'usedMs >= SLICE_MS', replace: 'usedMs < -SLICE_MS' },
    ],
    hint: { search: 'library' },
  },
  {
    name: 'close-counts-as-crash',
    layer: 'client',
    what: 'A closing worker leaves its unfinished jobs to the end of its session: a few deploys make them dead letters.',
    patches: [
      {
        file: 'src/client/recipes/queue/claim.ts',
        find: 'if (this.interruption === undefined) return;',
        replace: 'if (this.interruption === undefined || this.session.alive) return;',
      },
    ],
    hint: { search: 'library' },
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
