// Knows the calls of a saga's steps that have not ended, although their attempts have. A compensation that overtook such
// a call would find nothing to undo, and the call's effect would remain.
//
// A process knows its own calls. It shows those that have timed out to other processes with an OVERDUE key, which it
// deletes when the call ends. The key has no lease, because a call can outlast the session of its worker.

import { type RequestOpInit, SpaceReserve } from '../../../../proto/gen/rpc.js';
import { prefixEnd } from '../../base/bytes.js';
import type { ClientEnvironment } from '../../base/environment.js';
import { persistently } from '../../base/timing.js';
import { rootOf } from '../../connection/namespace.js';
import { op } from '../../kv/txn.js';
import type { Job } from '../queue/job.js';
import { Host } from '../shared/host.js';
import type { Space } from '../shared/space.js';
import { OVERDUE } from './progress.js';

interface RunningCall {
  readonly stepIndex: number;
  /** Never rejects. */
  readonly ended: Promise<unknown>;
}

/** The calls of each process by saga. Its clients share one environment. Invariant: no set is empty. */
const processes = new WeakMap<ClientEnvironment, Map<string, Set<RunningCall>>>();

/** Deletes the OVERDUE keys of a job. */
export function forgetOverdueOp(space: Space, jobId: string): RequestOpInit {
  const key = space.key(OVERDUE, `${jobId}/`);
  return { requestDeleteRange: { key, rangeEnd: prefixEnd(key) } };
}

/** The calls of one saga, as one claim of its job sees them. */
export class RunningCalls {
  readonly #space: Space;
  readonly #job: Job<string>;
  readonly #saga: string;
  readonly #process: Map<string, Set<RunningCall>>;
  /** The call of this claim, until it ends. */
  #own: RunningCall | undefined;

  /** `saga` identifies the saga's record among those of all clusters. */
  constructor(space: Space, job: Job<string>, saga: string) {
    this.#space = space;
    this.#job = job;
    this.#saga = saga;
    this.#process = processes.getOrInsertComputed(space.environment, () => new Map());
  }

  /** Counts `result` as a running call until it settles. */
  track(stepIndex: number, result: Promise<unknown>): void {
    const calls = this.#process.getOrInsertComputed(this.#saga, () => new Set<RunningCall>());
    const remove = (): void => {
      calls.delete(call);
      if (calls.size === 0) this.#process.delete(this.#saga);
      if (this.#own === call) this.#own = undefined;
    };
    const call = { stepIndex, ended: result.then(remove, remove) };
    calls.add(call);
    this.#own = call;
  }

  /** Shows this claim's call to other processes if it is still running. Call it before the claim ends. */
  async announce(): Promise<void> {
    const [space, job, call] = [this.#space, this.#job, this.#own];
    if (call === undefined) return;
    const { environment, connection, kv } = space;
    const key = space.key(OVERDUE, `${job.id}/${call.stepIndex}/${job.token}`);
    const put = () => space.txn(SpaceReserve.FULL_RESERVE).if(job.guard()).do(op.put(key, ''));
    try {
      await persistently(environment, job.signal, (options) => put().commit(options));
    } finally {
      const { closed } = Host.of(rootOf(connection));
      const remove = () => persistently(environment, closed, (options) => kv.delete(key, options));
      // If the key stays, the saga is stuck instead of compensated.
      call.ended.then(remove).catch(() => {});
    }
  }

  /** The index of a step, from `first` on, that has a running call in any process. */
  async find(first: number): Promise<number | undefined> {
    const [space, job] = [this.#space, this.#job];
    const prefix = `${space.prefix(OVERDUE)}${job.id}/`;
    const { kvs } = await persistently(space.environment, job.signal, (options) => space.kv.prefix(prefix, options));
    const announced = kvs.map((kv) => Number(space.idOf(OVERDUE, kv).split('/').at(-2)));
    const local = [...(this.#process.get(this.#saga) ?? [])].map(({ stepIndex }) => stepIndex);
    return [...local, ...announced].find((index) => index >= first);
  }
}
