// Commands that move keys between partitions wait until that is done, and say how far it is.

import { type KeyMove, PartitionsService, RoutingService } from '../../../proto/gen/hexkeep.js';
import { pause } from '../../../src/timer.js';
import type { Context } from '../context.js';
import { writeError } from '../text.js';

const ASK_MS = 200;
const TELL_EVERY = 10;

/** For whoever did not wait: scripts read the output itself. */
export const tellMoving = (keysMoved: number): void =>
  writeError(`Keys are moving between partitions: ${keysMoved} so far\n`);

/** The same, with what is done. Undefined: nothing. */
export function tellMove(move: KeyMove | undefined): void {
  if (move === undefined) return;
  const { from, to, all, keysMoved } = move;
  if (from === 0) return tellMoving(keysMoved);
  const what = all ? `is being merged into partition ${to}` : `is being split, half of it goes to partition ${to}`;
  writeError(`Partition ${from} ${what}; keys moved so far: ${keysMoved}\n`);
}

const GO_ON = { text: (reason: string) => `${reason}; the keys go on moving, as "kvctl routing list" tells` };

/** Resolves when no change of routing moves keys any more; at once with --wait=false. `emptied`: the partition that all keys leave. */
export async function untilMoved(context: Context, emptied?: number): Promise<void> {
  if (!context.options<{ readonly wait: boolean }>().wait) return;
  let total: number | undefined;
  for (let asked = 0; ; asked++) {
    const { pending, keysMoved } = await context.ask(RoutingService.list, {}, 'read', GO_ON);
    if (!pending) return;
    if (asked % TELL_EVERY === TELL_EVERY - 1) {
      const left = emptied === undefined || total !== undefined ? 0 : await keysIn(context, emptied);
      if (left > 0) total = keysMoved + left;
      writeError(`${keysMoved} ${total === undefined ? '' : `of about ${total} `}keys have moved\n`);
    }
    await pause(ASK_MS);
  }
}

/** 0 also where nobody tells. */
async function keysIn(context: Context, partition: number): Promise<number> {
  const { partitions } = await context.ask(PartitionsService.list, {}, 'read', GO_ON);
  return partitions.find(({ number }) => number === partition)?.keys ?? 0;
}
