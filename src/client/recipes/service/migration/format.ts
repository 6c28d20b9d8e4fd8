// The key GROUP/.group/format, which says where a service keeps its cells. The dashboard bundles this file.
//   missing                        no worker of this release has served the group, so it may have keys of 0.6.0
//   {"lanes":64,"moving":{…}}      a worker is moving those keys, or has crashed while it did
//   {"lanes":64}                   all keys are in lanes

import { LANE_COUNT } from '../../ownership/lanes.js';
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

export const encodeFormat = (moving?: MigrationProgress): string => JSON.stringify({ lanes: LANE_COUNT, moving });

export function decodeFormat(value: Uint8Array | undefined): Format {
  if (value === undefined) return { state: 'missing' };
  const { lanes, moving, ...others } = Object(parsed(value)) as { lanes?: unknown; moving?: MigrationProgress };
  if (lanes !== LANE_COUNT || Object.keys(others).length > 0) return { state: 'unknown' };
  if (!moving) return { state: 'current' };
  return { state: 'moving', progress: { keys: Number(moving.keys) || 0, total: Number(moving.total) || 0 } };
}

export const describeProgress = ({ keys, total }: MigrationProgress): string =>
  total === 0 ? 'the keys are being counted' : `${keys} of ${total} keys have moved`;

/** Why a status cannot count what waits in a group with this format. `isOld` says whether it has workers or keys of 0.6.0. */
export function gapOfFormat(format: Format, isOld: boolean): string | undefined {
  if (format.state === 'moving') return `the service is being upgraded, and ${describeProgress(format.progress)}`;
  if (format.state === 'unknown') return 'a later release has upgraded the service';
  return format.state === 'missing' && isOld
    ? 'the service still has the keys or workers of 0.6.0 or earlier'
    : undefined;
}
