// Finds elections and repairs in the members' logs, and judges whether anything explains them.

import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { REPAIR_BEGINS } from '../../../src/node/repair/state-repair.js';
import type { FaultBand } from '../../report/types.js';
import { CALM_FAULTS, type RealFaultKind } from '../faults.js';

/** How long after its end a fault explains elections. Restarted members must open their data on a busy machine. */
export const AFTERMATH_MS = 15_000;

interface Line {
  readonly member: string;
  readonly time: string;
  readonly msg: string;
  readonly group: number;
  readonly term: number;
}

/** The terms in which a Raft group got a leader, by their explanation. A group's first leader does not count. */
export interface Elections {
  transfers: number;
  afterFaults: number;
  /** One message each. */
  readonly unexplained: string[];
}

export interface Found {
  readonly elections: Elections;
  /** One message for each repair or CORRUPT alarm. No real fault damages synced data, so nothing explains them. */
  readonly damage: string[];
}

export class Incidents {
  /** The members' log files by their names. */
  readonly #files: ReadonlyMap<string, string>;
  readonly #readBytes = new Map<string, number>();
  /** By group, the last term with a known leader. */
  readonly #terms = new Map<number, number>();
  /** The groups and terms whose leader has asked another member to take over. */
  readonly #transfers = new Set<string>();
  /** The periods in which faults explain elections, by the wall clock. */
  readonly #disturbed: (readonly [fromMs: number, toMs: number])[] = [];

  constructor(files: ReadonlyMap<string, string>) {
    this.#files = files;
  }

  /** Judges what was logged since the last call. The times of `faults` count from the wall-clock time `beginMs`. */
  judge(faults: readonly FaultBand[], beginMs: number): Found {
    for (const { kind, startMs, endMs } of faults) {
      if (CALM_FAULTS.includes(kind as RealFaultKind)) continue;
      this.#disturbed.push([Math.floor(beginMs + startMs), beginMs + endMs + AFTERMATH_MS]);
    }
    const lines = [...this.#files].flatMap(([member, file]) => this.#newLines(member, file));
    lines.sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
    const damage = lines
      .filter(({ msg }) => msg === REPAIR_BEGINS || msg.includes('CORRUPT alarm'))
      .map(({ member, time, msg }) => `no damage was injected, but ${member} logged at ${time}: ${msg}`);
    return { elections: this.#elections(lines), damage };
  }

  #elections(lines: readonly Line[]): Elections {
    for (const { msg, group, term } of lines)
      if (msg === 'received a leadership transfer') this.#transfers.add(`${group} ${term}`);
    const elections: Elections = { transfers: 0, afterFaults: 0, unexplained: [] };
    for (const { msg, group, term, time } of lines) {
      const last = this.#terms.get(group);
      // Every member logs each leader, and does so again after a restart or an outage.
      if (msg !== 'elected a leader' || term <= (last ?? 0)) continue;
      this.#terms.set(group, term);
      if (last === undefined) continue;
      const atMs = Date.parse(time);
      if (this.#transfers.has(`${group} ${term - 1}`)) elections.transfers++;
      else if (this.#disturbed.some(([fromMs, toMs]) => fromMs <= atMs && atMs <= toMs)) elections.afterFaults++;
      else
        elections.unexplained.push(`no fault or transfer explains term ${term} of group ${group}, elected at ${time}`);
    }
    return elections;
  }

  /** Leaves an incomplete last line for the next call. Skips what Node.js has printed, and lines that a kill has torn. */
  #newLines(member: string, file: string): Line[] {
    const from = this.#readBytes.get(member) ?? 0;
    const descriptor = openSync(file, 'r');
    const buffer = Buffer.alloc(fstatSync(descriptor).size - from);
    readSync(descriptor, buffer, 0, buffer.length, from);
    closeSync(descriptor);
    const length = buffer.lastIndexOf('\n') + 1;
    this.#readBytes.set(member, from + length);
    return (buffer.toString('utf8', 0, length).match(/^\{.*"msg":.*$/gm) ?? []).flatMap((text) => {
      try {
        return [{ ...JSON.parse(text), member } as Line];
      } catch {
        return [];
      }
    });
  }
}
