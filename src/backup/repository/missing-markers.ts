// Empty objects which record that a partition was left out, so that a listing alone tells what a backup lacks.
//
//   v1-CLUSTER-INCARNATION/missing/PARTITION-AFTER-RUN-SEQ
//
// A marker is written before the batch or the full snapshot that it describes.

import type { StoredObject } from '../../runtime/object-store.js';
import { joinMissing } from '../changes/missing.js';
import type { FullName } from './names.js';

/** As MissingPartition in proto/snapshot.proto. */
export interface Missing {
  readonly partition: number;
  readonly after: number;
}

/** With `after` 0 it describes the full snapshot at this position, and otherwise the log from this position on. */
export type Marker = Missing & Pick<FullName, 'runId' | 'seq'>;

const MARKER = /^[^/]+\/missing\/(\d{1,9})-(\d{1,16})-(\d{1,15}\.[0-9a-f]{1,16})-(\d{1,16})$/;

export const markerKey = (history: string, { partition, after, runId, seq }: Marker): string =>
  `${history}/missing/${partition}-${after}-${runId}-${seq}`;

export function parseMarker(object: StoredObject): (Marker & StoredObject) | undefined {
  const [, partition, after, runId, seq] = MARKER.exec(object.key) ?? [];
  if (runId === undefined) return undefined;
  return { ...object, partition: Number(partition), after: Number(after), runId, seq: Number(seq) };
}

/** What a restore from `full` lacks, if it reads the log up to the batch `lastSeq`. */
export function missingIn(full: FullName, lastSeq: number, markers: readonly Marker[]): Missing[] {
  const applies = ({ after, runId, seq }: Marker): boolean =>
    after === 0 ? runId === full.runId && seq === full.seq : seq >= full.seq && seq <= lastSeq;
  return joinMissing(markers.filter(applies)).map(({ partition, after }) => ({ partition, after }));
}

/** Whether the full snapshot of a range lacks a whole partition. */
export const isPartial = ({ missing }: { readonly missing: readonly Missing[] }): boolean =>
  missing.some(({ after }) => after === 0);
