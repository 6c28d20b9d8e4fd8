// Verifies a run from the history of the store, without relying on what the dispatchers, drivers or riders report.

import { EventType, jsonOf, type Keys } from '../../../src/client/index.js';
import type { Reading } from '../clock.js';
import { CLOCK } from '../keys.js';
import { type Proof, Replay } from './replay.js';

/** The timeout of a read of all keys, whose duration depends on the machine and the length of the run. */
const SCAN_TIMEOUT_MS = 300_000;

/**
 * Verifies the history of a city that had no keys before revision `from`, as far as the last reading of its clock covers it.
 * `acknowledged` has the IDs of the rides whose requests the cluster has acknowledged.
 */
export async function prove(city: Keys, from: number, acknowledged: Iterable<string>): Promise<Proof> {
  const clock = await city.kv.get(CLOCK, { timeoutMs: SCAN_TIMEOUT_MS });
  if (clock === undefined) throw new Error('the store has no reading of the clock');
  // This is the revision of an earlier reading, so it has an event.
  const { revision: last } = jsonOf<Reading>(clock.value);
  const { kvs } = await city.kv.prefix('', { keysOnly: true, revision: last, timeoutMs: SCAN_TIMEOUT_MS });
  const replay = new Replay(acknowledged);
  for await (const { events } of city.watch.prefix('', { startRevision: from })) {
    for (const event of events) if ((event.kv?.modRevision ?? 0) <= last) replay.apply(event);
    if ((events.at(-1)?.kv?.modRevision ?? 0) >= last) break;
  }
  replay.compareWith(kvs);
  replay.apply({ type: EventType.PUT, kv: clock, prevKv: undefined });
  return replay.end();
}
