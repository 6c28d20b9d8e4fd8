// Test support: imports and exports in memory.

import type { SnapshotBlock } from '../../../proto/gen/snapshot.js';
import { EtcdSnapshot } from './etcd-snapshot.js';
import { type ExportSummary, encodeEtcdSnapshot } from './export.js';
import { memorySpool } from './spool.js';

export async function importBytes(bytes: Buffer, skipHashCheck = false): Promise<SnapshotBlock[]> {
  const read = async (at: number, length: number): Promise<Buffer> => Buffer.from(bytes.subarray(at, at + length));
  const snapshot = new EtcdSnapshot({ path: 'etcd.db', size: bytes.length, read }, { skipHashCheck });
  const blocks: SnapshotBlock[] = [];
  for await (const block of snapshot.blocks()) blocks.push(block);
  return blocks;
}

async function* streamOf<T>(items: readonly T[]): AsyncGenerator<T> {
  yield* items;
}

export async function exportBlocks(
  blocks: readonly SnapshotBlock[],
): Promise<{ file: Buffer; summary: ExportSummary }> {
  const summaries: ExportSummary[] = [];
  const pieces: Uint8Array[] = [];
  const onSummary = (summary: ExportSummary): void => void summaries.push(summary);
  const openSpool = async () => memorySpool();
  for await (const piece of encodeEtcdSnapshot(streamOf(blocks), { openSpool, onSummary })) pieces.push(piece);
  return { file: Buffer.concat(pieces), summary: summaries[0] as ExportSummary };
}

/** Each change as `put KEY@MOD_REVISION` or `del KEY@MOD_REVISION`. */
export const historyOf = (blocks: readonly SnapshotBlock[]): string[] =>
  blocks.flatMap(({ events }) => events.map(({ type, kv }) => `${type ? 'del' : 'put'} ${kv?.key}@${kv?.modRevision}`));
