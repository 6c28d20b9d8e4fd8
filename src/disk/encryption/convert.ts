// Converts plaintext data to encrypted data, or the reverse, before a member starts to serve.
//
// The copy is written next to the original. The original is only read, and is removed once the copy is complete. Every
// step is idempotent, so the next start resumes after a crash at any point.

import type { Clock, Disk, Logger, OrderedStore } from '../../runtime/ports.js';

const BATCH_RECORDS = 1_000;
const PROGRESS_MS = 5_000;

/**
 * Declares the ends of the block files that a store's records refer to, and writes nothing. A file alone does not show
 * whether an unreadable block is a torn tail or damage.
 */
export type DeclareFiles = (store: OrderedStore) => Promise<void>;

export interface Conversion {
  readonly from: Disk;
  readonly to: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Describes the conversion in log messages. */
  readonly what: string;
}

/** Rejects with CorruptionError if a block that the store needs is damaged or missing. */
export async function verifyFiles(store: OrderedStore, declareFiles: DeclareFiles): Promise<void> {
  await declareFiles(store);
  for (const file of await store.files.list()) await store.files.intactBlocks(file);
}

/** Copies a store whose files have been declared, resuming an interrupted copy. */
export async function copyStore(source: OrderedStore, path: string, conversion: Conversion): Promise<void> {
  const target = await conversion.to.openStore(path);
  try {
    await copy(source, target, path, conversion);
    await copyFiles(source, target, path, conversion);
  } finally {
    await target.close();
  }
}

/** Copies a log. The target folder must not contain a log yet. */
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
      logger.info({ path, batches: target.next - 1 }, `${what}: finished rewriting a Raft log`);
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
}

/**
 * Copies the block files without their torn tails. Blocks keep their places. An interrupted copy is repeated only for
 * the files that it has not completed.
 */
async function copyFiles(
  source: OrderedStore,
  target: OrderedStore,
  path: string,
  conversion: Conversion,
): Promise<void> {
  const { clock, logger, what } = conversion;
  const [names, begun] = [await source.files.list(), new Set(await target.files.list())];
  let loggedMs = clock.monotonicMs();
  for (const [files, file] of names.sort().entries()) {
    // Files are copied one at a time in this order, so a file is complete if the next one exists.
    if (begun.has(names[files + 1] ?? '')) continue;
    await target.files.append(file, { number: 0, offset: 0 }, await source.files.intactBlocks(file));
    if (clock.monotonicMs() - loggedMs < PROGRESS_MS) continue;
    loggedMs = clock.monotonicMs();
    logger.info({ path, files, of: names.length }, `${what}: this member starts serving after the conversion`);
  }
}

/** Copies in key order, so the target's last key marks where to resume. */
async function copy(source: OrderedStore, target: OrderedStore, path: string, conversion: Conversion): Promise<void> {
  const { clock, logger, what } = conversion;
  const last = target.iterate({ reverse: true, limit: 1 });
  const [reached] = await last.nextMany(1);
  await last.close();
  const rest = source.iterate(reached === undefined ? {} : { gt: reached[0] });
  let [records, bytes] = [0, 0];
  let loggedMs = clock.monotonicMs();
  try {
    for (let pairs = await rest.nextMany(BATCH_RECORDS); pairs.length > 0; pairs = await rest.nextMany(BATCH_RECORDS)) {
      const batch = target.batch();
      for (const [key, value] of pairs) {
        batch.put(key, value);
        bytes += key.length + value.length;
      }
      await batch.write({ sync: false });
      records += pairs.length;
      if (clock.monotonicMs() - loggedMs < PROGRESS_MS) continue;
      loggedMs = clock.monotonicMs();
      logger.info({ path, records, bytes }, `${what}: this member starts serving after the conversion`);
    }
  } finally {
    await rest.close();
  }
  await target.batch().write({ sync: true });
  if (records > 0) logger.info({ path, records, bytes }, `${what}: finished rewriting a database`);
}
