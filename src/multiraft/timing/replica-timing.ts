// Receives the progress of one replica's log, for the slow-request log and for traces.

import type { Entry } from '../../raft/raft-types.js';
import type { Tracer } from '../../rpc/tracer.js';
import type { GroupParts } from '../replica/replica-context.js';
import { LogTimeline } from './log-timeline.js';
import { WriteSpans } from './write-spans.js';

export class ReplicaTiming {
  readonly timeline: LogTimeline;
  /** Undefined unless tracing is enabled. */
  readonly spans: WriteSpans | undefined;
  readonly #termOf: (index: number) => number | undefined;

  /** `now` returns monotonic ms. */
  constructor({ id, log }: Pick<GroupParts, 'id' | 'log'>, tracer: Tracer | undefined, now: () => number) {
    this.timeline = new LogTimeline(now);
    this.spans = tracer && new WriteSpans(id, tracer, this.timeline, now);
    this.#termOf = (index) => log.term(index);
  }

  appended(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first !== undefined) this.timeline.appended(first.index, first.index + entries.length - 1);
  }

  synced(index: number): void {
    this.timeline.synced(index);
    this.spans?.advanced(this.#termOf);
  }

  committed(entries: readonly Entry[]): void {
    const last = entries.at(-1);
    if (last !== undefined) this.timeline.committed(last.index);
  }

  applied(index: number): void {
    this.timeline.applied(index);
    this.spans?.advanced(this.#termOf);
  }
}
