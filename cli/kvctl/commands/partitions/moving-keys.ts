// Waits for a key move between partitions and reports its progress.

import { type KeyMove, PartitionsService, RoutingService } from '../../../../proto/gen/hexkeep.js';
import { pause } from '../../../../src/timer.js';
import type { Context } from '../../context.js';
import { writeError } from '../../text.js';

const POLL_MS = 200;
const POLLS_PER_REPORT = 10;
const EXIT_BY_SIGINT = 130;

/** Reports a key move in progress. Uses standard error, because scripts read standard output. */
export const reportKeysMoving = (keysMoved: number): void =>
  writeError(`Keys are moving between partitions: ${keysMoved} so far\n`);

/** Like `reportKeysMoving`, but also names the split or merge. Prints nothing if `move` is undefined. */
export function reportKeyMove(move: KeyMove | undefined): void {
  if (move === undefined) return;
  const { from, to, all, keysMoved } = move;
  if (from === 0) return reportKeysMoving(keysMoved);
  const what = all
    ? `is being merged into partition ${to}`
    : `is being split, and half of it is moving to partition ${to}`;
  writeError(`Partition ${from} ${what}; keys moved so far: ${keysMoved}\n`);
}

const MOVE_CONTINUES = 'the key move continues; "kvctl partition list" shows its progress';
const WITH_MOVE_HINT = { text: (reason: string) => `${reason}; ${MOVE_CONTINUES}` };

/** The partition that keys are leaving, and the approximate fraction of its keys that will move. */
interface MoveSource {
  readonly partition: number;
  readonly share: number;
}

/** Waits until no keys are moving and resolves to true. With --wait=false it resolves to false immediately. */
export async function untilMoved(context: Context, source?: MoveSource): Promise<boolean> {
  if (!context.options<{ readonly wait: boolean }>().wait) return false;
  const interrupted = (): void => {
    writeError(`Interrupted; ${MOVE_CONTINUES}\n`);
    process.kill(process.pid, 'SIGINT');
    // PID 1 of a container is not killed by that signal, so exit explicitly.
    process.exit(EXIT_BY_SIGINT);
  };
  process.once('SIGINT', interrupted);
  await follow(context, source).finally(() => process.removeListener('SIGINT', interrupted));
  return true;
}

async function follow(context: Context, source: MoveSource | undefined): Promise<void> {
  /** Estimated number of keys to move; 0 if unknown. */
  let total = 0;
  for (let polls = 0; ; polls++) {
    const { pending, keysMoved } = await context.ask(RoutingService.list, {}, 'read', WITH_MOVE_HINT);
    if (!pending) return;
    if (polls % POLLS_PER_REPORT === POLLS_PER_REPORT - 1) {
      if (source !== undefined && total === 0) {
        const left = await keysIn(context, source.partition);
        if (left > 0) total = Math.round((keysMoved + left) * source.share);
      }
      writeError(`${keysMoved} ${total > keysMoved ? `of about ${total} ` : ''}keys have moved\n`);
    }
    await pause(POLL_MS);
  }
}

/** Returns the number of keys in a partition, or 0 if it is not reported. */
async function keysIn(context: Context, partition: number): Promise<number> {
  const { partitions } = await context.ask(PartitionsService.list, {}, 'read', WITH_MOVE_HINT);
  return partitions.find(({ number }) => number === partition)?.keys ?? 0;
}
