// The keys that have changed since the last flush. Each gets one record, however often it has changed.

import type { Current } from '../format/state-records.js';

export interface Changed {
  /** The key's newest version; `null` if it was deleted. */
  current: Current | null;
  /** The key did not exist at the last flush. */
  readonly isNew: boolean;
}

export class DirtyKeys {
  readonly keys = new Map<string, Changed>();
  /** Bytes of keys and values that were put, including overwritten ones. */
  bytes = 0;

  /** Returns the key's unflushed version, null if it was deleted, or undefined if it is unchanged. */
  get(name: string): Current | null | undefined {
    return this.keys.get(name)?.current;
  }

  set(name: string, current: Current | null, isNew: boolean): void {
    const changed = this.keys.get(name);
    if (changed === undefined) this.keys.set(name, { current, isNew });
    else changed.current = current;
    this.bytes += name.length + (current?.kv.value.length ?? 0);
  }
}
