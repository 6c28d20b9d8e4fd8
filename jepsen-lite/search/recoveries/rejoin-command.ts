// `kvctl standby rejoin` as an operator runs it, also by mistake. A command that is refused must change nothing.

import { buffer } from 'node:stream/consumers';
import { Standing } from '../../../proto/gen/hexkeep.js';
import { textOf } from '../../../src/client/index.js';
import { type RejoinOptions, rejoin } from '../../../src/remote-cluster/rejoin.js';
import { openFile } from '../../sim/saved-data.js';
import type { Pair } from './pair.js';
import type { Site } from './site.js';

/** A stock client writes this often, so that it meets a pause of a few round trips. */
const STOCK_PAUSE_MS = 2;
const STOCK_WRITES_MAX = 60;

/** Notes what the command saves, and adds the listed keys to `listed`. */
async function rejoinAt({ keys }: Pair, site: Site, options: Partial<RejoinOptions>, listed = new Set<string>()) {
  const connection = site.connection('operator');
  const saving = {
    async saveSnapshot(file: AsyncIterable<Uint8Array>) {
      await keys.noteSaved(site, await openFile(await buffer(file))());
    },
    async save(changes: Parameters<NonNullable<RejoinOptions['save']>>[0]) {
      for await (const { events } of changes) for (const { kv } of events) if (kv) listed.add(textOf(kv.key));
    },
  };
  await rejoin(connection, { ...saving, ...options }).finally(() => connection.close());
}

/** The operator accepts that a recovery or a later change has disabled the login. */
export const runRejoin = (pair: Pair, options: Partial<RejoinOptions>, listed?: Set<string>): Promise<void> =>
  rejoinAt(pair, pair.other, options, listed).catch((error: unknown) => {
    if (!String(error).includes('has no login')) throw error;
    return rejoinAt(pair, pair.other, { ...options, force: true }, listed);
  });

/** Names the cluster in charge as the one that gives up its data. */
export async function swapAddresses(pair: Pair): Promise<void> {
  const { scene, active, other } = pair;
  scene.trace?.('the operator swaps the addresses of a rejoin');
  await rejoinAt(pair, active, { source: other.urls }).catch((error: unknown) => scene.trace?.(`refused: ${error}`));
  if (!active.isWritable) throw new Error('a rejoin with swapped addresses has stopped the cluster in charge');
}

async function nameExistingFile(pair: Pair, source: readonly string[]): Promise<void> {
  const { scene, other } = pair;
  const refuse = (): never => {
    throw new Error('the file exists');
  };
  if ((await other.standbyStatus()).state !== 'following') return;
  const failure = await runRejoin(pair, { source, beforeStop: refuse, save: refuse }).then(() => '', String);
  const { state, problem } = await other.standbyStatus();
  // docs/reference/standby.md: an interrupted command may stop the cluster later.
  if (state === 'superseded' && pair.hasWaitingRejoin) return;
  scene.expect(state === 'following', `a rejoin has failed with "${failure}", and left a standby ${state}: ${problem}`);
}

/** What the operator may try before the right command. */
export async function makeMistakes(pair: Pair, source: readonly string[]): Promise<void> {
  const { operator, other } = pair;
  // docs/reference/standby.md: no check can decide between two serving clusters of one pair.
  const isRival = other.isWritable && other.standing === Standing.PAIRED;
  if (!isRival && operator.chance(other.isWritable ? 0.7 : 0.2)) await swapAddresses(pair);
  if (operator.chance(0.3)) await nameExistingFile(pair, source);
}

/** A source skips revisions for a cluster that is ahead of it. A client that retries nothing must not notice that. */
export async function besideStockClient(pair: Pair, command: () => Promise<void>): Promise<void> {
  const { scene, active, other } = pair;
  if (other.revision <= active.revision) return command();
  let isOver = false;
  const writing = active.command(async ({ kv }) => {
    // This connects and logs in.
    await kv.get('served');
    while (!isOver && !other.isLoading) await scene.sleep(STOCK_PAUSE_MS);
    for (let left = STOCK_WRITES_MAX; left > 0 && !isOver; left--) {
      await kv.put('served', '').catch((error: unknown) => scene.report(`a rejoin has failed a write: ${error}`));
      await scene.sleep(STOCK_PAUSE_MS);
    }
  });
  await command().finally(() => (isOver = true));
  await writing;
}
