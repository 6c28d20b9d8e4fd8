// Converts a state to the other layout while it is in use. The new layout has records and files of its own, so it is built
// beside the old one from the changes. One flush then switches to it, and the old one is removed.
//
// Invariant: until that flush the old layout is complete, and after it the new one. A crash leaves parts of the other, which
// the next start removes.

import { toName } from '../../bytes.js';
import { invariant } from '../../errors.js';
import type { Memory } from '../state/memory.js';
import type { StateView } from '../state/state-view.js';
import type { Maintenance } from './history-types.js';
import { type Layout, newHistory } from './open-history.js';
import { StateBuilder } from './state-builder.js';

/** Commands wait for the last round, which should be at most this long. */
const LAST_ROUND_CHANGES = 2_000;
const ROUNDS_MAX = 20;

export interface ConversionHost {
  readonly memory: Memory;
  /** Returns a view with everything that is visible, and with no unfinished deletion. */
  wholeView(): Promise<{ readonly view: StateView; readonly revision: number }>;
  /** Runs a task while no command is applied. */
  exclusively<T>(task: () => Promise<T>): Promise<T>;
}

/** Resolves to false if it was cancelled. No history may be removed meanwhile, and the new layout must be empty. */
export async function convert(host: ConversionHost, layout: Layout, work: Maintenance): Promise<boolean> {
  const { memory } = host;
  const builder = new StateBuilder(memory.disk, newHistory(layout, memory.disk));
  let next = 0;

  /** Copies the changes since the last round, and returns their number. */
  const round = async (): Promise<number> => {
    const { view, revision } = await host.wholeView();
    let count = 0;
    try {
      for await (const changes of view.history.scan({ revision: next, sub: 0 }, revision)) {
        if (work.isCancelled()) return 0;
        for (const { type, kv, moved = false, revision: at, sub } of changes) {
          const name = toName(kv.key);
          // Even a key's first version may have a predecessor, because a restored history may lack the deletion.
          const old = builder.newest(name);
          builder.add({ type, name, sub, kv, old, moved, ...(moved && type === 'put' && { came: at }) });
          next = at + 1;
        }
        count += changes.length;
        await (builder.writeIfFull(work.pause) ?? work.pause());
      }
    } finally {
      await view.close();
    }
    return count;
  };

  for (let rounds = 1; (await round()) > LAST_ROUND_CHANGES && rounds < ROUNDS_MAX; ) rounds++;
  if (work.isCancelled()) return false;
  return host.exclusively(async () => {
    await round();
    if (work.isCancelled()) return false;
    await builder.write();
    if (work.isCancelled()) return false;
    const [built, known] = [builder.counters, work.counters];
    invariant(
      built.keyCount === known.keyCount && built.liveBytes === known.liveBytes,
      `the history has ${built.keyCount} keys of ${built.liveBytes} bytes, but the state has ${known.keyCount} of ${known.liveBytes}`,
    );
    known.sizeBytes = built.sizeBytes;
    memory.useHistory(builder.history);
    return true;
  });
}
