// The key GROUP/.group/format, which says where a service keeps its cells. The dashboard bundles this file.
//   missing                        no worker of this release has served the group, so it may have keys of 0.6.0
//   {"lanes":64,"moving":{…}}      a worker is moving those keys, or has crashed while it did
//   {"lanes":64}                   all keys are in lanes

import { LANE_COUNT } from '../../ownership/lanes.js';
import type { Layout } from '../../ownership/layout.js';
import { parsed } from '../../shared/reader.js';

export interface MigrationProgress {
  /** The keys that have been moved. */
  readonly keys: number;
  /** All keys that are to be moved. It is 0 until they have been counted. */
  readonly total: number;
}

export type Format =
  | { readonly state: 'missing' | 'current' | 'unknown' }
  | { readonly state: 'moving'; readonly progress: MigrationProgress };

export const formatKeyOf = (layout: Layout): string => `${layout.group}format`;

export const encodeFormat = (moving?: MigrationProgress): string => JSON.stringify({ lanes: LANE_COUNT, moving });

export function decodeFormat(value: Uint8Array | undefined): Format {
  if (value === undefined) return { state: 'missing' };
  const { lanes, moving, ...others } = Object(parsed(value)) as { lanes?: unknown; moving?: MigrationProgress };
  if (lanes !== LANE_COUNT || Object.keys(others).length > 0) return { state: 'unknown' };
  if (!moving) return { state: 'current' };
  return { state: 'moving', progress: { keys: Number(moving.keys) || 0, total: Number(moving.total) || 0 } };
}
