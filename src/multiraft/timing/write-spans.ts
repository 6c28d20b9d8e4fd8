// The spans of traced writes at one replica: `raft.leader` where a write is appended, and `raft.follower` where it is
// replicated. Trace context travels beside commands and entries in peer messages, and never enters the log.

import type { PeerTrace } from '../../../proto/gen/peer.js';
import { commandNameOf } from '../../mvcc/format/command-name.js';
import type { Entry } from '../../raft/raft-types.js';
import type { Span, TraceContext, Tracer } from '../../rpc/tracer.js';
import type { LogTimeline } from './log-timeline.js';

/** Traced writes in each of a replica's tables. Further writes are not traced there. */
export const TRACED_WRITES_MAX = 2_048;
/** How long a span waits for its entry to be applied, and how long a leader keeps its context for lagging followers. */
export const TRACED_WRITE_MS_MAX = 10_000;

interface TracedWrite {
  readonly span: Span;
  readonly startMs: number;
  /** Whether the leader requested a revision for the write. */
  isSequenced: boolean;
  /** 0 until the entry is appended. */
  term: number;
}

export class WriteSpans {
  readonly #group: number;
  readonly #tracer: Tracer;
  readonly #timeline: LogTimeline;
  readonly #now: () => number;
  /** At the leader: writes that are not in the log yet, by command name. */
  readonly #accepted = new Map<string, TracedWrite>();
  /** Writes that are in the log but not yet applied and synced, by index. */
  readonly #open = new Map<number, TracedWrite>();
  /** Writes that this replica appended as leader, by index, oldest first. Followers may get them after they are applied. */
  readonly #led = new Map<number, TracedWrite>();

  constructor(group: number, tracer: Tracer, timeline: LogTimeline, now: () => number) {
    this.#group = group;
    this.#tracer = tracer;
    this.#timeline = timeline;
    this.#now = now;
  }

  /** Starts the leader's span of a command that it is about to append. */
  accept(command: Uint8Array, parent: TraceContext): void {
    const name = commandNameOf(command);
    if (this.#accepted.has(name) || this.#accepted.size + this.#open.size >= TRACED_WRITES_MAX) return;
    const write = this.#start('raft.leader', parent, 0);
    if (write !== undefined) this.#accepted.set(name, write);
  }

  /** Returns the parents for the sequencer's spans, given the commands that revisions are requested for. */
  sequencing(commands: readonly Uint8Array[]): TraceContext[] {
    if (this.#accepted.size === 0) return [];
    return commands.flatMap((command) => {
      const write = this.#accepted.get(commandNameOf(command));
      if (write === undefined) return [];
      write.isSequenced = true;
      return [write.span.context];
    });
  }

  /** This replica, as leader of `term`, has appended `commands` from `firstIndex` on. */
  appended(commands: readonly Uint8Array[], firstIndex: number, term: number): void {
    for (let i = 0; i < commands.length && this.#accepted.size > 0; i++) {
      const name = commandNameOf(commands[i] as Uint8Array);
      const write = this.#accepted.get(name);
      if (write === undefined) continue;
      this.#accepted.delete(name);
      write.term = term;
      this.#opened(firstIndex + i, write);
      this.#led.set(firstIndex + i, write);
      if (this.#led.size > TRACED_WRITES_MAX) this.#led.delete(this.#led.keys().next().value as number);
    }
  }

  /** The contexts to send to a follower beside `entries`. */
  tracesOf(entries: readonly Entry[]): PeerTrace[] | undefined {
    if (this.#led.size === 0 || entries.length === 0) return undefined;
    const traces: PeerTrace[] = [];
    entries.forEach(({ index, term }, position) => {
      const write = this.#led.get(index);
      if (write?.term === term) traces.push({ position, ...write.span.context });
    });
    return traces;
  }

  /** Starts a follower's spans. A leader may send an entry more than once. */
  received(entries: readonly Entry[], traces: readonly PeerTrace[]): void {
    for (const trace of traces) {
      const entry = entries[trace.position];
      if (entry === undefined || entry.index <= this.#timeline.finishedIndex) continue;
      if (this.#open.get(entry.index)?.term === entry.term || this.#open.size >= TRACED_WRITES_MAX) continue;
      const write = this.#start('raft.follower', trace, entry.term);
      if (write !== undefined) this.#opened(entry.index, write);
    }
  }

  /** Ends the spans of entries that are now applied and synced. `termOf` gives the term of an entry in the log. */
  advanced(termOf: (index: number) => number | undefined): void {
    if (this.#open.size === 0) return;
    const { finishedIndex } = this.#timeline;
    for (const [index, write] of this.#open) {
      if (index > finishedIndex) continue;
      if ((termOf(index) ?? write.term) === write.term) this.#end(index, write);
      else this.#replaced(index, write);
    }
  }

  /** Call periodically. Ends the spans of writes that were refused or did not commit. */
  expire(): void {
    const oldMs = this.#now() - TRACED_WRITE_MS_MAX;
    for (const [name, write] of this.#accepted) {
      if (write.startMs > oldMs) break;
      this.#accepted.delete(name);
      write.span.end(this.#now(), { 'hexkeep.partition': this.#group }, 'the write was not appended');
    }
    for (const [index, write] of this.#open) {
      if (write.startMs <= oldMs) this.#end(index, write, 'the entry was not synced and applied in time');
    }
    for (const [index, write] of this.#led) {
      if (write.startMs > oldMs) break;
      this.#led.delete(index);
    }
  }

  #start(name: string, parent: TraceContext, term: number): TracedWrite | undefined {
    const startMs = this.#now();
    const span = this.#tracer.start(name, parent, startMs);
    return span && { span, startMs, isSequenced: false, term };
  }

  #opened(index: number, write: TracedWrite): void {
    const earlier = this.#open.get(index);
    if (earlier !== undefined) this.#replaced(index, earlier);
    this.#open.set(index, write);
  }

  #replaced(index: number, write: TracedWrite): void {
    this.#open.delete(index);
    write.span.end(this.#now(), this.#attributes(index, write), 'another leader replaced the entry');
  }

  #end(index: number, write: TracedWrite, error?: string): void {
    this.#open.delete(index);
    const { span, startMs, isSequenced } = write;
    const { appendedMs, syncedMs, committedMs, appliedMs } = this.#timeline.timesOf(index);
    const nowMs = this.#now();
    // A stage that began and has not ended is where the write is stuck.
    const stage = (name: string, fromMs: number, toMs: number): void => {
      if (fromMs >= startMs) span.child(name, fromMs, toMs >= fromMs ? toMs : nowMs);
    };
    if (isSequenced) stage('sequencer', startMs, appendedMs);
    stage('logSync', appendedMs, syncedMs);
    stage('replicate', appendedMs, committedMs);
    stage('apply', committedMs, appliedMs);
    span.end(nowMs, this.#attributes(index, write), error);
  }

  #attributes(index: number, { term }: TracedWrite): Record<string, number> {
    return { 'hexkeep.partition': this.#group, 'hexkeep.raft.index': index, 'hexkeep.raft.term': term };
  }
}
