// Deletes the keys of IDs whose jobs have ended without doing so (ids.ts). Producers and workers do it in the background.

import { prefixEnd } from '../../base/bytes.js';
import { skippable } from '../../base/environment.js';
import { pause } from '../../base/timing.js';
import { perQueue, type Space } from '../shared/space.js';
import { type Ids, namingOf } from './ids.js';
import { NAMES } from './stored.js';

const PAGE_KEYS = 128;
/** A client reads one page of a queue in this time, and more only while it finds keys to delete. */
const SWEEP_EVERY_MS = 60_000;

interface Sweep {
  /** The job at which the next page starts. */
  from: string;
  nextMs: number;
}

const sweeps = perQueue<Sweep>();

/** Resolves to whether the page had keys to delete, and another follows. */
async function sweepPage(space: Space, ids: Ids, sweep: Sweep): Promise<boolean> {
  const prefix = space.prefix(NAMES);
  const { kvs, more } = await space.kv.range(prefix + sweep.from, prefixEnd(prefix), { limit: PAGE_KEYS });
  const last = kvs.at(-1);
  sweep.from = more && last !== undefined ? `${space.idOf(NAMES, last)}\0` : '';
  const expired = kvs.map((kv) => {
    const naming = namingOf(kv);
    return naming !== undefined && ids.isOver(naming) && ids.expire(space.idOf(NAMES, kv), naming.id, {});
  });
  return (await Promise.all(expired)).includes(true) && more;
}

/** It never rejects: a later sweep repeats what has failed. */
export async function sweepIfDue(space: Space, ids: Ids): Promise<void> {
  const clock = skippable(space.environment);
  const sweep = sweeps(space, '', () => ({ from: '', nextMs: Number.NEGATIVE_INFINITY }));
  if (clock.nowMs() < sweep.nextMs) return;
  do sweep.nextMs = clock.nowMs() + SWEEP_EVERY_MS;
  while (await sweepPage(space, ids, sweep).catch(() => false));
}

/** Sweeps until `stop` aborts. It never rejects. */
export async function sweepRegularly(space: Space, ids: Ids, stop: AbortSignal): Promise<void> {
  while (!stop.aborted) {
    await sweepIfDue(space, ids);
    await pause(skippable(space.environment), SWEEP_EVERY_MS, stop).catch(() => {});
  }
}
