// Replays the keys by which an owner finds timers and retries. After each revision, each of those has a wake-up that is not later,
// and `wake` names the only wake-up of its cell that has no ID.

import assert from 'node:assert/strict';
import type { EraChange } from './history-types.js';
import type { KeyKind } from './keys.js';
import type { SendRecord } from './sends.js';

const KINDS: readonly KeyKind[] = ['timer', 'retry', 'wake-up', 'wake'];

function checkCell(revision: number, cell: string, present: readonly EraChange[]): void {
  const ofKind = (kind: KeyKind): EraChange[] => present.filter(({ meaning }) => meaning?.kind === kind);
  const wakeUps = ofKind('wake-up').flatMap(({ meaning }) => meaning ?? []);
  const earliestMs = Math.min(...wakeUps.map(({ ms }) => ms));
  for (const { key, value } of [...ofKind('timer'), ...ofKind('retry')]) {
    const { dueMs = 0 } = JSON.parse(value as string) as SendRecord;
    assert(earliestMs <= dueMs, `at revision ${revision}, ${key} is due at ${dueMs}, and its wake-up at ${earliestMs}`);
  }
  const named = ofKind('wake').map(({ value }) => Number(value));
  const own = wakeUps.filter(({ name }) => name === '').map(({ ms }) => ms);
  assert(`${named}` === `${own}`, `at revision ${revision}, ${cell} has the wake-ups [${own}], and names [${named}]`);
}

export class WakeUps {
  /** The keys that exist, by their cells. */
  readonly #present = new Map<string, Map<string, EraChange>>();

  apply(revision: number, changes: readonly EraChange[]): void {
    const changed = new Map<string, Map<string, EraChange>>();
    for (const change of changes) {
      const { key, value, meaning } = change;
      if (meaning === undefined || meaning.isOld || !KINDS.includes(meaning.kind)) continue;
      const present = this.#present.getOrInsertComputed(meaning.cell, () => new Map());
      if (value === undefined) present.delete(key);
      else present.set(key, change);
      changed.set(meaning.cell, present);
    }
    for (const [cell, present] of changed) checkCell(revision, cell, [...present.values()]);
  }
}
