// Rate-limits the records of refused requests, so that a flood of them cannot rotate other records out of the audit
// log. Requests over the limit are "folded": they are only counted in a summary record.

import { limits } from '../../limits.js';
import type { RecordFile, Timer, Timers } from '../../runtime/ports.js';
import { codeName, jsonOf, shortName } from './record.js';

/**
 * A caller's first summary record is written this long after it exceeds its limit, and another at the end of the
 * window.
 */
const FIRST_SUMMARY_MS = 1_000;

export interface Refusal {
  /** The authenticated user; never a name that a login only claims. */
  readonly user: string | undefined;
  /** `host:port`. */
  readonly peer: string;
  readonly method: string;
  readonly code: number;
  /** The existing user whose password was tried. */
  readonly login: string | undefined;
}

interface Kind {
  readonly method: string;
  readonly code: string;
  readonly login: string | undefined;
  count: number;
}

/** One caller's usage in the current rate-limit window. */
interface Share {
  readonly caller: { readonly user?: string | undefined; readonly address?: string };
  /** Bytes of this caller's records. Once they reach the limit, further refusals in this window are only counted. */
  bytes: number;
  /** Refusals counted since the last summary. Invariant: every refusal is either recorded or counted here. */
  folded: number;
  readonly kinds: Map<string, Kind>;
  firstSummary?: Timer;
}

/** The address recorded for the one allowance that all hosts beyond `auditAnonymousCallersMax` share. */
const OTHERS = '*';

export class Refusals {
  readonly #file: Pick<RecordFile, 'write'>;
  readonly #timers: Pick<Timers, 'after'>;
  /** Each user's usage in the current window, by name. The user table bounds the number of entries. */
  readonly #users = new Map<string, Share>();
  /** Each unauthenticated host's usage in the current window. */
  readonly #anonymous = new Map<string, Share>();
  #window: Timer | undefined;
  #isClosed = false;

  constructor(file: Pick<RecordFile, 'write'>, timers: Pick<Timers, 'after'>) {
    this.#file = file;
    this.#timers = timers;
  }

  /**
   * Writes the record, or only counts the refusal if the caller is over its limit. `record` formats the record on
   * demand.
   */
  add(refusal: Refusal, record: () => string): void {
    if (this.#isClosed) return this.#file.write(record());
    this.#window ??= this.#timers.after(limits.auditRefusalWindowMs, () => this.#endWindow());
    const share = this.#shareOf(refusal);
    if (share.bytes < limits.auditRefusalBytesMax) {
      const text = record();
      const isFirst = share.bytes === 0;
      share.bytes += Buffer.byteLength(text);
      if (isFirst || share.bytes <= limits.auditRefusalBytesMax) return this.#file.write(text);
    }
    this.#fold(share, refusal);
  }

  #shareOf({ user, peer }: Refusal): Share {
    const host = peer.replace(/:\d+$/, '');
    const hasOwn = this.#anonymous.has(host) || this.#anonymous.size < limits.auditAnonymousCallersMax;
    const [shares, name] = user === undefined ? [this.#anonymous, hasOwn ? host : OTHERS] : [this.#users, user];
    let share = shares.get(name);
    if (share === undefined) {
      const caller = user === undefined ? { address: name } : { user: shortName(user) };
      share = { caller, bytes: 0, folded: 0, kinds: new Map() };
      shares.set(name, share);
    }
    return share;
  }

  #fold(share: Share, { method, code, login }: Refusal): void {
    share.folded++;
    share.firstSummary ??= this.#timers.after(FIRST_SUMMARY_MS, () => this.#summarize(share));
    const name = `${method} ${code} ${login ?? ''}`;
    const kind = share.kinds.get(name);
    if (kind !== undefined) kind.count++;
    else if (share.kinds.size < limits.auditSummaryKindsMax)
      share.kinds.set(name, { method, code: codeName(code), login: shortName(login), count: 1 });
  }

  #summarize(share: Share): void {
    const { caller, folded, kinds } = share;
    if (folded === 0) return;
    this.#file.write(jsonOf({ ...caller, folded, requests: [...kinds.values()] }));
    share.folded = 0;
    kinds.clear();
  }

  #endWindow(): void {
    this.#window?.cancel();
    this.#window = undefined;
    for (const shares of [this.#users, this.#anonymous]) {
      for (const share of shares.values()) {
        share.firstSummary?.cancel();
        this.#summarize(share);
      }
      shares.clear();
    }
  }

  /** Writes the pending summaries and cancels all timers. */
  close(): void {
    this.#isClosed = true;
    this.#endWindow();
  }
}
