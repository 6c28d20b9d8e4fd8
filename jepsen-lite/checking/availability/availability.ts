// The availability check of all search worlds. A failed call or a member that does not serve is an anomaly, unless the
// caller's own data explains it, or a fault that was present within the reaction time.

import { type FailedCall, kindOf } from './failed-calls.js';

/** Time to notice a fault or its end, to reconnect, to hold an election after two split votes, and to catch up. */
export const REACTION_MS = 8_000;
/** The scope of a fault that explains failures at every member. */
export const EVERYWHERE = '*';
const ANOMALIES_MAX = 3;

export class Availability {
  readonly #anomalies: string[];
  readonly #reactionMs: number;
  /** The latest fault of each machine, and of EVERYWHERE. */
  readonly #faults = new Map<string, { readonly what: string; readonly atMs: number }>();
  readonly #reported = new Set<string>();

  constructor(anomalies: string[], reactionMs = REACTION_MS) {
    this.#anomalies = anomalies;
    this.#reactionMs = reactionMs;
  }

  /** Records that a fault is present at `atMs`. `scope` is a machine or EVERYWHERE. */
  noteFault(scope: string, what: string, atMs: number): void {
    if (atMs >= (this.#faults.get(scope)?.atMs ?? atMs)) this.#faults.set(scope, { what, atMs });
  }

  /** Whether a fault of exactly this scope explains a failure at `atMs`. */
  isAffected(scope: string, atMs: number): boolean {
    return atMs <= (this.#faults.get(scope)?.atMs ?? Number.NEGATIVE_INFINITY) + this.#reactionMs;
  }

  explains(call: FailedCall): boolean {
    const kind = kindOf(call);
    if (kind === 'caller' || kind === 'final') return kind === 'caller';
    // A stream or a wait for a lock may be much older than the cause of its end.
    const atMs = kind === 'interrupted' ? call.endMs : call.startMs;
    return [EVERYWHERE, call.member, call.client].some((scope) => this.isAffected(scope, atMs));
  }

  checkCall(call: FailedCall): void {
    if (this.explains(call)) return;
    const { path, client, member, error, startMs, endMs } = call;
    const what = `${path} from ${client} to ${member}, ${Math.round(startMs)} to ${Math.round(endMs)} ms`;
    const why = kindOf(call) === 'final' ? "etcd's Go client does not reopen the stream" : this.#lastFaults;
    this.#report(error.message, `${what}; ${why}`);
  }

  checkNotServing(member: string, atMs: number): void {
    if (!this.isAffected(EVERYWHERE, atMs) && !this.isAffected(member, atMs))
      this.#report('a member does not serve', `${member} at ${Math.round(atMs)} ms; ${this.#lastFaults}`);
  }

  get #lastFaults(): string {
    const all = [...this.#faults].map(([scope, { what, atMs }]) => `${scope} (${what}) at ${Math.round(atMs)} ms`);
    return `last faults: ${all.join(', ') || 'none'}`;
  }

  #report(problem: string, details: string): void {
    if (this.#reported.has(problem) || this.#reported.size >= ANOMALIES_MAX) return;
    this.#reported.add(problem);
    this.#anomalies.push(`unavailable: ${problem}: ${details}`);
  }
}
