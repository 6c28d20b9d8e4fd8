// Every change of the store during a run, as a client without faults of its own has watched it.

import { EventType, type Keys, textOf } from '../../../src/client/index.js';

export interface Change {
  readonly key: string;
  /** Undefined for a deletion. */
  readonly value: string | undefined;
  readonly revision: number;
  readonly version: number;
  readonly lease: bigint;
  /** When the watch delivered it, which is some time after it happened. */
  readonly seenMs: number;
}

export class History {
  readonly changes: readonly Change[];

  constructor(changes: readonly Change[]) {
    this.changes = changes;
  }

  /** Returns a history that keeps growing. */
  static follow(keys: Keys, nowMs: () => number): History {
    const changes: Change[] = [];
    void (async () => {
      for await (const { events } of keys.watch.prefix('', { startRevision: 1 }))
        for (const { type, kv } of events) {
          if (kv === undefined) continue;
          const { key, modRevision: revision, version, lease } = kv;
          const value = type === EventType.DELETE ? undefined : textOf(kv.value);
          changes.push({ key: textOf(key), value, revision, version, lease, seenMs: nowMs() });
        }
    })();
    return new History(changes);
  }

  /** The changes under a prefix, which is removed from their keys. */
  under(prefix: string): History {
    const inside = this.changes.filter(({ key }) => key.startsWith(prefix));
    return new History(inside.map((change) => ({ ...change, key: change.key.slice(prefix.length) })));
  }

  /** The puts and deletions of a key. */
  of(key: string): Change[] {
    return this.changes.filter((change) => change.key === key);
  }

  /** The last put of each key that exists at a revision, oldest key first. */
  at(revision = Number.POSITIVE_INFINITY): Map<string, Change> {
    const state = new Map<string, Change>();
    for (const change of this.changes) {
      if (change.revision > revision) break;
      if (change.value === undefined) state.delete(change.key);
      else state.set(change.key, change);
    }
    return state;
  }

  /** The candidate that holds a lock or leads an election at a revision. */
  holder(name: string, revision?: number): Change | undefined {
    return this.under(`${name}/`).at(revision).values().next().value;
  }
}
