// Makes encrypted data out of plain data, or the reverse, before a member serves.
//
// The copy lies beside the original, which is read only and removed when the copy is whole. Each step can be repeated: a
// crash at any moment leaves what the next start goes on with.

import type { Clock, Disk, Logger, OrderedStore } from '../ports.js';

const AT_ONCE = 1_000;
const PROGRESS_MS = 5_000;

export interface Conversion {
  readonly from: Disk;
  readonly to: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  /** For the log: what is done. */
  readonly what: string;
}

/** Goes on where it was interrupted. */
export async function copyStore(source: OrderedStore, path: string, conversion: Conversion): Promise<void> {
  const target = await conversion.to.openStore(path);
  try {
    await copy(source, target, path, conversion);
  } finally {
    await target.close();
  }
}

/** To a folder without a log. */
export async function copyLog(path: string, { from, to, logger, what }: Conversion): Promise<void> {
  const source = await from.openLog(path, () => {});
  try {
    const target = await to.openLog(path, () => {});
    const append = (data: Uint8Array, sync: boolean): Promise<void> =>
      new Promise((done, failed) =>
        target.append(data, sync, (error) => (error === undefined ? done() : failed(error))),
      );
    try {
      const { next } = source;
      for (let batch = source.segments[0]?.first ?? next; batch < next; batch++) {
        await append(source.read(batch), batch === next - 1);
      }
      logger.info({ path, batches: target.next - 1 }, `${what}: a log is complete`);
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
}

/** In order, so that the last key tells how far it has come. */
async function copy(source: OrderedStore, target: OrderedStore, path: string, conversion: Conversion): Promise<void> {
  const { clock, logger, what } = conversion;
  const last = target.iterate({ reverse: true, limit: 1 });
  const [reached] = await last.nextMany(1);
  await last.close();
  const rest = source.iterate(reached === undefined ? {} : { gt: reached[0] });
  let [records, bytes] = [0, 0];
  let toldMs = clock.monotonicMs();
  try {
    for (let pairs = await rest.nextMany(AT_ONCE); pairs.length > 0; pairs = await rest.nextMany(AT_ONCE)) {
      const batch = target.batch();
      for (const [key, value] of pairs) {
        batch.put(key, value);
        bytes += key.length + value.length;
      }
      await batch.write({ sync: false });
      records += pairs.length;
      if (clock.monotonicMs() - toldMs < PROGRESS_MS) continue;
      toldMs = clock.monotonicMs();
      logger.info({ path, records, bytes }, `${what}: this member serves when it is done`);
    }
  } finally {
    await rest.close();
  }
  await target.batch().write({ sync: true });
  if (records > 0) logger.info({ path, records, bytes }, `${what}: a store is complete`);
}
