// Groups the events of a history into commits, and passes each to all rules.

import { type Event, EventType, jsonOf, type KeyValue, textOf } from '../../../src/client/index.js';
import { parseKey } from '../keys.js';
import { Commit, Findings, type Rules } from './commit.js';
import { DeadlineRules } from './deadlines.js';
import { DriverRules } from './drivers.js';
import { LedgerRules } from './ledger.js';
import { OwnerRules } from './owners.js';
import { RideRules } from './rides.js';

export type Proof = Pick<Findings, 'violations' | 'counts'>;

/** Verifies a history. It must receive every event in order, from the first revision on. */
export class Replay {
  readonly #findings = new Findings();
  readonly #rules: readonly Rules[];
  /** The keys that the rules read, as the history has left them so far. */
  readonly #keys = new Map<string, { readonly value: unknown; readonly revision: number }>();
  #commit = new Commit(0);

  /** `acknowledged` has the IDs of the rides whose requests the cluster has acknowledged. */
  constructor(acknowledged: Iterable<string>) {
    const findings = this.#findings;
    this.#rules = [
      new OwnerRules(findings),
      new DriverRules(findings),
      new RideRules(findings, acknowledged),
      new DeadlineRules(findings),
      new LedgerRules(findings),
    ];
  }

  apply({ type, kv }: Event): void {
    if (kv === undefined) return;
    const revision = kv.modRevision;
    this.#findings.counts.events++;
    if (revision < this.#commit.revision)
      this.#findings.violation('the history', `revision ${revision} after ${this.#commit.revision}`);
    if (revision !== this.#commit.revision) this.#beginCommit(revision);
    const parsed = parseKey(kv.key);
    if (parsed === undefined) return;
    const key = textOf(kv.key);
    const before = this.#keys.get(key)?.value;
    const decode = parsed.kind === 'owner' ? textOf : jsonOf;
    const after = type === EventType.DELETE ? undefined : decode(kv.value);
    if (after === undefined) this.#keys.delete(key);
    else this.#keys.set(key, { value: after, revision });
    this.#commit.changes.push({ ...parsed, before, after });
  }

  #beginCommit(revision: number): void {
    for (const rules of this.#rules) rules.check(this.#commit);
    this.#commit = new Commit(revision);
  }

  /** Checks that the events so far lead to `kvs`, the keys in the store, which shows a history that lacks a key's last change. */
  compareWith(kvs: readonly KeyValue[]): void {
    const stored = new Map(kvs.filter(({ key }) => parseKey(key)).map((kv) => [textOf(kv.key), kv.modRevision]));
    for (const key of new Set([...stored.keys(), ...this.#keys.keys()])) {
      const [inStore = 'none', inHistory = 'none'] = [stored.get(key), this.#keys.get(key)?.revision];
      if (inStore !== inHistory)
        this.#findings.violation(key, `its revision is ${inStore} in the store, and ${inHistory} in the history`);
    }
  }

  /** Call it once, after the last event. */
  end(): Proof {
    this.#beginCommit(Number.POSITIVE_INFINITY);
    for (const rules of this.#rules) rules.end?.();
    return this.#findings;
  }
}
