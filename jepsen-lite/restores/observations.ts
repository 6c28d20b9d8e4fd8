// Records what the applications see (checkers/across-restores.ts), and holds the sink outside the cluster.

import { Fence, RpcError } from '../../src/client/index.js';
import type { Recorder } from '../history/recorder.js';
import type { Json } from '../history/types.js';

export class Observations {
  /** The revisions of tokens and accepted writes. A restore returns to one of them. */
  readonly revisions: number[] = [];
  readonly #recorder: Recorder;
  readonly #sink = new Fence();
  /** The largest token of each resource that the sink and the store have accepted. All jobs count as one resource. */
  readonly #accepted = { sink: new Map<string, number>(), write: new Map<string, number>() };

  constructor(recorder: Recorder) {
    this.#recorder = recorder;
  }

  get count(): number {
    return this.#recorder.events.length;
  }

  #add(f: string, value: Json): void {
    this.#recorder.add('invoke', 0, f, value);
    this.#recorder.add('ok', 0, f, value);
  }

  #accept(f: 'sink' | 'write', value: { resource: string; token: number; revision?: number }): void {
    this.#add(f, value);
    const resource = value.resource.replace(/^job .*/, 'job');
    this.#accepted[f].set(resource, Math.max(value.token, this.#accepted[f].get(resource) ?? 0));
  }

  /** Whether both the store and the sink have accepted a token above `revision`. */
  hasWorked(resource: string, revision: number): boolean {
    return Object.values(this.#accepted).every((tokens) => (tokens.get(resource) ?? 0) > revision);
  }

  acquired(resource: string, token: number, since: number): void {
    this.revisions.push(token);
    this.#add('acquire', { resource, token, since });
  }

  written(resource: string, token: number, revision: number): void {
    this.revisions.push(revision);
    this.#accept('write', { resource, token, revision });
  }

  sendToSink(resource: string, token: number): void {
    try {
      this.#sink.check(resource, token);
      this.#accept('sink', { resource, token });
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      this.#add('fenced', { resource, token });
    }
  }

  watched(from: number, to: number): void {
    this.#add('watched', { from, to });
  }

  restored(to: number, continuesAt: number): void {
    this.#add('restore', { to, continuesAt });
  }

  fault(kind: string): void {
    this.#add(kind, null);
  }

  stalled(what: string): void {
    this.#add('stalled', { what });
  }
}
