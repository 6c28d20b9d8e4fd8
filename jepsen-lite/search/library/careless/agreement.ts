// Checks that the history of the store agrees with what the programs were told.

import type { Change as Stored } from '../history.js';
import type { Scene } from '../scene.js';
import { type Call, fieldOf, marksIn, optionOf, titleOf } from './calls.js';
import { type Change, changesOf, type Effect, type Ledger } from './ledger.js';
import { PREFIXES } from './values.js';

/** A change of the store, and when the observer saw it. */
export interface Observed extends Stored {
  readonly atMs: number;
  readonly previous: Stored | undefined;
}

/** The longest time from the sending of a write to its event. These seeds delay no request. */
const LAG_MS = 100;

const localKey = (key: string): string => key.replace(new RegExp(`^(${PREFIXES.namespace})+`), '');
const isUnder = (prefix: string, { key }: Stored): boolean => localKey(key).startsWith(prefix);

function groupBy<K, T>(items: readonly T[], keysOf: (item: T) => readonly K[]): Map<K, T[]> {
  const groups = new Map<K, T[]>();
  for (const item of items) for (const key of keysOf(item)) groups.set(key, [...(groups.get(key) ?? []), item]);
  return groups;
}

/** Whether the result of a call that has made `change` fits the values that its revision has. */
function describes(result: unknown, change: Change, values: readonly (string | undefined)[]): boolean {
  if ('mark' in change) return values.some((value) => marksIn(value).includes(change.mark));
  if ('delta' in change) return values.includes(String(fieldOf(result, 'sum')));
  // A call that deletes nothing gets the revision of an earlier write.
  return [undefined, 0, values.filter((value) => value === undefined).length].includes(
    fieldOf(result, 'deleted') as number,
  );
}

export class Agreement {
  readonly #scene: Scene;
  readonly #ledger: Ledger;
  readonly #observed: readonly Observed[];
  readonly #effects: readonly Effect[];
  /** The changes that have stored each mark. */
  readonly #stored: ReadonlyMap<string, Observed[]>;
  readonly #writes: ReadonlyMap<string, Effect[]>;

  constructor(scene: Scene, ledger: Ledger, observed: readonly Observed[]) {
    this.#scene = scene;
    this.#ledger = ledger;
    this.#observed = observed;
    this.#effects = ledger.effects();
    this.#stored = groupBy(observed, ({ value }) => marksIn(value));
    this.#writes = groupBy(this.#effects, ({ change }) => ('mark' in change ? [change.mark] : []));
  }

  check(): void {
    for (const mark of new Set([...this.#stored.keys(), ...this.#writes.keys()])) this.#checkMark(mark);
    this.#checkSums();
    this.#checkAttempts();
    this.#checkCommitRevisions();
    this.#checkGuards();
    this.#checkDeletions();
    this.#checkMessages();
    for (const call of this.#ledger.calls) if (call.outcome === 'done') this.#checkResult(call);
  }

  #expectCount(what: string, count: number, effects: readonly Effect[], requiredMax = Number.POSITIVE_INFINITY): void {
    const least = Math.min(requiredMax, effects.filter(({ fate }) => fate === 'once').length);
    const most = effects.filter(({ fate }) => fate !== 'never').length;
    const told = effects.map(({ call, fate }) => `${fate} by ${titleOf(call)}`).join(', ') || 'by no call';
    this.#scene.expect(count >= least && count <= most, `${what} ${count} times, instead of ${told}`);
  }

  #checkMark(mark: string): void {
    const [stored, effects] = [this.#stored.get(mark) ?? [], this.#writes.get(mark) ?? []];
    if (!stored.some((change) => isUnder(PREFIXES.data, change))) {
      // A recipe may write a key again, as a saga does with its record after each step.
      const keys = new Set<string>();
      // A service moves a send that has failed to another key, and back to the same dead letter if it fails again.
      for (const change of this.#observed) {
        const { key, value, revision } = change;
        if (stored.includes(change)) keys.add(key);
        else if (value === undefined && stored.some((put) => put.revision === revision && put.key !== key))
          keys.delete(key);
      }
      this.#expectCount(`${mark} was stored`, keys.size, effects, 1);
      return;
    }
    const mayBeKept = ({ key, value, previous }: Observed): boolean =>
      value === previous?.value &&
      this.#effects.some(({ change, fate }) => 'keeps' in change && change.keeps === localKey(key) && fate !== 'never');
    const written = stored.filter((change) => !mayBeKept(change));
    this.#expectCount(`${mark} was written`, written.length, effects, written.length < stored.length ? 1 : undefined);
    const call = effects[0]?.call;
    if (call === undefined) return;
    const lease = optionOf(call, 'lease');
    for (const change of written) {
      const isBound =
        lease === undefined
          ? optionOf(call, 'ttlSeconds') === undefined || change.lease !== 0n
          : change.lease === lease;
      this.#scene.expect(isBound, `${titleOf(call)} has written ${change.key} with the lease ${change.lease}`);
    }
  }

  #checkSums(): void {
    const additions = groupBy(this.#effects, ({ change }) => ('delta' in change ? [change.delta] : []));
    const sums = this.#observed.filter((change) => isUnder(PREFIXES.sums, change));
    const added = groupBy(sums, ({ value, previous }) => [String(Number(value) - Number(previous?.value ?? 0))]);
    for (const delta of new Set([...additions.keys(), ...added.keys()]))
      this.#expectCount(`${delta} was added`, added.get(delta)?.length ?? 0, additions.get(delta) ?? []);
  }

  #checkAttempts(): void {
    // A repeated call may have given the same mark to two attempts.
    const applied = [...this.#writes].flatMap(([mark, effects]) =>
      this.#stored.has(mark) && effects.length === 1 ? effects : [],
    );
    const transactions = groupBy(applied, ({ attempt }) => (attempt === undefined ? [] : [attempt.transaction]));
    for (const effects of transactions.values()) {
      const calls = effects.map(({ call }) => titleOf(call)).join(', ');
      const attempts = new Set(effects.map(({ attempt }) => attempt?.object));
      this.#scene.expect(attempts.size === 1, `${attempts.size} attempts of one transaction were committed: ${calls}`);
    }
  }

  #checkCommitRevisions(): void {
    for (const [mark, [effect, ...others]] of this.#writes) {
      const call = effect?.attempt?.transaction;
      if (typeof call !== 'object' || call.method.name !== 'atomicallyWithRevision' || call.outcome !== 'done')
        continue;
      const [change] = this.#stored.get(mark) ?? [];
      if (change === undefined || others.length > 0) continue;
      const revision = fieldOf(call.result, 'revision') as number;
      const fits = change.revision === revision;
      this.#scene.expect(fits, `${titleOf(call)} reports revision ${revision}, but has written at ${change.revision}`);
    }
  }

  /** Nothing is written under the guard of a lock, a job or a resource that has ended. */
  #checkGuards(): void {
    const guards = new Set(
      this.#ledger.calls.filter(({ method }) => method.name === 'guard').map(({ result }) => result),
    );
    for (const [mark, [effect, ...others]] of this.#writes) {
      const [change] = this.#stored.get(mark) ?? [];
      const transaction = effect?.attempt?.transaction;
      if (change === undefined || typeof transaction !== 'object' || others.length > 0) continue;
      for (const guard of [optionOf(transaction, 'guard')].flat().filter((one) => guards.has(one))) {
        const name = Buffer.from(fieldOf(guard, 'key') as Uint8Array).toString();
        const holds = this.#observed.some(
          ({ key }) => key.endsWith(name) && this.#scene.history.at(key, change.revision - 1) !== undefined,
        );
        this.#scene.expect(holds, `${titleOf(transaction)} has written ${mark} although ${name} was gone`);
      }
    }
  }

  /** A key disappears only if a call deletes it, or if the life that the program has given it is over. */
  #checkDeletions(): void {
    const ownLeases = new Set(this.#ledger.calls.map(({ args }) => fieldOf(args['options'], 'lease')));
    const deletions = this.#effects.filter(({ fate }) => fate !== 'never').sort((a, b) => a.endMs - b.endMs || 0);
    const used = new Map<string, Effect[]>();
    for (const { key, value, previous, atMs, revision } of this.#observed) {
      if (value !== undefined || previous === undefined || !isUnder(PREFIXES.data, previous)) continue;
      if (previous.lease !== 0n && (ownLeases.has(previous.lease) || atMs >= this.#expiryMs(previous.lease))) continue;
      const spent = used.get(key) ?? [];
      const cause = deletions.find((effect) => {
        const { change, call, endMs } = effect;
        const covers = 'from' in change && change.from <= localKey(key) && localKey(key) < change.to;
        return covers && call.startMs <= atMs && atMs <= endMs + LAG_MS && !spent.includes(effect);
      });
      if (cause === undefined)
        this.#scene.report(`no call has deleted ${key} (${previous.value}) at revision ${revision}`);
      else used.set(key, [...spent, cause]);
    }
  }

  /** When a lease that the library has granted for a put may end. */
  #expiryMs(lease: bigint): number {
    const first = this.#observed.find((change) => change.lease === lease);
    const [mark = ''] = marksIn(first?.value);
    const call = this.#writes.get(mark)?.[0]?.call;
    // The put is not known if its value has no mark, or if it has kept the value.
    if (call === undefined || first?.value === first?.previous?.value) return 0;
    return call.startMs + 1_000 * Number(optionOf(call, 'ttlSeconds') ?? 0);
  }

  /** A job or message disappears only if its handler has returned, or a call has acknowledged or discarded it. */
  #checkMessages(): void {
    const { calls } = this.#ledger;
    const accepted = calls.filter(({ outcome }) => outcome !== 'refused');
    const runs = calls.flatMap(({ invocations }) => invocations);
    const acknowledged = [
      ...accepted.filter(({ method }) => method.name.startsWith('ack')).map(({ receiver }) => receiver),
      ...runs.filter(({ name, outcome }) => name === 'handler' && outcome === 'returned').map(({ args }) => args[0]),
    ];
    const messages = acknowledged.flatMap((one) => fieldOf(one, 'messages') ?? one);
    const handled = new Set(messages.flatMap((message) => marksIn(JSON.stringify(fieldOf(message, 'value')))));
    const discarded = accepted.filter(({ method, result }) => method.name === 'discard' && result !== false).length;
    const lost = [...this.#stored].filter(
      ([mark, changes]) =>
        !handled.has(mark) &&
        changes.every(({ key }) => /-(Queues|Outboxes)/.test(key) && this.#scene.history.at(key) === undefined),
    );
    this.#scene.expect(lost.length <= discarded, `nothing has handled the messages ${lost.map(([mark]) => mark)}`);
  }

  #checkResult(call: Call): void {
    const [change] = this.#ledger.changesIn(call);
    const revision = fieldOf(call.result, 'revision');
    if (change === undefined) return;
    if (call.method.gives.has('RequestOpInit') && 'mark' in change) {
      const hasMark = changesOf([call.result]).some((one) => fieldOf(one.change, 'mark') === change.mark);
      this.#scene.expect(hasMark, `the operation of ${titleOf(call)} lacks its value`);
    } else if (typeof revision === 'number') {
      const values = this.#observed.filter((one) => one.revision === revision).map(({ value }) => value);
      this.#scene.expect(describes(call.result, change, values), `${titleOf(call)} misreports revision ${revision}`);
    }
  }
}
