// Commands that move keys between partitions wait until that is done, and say how far it is.

import { type KeyMove, PartitionsService, RoutingService } from '../../../proto/gen/hexkeep.js';
import { pause } from '../../../src/timer.js';
import type { Context } from '../context.js';
import { writeError } from '../text.js';

const ASK_MS = 200;
const TELL_EVERY = 10;
const EXIT_BY_SIGINT = 130;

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

const GOES_ON = 'the keys go on moving, as "kvctl partition list" tells';
const GO_ON = { text: (reason: string) => `${reason}; ${GOES_ON}` };

/** A partition that keys leave, and about which share of them. */
interface Giver {
  readonly partition: number;
  readonly share: number;
}

/** Resolves when no change of routing moves keys any more; at once, and to false, with --wait=false. */
export async function untilMoved(context: Context, giver?: Giver): Promise<boolean> {
  if (!context.options<{ readonly wait: boolean }>().wait) return false;
  const interrupted = (): void => {
    writeError(`Interrupted; ${GOES_ON}\n`);
    process.kill(process.pid, 'SIGINT');
    // The first process of a container does not end by that.
    process.exit(EXIT_BY_SIGINT);
  };
  process.once('SIGINT', interrupted);
  await follow(context, giver).finally(() => process.removeListener('SIGINT', interrupted));
  return true;
}

async function follow(context: Context, giver: Giver | undefined): Promise<void> {
  /** 0: not known. */
  let total = 0;
  for (let asked = 0; ; asked++) {
    const { pending, keysMoved } = await context.ask(RoutingService.list, {}, 'read', GO_ON);
    if (!pending) return;
    if (asked % TELL_EVERY === TELL_EVERY - 1) {
      if (giver !== undefined && total === 0) {
        const left = await keysIn(context, giver.partition);
        if (left > 0) total = Math.round((keysMoved + left) * giver.share);
      }
      writeError(`${keysMoved} ${total > keysMoved ? `of about ${total} ` : ''}keys have moved\n`);
    }
    await pause(ASK_MS);
  }
}

/** 0 also where nobody tells. */
async function keysIn(context: Context, partition: number): Promise<number> {
  const { partitions } = await context.ask(PartitionsService.list, {}, 'read', GO_ON);
  return partitions.find(({ number }) => number === partition)?.keys ?? 0;
}
