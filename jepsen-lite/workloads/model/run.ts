// Runs the model's workload beside other workloads. It keeps to one prefix, and allows for the revisions that others take
// and for their compactions.

import { Findings } from '../../checkers/findings.js';
import type { Verdict } from '../../checkers/types.js';
import { revisionsGoingBack } from '../../search/model/members.js';
import { Dice } from '../../search/model/profile.js';
import type { Call } from '../../search/model/target.js';
import { Workload } from '../../search/model/workload.js';
import { membersStay } from '../fault-classes.js';
import type { Worker, WorkloadRun, World } from '../types.js';
import { LibraryTarget, type Shape } from './library-target.js';
import { PrefixObserver } from './observer.js';

/** Shorter than `FINISH_MS`, so that the model reports what is missing. */
const SETTLE_MS = 60_000;

export class ModelRun implements WorkloadRun {
  readonly workers: number;
  readonly #observer: PrefixObserver;
  readonly #workload: Workload;
  readonly #checksMembers: boolean;
  /** Each worker's last call. */
  readonly #last: Call[] = [];
  /** The number of requests that the model has checked. */
  #operations = 0;

  constructor(world: World, shape: Shape) {
    const { callers } = shape.profile;
    this.workers = callers;
    this.#checksMembers = shape.checksMembers === true && membersStay(world);
    this.#observer = new PrefixObserver(world, world.client(`c${callers}`).namespace(shape.prefix));
    const target = new LibraryTarget(world, shape, this.#observer);
    // A staleness bound holds only while clock drift stays within its own.
    const profile = world.faults.has('wildDrift') ? { ...shape.profile, stalenessMs: [0] } : shape.profile;
    const time = {
      after: target.after,
      get nowMs(): number {
        return world.nowMs();
      },
    };
    const dice = new Dice(world.random.below(2 ** 31));
    this.#workload = new Workload({ world: time, target, dice, profile, settleMs: SETTLE_MS });
  }

  prepare(): Promise<void> {
    return this.#observer.start(this.#workload.history);
  }

  async step({ number }: Worker): Promise<void> {
    if (this.#workload.anomalies.length === 0)
      this.#last[number] = await this.#workload.step(number, this.#last[number]);
  }

  async finish(): Promise<void> {
    try {
      this.#operations = (await this.#workload.finish(await this.#observer.compactedAtMost())).operations;
      await this.#observer.checkOmittedValues();
    } finally {
      this.#observer.stop();
    }
  }

  check(): Verdict[] {
    const findings = new Findings();
    for (const anomaly of this.#workload.anomalies) findings.add('mismatch', anomaly, []);
    for (const anomaly of this.#observer.anomalies) findings.add('library-watch', anomaly, []);
    if (this.#checksMembers)
      for (const anomaly of revisionsGoingBack(this.#workload.calls)) findings.add('revision-goes-back', anomaly, []);
    const stats = { operations: this.#operations, gaps: this.#observer.gaps };
    return [findings.verdict('model', stats)];
  }
}
