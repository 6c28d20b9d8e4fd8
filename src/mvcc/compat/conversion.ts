// Converts a state to the other layout while it is in use. The new layout has records and files of its own, so it is built
// beside the old one from the changes. One flush then switches to it, and the old one is removed.
//
// Invariant: until that flush the old layout is complete, and after it the new one. A crash leaves parts of the other, which
// the next start removes.

import { toName } from '../../bytes.js';
import { invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import { changeBytes } from '../format/state-records.js';
import type { Maintenance } from '../history/history-types.js';
import { type Layout, newHistory } from '../history/open-history.js';
import { StateBuilder } from '../history/state-builder.js';
import type { Memory } from '../state/memory.js';
import type { StateView } from '../state/state-view.js';

/** How the caller of a conversion follows and slows it. */
export interface ConversionPace {
  isCancelled(): boolean;
  /** Reports progress, in the unit of the state's `sizeBytes`. */
  copied(bytes: number): void;
  /** Called between batches while no command waits for the conversion. */
  rest(): Promise<void>;
}

export interface ConversionHost {
  readonly pace?: ConversionPace | undefined;
  readonly memory: Memory;
  /** The stored keys that the counters lack (`BackgroundWork.correct`). The conversion then sets the counters. */
  readonly uncountedKeys?: number;
  /** Returns a view with everything that is visible, and with no unfinished deletion. */
  wholeView(): Promise<{ readonly view: StateView; readonly revision: number }>;
  /** Runs a task while no command is applied. */
  exclusively<T>(task: () => Promise<T>): Promise<T>;
}

/** Resolves to false if it was cancelled. No history may be removed meanwhile, and the new layout must be empty. */
export async function convert(host: ConversionHost, layout: Layout, work: Maintenance): Promise<boolean> {
  const { memory, pace, uncountedKeys = 0 } = host;
  const isCancelled = (): boolean => work.isCancelled() || pace?.isCancelled() === true;
  const builder = new StateBuilder(memory.disk, newHistory(layout, memory.disk));
  let next = 0;

  /** Copies the changes since the last round, and returns their size as a multiple of what the last round may have. */
  const round = async (isPaced: boolean): Promise<number> => {
    const { view, revision } = await host.wholeView();
    let [count, bytes] = [0, 0];
    try {
      for await (const changes of view.history.scan({ revision: next, sub: 0 }, revision)) {
        if (isCancelled()) return 0;
        const before = bytes;
        for (const change of changes) {
          const { type, kv, moved = false, revision: at, sub } = change;
          const name = toName(kv.key);
          // Even a key's first version may have a predecessor, because a restored history may lack the deletion.
          const old = builder.newest(name);
          builder.add({ type, name, sub, kv, old, moved, ...(moved && type === 'put' && { came: at }) });
          next = at + 1;
          bytes += changeBytes(change);
        }
        count += changes.length;
        pace?.copied(bytes - before);
        await (builder.writeIfFull(work.pause) ?? work.pause());
        if (isPaced) await pace?.rest();
      }
    } finally {
      await view.close();
    }
    return Math.max(count / limits.conversionLastRoundChanges, bytes / limits.conversionLastRoundBytes);
  };

  let [size, isPaced] = [Number.POSITIVE_INFINITY, true];
  for (let rounds = 0; size > 1 && rounds < limits.conversionRoundsMax; rounds++) {
    const before = size;
    size = await round(isPaced);
    if (isCancelled()) return false;
    // Leave little for the last round to write.
    await builder.write(undefined, work.pause);
    // The rounds must shrink, so stop resting if the writers are almost as fast.
    isPaced &&= size < before / 2;
  }
  if (isCancelled()) return false;
  return host.exclusively(async () => {
    await round(false);
    if (isCancelled()) return false;
    await builder.write();
    if (isCancelled()) return false;
    const [built, known] = [builder.counters, work.counters];
    const keyCount = known.keyCount + uncountedKeys;
    invariant(
      built.keyCount === keyCount && (uncountedKeys > 0 || built.liveBytes === known.liveBytes),
      `the history has ${built.keyCount} keys of ${built.liveBytes} bytes, but the state has ${keyCount} of ${known.liveBytes}`,
    );
    const { liveBytes, sizeBytes, movedBytes } = built;
    Object.assign(known, { keyCount, liveBytes, sizeBytes, movedBytes });
    memory.useHistory(builder.history);
    return true;
  });
}
